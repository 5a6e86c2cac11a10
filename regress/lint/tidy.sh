#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# tidy.sh FOLDER HEADERS FILE...: what clang-tidy has to say about these files
# and the headers of that pattern.  What it found clean is noted in FOLDER by the
# text that the compiler sees, and not looked at again.  Give it several files: to
# begin takes longer than to look at most of them.

clean=$1 headers=$2
shift 2
flags="-std=c11 -D_GNU_SOURCE -I. -Iclusterd -include regress/lint/tree.h
    $(pkg-config --cflags libbsd-overlay fuse3)"
# A third of the paths through a function costs a third of the time.
paths='-Xclang -analyzer-config -Xclang max-nodes=75000'
files='' marks=''
for file; do
	# shellcheck disable=SC2086
	sum=$( (cat .clang-tidy && gcc -E $flags '-DVERSION="lint"' "$file") 2>&1 |
	    sha256sum) || exit 1
	mark=$clean/${sum%% *}
	[ -e "$mark" ] || files="$files $file" marks="$marks $mark"
done
[ -n "$files" ] || exit 0

# look FILE...: what there is to say about them; 0: nothing.
look() {
	# shellcheck disable=SC2086
	found=$(clang-tidy --quiet --header-filter="$headers" "$@" -- $flags $paths \
	    '-DVERSION="lint"' 2>&1)
}

# From its second file on clang-tidy may not know va_start() any more: a file that
# is not clean is looked at alone.
# shellcheck disable=SC2086
if look $files; then
	touch $marks
	exit
fi
for file in $files; do
	look "$file" || echo "$found" | grep -a -vE '^[0-9]+ warnings? generated\.$'
done
