#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that Spin finds no error in the models, and finds each planted bug.  If
# CHOSEN_MODELS is set, only the searches with those names run.

SRC=@SRC@

atf_test_case runs
runs_head() { atf_set require.progs "spin cc"; }
runs_body() {
	# kyua gives each case a session, and Linux may schedule sessions as groups.
	if [ -n "${LOW_PRIORITY:-}" ]; then
		renice 19 $$ || :
		echo 19 >/proc/self/autogroup || :
	fi
	# model.sh reads the list beside itself.
	atf_check cp -R "$SRC/regress/model" chosen
	[ -z "${CHOSEN_MODELS:-}" ] || awk -v names=" $CHOSEN_MODELS " \
	    '!/^#/ && index(names, " " $2 " ")' "$SRC/regress/model/runs" >chosen/runs
	sh chosen/model.sh "$PWD" >table || { cat table; atf_fail "a verdict is not ok"; }
	cat table
	[ -z "${CHOSEN_MODELS:-}" ] ||
	    atf_check_equal "$(echo "$CHOSEN_MODELS" | wc -w)" "$(grep -c '^[^ ]* *ok ' table)"
}

atf_init_test_cases() {
	atf_add_test_case runs
}
