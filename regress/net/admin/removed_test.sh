#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that nodes which were removed while they were off
# learn of it when they boot and fence no node, even if they run the second
# release; and that a node behind a firewall is advised to open the port.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/old.sh

# conf NODE...: cluster.yaml with the lab's power switch, which is used at once.
conf() {
	i=0
	echo "cluster: demo"
	echo "nodes:"
	for n; do
		i=$((i + 1))
		echo "  $n: {id: $i, links: [10.99.0.$i, 10.99.1.$i]}"
	done
	echo "quorum: {wait_for_all: false}"
	echo "fencing:"
	echo "  on_join_delay: 0s"
	echo "  devices:"
	echo "    power:"
	echo "      agent: $D/fence_lab"
	echo "      options: {labdir: $D}"
	echo "      targets:"
	for n; do echo "        $n: {}"; done
	echo "  levels:"
	for n; do echo "    $n: [[power]]"; done
}

no_override() {
	atf_check -s exit:1 grep override answer
}

# remove_majority RELEASE TEXT: gamma returns with that release, and logs the text.
remove_majority() {
	old $1
	named removed-$1
	conf alpha beta gamma >three
	up removed-$1 -n 3 -f three --no-fs --no-start
	for n in alpha beta gamma; do
		atf_check cp three $D/$n/cluster.yaml
		atf_check -o ignore $L boot $n
	done
	is alpha '.quorate and .votes == 3'
	$L kill beta
	$L kill gamma
	is alpha '(.quorate | not) and .votes == 1'
	# Their fences stay pending: alpha gets a file without them first.
	atf_check mv $D/fence_lab $D/fence_lab.away
	atf_check -o ignore $L sh alpha -- $CS --yes -c "quorum override"
	is alpha .quorate
	says alpha 'fence: beta: attempt 1 failed'
	atf_check mv $D/fence_lab.away $D/fence_lab.back
	conf alpha | sed '/^fencing:/,$d' >$D/alpha/cluster.yaml
	echo "fencing: manual" >>$D/alpha/cluster.yaml
	atf_check -o ignore $L sh alpha -- $CS --yes -c reload
	atf_check mv $D/fence_lab.back $D/fence_lab
	await_text alpha status 'type: fence confirm beta'

	# The names survive a restart.
	$L kill alpha
	$L start alpha
	await_text alpha health 'type: fence confirm gamma'
	version gamma $1
	$L start beta
	$L start gamma
	await_text beta status 'next .*was removed.*systemctl disable --now clusterd'
	no_override
	await_text beta health 'NODE_REMOVED .*was removed.*alpha.*type there: reload'
	no_override
	atf_check -s not-exit:0 -e match:'was removed' \
	    $L sh beta -- $CS --yes -c "quorum override"
	says gamma "$2"
	says alpha 'gamma: kept out, because it was removed'
	atf_check -s not-exit:0 -e match:'beta is not off' \
	    $L sh alpha -- $CS --yes -c "fence confirm beta"
	$L kill gamma
	eventually 30 $L sh alpha -- $CS --yes -c "fence confirm gamma" ||
	    atf_fail "gamma is off, and cannot be confirmed"

	# beta remembers its removal while alpha is off, and joins when it is
	# added again.
	$L kill alpha
	$L kill beta
	$L start beta
	await_text beta status 'was removed'
	$L kill beta
	$L start alpha
	eventually 30 $L sh alpha -- $CS --yes -c "fence confirm beta" ||
	    atf_fail "beta is off, and cannot be confirmed"
	$L start beta
	await_text beta status 'was removed'
	conf alpha beta >$D/alpha/cluster.yaml
	atf_check -o ignore $L sh alpha -- $CS --yes -c reload
	is beta '.quorate and .votes == 2'
	atf_check -s exit:1 grep 'alpha must be fenced' $D/beta/log $D/gamma/log
}

atf_test_case majority cleanup
majority_head() { needs 900; }
majority_body() { remove_majority second 'out of service: .*knows a later incarnation'; }
majority_cleanup() { cleanup; }

atf_test_case majority_eighth cleanup
majority_eighth_head() { needs 900; }
majority_eighth_body() { remove_majority eighth 'was removed'; }
majority_eighth_cleanup() { cleanup; }

atf_test_case firewall cleanup
firewall_head() { needs 120; }
firewall_body() {
	up firewall -n 3 --no-fs --no-start
	# gamma sends, and nothing reaches it.
	for n in alpha beta; do
		for l in 0 1; do
			atf_check ip -n cl-$LAB-$n route add blackhole 10.99.$l.3
		done
	done
	for n in alpha beta gamma; do
		atf_check -o ignore $L boot $n
	done
	await_text gamma status 'next  *check that no firewall drops UDP port 5600'
	await_text gamma health 'next: check that no firewall drops UDP port 5600'
	await_text alpha status 'next  *wait for the failure timeout, and if this lasts, open UDP port 5600 in the firewall of gamma'
	no_override
	await_text alpha health 'gamma runs, .*next: wait for the failure timeout, and if this lasts, open UDP port 5600 in the firewall of gamma'
}
firewall_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case majority
	atf_add_test_case majority_eighth
	atf_add_test_case firewall
}
