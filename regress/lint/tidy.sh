#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# tidy.sh FOLDER HEADERS FILE...: prints the findings of clang-tidy for these
# files and the headers that match HEADERS.  Clean files are cached in FOLDER by
# the hash of their preprocessed text.  Pass several files: starting clang-tidy
# takes longer than checking most of them.

clean=$1 headers=$2
shift 2
flags="-std=c23 -D_GNU_SOURCE -I. -Iclusterd -include regress/lint/tree.h
    $(pkg-config --cflags libbsd-overlay fuse3)
    -idirafter /usr/include/heartbeat $(pkg-config --cflags glib-2.0 2>/dev/null)"
# A third of the paths through a function costs a third of the time.
paths='-Xclang -analyzer-config -Xclang max-nodes=75000'
files='' marks=''
for file; do
	# The headers of a provider are optional.
	# shellcheck disable=SC2086
	case $file in
	clusterd/provider/*) clang-22 -E $flags "$file" >/dev/null 2>&1 || continue ;;
	esac
	# shellcheck disable=SC2086
	sum=$( (cat .clang-tidy && clang-22 -E $flags '-DVERSION="lint"' "$file") 2>&1 |
	    sha256sum) || exit 1
	mark=$clean/${sum%% *}
	[ -e "$mark" ] || files="$files $file" marks="$marks $mark"
done
[ -n "$files" ] || exit 0

# look FILE...: sets $found to the findings; succeeds if there are none.
look() {
	# shellcheck disable=SC2086
	found=$(clang-tidy-22 --quiet --header-filter="$headers" "$@" -- $flags $paths \
	    '-DVERSION="lint"' 2>&1)
}

# From its second file on clang-tidy may not recognise va_start(), so after a
# finding each file is checked alone.
# shellcheck disable=SC2086
if look $files; then
	touch $marks
	exit
fi
for file in $files; do
	look "$file" || echo "$found" | grep -a -vE '^[0-9]+ warnings? generated\.$'
done
