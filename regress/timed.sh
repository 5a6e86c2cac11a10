#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# timed.sh FILE NAME COMMAND...: runs the command, and appends its times to FILE.
# timed.sh FILE: prints the steps in FILE, in the order of their starts.
#
# A step's processor time covers the processes that it has waited for, so it lacks
# the daemons that a lab kills.  The machine's has those, and concurrent steps too.
set -u

# read_clocks: prints the uptime and the time of all busy processors, in seconds.
read_clocks() {
	awk -v hz="$(getconf CLK_TCK)" '
	FILENAME == "/proc/uptime" { printf "%s ", $1 }
	$1 == "cpu" { printf "%.2f\n", ($2 + $3 + $4 + $7 + $8) / hz }' /proc/uptime /proc/stat
}

print_steps() {
	sort -n "$1" | awk '
	NR == 1 {
		first = $1
		printf "%-28s %7s %8s %10s %8s\n", "seconds", "start", "elapsed",
		    "processor", "machine"
	}
	{
		name = $0
		sub(/^[^ ]* [^ ]* [^ ]* [^ ]* [^ ]* /, "", name)
		printf "%-28s %7.0f %8.0f %10.0f %8.0f\n", name, $1 - first, $3 - $1, $5, $4 - $2
	}'
}

if [ $# -eq 1 ]; then
	[ ! -e "$1" ] || print_steps "$1"
	exit
fi
file=$1 name=$2
shift 2
mkdir -p "$(dirname "$file")" || exit 1
before=$(read_clocks)
"$@"
status=$?
# In a pipe or a substitution, "times" would report a new shell.
times >"$file.$$"
used=$(awk -F '[ms ]+' 'NR == 2 { print 60 * ($1 + $3) + $2 + $4 }' "$file.$$")
rm -f "$file.$$"
echo "$before $(read_clocks) $used $name" >>"$file"
exit $status
