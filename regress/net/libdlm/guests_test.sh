#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves libdlm in guests: under the distribution's lvmlockd, and beside the
# kernel's DLM.

SRC=@SRC@
O=@O@

guests_head() {
	atf_set descr "$1"
	atf_set require.user root
	atf_set timeout 900
}

# guests SCRIPT: of regress/interop.
guests() {
	! ldd $O/lib/libdlm.so.3 | grep -q libasan ||
	    atf_skip "the distribution's programs have no sanitizer"
	$SRC/regress/interop/$1 $O 2>err
	rc=$?
	[ $rc != 77 ] || atf_skip "$(cat err)"
	cat err
	[ $rc = 0 ] || atf_fail "exit status $rc"
}

atf_test_case lvm
lvm_head() { guests_head "lvmlockd shares a volume group, and a node is lost"; }
lvm_body() { guests libdlm_lvm; }

atf_test_case mixed
mixed_head() { guests_head "a lockspace is the kernel's or ours, never both"; }
mixed_body() { guests libdlm_mixed; }

atf_init_test_cases() {
	atf_add_test_case lvm
	atf_add_test_case mixed
}
