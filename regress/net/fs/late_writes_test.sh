#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the next owner of a file lock comes after the writes of the last
# one, however that owner wrote and however it lost the lock; that the owner can
# be killed meanwhile; and that other processes do not wait for its writes.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

# run ARGUMENTS: on alpha, where /dev/fd/5 is the mount of beta.
run() {
	"$L" sh alpha -- sh -c "
	    mountpoint -q /sys/fs/fuse/connections || mount -t fusectl none /sys/fs/fuse/connections
	    python3 $SRC/regress/rig/net/late_writes.py $O/sbin/gfs $1 5<&0 </dev/null" \
	    <"/proc/$(cat "$D/beta/pid")/root/srv/data"
	status=$?
	[ $status -ne 77 ] || atf_skip "the kernel has no io_uring"
	[ $status -eq 0 ] || atf_fail "late_writes.py failed"
}

start() {
	up "late-$1" -n 2 --detect wan --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
}

atf_test_case shared cleanup
shared_head() { needs 300 python3; }
shared_body() {
	start shared
	run "/srv/data cluster /srv/data /dev/fd/5"
}
shared_cleanup() { cleanup; }

# The owners are outside the PID namespace of their mount.
atf_test_case unseen cleanup
unseen_head() { needs 300 python3; }
unseen_body() {
	start unseen
	run "/srv/data cluster /dev/fd/5 /srv/data"
}
unseen_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case shared
	atf_add_test_case unseen
}
