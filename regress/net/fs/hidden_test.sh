#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rules of libgfs/fuse/fuse_mode.c.  A caller whose credentials /proc
# does not show has its rights, also after a change on either node.  A revoked
# right is refused at once, even to a call that the kernel decides alone.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

start() {
	up "hidden-$1" -n 2 --detect wan --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
}

# play CHECK: runs that check of rights.py.
play() {
	python3 "$SRC/regress/rig/net/rights.py" "$1" "$(cat "$D/alpha/pid")" "$(cat "$D/beta/pid")" ||
	    atf_fail "$1: a call has a wrong result"
}

atf_test_case allowed cleanup
allowed_head() { needs 300 python3; }
allowed_body() {
	start allowed
	play groups
	play overlay
}
allowed_cleanup() { cleanup; }

atf_test_case revoked cleanup
revoked_head() { needs 300 python3; }
revoked_body() {
	start revoked
	play revoked
	play covered
}
revoked_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case allowed
	atf_add_test_case revoked
}
