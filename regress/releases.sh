#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# releases.sh BUILD: builds the releases for the tests that read rig/net/old.sh.  If that
# is not possible, the first such test tries again and reports the cause.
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
for release in $(releases); do
	old "$release"
done
