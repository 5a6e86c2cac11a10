#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that directories can be renamed from several nodes: a directory can be
# moved from where another node has put it, never below itself, and keeps its
# submounts when their own node moves it.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

atf_test_case directories cleanup
directories_head() { needs 120 mkfs.gfs2 fsck.gfs2 python3; }
directories_body() {
	up r-dirs -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	must_at alpha 'mkdir -p a/x/sub b c'
	for round in 1 2 3; do
		must_at beta 'ls -d a/x/sub >/dev/null'
		must_at alpha 'mv a/x b/x'
		must_at beta 'mv b/x a/x'
		must_at alpha 'mv a/x c/x'
		must_at beta 'mv c/x b/y'
		must_at alpha 'mv b/y a/x'
	done
	# Beta has a descriptor of the directory from before the rename.
	cat >loop.py <<-'END'
	import errno, os, time
	os.chdir("/srv/data")
	old = os.open("a/x", os.O_RDONLY | os.O_DIRECTORY)
	open("ready", "w").close()
	while not os.path.exists("moved"):
	    time.sleep(0.02)
	for to in "sub/x", "x":
	    try:
	        os.rename("b/x", to, dst_dir_fd=old)
	        print("moved below itself:", to)
	    except OSError as e:
	        print(errno.errorcode[e.errno])
	print(os.listdir(old), os.stat("b/x").st_ino == os.fstat(old).st_ino)
	os.mkdir("new", dir_fd=old)
	os.rename("b/x", "a/x")
	print(os.listdir("a"), sorted(os.listdir("a/x")))
	END
	lab sh beta -- python3 $PWD/loop.py >loop.out 2>&1 &
	eventually 30 $L sh alpha -- test -e /srv/data/ready || atf_fail "beta does not begin"
	must_at alpha 'mv a/x b/x; touch moved'
	wait || atf_fail "a program fails"
	printf "%s\n" EINVAL EINVAL "['sub'] True" "['x'] ['new', 'sub']" >expected
	atf_check -o file:expected cat loop.out
	# A working directory follows the rename, and so do submounts.
	lab sh beta -- sh -c 'cd /srv/data/a/x && mkdir tmp && mount -t tmpfs none tmp && touch in
	    while [ ! -e out ]; do sleep 0.05; done; ls -d /srv/data/c/x; /bin/pwd; umount tmp; rmdir tmp' >in.out 2>&1 &
	eventually 30 $L sh alpha -- test -e /srv/data/a/x/in || atf_fail "beta does not begin"
	must_at alpha 'mv a/x c/x; touch c/x/out'
	wait
	atf_check -o inline:'/srv/data/c/x\n/srv/data/c/x\n' cat in.out
	must_at beta 'mv c/x a/x'
	# Submounts survive a local rename or exchange.
	must_at beta 'mount -t tmpfs none a/x/new && mv a/x c/z && ls -d c/z/new >/dev/null &&
	    mountpoint -q c/z/new'
	must_at beta 'mkdir b/other && python3 -c "
import ctypes
assert ctypes.CDLL(None).renameat2(-100, b\"c/z\", -100, b\"b/other\", 2) == 0" &&
	    ls -d b/other/new c/z >/dev/null && mountpoint -q b/other/new && umount b/other/new'
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
directories_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case directories
}
