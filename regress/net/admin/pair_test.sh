#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `reload` and `health` warn when a removal leaves a pair that one
# failure stops, that `cluster facts --running` follows that removal, and that
# `health` names a link address that the machine has lost.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/labs.sh"

# tells COMMAND PATTERN: on alpha.
tells() {
	on alpha "$CS $1" >said 2>&1
	grep -E -- "$2" said
}

expect() { eventually 30 tells "$@" || atf_fail "$1 lacks $2: $(cat said)"; }
lacks() { ! tells "$@"; }

# edit EDIT...: alpha's file.
edit() {
	atf_check -o save:new "$CS" cluster edit "$D/alpha/cluster.yaml" "$@"
	cat new >"$D/alpha/cluster.yaml"
}

atf_test_case shrink cleanup
shrink_head() { needs 240; }
shrink_body() {
	up pair-shrink -n 3 --detect wan --size 128 --no-start
	for n in alpha beta gamma; do
		cp -p "$D/cluster.yaml" "$D/$n/cluster.yaml"
		lab boot $n
	done
	quorate
	lab mount beta || atf_fail "no volume"
	expect 'cluster facts --running' '^node.beta.mounted=data$'
	atf_check -o match:'^node.alpha.mounted=$' -o match:'^quorum.survives=1$' -o not-match:TOLERANCE cat said
	atf_check -o match:'^journal.0.state=dirty$' -o match:'^journal.0.host=.' -o match:'^unclean=1$' \
	    "$O/sbin/gfs" info --facts "$D/volume"

	lab kill gamma
	expect 'cluster facts --running' '^node.gamma.evidence=.'
	edit remove gamma
	expect 'cluster facts --running' '^change=nodes.gamma.id: 3 -> \(none\)$'
	atf_check -o match:'^drift=true$' -o not-match:'gamma.mounted' cat said
	expect 'reload --check' '^warning W052: .*; fix: .*two_node'
	expect '--json reload --check' '"warnings":\[\{"code":"W052"'
	atf_check -o match:'^warning W052' "$L" sh alpha -- "$CS" reload
	expect health '^warning +QUORUM_NO_TOLERANCE'
	expect 'cluster facts --running' '^former=gamma 3$'
	atf_check -o match:'^drift=false$' -o match:'^next_id=4$' cat said
	atf_check -o not-match:gamma "$CS" cluster facts "$(sed -n 's/^in_force=//p' said)"
	# The record of removed nodes outlasts the revisions.
	atf_check sh -c "rm \$(grep -l gamma $D/alpha/state/config/*)"
	expect 'cluster facts --running' '^next_id=4$'

	edit two_node true
	atf_check -o save:answer "$L" sh alpha -- "$CS" --json reload
	atf_check -o match:W076 -o not-match:W052 jq -r '.warnings[].code' answer
	eventually 30 lacks health TOLERANCE || atf_fail "$(cat said)"

	atf_check "$L" sh alpha -- ip address del 10.99.1.1/24 dev eth1
	expect health 'LINK_ADDRESS .*has lost 10.99.1.1, its address on link 1'
	atf_check -o not-match:10.99.0.1 cat said
}
shrink_cleanup() { cleanup; }

atf_init_test_cases() { atf_add_test_case shrink; }
