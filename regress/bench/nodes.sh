# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For benchmarks whose variable lab has the path of regress/lab/lab.  This is not
# in common.sh, since benchmarks with guests have an on() of their own.

# on NODE COMMAND...
on() {
	node=$1
	shift
	"$lab" sh "$node" -- "$@"
}
