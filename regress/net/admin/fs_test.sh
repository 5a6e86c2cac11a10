#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `fs' shows what a mounted volume waits for: a file that two nodes
# contend for, with the programs that have it open, and an unresponsive disk,
# which `status' and `health' report too.  With disk_timeout the other nodes
# continue.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

head() { needs 300 mkfs.gfs2 losetup; }

atf_test_case turns cleanup
turns_head() { head; }
turns_body() {
	up fs-turns -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	await_json alpha fs '.[0] | .journal == 0 and .free_bytes > 0 and .size_bytes > .free_bytes'
	await_json beta 'fs data' '.[0].journal == 1 and $answer.files == []'
	for n in alpha beta; do
		lab sh $n -- sh -c 'exec 3>>"/srv/data/a hot
file"; while [ ! -e "$1" ]; do echo x >&3; done' sh $PWD/over &
	done
	await_json alpha fs '$answer.files[0] | (.path == "/srv/data/a hot\nfile") and .turns > 0 and
	    (.programs | test("^sh \\([0-9]+\\)"))'
	# A newline in a file name is masked.  Programs of other nodes are not
	# shown.
	atf_check -o match:'nodes take /srv/data/a hot.file from each other .*; open here: sh' \
	    $L sh alpha -- $CS -c fs
	eventually 20 sh -c "$L sh alpha -- $CS -c '@beta fs' | grep -q 'nodes take'" ||
		atf_fail "beta does not see that"
	atf_check -o match:'nodes take inode [0-9]* from each other [0-9]* times a second$' \
	    $L sh alpha -- $CS -c '@beta fs'
	touch over
	wait
	await_json alpha fs '$answer.files == []'
}
turns_cleanup() { cleanup; }

# A file that is not open is shown by path if it is near a working directory.
atf_test_case paths cleanup
paths_head() { needs 300 mkfs.gfs2 losetup python3; }
paths_body() {
	up fs-paths -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	atf_check $L sh alpha -- sh -c 'cd /srv/data && mkdir -p a/b/work a/spool far/away &&
	    touch a/b/brief far/away/log'
	# A file is listed from 5 handovers a second on.  A loop of commands is
	# slower than that on a busy machine, so each file has a thread.
	cat >contend.py <<-'END'
	import os, sys, threading, time
	def repeat(call, path):
	    while not os.path.exists(sys.argv[1]):
	        call(path)
	        time.sleep(0.01)
	def entry(path):
	    os.mkdir(path + sys.argv[2])
	    os.rmdir(path + sys.argv[2])
	def mode(path):
	    os.chmod(path, 0o644)
	os.chdir("/srv/data/a/b/work")
	for job in ((entry, "./"), (entry, "../../spool/"), (mode, "../brief"),
	            (mode, "/srv/data/far/away/log")):
	    threading.Thread(target=repeat, args=job).start()
	END
	for n in alpha beta; do
		lab sh $n -- python3 $PWD/contend.py $PWD/over $n &
	done
	far=$(lab sh alpha -- stat -c %i /srv/data/far/away/log)
	await_json alpha fs '[$answer.files[] | {key: (.path // "\(.inode)"), value: (.programs != null)}] |
	    from_entries | .["/srv/data/a/b/work"] == true and .["/srv/data/a/spool"] == false and
	    .["/srv/data/a/b/brief"] == false and .["'$far'"] == false'
	eventually 20 sh -c "$L sh alpha -- $CS -c fs |
	    grep 'nodes take /srv/data/a/b/brief from each other [0-9]* times a second$'" ||
		atf_fail "it says: $(cs alpha fs)"

	# The command returns even if the search for paths blocks.
	atf_check $L sh alpha -- pkill -STOP -x mount.gfs
	atf_check -o match:"nodes take inode $far " -o not-match:'/brief' \
	    sh -c "$L sh alpha -- timeout 60 $CS -c fs | cat"
	atf_check $L sh alpha -- pkill -CONT -x mount.gfs
	touch over
	wait
	atf_check -o inline:'/srv/data/far/away/log\n' \
	    $L sh alpha -- find /srv/data -xdev -inum $far -print -quit
}
paths_cleanup() { cleanup; }

# Creates a volume in a file of another volume.  Stopping the outer mount's
# process makes the inner disk unresponsive.
nested() {
	truncate -s 200M outer.img
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 outer.img
	mkdir outer
	atf_check $O/sbin/mount.gfs $PWD/outer.img $PWD/outer
	truncate -s 100M outer/inner.img
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_dlm -t demo:inner -j 2 -J 8 outer/inner.img
	losetup --find --show outer/inner.img >loop
}

# inner NODE [OPTION]: mounts the inner volume.
inner() {
	lab sh $1 -- mkdir -p /srv/inner
	atf_check -e ignore $L sh $1 -- $O/sbin/mount.gfs $(cat loop) /srv/inner \
	    -o socket=/run/clusterd/control.sock,$2
}

atf_test_case silent cleanup
silent_head() { head; }
silent_body() {
	nested
	up fs-silent -n 1
	quorate
	inner alpha
	atf_check $L sh alpha -- sh -c 'echo synced >/srv/inner/f; sync /srv/inner/f'
	await_json alpha health '[.[] | select(.code == "FS_SILENT")] == []'
	pgrep -f "mount.gfs $PWD/outer.img" >stopped
	kill -STOP $(cat stopped)
	lab sh alpha -- sh -c 'echo more >>/srv/inner/f; sync /srv/inner/f; echo ended' >written &
	await_json alpha fs '.[0] | .disk_silent_us >= 5000000 and .waiting == 1 and .waits_us > 1000000'
	await_json alpha health '.[] | select(.code == "FS_SILENT") | .subject == "inner"'
	atf_check -o match:"next .*disk $(cat loop) of /srv/inner has not answered for" \
	    $L sh alpha -- $CS -c status
	atf_check -o match:'disk .* has not answered for [0-9.]* s' $L sh alpha -- $CS -c fs
	kill -CONT $(cat stopped)
	await_json alpha fs '.[0] | .disk_silent_us == 0 and .waiting == 0'
	eventually 20 grep -q ended written || atf_fail "the write has not gone on"
	await_json alpha events '[.[].text | select(test("answers again"))] | length == 1'
	atf_check -o inline:'synced\nmore\n' $L sh alpha -- cat /srv/inner/f
	atf_check -e ignore $L sh alpha -- umount /srv/inner
}
silent_cleanup() {
	[ ! -f stopped ] || kill -CONT $(cat stopped) 2>/dev/null
	cleanup
	found=$?
	detach outer || found=1
	umount outer 2>/dev/null
	return $found
}

atf_test_case given_up cleanup
given_up_head() { head; }
given_up_body() {
	nested
	up fs-given-up -n 3
	quorate
	inner alpha
	inner gamma disk_timeout=5
	atf_check $L sh gamma -- sh -c 'echo synced >/srv/inner/f; sync /srv/inner/f'
	pgrep -f "mount.gfs $PWD/outer.img" >stopped
	kill -STOP $(cat stopped)
	lab sh gamma -- sh -c 'echo more >>/srv/inner/f; sync /srv/inner/f' 2>/dev/null &
	eventually 30 grep -q 'out of service, because disk .* has not answered for 5 s' \
	    $D/gamma/log || { tail -n 30 $D/gamma/log; atf_fail "gamma goes on"; }
	kill -CONT $(cat stopped)
	atf_check -o match:'^synced$' $L sh alpha -- timeout 60 cat /srv/inner/f
	eventually 30 grep -q 'fence: gamma is fenced' $D/alpha/log ||
	    atf_fail "alpha logs no fence of gamma"
	atf_check -e ignore $L sh alpha -- umount /srv/inner
}
given_up_cleanup() { silent_cleanup; }

atf_init_test_cases() {
	atf_add_test_case given_up
	atf_add_test_case turns
	atf_add_test_case paths
	atf_add_test_case silent
}
