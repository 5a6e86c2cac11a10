#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a reinstalled node does not inherit the fence of an incarnation
# whose clock was ahead, also if it or the other nodes run an earlier release.

SRC=@SRC@
export O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

# Writes the state file of a daemon that has started once, with tomorrow's date.
start_ahead() {
	atf_check python3 -c '
import hashlib, struct, sys, time
slot = b"clstate\n" + struct.pack(">IQQI", 1, 2, int(time.time() + 86400) * 1000 << 16, 0)
open(sys.argv[1], "wb").write(slot + hashlib.blake2b(slot, digest_size=32).digest())
' "$D/$1/state/state"
}

has_state() {
	cs "$1" nodes --json |
	    jq -en "inputs | any(.data[]; .node == \"$2\" and .state == \"$3\")"
}

# sees NODE PEER STATE
sees() {
	eventually 60 has_state "$@" || atf_fail "$2 is not $3: $(cs "$1" nodes)"
}

restart() {
	atf_check "$L" sh "$1" -- pkill -F /run/clusterd/clusterd.pid
	eventually 30 test ! -e "$D/$1/run/clusterd.pid" || atf_fail "$1 does not stop"
	lab boot "$1"
	quorate alpha beta
	eventually 30 sh -c "$L sh $1 -- $CS --json fence | grep gamma" ||
	    atf_fail "$1 has no fence table"
}

# reinstall VERSION_OF_GAMMA VERSION_OF_THE_OTHERS
reinstall() {
	up "reinstalled$$" --detect wan --size 64 --own-mkfs --no-start
	version gamma "$1"
	version alpha "$2"
	version beta "$2"
	start_ahead gamma
	for node in alpha beta gamma; do
		lab boot $node
	done
	quorate
	atf_check "$L" mount gamma
	lab kill gamma
	sees alpha gamma fenced
	restart alpha
	restart beta
	rm -rf "$D/gamma/state"/*
	lab start gamma
	eventually 60 "$L" mount gamma || atf_fail "gamma does not mount again"
	atf_check "$L" mount alpha
	touch "$D/power.broken"
	lab cut gamma
	eventually 60 sh -c "cat $D/alpha/log $D/beta/log | grep 'attempt 1 failed'" ||
	    atf_fail "no fence of gamma has failed"
	atf_check -o match:'"waits_for": *"gamma"' "$L" sh alpha -- "$CS" --json lockspaces
}

atf_test_case waits_for_fence cleanup
waits_for_fence_head() { needs 300 losetup python3; }
waits_for_fence_body() { reinstall new new; }
waits_for_fence_cleanup() { cleanup; }

atf_test_case old_joiner cleanup
old_joiner_head() { needs 900 losetup python3; }
old_joiner_body() {
	old fourth
	reinstall fourth new
}
old_joiner_cleanup() { cleanup; }

atf_test_case old_members cleanup
old_members_head() { needs 900 losetup python3; }
old_members_body() {
	old fourth
	reinstall new fourth
}
old_members_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case waits_for_fence
	atf_add_test_case old_joiner
	atf_add_test_case old_members
}
