# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Functions of all benchmarks.  Progress goes to stderr, so that stdout has only
# the tables.

# takes SECONDS [CHOSEN PART=SECONDS...]: announces the benchmark's duration: the
# first SECONDS, plus those of each PART that is a word of CHOSEN.  All SECONDS
# are expressions of awk.  With ESTIMATE=only the benchmark then exits.
takes() {
	_sum=$1 _name=${0##*/}
	for _part; do
		case $_part in *=*)
			case " $2 " in *" ${_part%%=*} "*) _sum="$_sum + ${_part#*=}" ;; esac
		esac
	done
	[ "${ESTIMATE:-}" = no ] || awk -v name="${_name%.*}" "BEGIN { s = $_sum"'
		printf "%s: takes about %d %s\n", name,
		    s < 90 ? int(s / 10 + 1) * 10 : s / 60 + 0.5,
		    s < 90 ? "seconds" : "minutes" }' >&2
	[ "${ESTIMATE:-}" != only ] || exit 0
	export ESTIMATE=no # for the scripts that this one starts
}

# measured [FILE]: shows each line of stdin at once, and appends it to FILE.  A
# benchmark that prints its table at the end passes each sample through this.
measured() {
	while IFS= read -r _line; do
		[ $# -eq 0 ] || printf '%s\n' "$_line" >>"$1"
		printf '  %s\n' "$_line" >&2
	done
}

# median NUMBER...: prints the middle number, or the lower of the middle two.
median() {
	printf '%s\n' "$@" | sort -n | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'
}

# median_in FILE KEY: the median of the lines "KEY NUMBER" in the file.
median_in() {
	median $(sed -n "s/^$2 \([^ ]*\).*/\1/p" "$1")
}

# confined ARGUMENT...: restarts the benchmark under lab/confine.  A file system's
# server cannot be confined alone, since the benchmark must see its mount.
confined() {
	[ -n "${BENCH_CONFINED:-}" ] ||
	    exec env BENCH_CONFINED=yes "$top/regress/lab/confine" sh "$0" "$@"
}

# base_commit: prints the commit of the release "second" of regress/release-list,
# with which benchmarks compare this version.
base_commit() (
	SRC=$top
	# shellcheck source=regress/rig/net/old.sh
	. "$top/regress/rig/net/old.sh"
	commit_of second
)

# build_base: builds that release under $out, and prints its build directory.
# The tests build the release without optimisation, so this is another copy.
build_base() (
	atf_skip() { fail "$*"; }
	atf_fail() { fail "$*"; }
	SRC=$top O=$out OLD_CFLAGS='-O2 -pipe'
	# shellcheck source=regress/rig/net/old.sh
	. "$top/regress/rig/net/old.sh"
	cd "$out" && old second >&2 && echo "$OLD"
)
