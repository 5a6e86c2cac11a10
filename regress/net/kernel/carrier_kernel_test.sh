#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the test of the carrier with the real bridges, bonds, VLANs and taps of
# user-mode Linux.  unit/daemon/carrier_test has the steps.

SRC=@SRC@ O=@O@

atf_test_case layers
layers_head() {
	atf_set require.user root
	atf_set require.progs "linux.uml ip"
	atf_set timeout 900
}
layers_body() {
	export O
	"$SRC/regress/interop/on-kernel" 6.1 "modprobe -a bridge bonding 8021q dummy tun veth &&
	    KERNEL_HAS_BONDS=yes $O/regress/unit/daemon/carrier_test real_layers" >out 2>&1
	status=$?
	cat out
	[ $status != 77 ] || atf_skip "$(cat out)"
	atf_check_equal 0 $status
	atf_check -o ignore grep -x passed out
}

atf_init_test_cases() {
	atf_add_test_case layers
}
