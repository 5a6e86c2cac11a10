# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Reads the output of `kyua list`, the makefiles, and then the tests.  Prints each case
# that kyua does not list, and each variable that a case needs and no make target sets.

function require_variable(name) {
	if (index(makefiles, name "=") == 0)
		print FILENAME ": a case is skipped without " name ", which no target sets"
}

FILENAME == "-" {
	listed[$0]
	next
}
FILENAME ~ /(makefile|\.mk)$/ {
	if (!/^#/)
		makefiles = makefiles $0
	next
}
FILENAME ~ /_test\./ && /^(ATF_TC_BODY\(|[a-z0-9_]+_body\(\))/ {
	name = $0
	sub(/^ATF_TC_BODY\(/, "", name)
	sub(/(,|_body\().*/, "", name)
	program = FILENAME
	sub(/\.[a-z]*$/, "", program)
	if (!((program ":" name) in listed))
		print program ":" name ": kyua does not list it"
}
/^[ \t]*\[ (-n )?"\$\{[A-Z_]+:-\}".*\|\| atf_skip/ && match($0, /[A-Z_]+/) {
	require_variable(substr($0, RSTART, RLENGTH))
}
match($0, /atf_tc_skip\("[A-Z_]+=/) {
	require_variable(substr($0, RSTART + 13, RLENGTH - 14))
}
