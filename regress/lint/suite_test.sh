#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that check.sh divides the suite between `make check` and
# `make check-full` without losing a case, and that .ci/run reports the sum.

SRC=@SRC@
O=@O@

# program NAME CASE...: a test program; its case "bad" fails.
program() {
	file=regress/$1.sh built=build/regress/$1
	mkdir -p "${file%/*}" "${built%/*}"
	[ -e "${file%/*}/Kyuafile" ] ||
	    printf 'syntax(2)\ntest_suite("x")\n' >"${file%/*}/Kyuafile"
	echo "atf_test_program{name='${1##*/}'}" >>"${file%/*}/Kyuafile"
	shift
	{
		echo '#! /usr/bin/env atf-sh'
		for c; do
			echo "atf_test_case $c"
			echo "${c}_body() { [ $c != bad ] || { echo its output; atf_fail x; }; }"
		done
		echo 'atf_init_test_cases() {'
		printf 'atf_add_test_case %s\n' "$@"
		echo '}'
	} >"$file"
	install -m 755 "$file" "$built"
}

# tree CASE: a suite of 5 cases, of which CASE and two more are in full-only.
tree() {
	program unit/a_test one "$1"
	program unit/b_test one
	program net/c_test one
	program net/quorum/rough_test one
	echo 'include("quorum/Kyuafile")' >>regress/net/Kyuafile
	printf '%s\n' 'syntax(2)' 'include("unit/Kyuafile")' \
	    'include("net/Kyuafile")' >regress/Kyuafile
	printf '%s\n' "unit/a_test:$1" unit/b_test '# CI omits' \
	    net/quorum/rough_test >regress/full-only
	cp "$SRC/regress/check.sh" regress
	: >regress/releases.sh
	printf 'check check-rest:\n\t@sh %s build $(@:check-%%=%%)\n' \
	    regress/check.sh >GNUmakefile
}

# ends STATUS LINE COMMAND...: the exit status and last line of the command.
ends() {
	want=$1 line=$2
	shift 2
	atf_check -s "exit:$want" -o save:out -e ignore env -u MAKEFLAGS "$@"
	atf_check -o "inline:$line\n" tail -n 1 out
}

atf_test_case parts
parts_body() {
	tree two
	ends 0 '2 passed, 0 failed, 0 skipped' sh regress/check.sh build
	ends 0 '5 passed, 0 failed, 0 skipped' sh regress/check.sh build full
	ends 0 '4 passed, 0 failed, 0 skipped' sh "$SRC/.ci/run"
}

atf_test_case failures
failures_body() {
	tree bad
	ends 1 '3 passed, 1 failed, 0 skipped' env TOKEN=Geheim sh "$SRC/.ci/run"
	atf_check -o match:'^its output' -o not-match:Geheim cat out
	atf_check -s exit:1 -o match:'^its output' -e ignore \
	    sh -c "$(sed -n 's/^To repeat: //p' out)"
	echo unit/a_test:renamed >regress/full-only
	ends 1 '0 passed, 1 failed, 0 skipped' sh regress/check.sh build rest
	# The results of an earlier run do not count when the build fails.
	printf 'check check-rest:\n\t@false\n' >GNUmakefile
	ends 1 '0 passed, 1 failed, 0 skipped' sh "$SRC/.ci/run"
}

atf_test_case names
names_head() { atf_set descr "each line of full-only names a test"; }
names_body() {
	# shellcheck disable=SC2046 # a list of words
	atf_check -o ignore kyua list -k "$SRC/regress/Kyuafile" \
	    --build-root="$O/regress" $(grep '^[a-z]' "$SRC/regress/full-only")
}

atf_init_test_cases() {
	atf_add_test_case parts
	atf_add_test_case failures
	atf_add_test_case names
}
