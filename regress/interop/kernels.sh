#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# kernels.sh BUILD: runs test cases on several kernels, each in one guest of
# on-kernel, and ends with the line "N passed, N failed, N skipped".  KERNELS
# and CASES replace the lists below.  With EVERY=n the cases that support it do
# an nth of their work; the default in a guest is 11.
# kernels.sh -l: prints the kernels.

set -u
all='6.1 6.12 host'
[ "$1" != -l ] || exec echo "$all"
here=$(cd "$(dirname "$0")" && pwd)
O=$(cd "$1" && pwd) || exit 1
# Under emulation on a busy machine, the cases need more than half an hour.
export O GUEST_SECONDS="${GUEST_SECONDS:-5400}"
: "${KERNELS:=$all}"
: "${CASES:=
	net/fs/matrix_test:alone
	net/fs/matrix_test:shared
	net/fs/matrix_test:hop_alone
	net/fs/matrix_test:hop_shared
	net/fs/datapath_test:alone
	net/fs/datapath_test:shared
	net/fs/datapath_test:held_back
	net/fs/shrink_test:decisions
	net/fs/shrink_test:process
	net/fs/sendfile_test:one_page
	net/fs/pagecache_test:modes
	net/fs/pagecache_test:ends
	net/fs/killed_test:stop_post
	net/fs/killed_test:next_mount
	net/fs/killed_test:next_daemon
	net/fs/killed_test:power_off
	gfs/mounted/mapped_test:many
}"

work=$O/kernels
results=$work/results
rm -rf "$work"
mkdir "$work" || exit 1
: >"$results"
# Each case has a Kyuafile of its own, so that the other tests need not be built.
n=0
for name in $CASES; do
	n=$((n + 1)) program=${name%:*}
	printf 'syntax(2)\ntest_suite("clusterd")\natf_test_program{name="%s", timeout=1500}\n' \
	    "${program##*/}" >"$work/Kyuafile.$n"
	echo "kyua debug -k '$work/Kyuafile.$n' --build-root='$O/regress/${name%/*}' ${name##*/} |
	    sed -u 's|^${name##*/}  ->  |$name  ->  |'"
done >"$work/cases"

for kernel in $KERNELS; do
	case $kernel in
	host) every=${EVERY:-1} ;;
	*) every=${EVERY:-11} ;;
	esac
	log=$work/$kernel.log
	echo "--- $kernel"
	{
		"$here/on-kernel" "$kernel" "uname -sr; EVERY=$every sh '$work/cases'" 2>&1
		echo $? >"$work/status"
	} | tee "$log"
	read -r status <"$work/status"
	for name in $CASES; do
		result=$(sed -n "s|^$name  ->  ||p" "$log" | tail -n 1)
		[ "$status" != 77 ] || result="skipped: $(tail -n 1 "$log")"
		echo "$kernel $name  ->  ${result:-broken: it has no result; see $log}"
	done >>"$results"
done

count() {
	grep -cE -- "  ->  ($1)" "$results"
}
echo "---"
cat "$results"
failed=$(count 'failed|broken')
echo "$(count 'passed|expected_failure') passed, $failed failed, $(count skipped) skipped"
[ "$failed" -eq 0 ]
