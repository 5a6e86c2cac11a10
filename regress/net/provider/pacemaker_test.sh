#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that with `provider: corosync` and fence_pacemaker, clusterd and
# pacemaker choose the same side of a split, and fence the other side once.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/labs.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/devices.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/pacemaker.sh"

has_report() {
	cs "$1" status | grep 'provider .* yes alpha beta'
}

atf_test_case one_side cleanup
one_side_head() {
	needs 300 pacemakerd corosync corosync-qdevice corosync-qnetd nft \
	    stonith_admin ipmi_sim ipmitool fence_ipmilan
}
# shellcheck disable=SC2034 # pacemaker.sh uses these variables
one_side_body() {
	[ -n "${PROVIDERS:-}" ] || atf_skip "make check-providers runs this case"
	[ -x "$O/sbin/clusterd-provider-corosync" ] ||
	    atf_skip "built without libquorum and libcmap"
	QNETD=10.99.0.210
	QUORUM=$(ask_qnetd $QNETD)
	OURS='quorum: {}'
	beside provpcmk
	sed -i 's/^membership: {/&provider: corosync, /' "$D/cluster.yaml"
	atf_check -o match:'in force on all' "$L" sh alpha -- "$CS" -c reload
	for n in alpha beta; do
		eventually 30 has_report $n || atf_fail "no report on $n"
	done
	holds beta
	split
	passes beta alpha
	lab sh alpha -- nft delete table inet split
	back alpha beta
	fences beta 1
	fences alpha 0
}
one_side_cleanup() { devices_cleanup; }

atf_init_test_cases() {
	atf_add_test_case one_side
}
