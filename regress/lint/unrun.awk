# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Reads the output of `kyua list`, the makefiles, and then the tests.  Prints each case
# that is never registered or whose program kyua does not list, and each variable that
# a case needs and no make target sets, nor a test that runs the program itself.

function require_variable(name) {
	if (index(makefiles, name "=") == 0)
		needed[program " " name] = FILENAME ": a case does not run without " name
}

FILENAME == "-" {
	registered[$0]
	sub(/:.*/, "")
	listed[$0]
	next
}
FILENAME ~ /(makefile|\.mk)$/ {
	if (!/^#/)
		makefiles = makefiles $0
	next
}
FNR == 1 {
	program = FILENAME
	sub(/\.[a-z]*$/, "", program)
	registering = 0
}
/^(ATF_TP_ADD_TCS|atf_init_test_cases)/ { registering = 1 }
program ~ /_test$/ && /^(ATF_TC_BODY\(|[a-z0-9_]+_body\(\))/ {
	name = $0
	sub(/^ATF_TC_BODY\(/, "", name)
	sub(/(,|_body\().*/, "", name)
	defined[program ":" name] = program
}
# Some cases are registered only in another build, or with a variable.
registering && /^\t+(ATF_TP_ADD_TC\(tp,|atf_add_test_case) / {
	sub(/\);$/, "")
	registered[program ":" $2]
}
/^[ \t]*\[ (-n )?"\$\{[A-Z_]+:-\}"/ && (registering || /\|\| atf_skip/) {
	match($0, /[A-Z_]+/)
	require_variable(substr($0, RSTART, RLENGTH))
}
match($0, /atf_tc_skip\("[A-Z_]+=/) || (registering && match($0, /getenv\("[A-Z_]+"/)) {
	name = substr($0, RSTART, RLENGTH - 1)
	sub(/.*"/, "", name)
	require_variable(name)
}
match($0, /[A-Z_]+=[^ ]+ \$O\/regress\/[^ ]+_test /) {
	split(substr($0, RSTART, RLENGTH - 1), words, /=[^ ]+ \$O\/regress\//)
	supplied[words[2] " " words[1]]
}
END {
	for (key in needed)
		if (!(key in supplied))
			print needed[key] ", which no target sets"
	for (name in defined)
		if (!(name in registered) || !(defined[name] in listed))
			print name ": kyua does not list it"
}
