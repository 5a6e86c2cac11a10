#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that check.sh divides the suite among the targets without losing a case,
# and that .ci/run reports the sum.  Also proves what `make check` installs, builds
# and starts, and the progress, the seeds, repeat.sh, release.sh and `make help`.

SRC=@SRC@
O=@O@
unset MAKEFLAGS RELEASE_RUN

# body_of CASE
body_of() {
	case $1 in
	bad) echo 'echo its output, $TEST_SEED; mkdir -p $TEST_LOGS/unit/a_test/bad; atf_fail x' ;;
	lab*) echo "mkdir $PWD/labs/$1; sleep 0.2; ls $PWD/labs | wc -l >>$PWD/crowds; rmdir $PWD/labs/$1" ;;
	third) echo "echo \$TEST_SEED >>$PWD/seeds; [ \$(wc -l <$PWD/seeds) != 3 ]" ;;
	waits) echo "until grep ' of 2 programs' $PWD/live; do sleep 0.1; done" ;;
	chosen) echo "echo \$CHOSEN_MUTANTS / \$CHOSEN_MODELS >$PWD/chosen" ;;
	step*) echo "echo $1 >>$PWD/ran; [ ! -e $PWD/$1.sh ] || . $PWD/$1.sh" ;;
	skips*) echo 'atf_skip no tool' ;;
	*) echo : ;;
	esac
}

# program NAME CASE...: a test program.
program() {
	file=regress/$1.sh built=build/regress/$1
	mkdir -p "${file%/*}" "${built%/*}"
	sed '/^local user/s/"root"/""/' "$SRC/regress/Kyuafile" >"${built%/*}/Kyuafile"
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

# tree CASE: a suite of 5 cases: two in check, CASE in rest, and one each in heavy and
# full.  One runs again with sanitizers.
tree() {
	program unit/a_test one "$1"
	program unit/b_test one
	program net/c_test one
	program net/quorum/rough_test one
	cp "$SRC/regress/Kyuafile" build/regress
	printf '%s\n' '[full]' net '[heavy]' unit/b_test '[rest]' "unit/a_test:$1" \
	    '[check]' unit net/c_test >regress/targets
	echo net/c_test >regress/sanitized
	ln -s . build/san
	cp "$SRC/regress/check.sh" "$SRC/regress/suite.sh" "$SRC/regress/repeat.sh" \
	    "$SRC/regress/targets.sh" "$SRC/regress/timed.sh" regress
	echo ':step_guest$' >regress/guests
	: >regress/releases.sh
	: >regress/choose.sh
	printf 'check check-rest:\n\t@sh %s build $(@:check-%%=%%)\n' \
	    regress/check.sh >GNUmakefile
}

# ends STATUS LINE COMMAND...: the exit status and last line of the command.
ends() {
	want=$1 line=$2
	shift 2
	atf_check -s "exit:$want" -o save:out -e ignore env -u TEST_SEED "$@"
	atf_check -o "inline:$line\n" tail -n 1 out
}

atf_test_case parts
parts_body() {
	tree two
	ends 0 '2 passed, 0 failed, 0 skipped' sh regress/check.sh build
	ends 0 '6 passed, 0 failed, 0 skipped' sh regress/check.sh build full
	ends 0 '5 passed, 0 failed, 0 skipped' sh "$SRC/.ci/run"
	# The models have a lane of their own.
	program model/e_test one
	printf '%s\n' '[rest]' model >>regress/targets
	ends 0 '6 passed, 0 failed, 0 skipped' sh "$SRC/.ci/run"
	atf_check -o match:'^lane rest-models' cat out
	# So do the planted bugs and the earlier releases; each case runs once.
	program mutants/f_test one
	program net/compat/g_test one
	printf '%s\n' mutants '[heavy]' net/compat >>regress/targets
	ends 0 '6 passed, 0 failed, 0 skipped' sh regress/check.sh build rest
	atf_check -o match:'^lane rest-mutants' -o match:'^lane rest-compat' cat out
}

atf_test_case uutils
uutils_head() { atf_set descr "only check-full repeats tests with the programs of uutils"; }
uutils_body() {
	tree two
	mkdir rust
	printf '#!/bin/sh\n' | tee rust/dd >rust/factor && chmod +x rust/* || atf_fail "no programs"
	program net/c_test step1
	echo "readlink \"\$(command -v dd)\" \"\$(command -v gnudd)\" \"\$(command -v factor)\" >$PWD/found || :" >step1.sh
	printf '%s\n' net/c_test 'omit factor it is too old' >regress/uutils
	ends 0 '7 passed, 0 failed, 0 skipped' env UUTILS="$PWD/rust" sh regress/check.sh build full
	atf_check -o match:'keeps the usual factor: it is too old' cat out
	atf_check -o match:"^$PWD/rust/dd$" -o match:/bin/dd$ -o not-match:rust/factor cat found
	ends 1 '0 passed, 1 failed, 0 skipped' env UUTILS="$PWD/none" sh regress/check.sh build uutils
	ends 0 '3 passed, 0 failed, 0 skipped' env UUTILS="$PWD/none" sh regress/check.sh build rest
}

atf_test_case sanitizers
sanitizers_head() { atf_set descr "the cases with sanitizers need their build"; }
sanitizers_body() {
	tree two
	rm build/san
	ends 0 '3 passed, 0 failed, 0 skipped' sh regress/check.sh build rest ln -s . build/san
	ends 1 '2 passed, 1 failed, 0 skipped' sh regress/check.sh build rest sh -c 'echo why; false'
	atf_check -o match:'^why$' cat out
}

atf_test_case times
times_head() { atf_set descr ".ci/run ends with the times of its steps, and the slowest programs"; }
times_body() {
	tree two
	ends 0 '5 passed, 0 failed, 0 skipped' sh "$SRC/.ci/run"
	tac out | sed '/^slowest programs/q' >summary
	for step in 'make check' 'make check-rest' 'lane net' 'lane rest-heavy' \
	    'build of the releases'; do
		atf_check -o inline:'1\n' grep -cE "^$step( +[0-9]+){4}\$" summary
	done
	atf_check -o match:' s  unit/a_test \(2\)$' cat summary
	# The kernel ends the child when it has used this much processor time.
	atf_check -s exit:3 -e ignore sh regress/timed.sh steps 'busy step' \
	    sh -c '(ulimit -t 1 && while :; do :; done); exit 3'
	atf_check -o match:'^busy step +0 +[1-9][0-9]* +[12] +[1-9]' sh regress/timed.sh steps
}

atf_test_case omits
omits_head() { atf_set descr "only check-rest omits planted bugs and models, and names them"; }
omits_body() {
	tree chosen
	printf '%s\n' 'echo "$2-1 changed"; echo "$2-2 share"; echo "$2-3 omitted"' \
	    >regress/choose.sh
	ends 0 '3 passed, 0 failed, 0 skipped' sh regress/check.sh build rest
	atf_check -o match:'^mutants: 1 have changed and 1 others .* 1 are left .*: mutants-3$' \
	    -o match:'^models: .*: models-3$' cat out
	atf_check -o inline:'mutants-1 mutants-2 / models-1 models-2\n' cat chosen
	ends 0 '6 passed, 0 failed, 0 skipped' env CHOSEN_MUTANTS=1 sh regress/check.sh build full
	atf_check -o not-match:'are left' cat out
	atf_check -o inline:'/\n' cat chosen
}

atf_test_case jq
jq_head() { atf_set descr "jq_start.c changes no filter's bytecode"; atf_set require.progs jq; }
jq_body() {
	library=$O/regress/rig/net/jq_start.so
	jq=$(PATH=$(echo "$PATH" | sed "s|$O/path:||g") && command -v jq)
	[ "$(LD_PRELOAD=$library "$jq" -n 1 2>&1)" = 1 ] || atf_skip "jq refuses the library"
	for filter in . '[..]' '.a = 1 | .b |= 2 | .c += 3 | .d //= 4' '@sh "\(.a?)"' \
	    'label $x | try break $x catch 1' '[limit(2; inputs | paths(scalars))]' \
	    '{} | with_entries(select(.key | gsub("a"; "b") | IN("c"))) | walk(1.)'; do
		set -- -n --debug-dump-disasm "if false then $filter else 0 end"
		atf_check -o save:code "$jq" "$@"
		atf_check -o file:code env LD_PRELOAD="$library" "$jq" "$@"
	done
}

atf_test_case failures
failures_body() {
	tree bad
	mkdir -p build/logs/unit/a_test/one
	ends 1 '4 passed, 1 failed, 0 skipped' env TOKEN=Geheim sh "$SRC/.ci/run"
	atf_check -o match:'^its output' -o not-match:Geheim cat out
	atf_check -s exit:1 -o match:"^$(grep '^its output, [0-9]' out || echo none)\$" -e ignore \
	    sh -c "$(sed -n 's/^To repeat: //p' out)"
	atf_check -o match:"^the daemons' logs: $PWD/build/logs/unit/a_test/bad$" cat out
	atf_check -o inline:'bad\n' ls build/logs/unit/a_test
	printf '%s\n' '[rest]' unit/a_test:renamed >regress/targets
	ends 1 '1 passed, 1 failed, 0 skipped' sh regress/check.sh build rest
	# The results of an earlier run do not count when the build fails.
	printf 'check check-rest:\n\t@false\n' >GNUmakefile
	ends 1 '0 passed, 1 failed, 0 skipped' sh "$SRC/.ci/run"
}

atf_test_case progress
progress_body() {
	tree two
	program unit/d_test waits skips skips_too
	printf '%s\n' '[rest]' unit/a_test:one >>regress/targets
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

commit_all() {
	git add -A && git -c user.name=a -c user.email=a@example.org commit -qm next &&
	    commit=$(git rev-parse --short=8 HEAD) || atf_fail "no commit"
}

# release_tree LINE...: a checkout with these lines in release-parts.sh.
release_tree() {
	mkdir -p regress
	cp "$SRC/regress/release.sh" "$SRC/regress/outdated.py" "$SRC/regress/line_buffered.py" regress
	printf '%s\n' "$@" >regress/release-parts.sh
	printf '%s\n' '# An empty line accepts nothing.' '' 'skipped.*: agreed' >regress/release-skips
	printf '%s\n' '/*' '!/regress' '!/.gitignore' '!/man' '!/*.md' '!/*.c' >.gitignore
	atf_check -e ignore git init -q
	commit_all
	release='sh regress/release.sh build'
}

# has_run WORDS: since the last call.
has_run() {
	atf_check_equal "$1" "$(sort ran | xargs)"
	: >ran
}

atf_test_case release_cases
release_cases_head() {
	atf_set descr "a killed release.sh repeats no passed case, and hides no failure"
	atf_set require.progs "git python3"
}
release_cases_body() {
	tree two
	program net/c_test step1 step2 step3 step4 step5
	program unit/b_test one step_guest
	echo net/c_test:step1 >regress/sanitized
	release_tree "part suite env LABS=2 sh regress/check.sh $PWD/build full"
	echo 'atf_fail by chance' >step2.sh
	echo 'atf_skip no tool' >step3.sh
	# The last result before the kill must reach the log too.
	cat >step4.sh <<-EOF
	for _ in \$(seq 600); do
		[ \$(grep -c -e '->  [a-z]' $PWD/build/release/*/runs/*/kyua-net.log) != 4 ] || break
		sleep 0.1
	done
	kill -KILL -\$(cat $PWD/group)
	EOF
	! setsid -w sh -c "echo \$\$ >group; exec $release" || atf_fail "the run was not killed"
	has_run 'step1 step2 step3 step4 step5'
	atf_check flock build/release/* true

	# step1 has not yet run with sanitizers.
	rm step2.sh step4.sh
	ends 1 "$commit: 0 parts passed, 1 failed, 0 left; failed attempts: 2" $release
	has_run 'step1 step2 step3 step4 step_guest'
	atf_check -o match:'^lane rest-guests' cat out
	echo 'atf_skip agreed' >step3.sh
	ends 0 "$commit: 1 parts passed, 0 failed, 0 left; failed attempts: 2" $release
	has_run step3
	atf_check -o match:'^10 passed, 0 failed, 1 skipped' -o match:'step2  ->  failed: by chance' \
	    -o match:'step3  ->  skipped: no tool' cat out
}

atf_test_case release_parts
release_parts_head() {
	atf_set descr "release.sh keeps the result of each part for one product"
	atf_set require.progs "git python3"
}
release_parts_body() {
	release_tree "for p in a b-1 b-2; do part \$p sh -c \"echo \$p >>$PWD/ran; . $PWD/\$p\"; done"
	echo 'test -z "$CASES" && test ! -e a' >a
	echo "echo \$TEST_SEED >>$PWD/seeds; test -e $PWD/mended" >b-1
	echo 'echo skipped recipes: no root' >b-2
	atf_check -s exit:1 -e match:'no part matches c; .* a b-1 b-2' $release 'a c'
	ends 0 "$commit: 1 parts passed, 0 failed, 2 left; failed attempts: 0" env CASES=x $release a
	ends 1 "$commit: 1 parts passed, 2 failed, 0 left; failed attempts: 2" $release ''
	has_run 'a b-1 b-2'
	: >mended
	: >b-2
	ends 0 "$commit: 3 parts passed, 0 failed, 0 left; failed attempts: 2" $release 'b*'
	atf_check -o match:'b-1: .* has exited with 1' -o match:'b-2: skipped recipes' \
	    -o match:"^003-b-2 +$commit +[0-9]+ s  skipped recipes" -o match:'^5 attempts .* hours$' cat out
	has_run 'b-1 b-2'
	atf_check -o match:'^ *2 [0-9]+$' uniq -c seeds

	atf_check -s exit:1 -e match:'another run' flock build/release/* $release
	echo >>"$(echo build/release/*)/tree/.gitignore"
	atf_check -s exit:1 -e match:'tree differs' $release
	: >new.c
	atf_check -s exit:1 -e match:new.c $release
	commit_all
	ends 0 "$commit: 0 parts passed, 0 failed, 3 left; failed attempts: 0" $release none

	# kyua fails at an interrupt, but no case has failed then.
	echo 'echo "kyua-net  ->  broken: kyua has failed"; kill $PPID' >a
	atf_check -s exit:1 -o ignore -e ignore $release a
	ends 0 "$commit: 0 parts passed, 0 failed, 3 left; failed attempts: 0" $release none
	echo 'echo "kyua-net  ->  broken: kyua has failed"' >a
	ends 1 "$commit: 0 parts passed, 1 failed, 2 left; failed attempts: 1" $release a
}

atf_test_case release_commits
release_commits_head() {
	atf_set descr "a commit of tests or documents voids only the passes that it can affect"
	atf_set require.progs "git python3"
}
release_commits_body() {
	tree step_quick
	program unit/a_test step_quick
	program net/c_test one
	for name in own rig manual other; do
		program net/${name}_test step_$name
	done
	printf '%s\n' '[full]' net '[rest]' net/c_test '[check]' unit >regress/targets
	mkdir man regress/rig regress/stock
	echo '. "$SRC/regress/rig/a.sh"' >>regress/net/rig_test.sh
	echo 'follow' | tee regress/rig/a.sh regress/rig/b.sh man/typed.7 >man/other.7
	echo 'follow man/typed.7' | tee regress/stock/steps.sh >>regress/net/manual_test.sh
	echo '# This comment names man/typed.7.' >>regress/net/other_test.sh
	release_tree 'print_sources() { [ $1 = stock ] && echo ^regress/stock/ || echo .; }' \
	    "part full sh regress/check.sh $PWD/build full" \
	    "part stock sh -c 'echo stock \$TEST_SEED | tee -a $PWD/seeds | cut -c -5 >>$PWD/ran'"
	all='step_manual step_other step_own step_quick step_rig stock'
	ends 0 "$commit: 2 parts passed, 0 failed, 0 left; failed attempts: 0" $release
	has_run "$all"
	commits=$commit
	while read -r file repeated; do
		echo >>"$file" && commit_all
		ends 0 "$commit: 2 parts passed, 0 failed, 0 left; failed attempts: 0" $release </dev/null
		has_run "$repeated"
		commits="$commits $commit"
	done <<-EOF
	README.md step_quick
	man/typed.7 step_manual step_quick stock
	regress/net/own_test.sh step_own step_quick
	regress/rig/b.sh step_quick step_rig
	EOF
	atf_check -o match:"commits $commits " -o match:"stock [0-9]+ s passed on " \
	    sh -c "tr -s ' \n' ' ' <out"
	atf_check -o match:'^ *2 stock [0-9]+$' uniq -c seeds

	sed -i 's/echo stock/echo  stock/' regress/release-parts.sh && commit_all
	ends 0 "$commit: 2 parts passed, 0 failed, 0 left; failed attempts: 0" $release
	has_run 'step_quick stock'
	: >product.c && commit_all
	ends 0 "$commit: 0 parts passed, 0 failed, 2 left; failed attempts: 0" $release none
}

atf_test_case release_list
release_list_head() { atf_set descr "the real list has each kind of part, and no part twice"; }
release_list_body() {
	atf_check -o save:parts env -C "$SRC" sh -c 'part() { echo $1; }; . regress/release-parts.sh'
	atf_check -o match:'^kernel-6.1$' -o match:'^system-el9$' -o match:'^recipe-lun$' \
	    -o match:'^sim-soak-sick$' -o not-match:system-recipes -o save:sorted sort parts
	atf_check uniq -d sorted
	atf_check -s exit:1 grep -x kernel-host sorted
	# Only these three parts run again after each commit, and no pattern is out of date.
	(cd "$SRC" && find regress -type f) >files
	atf_check -o inline:'check\nlint\nfull\n' env -C "$SRC" sh -c 'part() {
		[ "$(print_sources $1)" != . ] && grep -qE "$(print_sources $1)" "$0" || echo $1
	    }; . regress/release-parts.sh' "$PWD/files"
	atf_check grep -q '^part soak-admin .* MINUTES=60 ' "$SRC/regress/release-parts.sh"
}

atf_test_case release_qemu
release_qemu_head() { atf_set descr "the part full installs qemu, which its guests need"; }
release_qemu_body() {
	mkdir bin
	# On this machine no package is installed.
	printf '#!/bin/sh\n' | tee bin/dpkg-query bin/apt-cache >bin/apt-get
	printf '#!/bin/sh\necho x86_64\n' >bin/uname
	chmod 755 bin/*
	atf_check -o match:qemu-system-x86 env -C "$SRC" PATH="$PWD/bin:$PATH" sh -c '
	    part() { :; }; . regress/release-parts.sh
	    sh() { shift; command sh regress/deps.sh -n "$@"; }; make() { :; }; check_all_cases'
}

atf_test_case targets_qemu
targets_qemu_head() { atf_set descr "the targets whose cases boot qemu install it"; }
targets_qemu_body() {
	# This installer prints its sets and fails, so make builds nothing.
	for target in check-scsi check-full; do
		atf_check -s exit:2 -e match:'^sets:.* kernels' \
		    make -s -C "$SRC" O="$PWD/build" DEPS='! echo sets:' "$target"
	done
}

atf_test_case seeds
seeds_head() { atf_set descr "no test draws numbers without a seed"; }
seeds_body() {
	for run in 1.a 1.b 2.a; do
		atf_check -o save:$run env TEST_SEED=${run%.*} "$O/regress/rig/net/noise" 64
	done
	atf_check cmp 1.a 1.b
	atf_check -s exit:1 cmp -s 1.a 2.a
	# hop.c, suite.sh and release.sh draw the seeds that they print.
	atf_check -s exit:1 grep -rIE --exclude=hop.c --exclude='suite*.sh' \
	    --exclude=release.sh --exclude-dir=bench --exclude-dir=mutants \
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

# Prints the releases between the oldest and the newest, as a pattern.
list_middle_releases() {
	awk '/^[a-z]/ { print $1 }' "$SRC/regress/release-list" | sed '1d; $d' | paste -sd '|'
}

# ask_for LINE: the heavy case of the tree runs that line, with old.sh.
ask_for() {
	printf '%s\n' "SRC=$PWD O=$PWD/build" ". $PWD/regress/rig/net/old.sh" "one_body() { $1; }" |
	    cat regress/unit/b_test.sh - >build/regress/unit/b_test
}

atf_test_case two_releases
two_releases_head() { atf_set descr "CI builds and runs only the oldest and the newest release"; }
two_releases_body() {
	mkdir -p part/net
	cp "$SRC/regress/targets.sh" part
	cp -r "$SRC/regress/net/compat" part/net
	grep -E '^(\[|net$|net/compat)' "$SRC/regress/targets" >part/targets
	for section in check rest heavy; do
		sh part/targets.sh "$O" $section || atf_fail "cannot list $section"
	done >names
	# shellcheck disable=SC2046 # a list of words
	atf_check -o save:cases kyua list -k "$O/regress/Kyuafile" $(cat names)
	atf_check -s exit:1 grep -E "[:_]($(list_middle_releases))(_|\$)" cases
	for release in $(awk '/^[a-z]/ { print $1 }' "$SRC/regress/release-list" | sed '1b; $b; d'); do
		atf_check grep -qx "net/compat/handover_test:${release}_states" cases
	done

	# Any other case fails when it asks for such a release.
	tree two
	mkdir -p regress/rig/net build/old/a build/old/b build/old/c
	touch build/old/a/built build/old/b/built build/old/c/built
	cp "$SRC/regress/rig/net/old.sh" regress/rig/net
	printf '%s 0\n' a b c >regress/release-list
	ask_for 'old a && old c'
	ends 0 '3 passed, 0 failed, 0 skipped' sh regress/check.sh build rest
	ask_for 'old b'
	ends 1 '2 passed, 1 failed, 0 skipped' sh regress/check.sh build rest
	atf_check -o match:'has no release b' cat out
	ends 0 '6 passed, 0 failed, 0 skipped' sh regress/check.sh build full
}

atf_test_case protects_data
protects_data_head() { atf_set descr "CI omits no past bug, crash, power cut or model"; }
protects_data_body() {
	# The oldest and the newest release stand for those between them.
	sed '1,/^\[full\]/d; /^#/d' "$SRC/regress/targets" |
	    grep -vE "^net/compat/compat_test:($(list_middle_releases))_dies\$" >omitted
	atf_check test -s omitted
	atf_check -s exit:1 grep -E \
	    'crash|power_cut|dies|death|kill|failed_once|model' omitted
}

atf_test_case help
help_head() { atf_set descr "make help fits on a screen, and help-all is complete"; }
help_body() {
	atf_check -o save:short make -s -C "$SRC" help
	atf_check awk 'length > 80 || NR > 22' short
	atf_check -o inline:'10\n' grep -c '^  make' short
	make -s -C "$SRC" help-all | awk '$1 == "make" { print $2 }' >listed
	make -C "$SRC" -pq help | sed -n 's/^\.PHONY: //p' | tr ' ' '\n' | grep -v / | sort >targets
	atf_check -o inline:'all\nwarned\n' grep -vxFf listed targets
}

atf_test_case names
names_head() { atf_set descr "each line of regress/targets names a test, once"; }
names_body() {
	grep '^[a-z]' "$SRC/regress/targets" | sort >names
	atf_check uniq -d names
	while read -r name; do
		case $name in
		*:*) echo "$name" ;;
		*) [ -d "$SRC/regress/$name" ] || [ -f "$SRC/regress/$name.c" ] ||
		    [ -f "$SRC/regress/$name.sh" ] ||
		    atf_fail "regress/targets: $name is no folder or program" ;;
		esac
	done <names >cases
	# shellcheck disable=SC2046 # a list of words
	atf_check -o ignore kyua list -k "$O/regress/Kyuafile" $(cat cases)
}

# list_unrun TREE BUILD: the programs and cases that no target runs, and why.
list_unrun() (
	cases=$(kyua list -k "$2/regress/Kyuafile") && cd "$1/regress" || exit 1
	sh targets.sh -p none | sed 's|$|: regress/targets does not name it|'
	# shellcheck disable=SC2046 # a list of words
	echo "$cases" | awk -f "$SRC/regress/lint/unrun.awk" - ../GNUmakefile ./*/*.mk \
	    $(find . -name '*_test.c' -o -name '*_test.sh' -o -path './rig/*.sh' | cut -c 3-)
)

atf_test_case all_run
all_run_head() { atf_set descr "some target runs each case"; }
all_run_body() {
	list_unrun "$SRC" "$O" >unrun || atf_fail "cannot read the tests"
	atf_check cat unrun

	tree two
	program other/d_test one
	rm build/regress/other/Kyuafile
	echo 'USED=yes kyua' >regress/unit/unit.mk
	printf '%s\n' 'lost_body() {' '[ -n "${USED:-}" ] || atf_skip x' \
	    '[ -n "${UNSET:-}" ] || atf_skip x' >>regress/unit/b_test.sh
	printf 'ATF_TC_BODY(lost, tc)\natf_tc_skip("%s=1-9 is not set");\n' SEEDS \
	    >regress/unit/e_test.c
	list_unrun . build >unrun || atf_fail "cannot read the tests"
	atf_check -o match:'^other/d_test: regress/targets' -o match:'^other/d_test:one: ' \
	    -o match:'b_test:lost: ' -o match:' UNSET,' -o match:'e_test:lost: ' \
	    -o match:' SEEDS,' -o not-match:'USED|a_test' cat unrun
}

atf_test_case few_labs
few_labs_head() { atf_set descr "make check starts a lab for each processor at most"; }
few_labs_body() {
	tree two
	program net/c_test lab1 lab2 lab3 lab4
	mkdir labs
	# nproc(1) obeys this variable.
	ends 0 '5 passed, 0 failed, 0 skipped' env -u LABS OMP_NUM_THREADS=1 sh regress/check.sh build
	atf_check -o inline:'1\n' sort -u crowds
}

atf_test_case light
light_head() { atf_set descr "make check installs and builds only what it runs"; }
light_body() {
	mkdir bin
	# On this machine no package is installed.
	printf '#!/bin/sh\n' | tee bin/dpkg-query bin/apt-cache >bin/apt-get
	chmod 755 bin/*
	stacks='corosync|pacemaker|sbd|ctdb|lvm2|dlm|prom|ansible|agents|snmp|ipmi'
	atf_check -o match:gfs2-utils -o not-match:"$stacks" \
	    env PATH="$PWD/bin:$PATH" sh "$SRC/regress/deps.sh" -n check
	atf_check -o save:plan -e ignore make -n -C "$SRC" O="$PWD/new" check
	sed -n "s|.* -o $PWD/new/regress/\\([^ ]*_test\\) .*|\\1|p" plan | sort >linked
	atf_check test -s linked
	sh "$SRC/regress/targets.sh" -p check >run || atf_fail "cannot list the programs"
	atf_check -s exit:1 grep -vxFf run linked
	atf_check -s exit:1 grep -E '_replay|pingpong|next/sbin' plan
}

atf_test_case installs
installs_head() { atf_set descr "each test target installs its packages, so it can run first"; }
installs_body() {
	# This fails, and make ends before it builds anything.
	echo 'echo "installs $*"; exit 1' >deps
	make -s -C "$SRC" help-all | awk '$1 == "make" { print $2 }' |
	    grep -E '^(check|sim-|mutants)|soak' | grep -vx check-release >goals
	atf_check test -s goals
	while read -r goal; do
		atf_check -s exit:2 -e match:'^installs [a-z]' \
		    make -s -C "$SRC" O="$PWD/new" CC=false DEPS="sh $PWD/deps" "$goal"
	done <goals
}

atf_test_case overlay
overlay_head() {
	atf_set descr "the recipes keep their overlay, unless dpkg was interrupted in it"
	atf_set require.user root
	atf_set require.progs dpkg
}
overlay_body() {
	set -- env O="$PWD" "$SRC/regress/recipes/with-tools"
	if ! LC_ALL=C "$@" true 2>err; then
		grep -qE '^(unshare|mount|pivot_root): ' err || atf_fail "$(cat err)"
		atf_skip "this machine cannot mount an overlay of /: $(head -n 1 err)"
	fi
	for remains in ': >updates/0000' 'echo Status: install ok unpacked >>status'; do
		atf_check "$@" touch /installed
		atf_check "$@" test -e /installed
		atf_check "$@" sh -c "cd /var/lib/dpkg && $remains"
		atf_check -e match:interrupted "$@" test ! -e /installed
	done
}

atf_init_test_cases() {
	atf_add_test_case parts
	atf_add_test_case uutils
	atf_add_test_case sanitizers
	atf_add_test_case times
	atf_add_test_case omits
	atf_add_test_case jq
	atf_add_test_case failures
	atf_add_test_case progress
	atf_add_test_case repeats
	atf_add_test_case release_cases
	atf_add_test_case release_parts
	atf_add_test_case release_commits
	atf_add_test_case release_list
	atf_add_test_case release_qemu
	atf_add_test_case targets_qemu
	atf_add_test_case seeds
	atf_add_test_case history
	atf_add_test_case history_in_ci
	atf_add_test_case two_releases
	atf_add_test_case protects_data
	atf_add_test_case help
	atf_add_test_case names
	atf_add_test_case all_run
	atf_add_test_case few_labs
	atf_add_test_case light
	atf_add_test_case installs
	atf_add_test_case overlay
}
