#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real mounts that gfs scrub raises no alarm beside writers, that a
# stopped or killed scrub blocks no writer, and that a leaked block shows in
# `health'.  Also, a write-protected snapshot of a mounted volume can be read.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

GFS=$O/sbin/gfs

ON_SECONDS=120

has() {
	cs "$1" health --json | jq -en "inputs | [.data[] | select(.code | startswith(\"FS_\"))] | $2"
}

each() {
	for n in $(lab nodes); do
		lab "$1" "$n" || atf_fail "$n cannot $1"
	done
}

# Each node's writer pauses between its changes, to spare the processor.
start_writers() {
	for n in $(lab nodes); do
		echo 1 >"life.$n"
		lab sh "$n" -- "$O/regress/rig/net/fsload" run /srv/data "$n-1" 1 \
		    "$PWD/diary.$n-1" 10 2>>"worker.$n" &
	done
	writers_go_on
}

writers_go_on() {
	for n in $(lab nodes); do
		more "$n" 10
	done
}

refused() {
	on "$1" "$GFS scrub -p 100 /srv/data" 2>&1 | grep -q 'another scrub'
}

atf_test_case beside_writers cleanup
beside_writers_head() { needs 300 mkfs.gfs2 fsck.gfs2 losetup; }
beside_writers_body() {
	up scrub-writers -n 3 --detect wan
	quorate
	each mount
	on beta "cd /srv/data && seq 300 | xargs touch" || atf_fail "no files"
	start_writers
	atf_check -o match:'^/srv/data: no damage.* inodes' \
	    "$L" sh alpha -- "$GFS" scrub -p 100 /srv/data
	has alpha '. == []' || atf_fail "$(cs alpha health)"

	# The first line shows that a scrub has begun; the loop ends with a kill.
	lab sh alpha -- sh -c "while $GFS scrub -v -p 30 /srv/data; do :; done" >out 2>&1 &
	eventually 120 grep -q 'pass 1' out || atf_fail "$(cat out)"
	until on alpha "pkill -STOP -x gfs" && refused beta; do
		on alpha "pkill -CONT -x gfs" || :
		kill -0 $! || atf_fail "$(cat out)"
	done
	writers_go_on
	on gamma "cd /srv/data && chmod 600 [0-9]*" || atf_fail "gamma is blocked"
	on alpha "pkill -KILL -x gfs" || atf_fail "the scrub has ended"
	eventually 120 on beta "$GFS scrub -p 100 /srv/data" ||
	    atf_fail "beta cannot scrub"
	idle
	kept alpha
	each umount
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
}
beside_writers_cleanup() { cleanup; }

# patch OFFSET BYTES: in the dinode.
patch() {
	# shellcheck disable=SC2059 # the bytes are escapes
	printf "$2" >bytes
	atf_check dd if=bytes of="$(cat "$D/loop")" bs=1 \
	    seek=$((inode * 4096 + $1)) conv=notrunc,fsync status=none
}

finds_leak() {
	on alpha "$GFS scrub -p 100 /srv/data" >out
	[ $? -eq 4 ]
}

# The proof needs the value block of the real lock manager.
atf_test_case leak cleanup
leak_head() { needs 300 mkfs.gfs2 losetup; }
leak_body() {
	up scrub-leak -n 2 --detect wan
	quorate
	lab mount alpha || atf_fail "alpha cannot mount"
	on alpha "head -c 8192 /dev/zero >/srv/data/f" || atf_fail "no file"
	inode=$(on alpha "stat -c %i /srv/data/f")
	lab umount alpha || atf_fail "alpha cannot unmount"
	# The file loses its second pointer, and counts one block less.
	patch 240 '\0\0\0\0\0\0\0\0'
	patch 71 '\2'
	each mount
	start_writers
	eventually 120 finds_leak || atf_fail "$(cat out)"
	atf_check -o match:"block $((inode + 2)): it is in use, but no inode has it" \
	    -o match:'damaged in 1 or more places: unmount .* fsck.gfs' cat out
	eventually 60 has alpha 'length == 1 and (.[0] | .code == "FS_DAMAGED" and
	    (.text | test("scrub: block")) and (.next | test("fsck.gfs")))' ||
	    atf_fail "$(cs alpha health)"
	writers_go_on
}
leak_cleanup() { cleanup; }

atf_test_case snapshot cleanup
snapshot_head() { needs 300 mkfs.gfs2 losetup; }
snapshot_body() {
	up scrub-snapshot -n 2 --detect wan
	quorate
	each mount
	for n in alpha beta; do
		on $n "echo $n >/srv/data/$n && sync /srv/data/$n /srv/data" ||
		    atf_fail "$n cannot write"
	done
	lab stop alpha && lab stop beta && cp --sparse=always "$D/volume.img" snap
	copied=$?
	each cont
	[ $copied -eq 0 ] || atf_fail "no snapshot"
	chmod 444 snap
	sum=$(cksum snap)
	mkdir mnt
	mount="$O/sbin/mount.gfs $PWD/snap $PWD/mnt -o ro,socket=/run/clusterd/control.sock"
	lab umount beta || atf_fail "beta cannot unmount"
	atf_check -s exit:32 -e match:'If it is a copy' "$L" sh beta -- sh -c "$mount"
	on beta "$mount,locktable=demo:snap" || atf_fail "beta cannot mount the snapshot"
	on alpha "echo later >/srv/data/alpha" || atf_fail "alpha cannot write"
	atf_check -o inline:'alpha\nbeta\n' "$L" sh beta -- cat "$PWD/mnt/alpha" "$PWD/mnt/beta"
	atf_check -s exit:1 -e match:'replayed in memory only' \
	    "$L" sh beta -- "$GFS" scrub "$PWD/mnt"
	on beta "$O/sbin/umount.gfs $PWD/mnt" || atf_fail "beta cannot unmount the snapshot"
	atf_check_equal "$sum" "$(cksum snap)"
}
snapshot_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case beside_writers
	atf_add_test_case leak
	atf_add_test_case snapshot
}
