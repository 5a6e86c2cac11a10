#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the checker regress/rig/net/linear accepts what tmpfs and ext4 do,
# and that it rejects planted histories.  Most of those differ from an accepted
# history in one time or one result.

SRC=@SRC@
O=@O@
export O
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
LINEAR=$O/regress/rig/net/linear

# judge STATUS LINE...: the history begins with the lines of $before.
judge() {
	status=$1
	shift
	printf '%s\n' "$before" "$@" >history
	"$LINEAR" -r history >report 2>&1
	[ $? = "$status" ] && ! grep -q undecided report ||
	    atf_fail "the status is not $status: $*: $(cat report)"
}

accepts() { judge 0 "$@"; }
rejects() { judge 1 "$@"; }

atf_test_case planted_names
planted_names_body() {
	before='A1 1 2 open a write creat = ok'
	# Only one of two renames wins, unless the names are links of one file.
	accepts 'A1 10 20 rename a b = ok' 'B1 11 21 rename a b = ENOENT'
	rejects 'A1 10 20 rename a b = ok' 'B1 11 21 rename a b = ok'
	rejects 'A1 10 20 rename a b = ENOENT' 'B1 11 21 rename a b = ENOENT'
	rejects 'A1 10 20 rename a b = ok' 'B1 11 21 rename a b noreplace = EEXIST'
	accepts 'A1 3 4 link a b = ok' 'A1 10 20 rename a b = ok' 'B1 11 21 rename a b = ok'
	rejects 'A1 10 20 unlink a = ok' 'B1 11 21 unlink a = ok'
	rejects 'A1 10 20 open b creat excl = ok' 'B1 11 21 open b creat excl = ok'
	rejects 'A1 10 20 unlink a = ok' 'B1 11 21 open a = ESTALE'
	# A result may be old only while the change runs.
	accepts 'A1 10 20 unlink a = ok' 'B1 19 30 open a = ok'
	rejects 'A1 10 20 unlink a = ok' 'B1 21 30 open a = ok'
	rejects 'A1 10 90 unlink a = ok' 'B1 20 30 open a = ENOENT' 'C1 40 50 open a = ok'
	# The count of links falls before the name goes.
	accepts 'B1 10 90 unlink a = ok' 'A1 20 30 stat FILE = ok f 7 mode 600 links 0 size 0' \
	    'A1 40 50 open a = ok'
	rejects 'B1 10 90 unlink a = ok' 'A1 20 30 open a = ENOENT' \
	    'A1 40 50 stat FILE = ok f 7 mode 600 links 1 size 0'
	accepts 'A1 3 4 symlink b a = ok' 'B1 10 20 open b = ok' 'C1 10 20 open b nofollow = ELOOP'
	rejects 'A1 3 4 symlink b a = ok' 'B1 10 20 open b = ELOOP'

	before="$before
	    A1 3 4 open b creat = ok
	    A1 5 6 list . = ok a: f 7 b: f 8"
	# Each exchange has its effect.
	set -- 'A1 10 20 rename a b exchange = ok' 'B1 11 21 rename a b exchange = ok'
	accepts "$@" 'C1 30 40 list . = ok a: f 7 b: f 8'
	rejects "$@" 'C1 30 40 list . = ok a: f 8 b: f 7'
	# A name that is replaced is never absent, but link(2) can be too late.
	rejects 'A1 10 20 rename a b = ok' 'B1 11 21 open b = ENOENT'
	rejects 'A1 10 20 rename a b = ok' 'B1 11 21 list . = ok a: f 7'
	accepts 'A1 10 20 rename a b = ok' 'B1 11 21 link b c = ENOENT'
	# A rename between two links has an effect once one of them is replaced.
	accepts 'A1 7 8 link b c = ok' 'A1 10 21 rename a c = ok' 'B1 11 20 rename b c = ok' \
	    'C1 30 40 list . = ok c: f 8'
	# A listing can miss a file that moves.
	accepts 'A1 10 20 rename a c = ok' 'B1 11 21 list . = ok b: f 8'
	rejects 'A1 10 20 rename a c = ok' 'B1 21 30 list . = ok b: f 8'
	# Only a removed file's number is used again.
	accepts 'A1 10 11 unlink a = ok' 'A1 12 13 mkdir c = ok' 'B1 20 30 list . = ok b: f 8 c: d 7'
	rejects 'A1 12 13 mkdir c = ok' 'B1 20 30 list . = ok a: f 7 b: f 8 c: d 7'
}

atf_test_case planted_directories
planted_directories_body() {
	before='A1 1 2 mkdir a = ok
	    A1 3 4 mkdir b = ok
	    B1 5 6 open a directory = ok'
	# The open directory is removed only if it was still the target.
	set -- 'A1 10 20 rename a c = ok' 'B1 11 21 rename b a = ok'
	accepts "$@" 'B1 30 40 list DIR = ENOENT' 'A1 50 60 list . = ok c: d 8'
	rejects "$@" 'B1 30 40 list DIR = ENOENT' 'A1 50 60 list . = ok a: d 8 c: d 7'
	rejects 'A1 7 8 mkdir a/a = ok' "$@" 'B1 30 40 list DIR = ok'
	rejects 'A1 10 20 rmdir a = ok' 'B1 11 21 mkdir DIR/a = ok'
	rejects 'A1 10 20 rename a b/a = ok' 'C1 11 21 rename b a/b = ok'
	# Both errors apply to a link of a directory into a removed one.
	accepts 'A1 10 20 rmdir a = ok' 'B1 30 40 link b DIR/a = EPERM'
	accepts 'A1 10 20 rmdir a = ok' 'B1 30 40 link b DIR/a = ENOENT'
	rejects 'A1 7 8 open c creat = ok' 'A1 10 20 rmdir a = ok' 'B1 30 40 link c DIR/a = EPERM'
	rejects 'B1 30 40 link b DIR/a = ok'
	# A walk finds a file whose path never existed, but only in the path's order.
	accepts 'C1 10 90 open a/a = ok' 'B1 20 30 rename a c = ok' 'B1 40 50 mkdir DIR/a = ok'
	rejects 'C1 10 90 open c/a = ok' 'B1 7 8 mkdir DIR/a = ok' 'B1 20 30 rmdir DIR/a = ok' \
	    'B1 40 50 rename a c = ok'
	# A revoked right counts for later calls, and a change checks it under its lock.
	accepts 'A1 10 20 chmod a 500 = ok' 'B1 19 30 mkdir DIR/a = ok'
	rejects 'A1 10 20 chmod a 500 = ok' 'B1 21 30 mkdir DIR/a = ok'
	rejects 'A1 10 20 chmod a 500 = ok' 'B1 9 90 mkdir DIR/a = ok' 'A1 30 40 open a/a = ENOENT'
	rejects 'A1 10 20 chmod a 600 = ok' 'B1 21 30 stat DIR/a = ENOENT'
	rejects 'A1 10 20 chmod a 300 = ok' 'A1 21 22 chmod a 700 = ok' 'B1 30 40 open a = EACCES'
}

atf_test_case planted_data
planted_data_body() {
	before='A1 1 2 open a write creat = ok
	    B1 3 4 open a write = ok
	    C1 5 6 open a = ok
	    A1 7 8 append FILE 3 A = ok'
	# Appends do not mix, but a reader sees them page by page.
	set -- 'A1 10 20 append FILE 2 B = ok' 'B1 11 21 append FILE 2 C = ok'
	accepts "$@" 'C1 30 40 read FILE 0 16 = ok AAACCBB'
	rejects "$@" 'C1 30 40 read FILE 0 16 = ok AAACBBC'
	rejects "$@" 'C1 30 40 read FILE 0 16 = ok AAABB'
	accepts "$@" 'C1 12 40 read FILE 0 16 = ok AAAB'
	rejects "$@" 'C1 12 40 read FILE 0 16 = ok AAABBC'
	rejects "$@" 'C1 12 40 splice FILE 0 16 = ok AAA0'
	rejects "$@" 'C1 30 40 stat FILE = ok f 7 mode 600 links 1 size 5'
	rejects 'C1 10 20 read FILE 0 16 = ok AAA~'
	# NULs need a hole, or a truncation during the call.
	accepts 'A1 10 20 truncate FILE 5 = ok' 'C1 30 40 sendfile FILE 0 16 = ok AAA00'
	accepts 'A1 10 20 truncate FILE 1 = ok' 'C1 19 40 sendfile FILE 0 16 = ok A?0'
	rejects 'A1 10 20 truncate FILE 1 = ok' 'C1 19 40 sendfile FILE 0 16 = ok 000'
	rejects 'A1 10 20 truncate FILE 1 = ok' 'C1 21 40 sendfile FILE 0 16 = ok A00'
	rejects 'A1 10 20 truncate FILE 0 = ok' 'C1 19 40 sendfile FILE 0 16 = ok 000'
	set -- 'A1 10 20 open a write trunc = ok' 'A1 30 40 append FILE 6 B = ok'
	accepts "$@" 'C1 19 50 sendfile FILE 0 16 = ok AAA0BB'
	rejects "$@" 'C1 21 50 sendfile FILE 0 16 = ok BBB0BB'
	rejects "$@" 'C1 21 50 sendfile FILE 0 16 = ok AAABBB'
}

atf_test_case excuses
excuses_body() {
	before='A1 1 2 open a write creat = ok
	    A1 10 20 rename a b = ok'
	rejects 'B1 11 21 rename a b noreplace = EEXIST'
	atf_check -o match:'Contended rename' "$LINEAR" -e -r history
	# No excuse covers a success, a later call, a call of the same node, or another error.
	for call in 'B1 11 21 rename a b = ok' 'B1 21 30 rename a b noreplace = EEXIST' \
	    'A2 11 21 rename a b noreplace = EEXIST' 'B1 11 21 rename a b = EIO' \
	    'B1 11 21 mkdir b = ESTALE' 'B1 11 21 mkdir c = EACCES'; do
		rejects "$call"
		atf_check -s exit:1 -o match:rejected "$LINEAR" -e -r history
	done
}

atf_test_case report
report_body() {
	before='A1 1 2 open a write creat = ok
	    A1 3 4 append FILE 1 A = ok
	    C1 5 6 open a = ok'
	rejects 'A1 10 20 rename a b = ok' 'B1 11 21 rename a b = ok' \
	    'C1 12 22 mkdir c/a = ENOENT' 'A1 30 40 mkdir c = ok' 'B1 31 41 mkdir d = ok'
	cat >expected <<-EOF
	# history: rejected; no order explains these 3 of its 8 calls
	A1 1 2 open a write creat = ok
	A1 10 20 rename a b = ok
	B1 11 21 rename a b = ok
	EOF
	atf_check -o file:expected sh -c "sed 's/  # the best.*//' report | tr -s ' '"
	atf_check -s exit:1 -o match:'these 3 of its 3 calls' "$LINEAR" -r report
	# A search that gives up does not accept.
	atf_check -s exit:1 -o match:undecided "$LINEAR" -b 1 -r report
	echo 'A1 1 2 rename a = ok' >history
	atf_check -s exit:2 -e match:'line 1: expected a path' "$LINEAR" -r history
}

# run_on TYPE
run_on() {
	lacking=$(check_host /dev/loop-control) || atf_skip "$lacking"
	atf_check -o save:said sh "$SRC/regress/lab/calls.sh" "$1" linear -l \
	    -s "${TEST_SEED:-1}" -c 500
	atf_check -o match:'^# 500 rounds .*: 0 rejected' cat said
}

atf_test_case tmpfs
tmpfs_head() { atf_set require.user root; }
tmpfs_body() { run_on tmpfs; }

atf_test_case ext4
ext4_head() {
	atf_set require.user root
	atf_set require.progs mkfs.ext4
}
ext4_body() { run_on ext4; }

atf_init_test_cases() {
	atf_add_test_case planted_names
	atf_add_test_case planted_directories
	atf_add_test_case planted_data
	atf_add_test_case excuses
	atf_add_test_case report
	atf_add_test_case tmpfs
	atf_add_test_case ext4
}
