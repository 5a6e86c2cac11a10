#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests less common name operations through mount.gfs: O_TMPFILE files that are
# linked when complete, and an overlay whose upper directory is on the volume.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

leave_overlay() {
	umount -l "$1/merged" 2>/dev/null
	leave "$1"
}

atf_test_case nameless cleanup
nameless_head() { needs python3; }
nameless_body() {
	start
	cat >make.py <<-'EOF'
	import os

	fd: int = os.open("mnt", os.O_TMPFILE | os.O_RDWR, 0o640)
	os.write(fd, b"complete\n")
	print(os.fstat(fd).st_nlink, os.listdir("mnt"))
	os.link(f"/proc/self/fd/{fd}", "mnt/named", src_dir_fd=0)
	print(os.fstat(fd).st_nlink, os.listdir("mnt"))
	lost: int = os.open("mnt", os.O_TMPFILE | os.O_RDWR | os.O_EXCL, 0o600)
	os.write(lost, bytes(5000000))
	try:
	    os.link(f"/proc/self/fd/{lost}", "mnt/lost", src_dir_fd=0)
	except FileNotFoundError:
	    print("it stays without a name")
	EOF
	free=$(stat -f -c %f mnt)
	atf_check -o inline:"0 []\n1 ['named']\nit stays without a name\n" python3 make.py
	atf_check -o inline:'complete\n' cat mnt/named
	atf_check -o inline:'640\n' stat -c %a mnt/named
	# The kernel sends RELEASE after close(2) has returned.
	i=0
	while [ "$(stat -f -c %f mnt)" -lt $((free - 10)) ]; do
		i=$((i + 1))
		[ $i -lt 100 ] || atf_fail "the file without a name keeps its room"
		sleep 0.1
	done
	stop
}
nameless_cleanup() { leave_overlay "$PWD"; }

atf_test_case overlay cleanup
overlay_head() { needs getfattr; }
overlay_body() {
	start
	mkdir -p low/d merged mnt/upper mnt/work
	echo one >low/a
	echo two >low/b
	echo three >low/d/c
	mount -t overlay -o lowerdir=low,upperdir=mnt/upper,workdir=mnt/work overlay merged 2>err || {
		grep -q -w overlay /proc/filesystems && atf_fail "$(cat err)"
		atf_skip "this kernel has no overlayfs"
	}
	atf_check mv merged/a merged/moved
	atf_check rm merged/b
	atf_check rm -r merged/d
	atf_check mkdir merged/d
	atf_check sh -c "echo more >>merged/moved"
	atf_check -o inline:'one\nmore\n' cat merged/moved
	atf_check -o inline:'d\nmoved\n' ls merged
	atf_check -o empty ls merged/d
	atf_check -o inline:'character special file 0:0\n' stat -c '%F %t:%T' mnt/upper/a
	atf_check -o match:'trusted.overlay.opaque="y"' getfattr -d -m - mnt/upper/d
	atf_check umount merged
	stop
}
overlay_cleanup() { leave_overlay "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case nameless
	atf_add_test_case overlay
}
