#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that Spin finds no error in the models, and finds each planted bug.  If
# CHOSEN_MODELS is set, only the searches with those names run.

SRC=@SRC@

# Prints each chosen search after the name of its case.  A case has a search of a sound
# model, and the planted bugs that follow it in the list.
list_searches() {
	awk -v names="${CHOSEN_MODELS:-}" '
	$1 == "good" { group = $2; gsub(/-/, "_", group) }
	/^(good|bad) / && (names == "" || index(" " names " ", " " $2 " ")) { print group, $0 }
	' "$SRC/regress/model/runs"
}

# run_searches CASE
run_searches() {
	# kyua gives each case a session, and Linux may schedule sessions as groups.
	if [ -n "${LOW_PRIORITY:-}" ]; then
		renice 19 $$ || :
		echo 19 >/proc/self/autogroup || :
	fi
	# model.sh reads the list beside itself.
	atf_check cp -R "$SRC/regress/model" chosen
	list_searches | sed -n "s/^$1 //p" >chosen/runs
	sh chosen/model.sh "$PWD" >table || { cat table; atf_fail "a verdict is not ok"; }
	cat table
	atf_check_equal "$(wc -l <chosen/runs)" "$(grep -c '^[^ ]* *ok ' table)"
}

atf_init_test_cases() {
	for name in $(list_searches | cut -d ' ' -f 1 | uniq); do
		atf_test_case "$name"
		eval "${name}_head() { atf_set require.progs 'spin cc'; }
		    ${name}_body() { run_searches $name; }"
		atf_add_test_case "$name"
	done
}
