#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons which cluster.yaml is in force after edits, reloads
# and restarts, in the orders that administrators and their tools use.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

# file COUNT LINE...: prints a cluster.yaml with COUNT nodes and these lines.
file() {
	echo "cluster: demo"
	echo "nodes:"
	i=0
	for n in alpha beta gamma; do
		i=$((i + 1))
		[ $i -gt "$1" ] ||
		    echo "  $n: {id: $i, links: [10.99.0.$i, 10.99.1.$i]}"
	done
	shift
	printf '%s\n' "membership: {detect: normal}" "$@"
}

# give FILE NODE...: installs FILE as each node's cluster.yaml.
give() {
	f=$1
	shift
	for n; do
		cp "$f" "$D/$n/cluster.yaml"
	done
}

# begin LAB FILE NODE...: starts the nodes, each with its own copy of FILE.
begin() {
	up "$1" -n $(($# - 2)) -f "$2" --no-fs --no-start
	shift
	give "$@"
	shift
	start "$@"
	quorate "$@"
}

start() {
	for n; do
		atf_check -o ignore -e ignore "$L" boot "$n"
	done
}

stop() {
	for n; do
		# shellcheck disable=SC2016
		lab sh "$n" -- sh -c 'kill $(cat /run/clusterd/clusterd.pid)'
	done
	for n; do
		eventually 60 "$L" sh "$n" -- sh -c '! pgrep -x clusterd' ||
		    atf_fail "$n does not stop"
	done
}

# await_status NODE FILTER
await_status() { await_json "$1" status ".[0] | $2"; }

# in_force FILE NODE...: the nodes are in one view, and have applied FILE.
in_force() {
	f=$1
	shift
	for n; do
		await_status "$n" ".quorate and .nodes_up == $# and .next == \"\""
		eventually 30 cmp "$f" "$D/$n/cluster.yaml" ||
		    atf_fail "$n has not $f"
		atf_check -o match:"nothing in it has changed" \
		    "$L" sh "$n" -- "$CS" -c "reload --check"
		atf_check test ! -e "$D/$n/cluster.yaml.edited"
	done
}

atf_test_case restarts cleanup
restarts_head() { needs 300; }
restarts_body() {
	file 3 "fencing: manual" >first
	file 3 "fencing: manual" "log: {level: debug}" >second
	file 3 "fencing: manual" "quorum: {downscale: true}" >third
	begin pend-restarts first alpha beta gamma

	# One by one: the file is pending until the last node has started with it.
	give second alpha beta gamma
	for node in alpha beta; do
		stop $node
		start $node
		await_status $node '.nodes_up == 3 and (.next | test("edited on alpha, beta, gamma"))'
		atf_check cmp second "$D/$node/cluster.yaml"
	done
	stop gamma
	start gamma
	in_force second alpha beta gamma

	# One node is ahead of the others.
	give first alpha beta gamma
	stop alpha
	start alpha
	await_status alpha '.nodes_up == 3'
	stop beta gamma
	start beta gamma
	in_force first alpha beta gamma

	# A full stop.  A comment is no edit, and an edit on one node is not lost.
	stop alpha beta gamma
	echo "# rack 4" >>"$D/alpha/cluster.yaml"
	give third beta
	start beta alpha gamma
	await_status beta '.quorate and .nodes_up == 3 and (.next | test("edited on beta,"))'
	atf_check grep -q "rack 4" "$D/alpha/cluster.yaml"
	atf_check cmp third "$D/beta/cluster.yaml"
}
restarts_cleanup() { cleanup; }

# The node's edited file reaches no peer, yet the node joins.
atf_test_case other_port cleanup
other_port_head() { needs 300; }
other_port_body() {
	file 2 "fencing: manual" >first
	file 2 "fencing: manual" "transport: {port: 5700}" >second
	begin pend-port first alpha beta
	give second alpha beta
	stop alpha
	start alpha
	await_status alpha '.quorate and (.next | test("type: reload --confirm"))'
	stop alpha beta
	start alpha beta
	in_force second alpha beta
}
other_port_cleanup() { cleanup; }

# The edited files name different ports.  The long timeout makes the probes of
# the two nodes overlap.
atf_test_case two_ports cleanup
two_ports_head() { needs 300; }
two_ports_body() {
	file 2 "fencing: manual" | sed 's/detect: normal/detect: wan/' >first
	begin pend-ports first alpha beta
	stop alpha beta
	echo "transport: {port: 5700}" >>"$D/alpha/cluster.yaml"
	echo "transport: {port: 5800}" >>"$D/beta/cluster.yaml"
	start alpha beta
	await_status alpha '.quorate and (.next | test("edited on alpha, beta,"))'
}
two_ports_cleanup() { cleanup; }

atf_test_case reloads cleanup
reloads_head() { needs 300; }
reloads_body() {
	file 3 "fencing: manual" >first
	begin pend-reloads first alpha beta gamma

	# All at once, as a configuration manager does.
	for dscp in 1 2 3 4 5; do
		file 3 "fencing: manual" "transport: {dscp: $dscp}" >next
		give next alpha beta gamma
		for node in alpha beta gamma; do
			{ cs $node reload || echo "failed on $node"; } >>said 2>&1 &
		done
		wait
	done
	atf_check -s exit:1 grep "failed on\|cannot write" said
	in_force next alpha beta gamma

	# Without quorum the file stays pending, and the next reload spreads it.
	stop beta gamma
	await_status alpha '.quorate | not'
	echo "quorum: {wait_for_all: false}" >>next
	give next alpha
	atf_check -o match:"reload once more" "$L" sh alpha -- "$CS" -c reload
	start beta gamma
	await_status beta '.nodes_up == 3 and (.next | test("edited on alpha,"))'
	atf_check -o match:"on all 3 nodes" "$L" sh alpha -- "$CS" -c reload
	in_force next alpha beta gamma

	# A node that was down does not accept a new admin_group from the
	# others.
	stop gamma
	await_status alpha '.quorate and .nodes_up == 2'
	echo "control: {admin_group: root}" >>next
	give next alpha beta
	atf_check -o match:"on all 2 nodes" "$L" sh alpha -- "$CS" -c reload
	start gamma
	await_status gamma '.next | test("control.admin_group .* scp .* gamma:")'
	await_status alpha '.next | test("gamma runs, but stays out")'
	give next gamma
	stop gamma
	start gamma
	in_force next alpha beta gamma
}
reloads_cleanup() { cleanup; }

# Each side of a split has quorum, and the losing side has reloaded too.
atf_test_case split cleanup
split_head() { needs 300; }
split_body() {
	file 2 "quorum: {two_node: true}" "fencing:" \
	    "  devices: {broken: {agent: /bin/false, targets: {alpha: {}, beta: {}}}}" \
	    "  levels: {alpha: [[broken]], beta: [[broken]]}" >first
	begin pend-split first alpha beta
	lab cut beta
	for node in alpha beta; do
		await_status $node '.quorate and .nodes_up == 1'
		cp first $node.yaml
		echo "transport: {dscp: ${#node}}" >>$node.yaml
		give $node.yaml $node
		atf_check -o match:"in force" "$L" sh $node -- "$CS" -c reload
	done
	lab heal beta
	await_status alpha '.quorate and .nodes_up == 2'
	eventually 30 cmp "$D/alpha/cluster.yaml" "$D/beta/cluster.yaml" ||
	    atf_fail "two files"
	cat "$D"/*/cluster.yaml* >all
	atf_check grep -q "dscp: 4" all
	atf_check grep -q "dscp: 5" all
}
split_cleanup() { cleanup; }

# A node starts with a file without driver: disk, and falls back to its stored
# revision.  All its processes must then apply that fence, not only the engine.
atf_test_case all_processes cleanup
all_processes_head() { needs 300; }
all_processes_body() {
	truncate -s 2M disk
	quorum="quorum: {device: {path: $PWD/disk}}"
	file 2 "$quorum" "fencing: manual" >second
	file 2 "$quorum" "fencing:" \
	    "  devices: {quiet: {driver: disk, targets: {alpha: {}, beta: {}}}}" \
	    "  levels: {alpha: [[quiet]], beta: [[quiet]]}" >first
	atf_check -o ignore -e ignore "$O/sbin/clusterd" -q init -f first
	begin pend-all first alpha beta
	give second beta
	stop beta
	start beta
	await_status beta '.quorate and .nodes_up == 2 and (.next | test("edited on beta"))'
	atf_check -o ignore "$L" sh alpha -- "$CS" --yes -c "fence beta"
	says alpha "beta is fenced"
}
all_processes_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case restarts
	atf_add_test_case other_port
	atf_add_test_case two_ports
	atf_add_test_case reloads
	atf_add_test_case split
	atf_add_test_case all_processes
}
