#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that programs which lock their files work on two nodes at once: each
# waits for the other or reports the conflict, and no data is lost.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/software.sh"

export T="$PWD"

fail() {
	atf_fail "$@"
}

atf_test_case together cleanup
together_head() { needs 300 mkfs.gfs2 fsck.gfs2; }
together_body() {
	up software -n 2
	quorate
	for n in alpha beta; do
		atf_check -o ignore -e ignore "$L" mount $n
	done
	programs
	for n in beta alpha; do
		atf_check -o ignore -e ignore "$L" umount $n
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
	[ -z "$missing" ] || atf_skip "not installed:$missing; the others work"
}
together_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case together
}
