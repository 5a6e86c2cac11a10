#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# releases.sh BUILD: builds the releases for the tests that read rig/net/old.sh.  If that
# is not possible, the first such test tries again and reports the cause.

SRC=$(cd "$(dirname "$0")/.." && pwd)
O=$(cd "$1" && pwd) || exit 1
atf_skip() { exit 0; }
atf_fail() { exit 0; }
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"
cd "$O" || exit 1
old first
old second
old third
