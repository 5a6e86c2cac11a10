#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that concurrent calls on three nodes get the answers of one local file
# system, except for the differences that gfs(5) states.  OPTIONS has mount options.

SRC=@SRC@
O=@O@
export O
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
require_host /dev/fuse /dev/loop-control

atf_test_case shared
shared_head() { atf_set require.progs "ip nsenter unshare mkfs.gfs2 fsck.gfs2"; }
shared_body() {
	for theme in files directories rights data all; do
		sh "$SRC/regress/lab/calls.sh" shared linear -e -t $theme -s 1 -c 25 >said 2>&1
		status=$?
		cat said
		[ $status = 0 ] || atf_fail "$(grep -m 1 -v 'not judged' said)"
		# Calls that never overlap would prove nothing.
		atf_check -o match:'^# 25 rounds .* [0-9]{2,} began during another' cat said
	done
}

atf_test_case cached
cached_head() { shared_head; }
cached_body() {
	for value in read all; do
		OPTIONS=pagecache=$value sh "$SRC/regress/lab/calls.sh" shared linear -e -t pages -s 1 -c 25 ||
			atf_fail "pagecache=$value: see the output"
	done
}

atf_init_test_cases() {
	atf_add_test_case shared
	atf_add_test_case cached
}
