#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that health names a lossy link, and that a lossy
# leader is excluded while the other nodes keep their mounts.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

reports() {
	cs "$1" health | grep "$2"
}

atf_test_case leader cleanup
leader_head() { needs 400 nft; }
leader_body() {
	up "sick$$" --links 1 --detect wan
	quorate
	for node in $(lab nodes); do
		atf_check "$L" mount "$node"
	done
	atf_check "$L" sh alpha -- sh -c 'echo alpha >/srv/data/f && sync /srv/data/f'
	atf_check "$L" loss alpha 40 out
	eventually 120 reports beta 'LINK_IMPAIRED.*alpha' || atf_fail "health is silent"
	atf_check "$L" loss alpha 70 out
	eventually 180 grep 'alpha is fenced' "$D/beta/log" || atf_fail "alpha stays"
	for node in beta gamma; do
		atf_check "$L" sh $node -- sh -c "echo $node >>/srv/data/f"
		atf_check -s exit:1 grep 'goes out of service' "$D/$node/log"
	done
	atf_check -o inline:'alpha\nbeta\ngamma\n' "$L" sh beta -- cat /srv/data/f
}
leader_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case leader
}
