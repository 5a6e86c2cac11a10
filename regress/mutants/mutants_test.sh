#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the oracles of the simulator bite: each bug that is planted on
# purpose (regress/mutants/MUTANTS) is caught within its number of seeds.
# Those that need real mounts are left to mounted_test.  If CHOSEN_MUTANTS
# is set, only the bugs with those numbers are tried.

SRC=@SRC@
O=@O@

atf_test_case every_planted_bug_is_caught
every_planted_bug_is_caught_head() { atf_set timeout 1800; }
every_planted_bug_is_caught_body() {
	case $O in
	*-san*|*-cov*) atf_skip "planted bugs are built without instruments" ;;
	esac
	n=$(grep -c '^[0-9][0-9]* [^ :]* ' $SRC/regress/mutants/MUTANTS)
	[ "$n" -ge 8 ] || atf_fail "only $n bugs are planted"
	[ -z "${CHOSEN_MUTANTS:-}" ] || n=$(echo "$CHOSEN_MUTANTS" | wc -w)
	# One job more than processors, since some catchers wait for a deadline.
	atf_check -o save:out flock $O/mutants.lock make -C $SRC --no-print-directory O=$O \
	    mutants JOBS=$(($(nproc) + 1)) ONLY="${CHOSEN_MUTANTS:-}"
	cat out
	[ "$(grep -c '^[0-9]' out)" -eq "$n" ] || atf_fail "not all were tried"
}

atf_init_test_cases() {
	atf_add_test_case every_planted_bug_is_caught
}
