#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the lab test in CONTRIBUTING.md passes as printed, and removes its lab.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

atf_test_case example cleanup
example_head() { needs 300 atf-sh; }
example_body() {
	# make would replace the two names here too, if they were written out.
	sed -n '/^```sh$/,/^```$/p' "$SRC/CONTRIBUTING.md" |
	    sed "/^\`\`\`/d; s|@SR[C]@|$SRC|; s|@[O]@|$O|" >example_test
	chmod +x example_test
	atf_check -o inline:'10\n' grep -c '' example_test
	atf_check -o ignore -e ignore ./example_test -r result replay
	atf_check -o inline:'passed\n' cat result
	named "$(cat lab)"
	atf_check test -d "$D"
	atf_check -o ignore -e ignore ./example_test replay:cleanup
	atf_check test ! -e "$D"
	rm lab
}
example_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case example
}
