#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# model.sh FOLDER: searches the models of the protocol exhaustively, and then
# each of them with every bug that is planted in it, which must be found.
# Prints a table, and fails if something is not as it should be.
set -u

dir=$1
here=$(cd "$(dirname "$0")" && pwd)
failed=0

for p in spin ${CC:-cc}; do
	command -v "$p" >/dev/null && continue
	echo "model: $p is missing; install it with: make deps" >&2
	exit 1
done

# A large search mostly waits for memory, and less so with huge pages.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1

# build_verifier MODEL DEFINITION...: builds $verifier/pan.  Its variable "bug" comes
# from the environment, and is no part of the state.
build_verifier() {
	mkdir -p "$verifier" && cd "$verifier" || exit 1
	printf '%s\n' 'hidden byte bug = c_expr { CHOSEN };' \
	    "#include \"$here/$1.pml\"" >run.pml
	shift
	spin -a "$@" run.pml >spin.log 2>&1 &&
	    ${CC:-cc} $optimize -w -DSAFETY -DNOREDUCE -DNOCOMP -DMEMLIM=1700 \
	    -DCHOSEN='atoi(getenv("BUG"))' -o pan pan.c ||
	    { cat spin.log; exit 1; }
	rm -f pan.?
}

# search NAME MODEL [-DBUG=N] DEFINITION...: leaves FOLDER/NAME/log.  Most searches
# are shorter than the compilation, so those that differ only in N share a verifier.
search() {
	name=$1 model=$2 bug=0
	shift 2
	case ${1:-} in -DBUG=*) bug=${1#*=} && shift ;; esac
	if grep -qE "^#.*if.*BUG *[=!]= *$bug\>" "$here/$model.pml"; then
		set -- "-DBUG=$bug" "$@"
	else
		set -- -DBUG=bug "$@"
	fi
	verifier=$dir/verifiers/$model$(printf %s "$@")
	[ -e "$verifier/pan" ] || build_verifier "$model" "$@"
	rm -rf "${dir:?}/$name"
	mkdir -p "$dir/$name" && cd "$dir/$name" || exit 1
	BUG=$bug "$verifier/pan" -m10000 -w24 >log 2>&1
}

# number PATTERN: the first number of the line.
number() {
	sed -n "s/$1/\\1/p" log | head -n 1
}

# report EXPECTED NAME WHAT
report() {
	errors=$(number '.*depth reached [0-9]*, errors: \([0-9]*\).*')
	depth=$(number '.*depth reached \([0-9]*\),.*')
	states=$(number ' *\([0-9]*\) states, stored.*')
	verdict=ok
	case $1 in
	none) [ "${errors:-1}" -eq 0 ] || verdict=BROKEN ;;
	some) [ "${errors:-0}" -gt 0 ] && grep -q 'assertion violated' log ||
	    verdict=MISSED ;;
	esac
	# A search that did not end proves nothing.
	[ "$1" = some ] || ! grep -qE 'Search not completed|too small|out of memory|memory limit' log ||
	    verdict=UNFINISHED
	[ $verdict = ok ] || failed=1
	printf '%-10s %-10s %9s %5s  %s\n' "$2" $verdict "${states:--}" \
	    "${depth:--}" "$3"
}

# good NAME MODEL WHAT DEFINITION...
good() {
	n=$1 m=$2 what=$3 optimize=-Og
	shift 3
	search "$n" "$m" "$@"
	report none "$n" "$what"
}

# bad NAME MODEL WHAT DEFINITION...
bad() {
	# The search ends at the bug, so the optimizer would cost more than it saves.
	n=$1 m=$2 what=$3 optimize=-O0
	shift 3
	search "$n" "$m" "$@"
	report some "$n" "$what"
}

printf '%-10s %-10s %9s %5s  %s\n' model verdict states depth what
rm -rf "$dir/verifiers"
. "$here/runs"
rm -rf "$dir/verifiers"
exit $failed
