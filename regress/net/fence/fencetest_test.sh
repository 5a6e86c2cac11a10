#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that fence devices are tested in advance, without
# switching anything; that administrators see failures, the fence plan and the
# history; and that the history survives a restart of all nodes.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# Adds a second device, which logs its actions, and fails while the file
# "barred" exists.
devices() {
	cat >$D/fence_door <<-EOF
	#!/bin/sh
	while IFS='=' read -r key value; do
		[ "\$key" != action ] || action=\$value
	done
	case \$action in
	metadata)
		echo '<resource-agent name="fence_door"><parameters/><actions>'
		echo '<action name="off"/><action name="monitor"/><action name="status"/>'
		echo '</actions></resource-agent>'
		exit 0 ;;
	esac
	echo \$action >>$D/asked
	[ ! -e $D/barred ] || { echo "login refused" >&2; exit 1; }
	EOF
	chmod 755 $D/fence_door
	sed -i -e "s|^  devices:|&\n    door: {agent: $D/fence_door, targets: {gamma: {}}}|" \
	    -e 's|gamma: \[\[power\]\]|gamma: [[power], [door]]|' $D/cluster.yaml
}

# tested NODE DEVICE N: NODE knows that N nodes can use DEVICE.
tested() {
	cs $1 fence --json |
	    jq -en "inputs | .devices[] | select(.device == \"$2\") | .usable_by == $3 and .proof_us != null"
}

atf_test_case devices cleanup
devices_head() {
	atf_set descr "each node tests each device, and all nodes learn of failures"
	needs 180
}
devices_body() {
	up fencetest -n 3 --no-fs --no-start
	devices
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	for n in alpha beta gamma; do
		eventually 60 tested $n power 3 || atf_fail "$n: $(cs $n fence)"
		eventually 60 tested $n door 3 || atf_fail "$n: $(cs $n fence)"
	done
	atf_check -o match:'gamma .*door .*yes .*on ' -o match:'3 tests, 0 failed' \
	    $L sh alpha -- $CS -c "fence test door"

	touch $D/barred
	atf_check -s exit:1 -o match:'beta .*door .*no .*login refused' \
	    -o match:'3 tests, 3 failed' $L sh alpha -- $CS -c "fence test door"
	for n in alpha beta gamma; do
		says $n "device door cannot be used by beta against gamma: .*login refused"
	done
	tested beta power 3 || atf_fail "the other device is blamed, too"
	atf_check -o match:'next .*repair fence device door, which alpha cannot use: .*login refused' \
	    $L sh gamma -- $CS -c status
	atf_check -o match:'level=1 power' -o match:'level=2 door FAILED' \
	    sh -c "$L sh alpha -- $CS --json -c 'fence plan gamma' |
		jq -r '.data[] | \"level=\\(.level) \\(.device) \\(.tested)\"'"
	rm $D/barred
	atf_check -o match:'12 tests, 0 failed' $L sh gamma -- $CS -c "fence test"
	atf_check -o not-match:'next' $L sh gamma -- $CS -c status
	says alpha "device door can be used by beta again"
	atf_check -s exit:105 -e match:'neither a fence device' $L sh alpha -- $CS -c "fence test nothing"

	atf_check -o inline:'monitor\nstatus\n' sort -u $D/asked
	atf_check -o inline:'on\non\non\n' cat $D/power/alpha $D/power/beta $D/power/gamma
}
devices_cleanup() { cleanup; }

# past NODE: prints each fence's target, result and requester.
past() {
	cs $1 "fence history" --json | jq -r '.data[] | "\(.node) \(.result) \(.asked)"'
}

knows() {
	past $1 | grep -qx "gamma fenced an operator on alpha"
}

atf_test_case history cleanup
history_head() {
	atf_set descr "the history of fences outlives a restart of all nodes"
	needs 180
}
history_body() {
	up fencepast -n 3 --no-fs
	quorate
	atf_check -o ignore $L sh alpha -- $CS --yes -c "fence gamma"
	[ "$(cat $D/power/gamma)" = off ] || atf_fail "gamma is on"
	# The command returns when alpha has the result; beta may get it later.
	eventually 30 knows beta || atf_fail "beta: $(past beta)"
	for n in alpha beta; do
		lab kill $n
	done
	for n in alpha beta gamma; do
		lab start $n
	done
	quorate
	for n in alpha beta gamma; do
		eventually 30 knows $n || atf_fail "$n: $(past $n)"
	done
}
history_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case devices
	atf_add_test_case history
}
