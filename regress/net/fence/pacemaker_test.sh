#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that with fence_pacemaker one failure causes exactly one fence when
# clusterd runs beside the real corosync and pacemaker, whichever of them dies
# or is cut off.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/devices.sh
. $SRC/regress/rig/net/pacemaker.sh

both() {
	atf_set descr "$1"
	needs ${2:-120} pacemakerd corosync stonith_admin ipmi_sim ipmitool fence_ipmilan $3
}

atf_test_case reboot cleanup
reboot_head() {
	both "a node dies twice within a minute: two fences, by pacemaker's reboot"
}
reboot_body() {
	beside pcmk-reboot
	for times in 1 2; do
		holds beta
		lab kill beta
		passes beta alpha
		back beta
		fences beta $times
	done
}
reboot_cleanup() { devices_cleanup; }

atf_test_case killed cleanup
killed_head() {
	both "clusterd is killed, then corosync: one fence for each"
}
killed_body() {
	beside pcmk-killed
	holds beta
	lab sh beta -- pkill -KILL -x clusterd
	passes beta alpha
	back beta
	fences beta 1

	# Pacemaker detects this failure; clusterd sees only pacemaker's fence.
	holds beta
	lab sh beta -- pkill -KILL -x corosync
	passes beta alpha
	back beta
	fences beta 2
}
killed_cleanup() { devices_cleanup; }

atf_test_case no_fencer cleanup
no_fencer_head() {
	both "without pacemaker's fencer no node is fenced, and the log gives the cause"
}
no_fencer_body() {
	beside pcmk-none
	holds beta
	lab sh alpha -- pkill -STOP -x pacemakerd
	lab sh alpha -- pkill -KILL -x pacemaker-fence
	lab kill beta
	says alpha "fencer does not answer: Could not connect"
	[ ! -s works.alpha ] || atf_fail "alpha has the lock of a node that is not fenced"
	lab sh alpha -- pkill -CONT -x pacemakerd
	passes beta alpha
	back beta
	fences beta 1
}
no_fencer_cleanup() { devices_cleanup; }

atf_test_case split cleanup
split_head() {
	both "where corosync has a quorum device, only the side without it is fenced" 120 \
	    "corosync-qdevice corosync-qnetd nft"
}
split_body() {
	QNETD=10.99.0.210
	QUORUM=$(ask_qnetd $QNETD)
	# clusterd decides the other way: without beta, alpha is not quorate.
	OURS="quorum: {tie_breaker: [beta, alpha]}"
	# Otherwise beta is off before it could request a fence, or log why it
	# does not.
	LATER=beta
	beside pcmk-split
	holds alpha
	split
	says beta "corosync has no quorum here"
	eventually 40 grep -qx beta $D/boots || atf_fail "pacemaker does not fence beta"
	lab sh alpha -- nft delete table inet split
	back alpha beta
	fences beta 1
	fences alpha 0
}
split_cleanup() { devices_cleanup; }

# make check-rest runs the first case; make check-pacemaker runs all.
atf_init_test_cases() {
	atf_add_test_case reboot
	[ -n "${PACEMAKER:-}" ] || return 0
	atf_add_test_case killed
	atf_add_test_case no_fencer
	atf_add_test_case split
}
