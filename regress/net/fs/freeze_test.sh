#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real mounts on three nodes that gfs freeze keeps the disk unchanged
# and ends in time, and that quota limits hold on all nodes.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/old.sh
GFS=$O/sbin/gfs
NODES="alpha beta gamma"

ON_SECONDS=100

# cluster LAB [OPTIONS]
cluster() {
	up $1
	quorate
	for n in $NODES; do
		atf_check -e ignore $L sh $n -- $O/sbin/mount.gfs -o ${2:-defaults} "$(cat $D/loop)" /srv/data
	done
}

# finish [NODES]
finish() {
	for n in ${1:-$NODES}; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}

# The writes and discards that the disk has got, without its flushes.
written() {
	awk '{ print $7, $14 }' "/sys/block/$(basename "$(cat $D/loop)")/stat"
}

has_condition() {
	cs $1 health --json | jq -en "inputs | any(.data[]; .code == \"$2\")"
}

writable() {
	for n in "$@"; do
		at $n "echo $n >>writable" || atf_fail "$n cannot write"
	done
}

atf_test_case snapshot cleanup
snapshot_head() { needs 240 mkfs.gfs2 fsck.gfs2 python3; }
snapshot_body() {
	needs_mappings
	cluster fz-snap strictatime,discard
	at alpha 'mkdir busy calm && truncate -s 8192 calm/mapped &&
	    dd if=/dev/zero of=busy/direct bs=64k count=4 status=none' ||
	    atf_fail "no files"
	cat >store.py <<-EOF
	import mmap, os, time
	m = mmap.mmap(os.open("calm/mapped", os.O_RDWR), 8192)
	m[:6] = b"stored"
	open("$PWD/stored", "w").close()
	while not os.path.exists("$PWD/stop"):
	    m[4096] = (m[4096] + 1) % 256
	    time.sleep(0.05)
	EOF
	at gamma "python3 $PWD/store.py" &
	pids=$!
	for n in $NODES; do
		at $n "while [ ! -e $PWD/stop ]; do echo $n >>busy/log &&
		    dd if=/dev/zero of=busy/direct bs=4k count=8 oflag=direct conv=notrunc status=none &&
		    sleep 0.05 || exit; done" &
		pids="$pids $!"
		at $n "echo unsynced >calm/$n" || atf_fail "$n cannot write"
	done
	eventually 60 test -e stored || atf_fail "no store"

	atf_check $L sh alpha -- $GFS freeze -t 2m /srv/data
	before=$(written)
	cp --sparse=always $D/volume.img copy.img
	at beta 'touch busy/late' &
	pids="$pids $!"
	for n in $NODES; do
		atf_check -o inline:'unsynced\n' $L sh $n -- cat /srv/data/calm/beta
		eventually 30 has_condition $n FS_FROZEN || atf_fail "health on $n shows no freeze"
	done
	atf_check -o match:'/srv/data is frozen by gfs freeze on ' $L sh beta -- $CS fs
	atf_check -s ignore -o match:'frozen' $L sh beta -- $CS why fs
	atf_check -o match:'no damage' $L sh beta -- $GFS scrub -p 100 /srv/data
	atf_check -s exit:1 -e match:'has frozen the volume: run gfs thaw there' \
	    $L sh beta -- $GFS thaw /srv/data
	atf_check -s exit:1 -e match:'has a freeze in progress' \
	    $L sh beta -- $GFS freeze /srv/data
	# From ten seconds on, a blocked call would be reported.
	eventually 60 sh -c "$L sh beta -- $CS --json fs | jq -en 'inputs | .data[0].waits_us > 11e6'" ||
	    atf_fail "no call waits"
	! has_condition beta FS_STUCK || atf_fail "a freeze counts as a hang"
	[ "$(written)" = "$before" ] || atf_fail "the disk was written: $before, then $(written)"
	atf_check $L sh alpha -- $GFS thaw /srv/data

	: >stop
	for pid in $pids; do
		wait $pid || atf_fail "a program has failed"
	done
	eventually 30 eval '! has_condition beta FS_FROZEN' || atf_fail "health still shows the freeze"
	finish
	atf_check -o ignore -e ignore fsck.gfs2 -n copy.img
	atf_check -e ignore $L sh alpha -- $O/sbin/mount.gfs -o ro,locktable=demo:snap $PWD/copy.img /srv/data
	atf_check -o inline:'unsynced\nunsynced\nunsynced\nstored' $L sh alpha -- \
	    sh -c 'cd /srv/data/calm && cat alpha beta gamma && head -c 6 mapped'
	lab umount alpha || atf_fail "the copy stays mounted"
}
snapshot_cleanup() { cleanup; }

# signal NODE SIGNAL: to the processes of its mount.
signal() {
	lab sh $1 -- pkill -$2 -x mount.gfs || atf_fail "$1 has no mount"
}

atf_test_case failures cleanup
failures_head() { needs 300 mkfs.gfs2 fsck.gfs2; }
failures_body() {
	cluster fz-fail
	# A member hangs: the request is withdrawn, and the others continue.
	signal gamma STOP
	atf_check -s exit:1 -e match:'not frozen: a mount has not finished its changes' \
	    $L sh alpha -- $GFS freeze -t 2 /srv/data
	signal gamma CONT
	writable $NODES
	# The asker hangs.
	atf_check $L sh alpha -- $GFS freeze -t 5 /srv/data
	signal alpha STOP
	says beta 'thawed, because .* has not ended its freeze'
	signal alpha CONT
	atf_check -s exit:1 -e match:'do not trust' $L sh alpha -- $GFS thaw /srv/data
	writable $NODES
	# A member dies frozen, and then the asker.
	atf_check $L sh alpha -- $GFS freeze -t 10m /srv/data
	before=$(written)
	signal gamma KILL
	eventually 60 sh -c "$L sh alpha -- $CS --json lockspaces |
	    jq -en 'inputs | .data[0] | .state == \"running\" and (.members | test(\"gamma\") | not)'" ||
	    atf_fail "gamma stays in the lockspace"
	[ "$(written)" = "$before" ] || atf_fail "a death made somebody write"
	atf_check $L sh alpha -- $GFS thaw /srv/data
	atf_check $L sh alpha -- $GFS freeze -t 10m /srv/data
	lab kill alpha
	writable beta
	finish beta
}
failures_cleanup() { cleanup; }

atf_test_case old_mount cleanup
old_mount_head() { needs 900 mkfs.gfs2 fsck.gfs2; }
old_mount_body() {
	old second
	up fz-old
	lab kill gamma
	version gamma second
	atf_check -o ignore -e ignore $L start gamma
	quorate
	for n in $NODES; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	atf_check -s exit:1 -e match:'a version of mount.gfs that cannot freeze' \
	    $L sh alpha -- $GFS freeze /srv/data
	writable $NODES
	lab umount gamma || atf_fail "gamma cannot unmount"
	# An old mount that starts during a freeze waits, too.
	atf_check $L sh alpha -- $GFS freeze -t 2m /srv/data
	before=$(written)
	lab mount gamma &
	says gamma 'still waiting'
	[ "$(written)" = "$before" ] || atf_fail "the old mount made somebody write"
	atf_check $L sh alpha -- $GFS thaw /srv/data
	wait $! || atf_fail "gamma cannot mount after the thaw"
	writable $NODES
	finish
}
old_mount_cleanup() { cleanup; }

atf_test_case quota cleanup
quota_head() { needs 240 mkfs.gfs2 fsck.gfs2 setpriv; }
quota_body() {
	cluster fz-quota quota=on
	at alpha "chmod 777 . && $GFS quota set -u 1234 -l 10M ." || atf_fail "no limit"
	for n in $NODES; do
		at $n "setpriv --reuid=1234 --regid=1234 --clear-groups \
		    dd if=/dev/zero of=$n bs=64k count=400" 2>said.$n &
	done
	wait
	for n in $NODES; do
		atf_check -o match:'Disk quota exceeded' cat said.$n
	done
	kb=$(at beta 'du -ck alpha beta gamma' | awk 'END { print $1 }')
	echo "$kb KB are used"
	# The bound: 1 MB, and a write with its indirect blocks on each node.
	[ "$kb" -gt 10200 ] || atf_fail "refused at $kb KB"
	[ "$kb" -le $((10240 + 1024 + 3 * 76)) ] || atf_fail "$kb KB are used"
	atf_check -o match:"^user +1234 +$kb +0 +10240 " $L sh gamma -- $GFS quota list -n /srv/data
	finish
}
quota_cleanup() { cleanup; }

atf_test_case mapped_quota cleanup
mapped_quota_head() { needs 240 mkfs.gfs2 fsck.gfs2 setpriv python3; }
mapped_quota_body() {
	needs_mappings
	cluster fz-mapped quota=on
	at alpha "chmod 777 . && $GFS quota set -u 1234 -l 1M ." || atf_fail "no limit"
	at beta "setpriv --reuid=1234 --regid=1234 --clear-groups /usr/bin/python3 -" \
	    <$SRC/regress/rig/net/mapped_quota.py || atf_fail "the limit does not hold"
	finish
}
mapped_quota_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case snapshot
	atf_add_test_case failures
	atf_add_test_case old_mount
	atf_add_test_case quota
	atf_add_test_case mapped_quota
}
