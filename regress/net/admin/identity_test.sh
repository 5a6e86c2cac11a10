#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that no reload or restart gives a running machine the
# name of another, which a fence would then switch off in its place.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

MOVES='moves from id .* in two reloads'

# file NAME:ID:HOST...: prints a cluster.yaml.  HOST ends the node's addresses.
file() {
	printf '%s\n' 'cluster: demo' 'membership: {detect: wan}' 'nodes:'
	targets='' levels=''
	for entry; do
		name=${entry%%:*} id=${entry#*:} host=${entry##*:}
		echo "  $name: {id: ${id%:*}, links: [10.99.0.$host]}"
		targets="$targets $name: {}," levels="$levels $name: [[power]],"
	done
	echo "fencing: {on_join_delay: 1h, test_interval: 0s, levels: {$levels},"
	echo "  devices: {power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {$targets}}}}"
}

# give NODE ENTRY...
give() {
	_to=$1
	shift
	file "$@" >"$D/$_to/cluster.yaml"
}

# begin LAB [VERSION]: alpha runs that version.
begin() {
	up "$1" -n 3 --links 1 --no-fs --no-start
	version alpha "${2:-new}"
	(umask 077; head -c 32 /dev/urandom >"$D/reload.secret")
	for node in alpha beta gamma; do
		give $node alpha:1:1 beta:2:2 gamma:3:3
		cp -p "$D/reload.secret" "$D/$node"
		atf_check "$L" boot $node
	done
	quorate
}

# refused COMMAND PATTERN: on alpha.
refused() {
	atf_check -s exit:1 -o ignore -e match:"$2" -e not-match:': :' "$L" sh alpha -- "$CS" -c "$1"
}

accepted() {
	cs alpha "$1" || atf_fail "$1 is refused"
}

stop() {
	for node; do
		# shellcheck disable=SC2016
		on "$node" 'kill $(cat /run/clusterd/clusterd.pid)'
		eventually 60 on "$node" '! pgrep -x clusterd' || atf_fail "$node does not stop"
	done
}

# Each machine has its own name, in one view.
are_themselves() {
	for node in alpha beta gamma; do
		await_json $node status ".[0] | .quorate and .nodes_up == 3 and .node == \"$node\""
	done
}

atf_test_case reloads cleanup
reloads_head() { needs 300; }
reloads_body() {
	begin id-reloads
	# Ids, names or addresses are exchanged; ids with new names; a new node in
	# the middle; a name that leaves its machine.
	for nodes in 'beta:3:2 gamma:2:3' 'gamma:2:2 beta:3:3' 'beta:2:3 gamma:3:2' \
	    'b:3:2 c:2:3' 'beta:2:2 delta:3:4 gamma:4:3' 'beta:2:2 old:3:3 gamma:4:4' 'gamma:2:3'; do
		# shellcheck disable=SC2086
		give alpha alpha:1:1 $nodes
		for command in reload 'reload --check' 'config diff' 'reload --confirm 10m'; do
			refused "$command" "$MOVES"
		done
		atf_check -o match:'^nodes.*: refused' "$L" sh alpha -- "$O/regress/rig/net/preview" check
	done
	before=$(lines alpha)
	# shellcheck disable=SC2016
	on alpha 'kill -HUP $(cat /run/clusterd/clusterd.pid)'
	says alpha "$MOVES" "$before"
	await_text alpha health CONFIG_DRIFT
	await_json beta status '.[0].next | test("edited on alpha, and cannot be reloaded")'

	# A new machine gets the id of a running one, or a running one gets a new id.
	give alpha alpha:1:1 beta:2:2 delta:3:4
	refused 'reload --confirm 10m' "gamma: the file gives this machine's id to delta"
	give alpha alpha:1:1 beta:2:2 gamma:4:3
	refused reload 'first type  node gamma leave'
	are_themselves

	# New names stay allowed, so a rollback can meet exchanged names.
	for nodes in 'b:2:2 c:3:3' 'gamma:2:2 beta:3:3'; do
		# shellcheck disable=SC2086
		give alpha alpha:1:1 $nodes
		accepted reload
	done
	refused 'config rollback 1' "$MOVES"
	accepted 'config rollback 2'
	accepted 'config rollback 1'

	# A new name with a new address of the same machine.
	atf_check "$L" sh gamma -- ip address add 10.99.0.33/24 dev eth0
	give alpha alpha:1:1 beta:2:2 c:3:33
	accepted 'reload --confirm 10m'
	accepted 'config rollback 5'
	are_themselves
}
reloads_cleanup() { cleanup; }

atf_test_case starts cleanup
starts_head() { needs 300; }
starts_body() {
	begin id-starts
	stop alpha beta gamma
	for node in alpha beta gamma; do
		give $node alpha:1:1 gamma:2:2 beta:3:3
	done
	# Without -N, the address decides which node a machine is.
	for node in alpha beta gamma; do
		atf_check -e match:"$MOVES" "$L" sh $node -- "$O/sbin/clusterd" \
		    -f "$D/$node/cluster.yaml" -k "$D/key" -S "$D/$node/state" -P /run/clusterd/clusterd.pid
	done
	are_themselves

	# The two reloads of the refusal: gamma is away, and gets another id.
	stop gamma
	await_json alpha quorum '.[0] | .quorate and .missing == "gamma"'
	give alpha alpha:1:1 beta:2:2
	accepted reload
	for node in alpha beta; do
		await_json $node 'config history' 'length == 2'
	done
	give alpha alpha:1:1 beta:2:2 delta:3:4 gamma:4:3
	accepted reload
	cp "$D/alpha/cluster.yaml" "$D/gamma"
	atf_check "$L" boot gamma
	are_themselves
}
starts_cleanup() { cleanup; }

atf_test_case old_proposer cleanup
old_proposer_head() { needs 1200; }
old_proposer_body() {
	old eighth
	begin id-old eighth
	give alpha alpha:1:1 beta:3:2 gamma:2:3
	refused 'reload --confirm 10m' "beta, gamma: .*$MOVES"
	give alpha alpha:1:1 gamma:2:2 beta:3:3
	refused reload "beta, gamma: .*$MOVES"
	refused 'reload --check' "beta, gamma: .*$MOVES"
	are_themselves
	# The old node learns of a new node's refused file.
	give alpha alpha:1:1 beta:2:2 gamma:3:3
	give beta alpha:1:1 beta:3:2 gamma:2:3
	await_json alpha status '.[0].next | test("edited on beta,")'
}
old_proposer_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case reloads
	atf_add_test_case starts
	atf_add_test_case old_proposer
}
