#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rules that the tree states about itself: where files are, how
# large files and functions may grow, who may include whom, and the format.

SRC=@SRC@

sources() {
	(cd $SRC && find clusterd libgfs fence shell regress -name '*.c')
}

atf_test_case top_level
top_level_head() { atf_set descr "only the agreed top-level names exist"; }
top_level_body() {
	ls $SRC | grep -vxE 'GNUmakefile|README.md|ARCHITECTURE.md|LICENSE|CHANGES.md|CONTRIBUTING.md|SECURITY.md|clusterd|libgfs|fence|shell|conf|debian|man|regress|build.*' >extra
	atf_check -s exit:0 -o empty cat extra
}

longer='FNR == most + 1 { print FILENAME ": over " most " lines" }'

atf_test_case file_sizes
file_sizes_head() { atf_set descr "sources and headers stay under 1000 lines"; }
file_sizes_body() {
	cd $SRC
	{
		sources
		find clusterd libgfs fence shell -name '*.h'
	} | xargs awk -v most=1000 "$longer" >$OLDPWD/big 2>&1
	atf_check -s exit:0 -o empty cat $OLDPWD/big
}

atf_test_case function_sizes
function_sizes_head() { atf_set descr "no function over 100 lines; 90 % under 50 outside tests"; }
function_sizes_body() {
	cd $SRC
	sources | xargs awk -f regress/lint/functions.awk >$OLDPWD/functions
	cd $OLDPWD
	[ $(wc -l <functions) -gt 100 ] || atf_fail "the script found hardly any function"
	atf_check -s exit:0 -o empty awk '$3 > 100' functions
	grep -v '^regress/' functions >product
	long=$(awk '$3 > 50' product | wc -l)
	all=$(wc -l <product)
	[ $((long * 10)) -le $all ] ||
	    atf_fail "$long of $all functions are over 50 lines"
}

atf_test_case includes
includes_head() { atf_set descr "who may include whom"; }
includes_body() {
	cd $SRC
	{
		# each folder uses the floors below it.
		{ sources; find clusterd libgfs fence shell -name '*.h'; } |
		    grep -v '^regress/' | xargs awk -f regress/lint/floors.awk
		# libgfs knows the cluster only through its lock backend and the guard.
		grep -nE 'libclusterd/(clusterd|cl_row).h|<clusterd.h>' libgfs/*/*.[ch] |
		    grep -vE '^libgfs/(lm/lock_cluster[a-z_]*|tools/guard_cluster|cmd/mount_(gfs|source))\.[ch]:'
		# FUSE stays in its own files, readline in the shell.
		grep -rlE '#include <fuse' libgfs clusterd fence shell | grep -vE '^libgfs/(fuse/|cmd/mount_gfs)'
		grep -rlE '#include <readline' libgfs clusterd fence
		true
	} >$OLDPWD/bad 2>&1
	atf_check -s exit:0 -o empty cat $OLDPWD/bad
}

atf_test_case floors_bite
floors_bite_head() { atf_set descr "an include that runs upwards is found"; }
floors_bite_body() {
	mkdir -p clusterd/core/link
	printf '%s\n' '#include "wire.h"' '#include "base/buf.h"' \
	    '#include "core/view/member.h"' >clusterd/core/link/up.c
	atf_check -o inline:'clusterd/core/link/up.c:3: core/view/member.h\n' \
	    awk -f $SRC/regress/lint/floors.awk clusterd/core/link/up.c
}

atf_test_case heads
heads_head() { atf_set descr "every source names its licence and owner in two lines"; }
heads_body() {
	cd $SRC
	{ sources; find clusterd libgfs fence shell -name '*.h'; } | xargs awk '
		FNR == 1 && !/SPDX-License-Identifier: ISC/ { print FILENAME }
		FNR == 2 && !/Copyright \(c\)/ { print FILENAME }
	' >$OLDPWD/bad
	atf_check -s exit:0 -o empty cat $OLDPWD/bad
}

atf_test_case newer_files
newer_files_head() { atf_set descr "newer files keep the rules of newer.awk"; }
newer_files_body() {
	printf '\n\n\n%81s\n/* Who waits wins. */\n' x >bad.c
	atf_check -o match:'1: no first comment' -o match:'4: over 80' \
	    -o match:'5: name the subject' awk -f $SRC/regress/lint/newer.awk bad.c
	(cd $SRC && find clusterd libgfs fence shell regress -name '*.[ch]' |
	    grep -vxFf regress/lint/old-files |
	    xargs awk -f regress/lint/newer.awk) >faults 2>&1
	atf_check -o empty cat faults
}

atf_test_case format
format_head() {
	atf_set descr "clang-format has nothing to say"
	atf_set require.progs clang-format
}
format_body() {
	clang-format --version | grep -q 'version 14\.' ||
	    atf_skip "needs clang-format 14: other versions break lines elsewhere"
	cd $SRC
	atf_check -s exit:0 -o ignore -e empty sh -c \
	    "find clusterd libgfs fence shell regress -name '*.c' | xargs clang-format --dry-run -Werror"
}

atf_test_case private_words
private_words_head() { atf_set descr "no path of a development machine is in the tree"; }
private_words_body() {
	cd $SRC
	grep -rnE '/wor[k]/|/tmp/promp[t]s' --include='*' clusterd libgfs fence shell conf man regress README.md ARCHITECTURE.md CHANGES.md CONTRIBUTING.md GNUmakefile 2>/dev/null >$OLDPWD/bad
	atf_check -s exit:0 -o empty cat $OLDPWD/bad
}

atf_test_case self_contained
self_contained_head() { atf_set descr "no file names a shared folder beside the tree"; }
self_contained_body() {
	atf_check -s exit:1 sh -c "cd $SRC &&
	    ls -A | grep -vE '^(build.*|[.]git)\$' | xargs -d '\n' grep -rnI '[.][.]/shared' | grep ."
}

atf_test_case loop_devices
loop_devices_head() { atf_set descr "no test detaches a loop device by its number"; }
loop_devices_body() {
	atf_check -o inline:'lab/loops.sh\n' \
	    sh -c "cd $SRC/regress && grep -rlE 'losetup +(-[dD]|--detach)' *"
}

atf_init_test_cases() {
	atf_add_test_case top_level
	atf_add_test_case file_sizes
	atf_add_test_case function_sizes
	atf_add_test_case includes
	atf_add_test_case floors_bite
	atf_add_test_case heads
	atf_add_test_case newer_files
	atf_add_test_case format
	atf_add_test_case private_words
	atf_add_test_case self_contained
	atf_add_test_case loop_devices
}
