#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a mount without quorum can be escaped: programs can be killed, df
# answers, umount returns, and no data is lost.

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

atf_init_test_cases() {
	atf_add_test_case killable
}
