#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the tests with real mounts catch their planted bugs.  It runs alone,
# because it needs the labs of those tests.  If CHOSEN_MUTANTS is set, only the bugs
# with those numbers are tried.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
require_host /dev/fuse /dev/loop-control
# shellcheck source=regress/mutants/batches.sh
. "$SRC/regress/mutants/batches.sh"

try_bugs() {
	case $O in
	*-san* | *-cov*) atf_skip "planted bugs are built without instruments" ;;
	esac
	# The inner cases need short paths.  mutants_test uses the same build folder.
	env -u TMPDIR -u TEST_LOGS flock "$O/mutants.lock" make -C "$SRC" --no-print-directory \
	    O="$O" mutants CATCHERS= ONLY="$2" >out
	status=$?
	cat out
	[ $status = 0 ] || atf_fail "not caught: $(awk '/NOT-CAUGHT/ { print $1 }' out | xargs)"
	atf_check_equal "$(echo "$2" | wc -w)" "$(grep -c '^[0-9]' out)"
}

atf_init_test_cases() {
	add_batches 4 '[^ ]*:'
}
