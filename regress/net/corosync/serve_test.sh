#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that corosync's unmodified tools and libraries work on the gateway, and
# that a client gets the same results and callbacks as on corosync.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

CLIENT=$O/regress/rig/net/corosync_client

built() {
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	[ -x "$CLIENT" ] || atf_skip "built without the headers of corosync"
}

slow() {
	[ "${PACEMAKER:-}" = all ] || atf_skip "run by make check-pacemaker"
}

# prints NODE COMMAND PATTERN: soon; the output is joined into one line.
prints() {
	eventually 60 on "$1" "$2 2>&1 | tr -s ' \t\n' ' ' | grep -q -- '$3'" ||
	    atf_fail "$2 on $1 lacks \"$3\": $(on "$1" "$2" 2>&1)"
}

# background NODE COMMAND FILE
background() {
	on "$1" "setsid -f $2 >$D/$3 2>&1 </dev/null" || atf_fail "cannot run $2"
}

# has FILE PATTERN [COUNT]: soon.
has() {
	eventually 60 sh -c "[ \$(grep -c -- '$2' $D/$1) -ge ${3:-1} ]" ||
	    atf_fail "$1 lacks \"$2\": $(cat "$D/$1")"
}

atf_test_case tools cleanup
tools_head() { needs 300 corosync-quorumtool; }
tools_body() {
	built
	up gw-tools -n 2 --no-fs --fencing manual --detect wan --serve
	prints alpha "corosync-quorumtool -s" \
	    "Nodes: 2 .*Quorate: Yes .*Expected votes: 2 .*Total votes: 2 Quorum: 2 .* 1 1 alpha (local) 2 1 beta"
	prints beta "corosync-quorumtool -li" "1 1 10.99.0.1 2 1 10.99.0.2 (local)"
	prints alpha "corosync-cfgtool -s" \
	    "LINK ID 1 udp addr = 10.99.1.1 status: nodeid: 1: localhost nodeid: 2: connected"
	prints alpha "corosync-cfgtool -a 2" "^10.99.0.2 $"
	prints beta corosync-cmapctl \
	    "local_node_pos (u32) = 1 .*node.1.ring1_addr (str) = 10.99.1.2 .*cluster_name (str) = demo"

	background alpha "$CLIENT watch" watch
	has watch "^cpg test members 1/"
	prints beta corosync-cpgtool "test [0-9]* 1 (10.99.0.1)"
	on beta "$CLIENT send 1 3000000" >sent || atf_fail "beta cannot send"
	has watch "$(grep 'of 3000000 bytes' sent || echo missing)"

	# Votes go to the engine, and its refusal comes back.
	background beta "sh -c 'sleep 600 | stdbuf -oL corosync-cmapctl -T nodelist. totem.'" keys
	has keys "to finish"
	on alpha "corosync-quorumtool -v 3 -n 2" || atf_fail "votes are refused"
	atf_check -o match:"Total votes: *4" "$L" sh alpha -- corosync-quorumtool -s
	has watch "votes context 77 expected 4"
	has keys "modify> nodelist.node.1.quorum_votes (u32) = 3"
	atf_check -s not-exit:0 -o ignore -e ignore "$L" sh alpha -- corosync-quorumtool -e 1
	says alpha "cannot change votes: 4 votes are present"

	echo "nonsense: 1" >>"$D/cluster.yaml"
	prints alpha "corosync-cfgtool -R" "CS_ERR_FAILED_OPERATION"
	sed -i '/^nonsense/d; s/beta: {/&full_name: beta.example, /' "$D/cluster.yaml"
	on alpha "corosync-cfgtool -R" || atf_fail "the reload has failed"
	has keys "modify> nodelist.node.1.name (str) = beta.example"
	has keys "modify> totem.config_version (u64) = 2"

	lab cut beta 1
	prints alpha "corosync-cfgtool -sb" "LINK ID 0 .*= n3 LINK ID 1 .*= n1"

	background alpha "$CLIENT veto" veto
	has veto ready
	prints alpha "corosync-cfgtool -H" "Could not shutdown (error = 10)"
	on alpha "corosync-cfgtool -k 2" || atf_fail "beta cannot be killed"
	says beta "exits, because a client on node 1 has requested it"
	has watch "quorum1 ring 1 nodes 1 joined left 2"
	on alpha "corosync-cfgtool -H --force" || atf_fail "no forced shutdown"
	says alpha "exits, because process [0-9]+ has requested it"
}
tools_cleanup() { cleanup; }

# story STACK: the same events for either stack, into the files STACK.*.
story() {
	for n in alpha beta gamma; do
		"start_$1" $n &
	done
	wait
	prints alpha "corosync-quorumtool -s" "Nodes: 3 .*Quorate: Yes"
	on alpha "$CLIENT calls" >"$1.calls" || atf_fail "calls fail on $1"
	prints alpha "corosync-cpgtool | wc -l" "^1 $"
	background alpha "$CLIENT watch" watch
	has watch "^cpg ring"
	on beta "$CLIENT send 0 64 200000 1047552 1047553 3000000" >"$1.send" ||
	    atf_fail "beta cannot send on $1"
	background beta "$CLIENT stay" stay
	has watch "joined 2/" 2
	on beta "pkill -KILL -x corosync_client" || atf_fail "no client on beta"
	has watch "left 2/" 2
	background gamma "$CLIENT stay" stay
	has watch "joined 3/"
	lab kill gamma
	has watch "^cpg ring 1 nodes 1 2$"
	lab on gamma
	"start_$1" gamma || atf_fail "gamma does not start on $1"
	has watch "^cpg ring 1 nodes 1 2 3$" 2
	lab kill gamma
	has watch "^cpg ring 1 nodes 1 2$" 2
	lab kill beta
	for last in "^cpg ring 1 nodes 1$" "^quorum0 quorate 0" "^quorum1 quorate 0" \
	    "^votes .* nodes 1$"; do
		has watch "$last"
	done
	# Only the order within one connection is defined.
	sort -s -k 1,1 "$D/watch" >"$1.watch"
}

atf_test_case compared cleanup
compared_head() { needs 600 corosync pacemakerd; }
compared_body() {
	built
	slow
	for stack in corosync clusterd; do
		up gw-compared --no-fs --detect wan --no-start --serve
		pacemaker_files ""
		corosync_conf >"$D/pcmk/corosync.conf"
		story $stack
	done
	cat corosync.calls corosync.send corosync.watch >expected
	cat clusterd.calls clusterd.send clusterd.watch >seen
	wc -l seen
	diff -U 8 expected seen || atf_fail "the results or callbacks differ"
}
compared_cleanup() { cleanup; }

atf_test_case corosync_runs cleanup
corosync_runs_head() { needs 300 corosync pacemakerd; }
corosync_runs_body() {
	built
	slow
	up gw-runs -n 2 --no-fs --fencing manual --detect wan --no-start --serve
	pacemaker_files ""
	corosync_conf >"$D/pcmk/corosync.conf"
	start_corosync alpha || atf_fail "corosync does not start"
	lab boot alpha
	lab boot beta
	says alpha "socket @cpg is in use, probably by corosync"
	prints alpha "corosync-cfgtool -s" "transport knet"
	stop alpha corosync || atf_fail "corosync does not stop"
	prints alpha "corosync-quorumtool -s" "Nodes: 2 .*Quorate: Yes"
	prints alpha "corosync-cfgtool -s" "transport clusterd"

	# A client that does not answer prevents a shutdown, too.
	background alpha "$CLIENT veto silent" veto
	has veto ready
	atf_check -s ignore -o ignore -e match:"error = 10" \
	    "$L" sh alpha -- corosync-cfgtool -H
}
corosync_runs_cleanup() { cleanup; }

atf_test_case device cleanup
device_head() { needs 300 corosync-quorumtool; }
device_body() {
	built
	slow
	up gw-device -n 2 --no-fs --fencing manual --detect wan --no-start --serve
	echo "quorum: {device: {witness: 10.99.1.254}}" >>"$D/cluster.yaml"
	lab witness start || atf_fail "the witness does not start"
	lab boot alpha
	lab boot beta
	prints alpha "corosync-quorumtool -s" "Nodes: 2 .*Expected votes: 3 .*Qdevice"
	lab kill beta
	prints alpha "corosync-quorumtool -s" \
	    "Nodes: 1 .*Quorate: Yes .*Total votes: 2 Quorum: 2 .* 0 1 Qdevice"
}
device_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case tools
	atf_add_test_case compared
	atf_add_test_case corosync_runs
	atf_add_test_case device
}
