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
. $SRC/regress/mutants/batches.sh

try_bugs() {
	case $O in
	*-san*|*-cov*) atf_skip "planted bugs are built without instruments" ;;
	esac
	[ $1 = 1 ] || export SHRINK=none
	# One job more than processors, since some catchers wait for a deadline.
	atf_check -o save:out flock $O/mutants.lock make -C $SRC --no-print-directory O=$O \
	    mutants JOBS=$(($(nproc) + 1)) ONLY="$2"
	cat out
	[ "$(grep -c '^[0-9]' out)" -eq "$(echo "$2" | wc -w)" ] || atf_fail "not all were tried"
}

atf_init_test_cases() {
	add_batches 100 '[^ :]* '
}
