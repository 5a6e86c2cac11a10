#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that check.sh divides the suite between `make check` and
# `make check-full` without losing a case, and that .ci/run reports the sum.
# Also proves the progress, the seeds, repeat.sh and `make help`.

SRC=@SRC@
O=@O@

# body_of CASE
body_of() {
	case $1 in
	bad) echo 'echo its output, $TEST_SEED; atf_fail x' ;;
	third) echo "echo \$TEST_SEED >>$PWD/seeds; [ \$(wc -l <$PWD/seeds) != 3 ]" ;;
	waits) echo "until grep ' of 2 programs' $PWD/live; do sleep 0.1; done" ;;
	skips*) echo 'atf_skip no tool' ;;
	*) echo : ;;
	esac
}

# program NAME CASE...: a test program.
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
			echo "${c}_body() { $(body_of "$c"); }"
		done
		echo 'atf_init_test_cases() {'
		printf 'atf_add_test_case %s\n' "$@"
		echo '}'
	} >"$file"
	install -m 755 "$file" "$built"
}

# tree CASE: a suite of 5 cases, of which CASE and two more are in full-only.  One
# runs again with sanitizers.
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
	echo net/c_test >regress/sanitized
	ln -s . build/san
	cp "$SRC/regress/check.sh" "$SRC/regress/suite.sh" "$SRC/regress/repeat.sh" regress
	: >regress/releases.sh
	printf 'check check-rest:\n\t@sh %s build $(@:check-%%=%%)\n' \
	    regress/check.sh >GNUmakefile
}

# ends STATUS LINE COMMAND...: the exit status and last line of the command.
ends() {
	want=$1 line=$2
	shift 2
	atf_check -s "exit:$want" -o save:out -e ignore env -u MAKEFLAGS -u TEST_SEED "$@"
	atf_check -o "inline:$line\n" tail -n 1 out
}

atf_test_case parts
parts_body() {
	tree two
	ends 0 '2 passed, 0 failed, 0 skipped' sh regress/check.sh build
	ends 0 '6 passed, 0 failed, 0 skipped' sh regress/check.sh build full
	ends 0 '5 passed, 0 failed, 0 skipped' sh "$SRC/.ci/run"
}

atf_test_case failures
failures_body() {
	tree bad
	ends 1 '4 passed, 1 failed, 0 skipped' env TOKEN=Geheim sh "$SRC/.ci/run"
	atf_check -o match:'^its output' -o not-match:Geheim cat out
	atf_check -s exit:1 -o match:"^$(grep '^its output, [0-9]' out || echo none)\$" -e ignore \
	    sh -c "$(sed -n 's/^To repeat: //p' out)"
	echo unit/a_test:renamed >regress/full-only
	ends 1 '1 passed, 1 failed, 0 skipped' sh regress/check.sh build rest
	# The results of an earlier run do not count when the build fails.
	printf 'check check-rest:\n\t@false\n' >GNUmakefile
	ends 1 '0 passed, 1 failed, 0 skipped' sh "$SRC/.ci/run"
}

atf_test_case progress
progress_body() {
	tree two
	program unit/d_test waits skips skips_too
	echo unit/a_test:one >>regress/full-only
	atf_check env -u V PROGRESS_SECONDS=1 sh -c 'sh regress/check.sh build >live'
	atf_check -o match:'^skipped unit/d_test:skips.* and 1 more: no tool$' \
	    -o not-match:'->  passed' cat live
}

atf_test_case repeats
repeats_head() { atf_set descr "repeat.sh finds a rare failure, and resumes"; }
repeats_body() {
	tree third
	export BUSY=1 TIMES=4 MINUTES=
	repeat="sh regress/repeat.sh build"
	ends 0 '1 passed, 0 failed, 0 skipped' env MINUTES=0 $repeat unit/a_test:third
	ends 1 '3 passed, 1 failed, 0 skipped' $repeat unit/a_test:third
	atf_check -o match:"^To repeat: TEST_SEED=$(sed -n 3p seeds) " cat out
	atf_check_equal 4 "$(wc -l <seeds)"
	atf_check -s exit:1 -e match:'run make check first' $repeat quick
	printf '%s:one  ->  passed  [%ss]\n' unit/a_test 0.199 unit/b_test 0.200 \
	    net/c_test 10.000 >build/kyua.log
	ends 0 '1 passed, 0 failed, 0 skipped' env TIMES=1 $repeat quick
	ends 0 '2 passed, 0 failed, 0 skipped' env TIMES=1 $repeat slow
}

atf_test_case seeds
seeds_head() { atf_set descr "no test draws numbers without a seed"; }
seeds_body() {
	for run in 1.a 1.b 2.a; do
		atf_check -o save:$run env TEST_SEED=${run%.*} "$O/regress/rig/net/noise" 64
	done
	atf_check cmp 1.a 1.b
	atf_check -s exit:1 cmp -s 1.a 2.a
	# hop.c and suite.sh draw the seeds that they print.
	atf_check -s exit:1 grep -rIE --exclude=hop.c --exclude='suite*.sh' \
	    --exclude-dir=bench --exclude-dir=mutants \
	    'arc4random|\<od .*urandom|\$RANDOM|\<shuf |srand(om)?\((time|getpid|\))' "$SRC/regress"
}

atf_test_case history
history_head() { atf_set descr "without the git history, the summary names its tests"; }
history_body() {
	atf_check -o match:'git fetch --unshallow' -o match:net/compat/stored_test \
	    env GIT_DIR=none sh "$SRC/regress/releases.sh" -n
}

atf_test_case history_in_ci
history_in_ci_head() { atf_set descr "a missing git history fails only .ci/run, with CI=true"; }
history_in_ci_body() {
	tree two
	ends 0 '5 passed, 0 failed, 0 skipped' env CI=true sh "$SRC/.ci/run"
	echo '[ "$1" != -n ] || echo The git history is missing' >regress/releases.sh
	ends 1 '5 passed, 0 failed, 0 skipped' env CI=true sh "$SRC/.ci/run"
	atf_check -o match:'^FAILED: CI needs the git history' cat out
	ends 0 '5 passed, 0 failed, 0 skipped' env -u CI sh "$SRC/.ci/run"
	ends 0 '2 passed, 0 failed, 0 skipped' env CI=true sh regress/check.sh build
}

atf_test_case protects_data
protects_data_head() { atf_set descr "CI omits no past bug, crash, power cut or model"; }
protects_data_body() {
	sed '1,/^# CI omits/d' "$SRC/regress/full-only" >omitted
	atf_check -s exit:1 grep -E \
	    'crash|power_cut|dies|death|kill|failed_once|model' omitted
}

atf_test_case help
help_head() { atf_set descr "make help fits on a screen, and help-all is complete"; }
help_body() {
	unset MAKEFLAGS
	atf_check -o save:short make -s -C "$SRC" help
	atf_check awk 'length > 80 || NR > 22' short
	atf_check -o inline:'10\n' grep -c '^  make' short
	make -s -C "$SRC" help-all | awk '$1 == "make" { print $2 }' >listed
	make -C "$SRC" -pq help | sed -n 's/^\.PHONY: //p' | tr ' ' '\n' | grep -v / | sort >targets
	atf_check -o inline:'all\nwarned\n' grep -vxFf listed targets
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
	atf_add_test_case progress
	atf_add_test_case repeats
	atf_add_test_case seeds
	atf_add_test_case history
	atf_add_test_case history_in_ci
	atf_add_test_case protects_data
	atf_add_test_case help
	atf_add_test_case names
}
