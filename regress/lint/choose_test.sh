#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that CI omits a planted bug or a model only if nothing that it rests on has
# changed, and that it takes an earlier release from the cache only if it is whole and
# was built in the same way.

SRC=@SRC@

commit_all() {
	atf_check git init -q -b main .
	atf_check git add regress "$@"
	atf_check git -c user.name=test -c user.email=test@example.org commit -q -m all
}

# make_tree: bugs 1 to 12 in a.c for the simulator, bug 20 in b.c for x_test, and bug 30
# for a real mount; two searches of one model, and one of another.
make_tree() {
	mkdir -p regress/mutants regress/model build/regress/mutants
	cp "$SRC/regress/choose.sh" regress
	{
		printf '%s 300 bug\n@@ a.c\n-x\n\n' $(seq 12)
		printf '20 x@one bug\n@@ b.c\n-x\n\n30 net/y:one bug\n@@ b.c\n-x\n'
	} >regress/mutants/MUTANTS
	printf '%s\n' 'good p p "x"' 'bad p-1 p "x" -DBUG=1' 'good q q "x"' >regress/model/runs
	printf '%s\n' 'sim regress/sim' 'x regress/x_test regress/rig' >build/regress/mutants/objects
	echo 'sim.o: regress/sim.c other.h' >build/regress/sim.d
	printf '%s\n' 'x_test.o: regress/x_test.c \' ' regress/x.h' >build/regress/x_test.d
	echo 'rig.o: regress/rig.c regress/rig.h' >build/regress/rig.d
	touch a.c b.c other.h regress/sim.c regress/x_test.c regress/x.h regress/rig.c \
	    regress/rig.h regress/mutants/mutants.sh regress/mutants/plant.awk \
	    regress/model/model.sh regress/model/p.pml regress/model/q.pml
	commit_all a.c b.c other.h
	git rev-parse HEAD >regress/proven
}

# list_chosen WORD: the bugs and searches with that verdict, on one line.
list_chosen() {
	{ sh regress/choose.sh build mutants && sh regress/choose.sh build models; } |
	    awk -v word="$1" '$2 == word { print $1 }' | xargs
}

# expect_after FILE SCRIPT NAMES: after this edit, just these count as changed.
expect_after() {
	echo >>"$1"
	sed -i "$2" "$1"
	atf_check_equal "$1: $3" "$1: $(list_chosen changed)"
	atf_check git checkout -q HEAD "$1"
}

atf_test_case changes
changes_head() { atf_set require.progs git; }
changes_body() {
	make_tree
	simulated=$(seq 12 | xargs)
	expect_after other.h '' ''
	expect_after a.c '' "$simulated"
	expect_after regress/sim.c '' "$simulated"
	for file in b.c regress/x_test.c regress/x.h regress/rig.c regress/rig.h; do
		expect_after $file '' 20
	done
	expect_after regress/mutants/mutants.sh '' "$simulated 20"
	expect_after regress/mutants/plant.awk '' "$simulated 20"
	expect_after regress/mutants/MUTANTS 's/^3 300/3 30/; s/^4 /44 /' '3 44'
	expect_after regress/mutants/MUTANTS '3s/x/y/' 1
	expect_after regress/model/p.pml '' 'p p-1'
	expect_after regress/model/runs 's/BUG=1/BUG=2/' p-1
	expect_after regress/model/model.sh '' 'p p-1 q'
	# A committed change counts too.
	echo >>b.c
	atf_check git -c user.name=test -c user.email=test@example.org commit -q -m b b.c
	atf_check_equal 20 "$(list_chosen changed)"
}

atf_test_case doubts
doubts_head() { atf_set descr "missing evidence omits nothing"; atf_set require.progs git; }
doubts_body() {
	make_tree
	all="$(seq 12 | xargs) 20"
	rm build/regress/rig.d
	atf_check_equal 20 "$(list_chosen changed)"
	echo 'rig.o: regress/rig.c regress/untracked.h' >build/regress/rig.d
	atf_check_equal 20 "$(list_chosen changed)"
	rm build/regress/mutants/objects
	atf_check_equal "$all" "$(list_chosen changed)"
	for commit in 0123abcd ''; do
		echo "$commit" >regress/proven
		atf_check_equal "$all p p-1 q" "$(list_chosen changed)"
	done
}

atf_test_case shares
shares_head() { atf_set descr "ten seeds in a row draw everything"; atf_set require.progs git; }
shares_body() {
	make_tree
	for TEST_SEED in $(seq 500 509); do
		export TEST_SEED
		list_chosen share
	done >drawn
	atf_check awk '$1 != 1 || NF > 4' drawn
	atf_check_equal 16 "$(xargs -n 1 <drawn | sort -u | wc -l)"
}

atf_test_case rigs
rigs_head() { atf_set descr "make names the test and the rig of real catchers"; }
rigs_body() {
	atf_check env -u MAKEFLAGS make -s -C "$SRC" O="$PWD/o" "$PWD/o/regress/mutants/objects"
	atf_check -o match:'^sim .*regress/simulator/early .*regress/rig/core/absent_oracle' \
	    -o match:'^handover .*regress/gfs/handover_test .*regress/rig/gfs/replayable' \
	    -o match:'^order .*regress/unit/order/order_test .*regress/rig/core/fixture' \
	    cat o/regress/mutants/objects
}

# expect_builds COUNT [VARIABLE=VALUE...]: after a run in a new build folder, the release
# is there, and has been built so many times.
expect_builds() {
	count=$1
	shift
	rm -rf build && mkdir build
	atf_check -e ignore env RELEASE_CACHE="$PWD/cache" "$@" sh regress/releases.sh build
	atf_check test -e build/old/first/built -a -e build/old/first/program
	atf_check_equal "$count" "$(wc -l <builds)"
}

atf_test_case cache
cache_head() { atf_set require.progs git; }
cache_body() {
	mkdir -p regress/rig/net
	cp "$SRC/regress/releases.sh" regress
	cp "$SRC/regress/rig/net/old.sh" regress/rig/net
	printf 'build/sbin/clusterd:\n\t@echo >>%s; seq 9999 >program\nproduct:\n\t@:\nbuild/%%:\n\t@:\n' \
	    "$PWD/builds" >GNUmakefile
	commit_all GNUmakefile
	echo "first $(git rev-parse HEAD)" >regress/release-list
	expect_builds 1
	expect_builds 1
	expect_builds 2 RELEASE_CACHE=
	expect_builds 3 RELEASE_CACHE="$PWD/builds/no-directory"
	atf_check truncate -s 20000 cache/first-*.tar
	expect_builds 4
	expect_builds 4
	expect_builds 5 OLD_CFLAGS=-O1
	atf_check_equal 1 "$(find cache -type f | wc -l)"

	printf '%s %s\n' middle "$(git rev-parse HEAD)" last "$(git rev-parse HEAD)" >>regress/release-list
	expect_builds 7 RELEASE_CACHE= SHORT_SUITE=yes
	atf_check test -e build/old/last/built -a ! -e build/old/middle
	expect_builds 10 RELEASE_CACHE= SHORT_SUITE=
}

atf_init_test_cases() {
	atf_add_test_case changes
	atf_add_test_case doubts
	atf_add_test_case shares
	atf_add_test_case rigs
	atf_add_test_case cache
}
