#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a mount without quorum can be escaped: programs can be killed, df
# answers, umount returns, no data is lost, and a stop gives real errors.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

atf_test_case killable cleanup
killable_head() { needs 60 mkfs.gfs2 fsck.gfs2; }
killable_body() {
	up noquorum -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	lab sh alpha -- sh -c 'echo kept >/srv/data/kept; df /srv/data >/dev/null'
	# Beta holds the glocks when it dies; alpha may have regained the root's.
	lab sh beta -- sh -c 'echo more >>/srv/data/kept; mkdir /srv/data/new; sync /srv/data/kept'
	lab kill beta
	eventually 10 sh -c "$L log alpha | grep -q quorum:.absent" || atf_fail "alpha has quorum"
	for call in 'cat kept' 'mv kept moved' 'ls new'; do
		atf_check -s exit:137 -o ignore -e ignore \
		    $L sh alpha -- sh -c "cd / && timeout --foreground -s KILL 0.3 sh -c 'cd /srv/data && exec $call'"
	done
	# A handled signal does not interrupt the call.
	atf_check -s exit:137 -e ignore $L sh alpha -- \
	    timeout --foreground -s KILL 1 python3 -c 'import os, signal
signal.signal(signal.SIGALRM, lambda *a: None)
signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
os.stat("/srv/data/kept")'
	atf_check -o match:/srv/data timeout 10 $L sh alpha -- df /srv/data
	atf_check -e ignore timeout 30 $L sh alpha -- umount /srv/data
	eventually 10 sh -c "! $L sh alpha -- pgrep -x mount.gfs" || atf_fail "its process stays"
	lab start beta
	quorate
	lab mount alpha || atf_fail "alpha cannot mount again"
	atf_check -o inline:'kept\nmore\n' $L sh alpha -- cat /srv/data/kept
	lab umount alpha || atf_fail "alpha cannot unmount"
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
killable_cleanup() { cleanup; }

# No signal is sent, so EINTR would be wrong, and the kernel's errno 512 too.
atf_test_case stopped cleanup
stopped_head() { needs 120 python3; }
stopped_body() {
	up noquorum-stop -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	cat >calls.py <<-'END'
	import errno, fcntl, os, sys, threading, time
	os.chdir("/srv/data")
	fd = {name: os.open(name, os.O_RDWR) for name in "abcde"}
	calls = [lambda: fcntl.flock(fd["a"], fcntl.LOCK_EX), lambda: fcntl.lockf(fd["a"], fcntl.LOCK_EX),
	    lambda: os.write(fd["b"], b"x"), lambda: os.read(fd["c"], 1), lambda: os.ftruncate(fd["d"], 9),
	    lambda: os.getxattr(fd["e"], "user.x"), lambda: os.rename("dir/f", "dir/g"),
	    lambda: os.listdir("dir"), lambda: os.stat("a")]
	def run(call):
	    try:
	        call()
	    except OSError as e:
	        os.write(1, f"{errno.errorcode.get(e.errno, e.errno)}\n".encode())
	print("open", flush=True)
	sys.stdin.readline()
	threads = [threading.Thread(target=run, args=[call]) for call in calls]
	for t in threads:
	    t.start()
	    while "State:\tR" in open(f"/proc/self/task/{t.native_id}/status").read():
	        time.sleep(0.01)
	print("waiting", flush=True)
	END
	lab sh beta -- sh -c 'cd /srv/data; mkdir dir; touch a b c d e dir/f'
	mkfifo go
	lab sh alpha -- python3 "$PWD/calls.py" <go >said &
	exec 9>go
	eventually 30 grep -q open said || atf_fail "the program does not start"
	lab sh beta -- sh -c 'cd /srv/data; touch a b c d e dir/h'
	lab kill beta
	eventually 30 sh -c "$L log alpha | grep -q quorum:.absent" || atf_fail "alpha has quorum"
	echo >&9
	eventually 30 grep -q waiting said || atf_fail "the calls do not start"
	# shellcheck disable=SC2016
	lab sh alpha -- sh -c 'kill $(cat /run/clusterd/clusterd.pid)'
	wait $! || :
	[ "$(grep -cxE 'ENOTCONN|EIO|ECONNABORTED' said)" -eq 9 ] || atf_fail "$(xargs <said)"
}
stopped_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case stopped
	atf_add_test_case killable
}
