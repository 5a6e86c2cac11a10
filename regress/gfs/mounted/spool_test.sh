#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the kernel's requests reach libgfs/ops/spool.c: the open of a spool
# commits, and the fsync commits again after a change by the same thread.  By
# default it also saves the changes of other threads.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"

# deliver_mails spool|nospool [MOUNT-ARGUMENT...]
deliver_mails() {
	export SPOOL="$1"
	shift
	array_up 100 || atf_fail "the array does not start"
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 "$dev"
	mkdir mnt
	atf_check "$O/sbin/mount.gfs" "$@" "$dev" mnt
	array all delay any 10000 || atf_fail "the array refuses the delay"
	atf_check env -C mnt python3 -B "$SRC/regress/gfs/mounted/spool.py" \
	    "$O/regress/rig/net/array" "$ARRAY" all count flushes
}

atf_test_case requests cleanup
requests_head() { needs python3; }
requests_body() { deliver_mails spool -o spool; }
requests_cleanup() {
	leave "$PWD"
	array_down
}

atf_test_case default cleanup
default_head() { needs python3; }
default_body() { deliver_mails nospool; }
default_cleanup() { requests_cleanup; }

atf_init_test_cases() {
	atf_add_test_case requests
	atf_add_test_case default
}
