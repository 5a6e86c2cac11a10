#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that on a local volume, whose locks the kernel keeps, the calls of a
# lock's next owner come after the asynchronous writes of the last one.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

atf_test_case ordered cleanup
ordered_head() { needs python3 unshare; }
ordered_body() {
	start
	unshare -m sh -c "
	    mountpoint -q /sys/fs/fuse/connections || mount -t fusectl none /sys/fs/fuse/connections
	    python3 $SRC/regress/rig/net/late_writes.py $O/sbin/gfs mnt kernel"
	status=$?
	[ $status -ne 77 ] || atf_skip "the kernel has no io_uring"
	[ $status -eq 0 ] || atf_fail "late_writes.py failed"
	stop
}
ordered_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case ordered
}
