#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# releases.sh BUILD: builds the releases for the tests that read rig/net/old.sh.  If that
# is not possible, the first such test tries again and reports the cause.  If
# RELEASE_CACHE names a directory, the builds are also kept there for other checkouts.
# With SHORT_SUITE=yes, it builds only the oldest and the newest.
# releases.sh -n: names those tests if the git history lacks a release.

SRC=$(cd "$(dirname "$0")/.." && pwd)
atf_skip() { exit 0; }
atf_fail() { exit 0; }
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"
if [ "$1" = -n ]; then
	missing=
	for release in $(releases); do
		history cat-file -e "$(commit_of "$release")^{tree}" 2>/dev/null || missing=yes
	done
	[ -n "$missing" ] || exit 0
	echo "The git history is missing: use a full clone, or git fetch --unshallow."
	echo "Without it, the cases that run earlier releases are skipped in:"
	cd "$SRC/regress" && grep -rl --include='*_test.sh' '^[[:blank:]]*\. .*/old\.sh' . |
	    sed 's|^\./|  |; s/\.sh$//' | sort | fmt
	exit 0
fi
cd "$1" || exit 1
O=$PWD
unset BUILD_VERSION # each release has its own

# name_archive RELEASE: the name depends on everything that makes builds differ.
name_archive() {
	echo "$RELEASE_CACHE/$1-$({
		commit_of "$1"
		echo "${CC:-} ${CPPFLAGS:-} ${OLD_CFLAGS:-} ${LDFLAGS:-}"
		${CC:-cc} --version
		ldconfig -p
		cat "$SRC/regress/rig/net/old.sh"
	} 2>&1 | sha256sum | cut -c -16).tar"
}

# restore_build RELEASE ARCHIVE: a damaged archive leaves nothing behind.
restore_build() {
	rm -rf "old/$1" old/restored && mkdir -p old/restored &&
	    tar -xf "$2" -C old/restored && mv "old/restored/$1" old
	rm -rf old/restored
}

# store_build RELEASE ARCHIVE: replaces the release's other archives.
store_build() {
	mkdir -p "$RELEASE_CACHE" && rm -f "$RELEASE_CACHE/$1"-*.tar &&
	    tar -cf "$2.$$" -C old "$1" && mv "$2.$$" "$2"
	rm -f "$2.$$"
}

for release in $(allowed_releases); do
	[ ! -e "old/$release/built" ] || continue
	archive=${RELEASE_CACHE:+$(name_archive "$release")}
	[ ! -e "$archive" ] || restore_build "$release" "$archive"
	[ ! -e "old/$release/built" ] || continue
	old "$release"
	[ -z "$archive" ] || store_build "$release" "$archive"
done
