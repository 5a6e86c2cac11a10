# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Divides planted bugs into cases, so that an interrupted check loses only minutes.

# add_batches SIZE CATCHERS: adds the cases batch_1, batch_2 and so on.  Each calls
# try_bugs BATCH NUMBERS.  The bugs are CHOSEN_MUTANTS, or else those whose catcher
# matches the pattern.
add_batches() {
	_all=${CHOSEN_MUTANTS:-$(grep "^[0-9][0-9]* $2" "$SRC/regress/mutants/MUTANTS" |
	    cut -d ' ' -f 1)}
	_batch=0
	for _numbers in $(echo "$_all" | xargs -n "$1" | tr ' ' ,); do
		_batch=$((_batch + 1))
		atf_test_case batch_$_batch
		eval "batch_${_batch}_body() { try_bugs $_batch '$(echo "$_numbers" | tr , ' ')'; }"
		atf_add_test_case batch_$_batch
	done
}
