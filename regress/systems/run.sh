#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# run.sh BUILD [NAME...]: runs the scripts of make check-systems, and ends with
# the line "N passed, N failed, N skipped".  run.sh -l prints the names.
#
# NAME.sh runs at the top of the tree, with the build folder in O.  It prints a
# line for each case that begins with "passed", "failed" or "skipped", and exits
# with 0, with 1, or with 77 if this machine cannot run it.

set -u

here=$(dirname "$0")
all="debian13 machines flags el9 cross recipes"
[ "$1" != -l ] || exec echo "$all"
mkdir -p "$1/systems" && O=$(cd "$1" && pwd) || exit 1
export O
unset MAKEFLAGS MFLAGS MAKELEVEL
shift

for name; do
	case " $all " in
	*" $name "*) ;;
	*)
		echo "check-systems: unknown system $name; choose from $all" >&2
		exit 64
		;;
	esac
done

# run NAME: adds a line if the exit status is not explained by the script's own.
run() {
	out=$O/systems/$1.out
	{
		sh "$here/$1.sh" 2>&1 </dev/null
		echo $? >"$out.status"
	} | tee "$out"
	read -r status <"$out.status"
	case $status in
	0) seen='passed|skipped' line="failed  $1: no case ran" ;;
	77) seen=skipped line="skipped $1: $(tail -n 1 "$out")" ;;
	*) seen=failed line="failed  $1: exit status $status" ;;
	esac
	grep -qE "^($seen)" "$out" || echo "$line"
}

log=$O/systems/log
# shellcheck disable=SC2086 # several names
[ $# -gt 0 ] || set -- $all
for name; do
	run "$name"
done | tee "$log"

count() {
	grep -c "^$1" "$log"
}
echo "$(count passed) passed, $(count failed) failed, $(count skipped) skipped"
[ "$(count failed)" -eq 0 ]
