#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves what becomes of a shared volume when the processes of a mount, not
# the node, come and go: one that is killed on a healthy node has its journal
# replayed by the others at once and can be mounted again; mounts and
# unmounts of all nodes at the same moment do not get in each other's way.
# Nobody gets the locks of a mount that ended before its journal is replayed,
# however it ended, and whoever has its slot by then.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

head() { needs 180 mkfs.gfs2 fsck.gfs2; }

clean() {
	fsck.gfs2 -n $D/volume.img >fsck.out 2>&1 || {
		cat fsck.out
		atf_fail "fsck.gfs2 finds errors"
	}
}

atf_test_case killed cleanup
killed_head() { head; }
killed_body() {
	up mp-killed -n 3
	quorate
	for n in alpha beta gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	for round in 1 2 3; do
		# Gamma holds the directory, with synced and unsynced files.
		lab sh gamma -- sh -c "cd /srv/data && mkdir d$round &&
		    for i in 1 2 3 4 5; do echo \$i >d$round/s\$i; sync d$round/s\$i; done;
		    for i in 1 2 3 4 5; do echo \$i >d$round/u\$i; done;
		    pkill -KILL -x mount.gfs" || atf_fail "gamma cannot write"
		for i in 1 2 3 4 5; do
			atf_check -o inline:"$i\n" $L sh alpha -- timeout 20 cat /srv/data/d$round/s$i
		done
		atf_check $L sh beta -- timeout 20 touch /srv/data/d$round/beta
		# The node was never in doubt.
		atf_check -o match:'3/3 up' $L sh alpha -- $CS -c status
		atf_check -s not-exit:0 -e match:'not connected|connection abort' $L sh gamma -- ls /srv/data
		lab mount gamma || atf_fail "gamma cannot mount again"
		atf_check -o match:beta $L sh gamma -- ls /srv/data/d$round
	done
	for n in alpha beta gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	clean
}
killed_cleanup() { cleanup; }

# three LAB [OPTION...]: alpha and beta have the volume mounted; gamma, too, by a
# loop device of its own, on top of another one, and has synced 20,000 lines that
# are in its journal alone.
three() {
	up "$@" -n 3
	quorate
	BELOW=$(losetup --find --show --direct-io=on $D/volume.img)
	OWN=$(losetup --find --show --direct-io=on $BELOW)
	lab mount alpha || atf_fail "alpha cannot mount"
	lab mount beta || atf_fail "beta cannot mount"
	mount_gamma || atf_fail "gamma cannot mount"
	lab sh gamma -- sh -c 'echo old >/srv/data/log; sync /srv/data/log'
	atf_check -o inline:'old\n' $L sh alpha -- cat /srv/data/log
	lab sh gamma -- sh -c 'seq 20000 >>/srv/data/log; sync /srv/data/log'
}

mount_gamma() {
	lab sh gamma -- timeout 40 $O/sbin/mount.gfs $OWN /srv/data \
	    -o socket=/run/clusterd/control.sock
}

worker() { lab sh gamma -- pgrep -x mount.gfs; }

# alpha_appends LINES: so many are there then, for everybody.
alpha_appends() {
	atf_check $L sh alpha -- timeout 40 sh -c \
	    'echo alpha >>/srv/data/log; sync /srv/data/log'
	for n in alpha beta; do
		atf_check -o match:"^$1 " $L sh $n -- wc -l /srv/data/log
	done
}

alpha_waits() {
	eventually 20 sh -c "$L sh alpha -- $CS --json -c 'locks data' |
	    jq -en 'inputs | any(.data[]; .requested != null)'" ||
	    atf_fail "alpha does not wait"
}

# Alpha waits for the file while gamma's mount ends.
atf_test_case waited_for cleanup
waited_for_head() { head; }
waited_for_body() {
	three mp-waited
	w=$(worker)
	lab sh gamma -- kill -STOP $w
	alpha_appends 20002 &
	alpha_waits
	lab sh gamma -- kill -KILL $w
	wait $! || atf_fail "synced lines are lost"
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	clean
}
waited_for_cleanup() { cleanup; }

# A write that the kernel refuses reaches no disk: the journal is replayed at
# once.  One that the disk has failed might: only when gamma is fenced.
atf_test_case write_fails cleanup
write_fails_head() { head; }
write_fails_body() {
	three mp-fails
	blockdev --setro $OWN
	alpha_appends 20002
	atf_check -o match:'3/3 up' $L sh alpha -- $CS -c status
	blockdev --setrw $OWN
	mount_gamma || atf_fail "gamma cannot mount again"
	lab sh gamma -- sh -c 'seq 20000 >>/srv/data/log; sync /srv/data/log'
	seen=$(lines alpha)
	blockdev --setro $BELOW
	alpha_appends 40003
	says gamma 'out of service, because a write of the mount .* failed'
	says alpha 'fence: gamma is fenced .*power' $seen
	order=$(tail -n +$((seen + 1)) $D/alpha/log |
	    grep -oE 'fence: gamma is fenced|journal 2: replayed in' | head -n 1)
	[ "$order" != "journal 2: replayed in" ] ||
	    atf_fail "the journal is replayed before the fence"
	blockdev --setrw $BELOW
	lab start gamma
	quorate
	mount_gamma || atf_fail "gamma cannot mount after its restart"
	for n in alpha beta gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	clean
}
write_fails_cleanup() { cleanup; }

atf_test_case again cleanup
again_head() { head; }
again_body() {
	# Nobody gives beta up while it pauses.
	three mp-again --detect wan
	# Mounted again before the others can know of the end: beta pauses.
	e=$(lab sh beta -- pgrep -f '^clusterd: engine')
	lab sh beta -- kill -STOP $e
	lab sh gamma -- kill -KILL $(worker)
	eventually 20 lab sh gamma -- sh -c '! pgrep -x mount.gfs' ||
	    atf_fail "the mount does not end"
	mount_gamma &
	m=$!
	alpha_appends 20002 &
	a=$!
	alpha_waits
	lab sh beta -- kill -CONT $e
	wait $a || atf_fail "synced lines are lost"
	wait $m || atf_fail "gamma cannot mount again"
	# Mounted again beside the first one, which somebody still uses.
	lab sh gamma -- sh -c 'cd /srv/data && exec 3>>log && umount -l /srv/data &&
	    seq 20000 >&3 && sync log && echo $$ >/run/written && exec sleep 100' &
	u=$!
	eventually 20 sh -c "! $L sh gamma -- grep -q '/srv/data fuse.gfs' /proc/mounts" ||
	    atf_fail "it is not unmounted"
	eventually 20 lab sh gamma -- test -s /run/written ||
	    atf_fail "gamma does not write"
	w=$(worker)
	mount_gamma 2>waits &
	m=$!
	eventually 30 grep -q 'waiting for process .* still uses it after umount -l' waits ||
	    atf_fail "gamma mounts it beside the first mount"
	lab sh gamma -- kill -KILL $w
	alpha_appends 40003
	wait $m || atf_fail "gamma cannot mount beside a mount that has ended"
	atf_check -o match:"^40003 " $L sh gamma -- wc -l /srv/data/log
	lab sh gamma -- sh -c 'kill $(cat /run/written)'
	wait $u || :
	for n in alpha beta gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	clean
}
again_cleanup() { cleanup; }

# A daemon whose first process is killed stops no mount.  The next one does,
# before its node comes back and the others replay the journal.
atf_test_case orphan cleanup
orphan_head() { head; }
orphan_body() {
	up mp-orphan -n 3 --fencing manual
	quorate
	for n in alpha gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	lab sh gamma -- sh -c 'seq 20000 >/srv/data/log; sync /srv/data/log'
	w=$(lab sh gamma -- pgrep -nx mount.gfs)
	lab sh gamma -- kill -STOP $w
	lab sh gamma -- sh -c 'kill -KILL $(cat /run/clusterd/clusterd.pid)'
	eventually 20 lab sh gamma -- sh -c "! pgrep -f '^clusterd: engine'" ||
	    atf_fail "the engine goes on alone"
	lab boot gamma
	quorate
	atf_check -s exit:1 $L sh gamma -- sh -c "kill -0 $w 2>/dev/null"
	atf_check $L sh alpha -- timeout 40 sh -c 'echo alpha >>/srv/data/log'
	atf_check -o match:"^20001 " $L sh alpha -- wc -l /srv/data/log
	for n in alpha gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	clean
}
orphan_cleanup() { cleanup; }

atf_test_case together cleanup
together_head() { head; }
together_body() {
	up mp-together -n 3
	quorate
	for round in 1 2 3 4; do
		for n in alpha beta gamma; do
			lab mount $n >mount.$n 2>&1 &
		done
		wait
		for n in alpha beta gamma; do
			lab sh $n -- grep -q ' /srv/data fuse.gfs' /proc/mounts || {
				cat mount.$n
				atf_fail "$n has not mounted in round $round"
			}
			lab sh $n -- sh -c "echo $n >/srv/data/$n.$round" &
		done
		wait
		for n in alpha beta gamma; do
			atf_check -o inline:"alpha\nbeta\ngamma\n" $L sh $n -- sh -c \
			    "cd /srv/data && cat alpha.$round beta.$round gamma.$round"
		done
		for n in alpha beta gamma; do
			lab umount $n >umount.$n 2>&1 &
		done
		wait
		for n in alpha beta gamma; do
			atf_check -s exit:1 $L sh $n -- pgrep -x mount.gfs
		done
		clean
	done
}
together_cleanup() { cleanup; }

atf_test_case not_wanted cleanup
not_wanted_head() { head; }
not_wanted_body() {
	up mp-twice -n 3 --no-start
	# Alone, alpha has no quorum: its mount waits, until its user does not.
	lab boot alpha
	eventually 20 lab sh alpha -- $CS -c status >/dev/null ||
	    atf_fail "alpha does not answer"
	$L sh alpha -- timeout -s INT 120 $O/sbin/mount.gfs $(cat $D/loop) /srv/data 2>said &
	eventually 60 grep -q 'still waiting' said || atf_fail "the mount is silent"
	atf_check $L sh alpha -- pkill -ALRM -x timeout
	wait $!
	atf_check_equal 124 $?
	eventually 20 sh -c "! $L sh alpha -- pgrep -x mount.gfs" ||
	    atf_fail "a mount goes on that nobody waits for"
	lab boot beta
	lab boot gamma
	quorate
	atf_check -s exit:1 $L sh alpha -- grep fuse.gfs /proc/mounts
	lab mount alpha || atf_fail "alpha cannot mount"
	# The device is claimed, as far as nodes are machines of their own.
	atf_check -s not-exit:0 -o ignore -e match:busy \
	    mkfs.gfs2 -O -q -p lock_dlm -t demo:data -j 3 $(cat $D/loop)
	# A second one would wait for the end of the first.
	atf_check -s exit:32 -e match:'is mounted on /srv/data already' \
	    $L sh alpha -- $O/sbin/mount.gfs $(cat $D/loop) /mnt
	# A second one is refused for want of quorum, too.
	lab mount beta || atf_fail "beta cannot mount"
	lab sh beta -- ls /srv/data
	lab kill beta
	lab kill gamma
	is alpha '(.quorate | not)'
	atf_check -s exit:137 -e ignore $L sh alpha -- timeout -s KILL 1 touch /srv/data/new
	atf_check -s exit:32 -e match:'is mounted on /srv/data already' \
	    $L sh alpha -- $O/sbin/mount.gfs $(cat $D/loop) /srv/data
	atf_check -s exit:32 -e match:'is mounted on /srv/data already' \
	    $L sh alpha -- $O/sbin/mount.gfs $(cat $D/loop) /mnt
	lab start beta
	quorate alpha beta
	lab umount alpha || atf_fail "alpha cannot unmount"
	clean
}
not_wanted_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case killed
	atf_add_test_case waited_for
	atf_add_test_case write_fails
	atf_add_test_case again
	atf_add_test_case orphan
	atf_add_test_case together
	atf_add_test_case not_wanted
}
