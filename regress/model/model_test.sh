#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that Spin finds no error in the models, and finds each planted bug.

SRC=@SRC@

atf_test_case runs
runs_head() { atf_set require.progs "spin cc"; }
runs_body() {
	# kyua gives each case a session, and Linux may schedule sessions as groups.
	if [ -n "${LOW_PRIORITY:-}" ]; then
		renice 19 $$ || :
		echo 19 >/proc/self/autogroup || :
	fi
	sh "$SRC/regress/model/model.sh" "$PWD" || atf_fail "a verdict is not ok"
}

atf_init_test_cases() {
	atf_add_test_case runs
}
