#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A few fixed steps of `make soak-admin`, with all of its checks.  The last step
# proves that the checks of services find planted defects.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

atf_test_case steps cleanup
steps_head() { needs 900 mkfs.gfs2 flock make /lib/systemd/systemd; }
steps_body() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	named adminsteps
	lab down
	sh "$SRC/regress/lab/admin.sh" "$O" 0 1 timeout:reboot comment:power_all \
	    none:kill_in_move none:plant >said 2>&1
	status=$?
	cat said
	[ $status = 0 ] || atf_fail "$(grep FAILED said | head -n 1)"
}
steps_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case steps
}
