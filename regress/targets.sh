#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Divides the tests among the sections of regress/targets.
#
#   targets.sh BUILD SECTION   the programs and cases of that section
#   targets.sh -p SECTION      the programs that those need; runs none of them
#
# The section "none" has the tests that no line names.
set -eu

here=$(dirname "$0")
build=$1 section=$2

list_programs() {
	(cd "$here" && find . -name '*_test.c' -o -name '*_test.sh') |
	    sed 's|^\./||; s/\.[a-z]*$//'
}

list_named_cases() {
	sed -n '/^[a-z].*:/p' "$here/targets"
}

# Copies the names whose most exact line is in the section.
filter_section() {
	awk -v wanted="$section" '
	FILENAME != "-" {
		if (/^\[/)
			current = substr($0, 2, length($0) - 2)
		else if (/^[a-z]/)
			section[$0] = current
		next
	}
	{
		name = $0
		while (!(name in section) && sub(/[:\/][^:\/]*$/, "", name))
			continue
		if ((name in section ? section[name] : "none") == wanted)
			print
	}' "$here/targets" -
}

if [ "$build" = -p ]; then
	{ list_programs; list_named_cases; } | filter_section | cut -d : -f 1 | sort -u
	exit
fi
programs=$(list_programs | filter_section)
named=$(list_named_cases | cut -d : -f 1)
divided=$(echo "$programs" | grep -xF "${named:--}") || :
cases=
# shellcheck disable=SC2086 # a list of words
[ -z "$divided" ] || cases=$(kyua list -k "$build/regress/Kyuafile" $divided)
{
	echo "$programs" | grep -vxF "${divided:--}" || :
	{ echo "$cases"; list_named_cases; } | filter_section
} | sed '/^$/d' | sort -u
