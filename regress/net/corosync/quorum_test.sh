#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the gateway's quorum follows the engine: after a split, a clean stop
# and a cold start.
# shellcheck disable=SC2016 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"

# begin NAME NODES LINE...: with these further lines of cluster.yaml.
begin() {
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	up "gw-$1" -n "$2" --no-fs --no-start --serve --detect wan --fencing "${FENCING:-manual}"
	shift 2
	printf '%s\n' "$@" >>"$D/cluster.yaml"
}

# has_ring NODE COUNT Yes|No
has_ring() {
	soon "$1" "corosync-quorumtool -s | tr -s ' \n' ' ' | grep 'Nodes: $2 .*Quorate: $3'"
}

boot_all() {
	for node in $(lab nodes); do lab boot "$node"; done
	for node in $(lab nodes); do has_ring "$node" "$(lab nodes | wc -l)" Yes; done
}

boot_with_witness() {
	lab witness start
	boot_all
	is alpha .device_voting
}

WITNESS='quorum: {device: {witness: 10.99.1.254}}'

atf_test_case split cleanup
split_head() { needs 600 corosync-quorumtool nft; }
split_body() {
	begin split 4 "$WITNESS" 'serve_timeout: 5m'
	boot_with_witness
	must alpha 'corosync-cmapctl quorum.device. | xargs | grep "model .*sync_timeout (u32) = 300000"'
	# Each half still reaches the witness.
	for node in gamma delta; do
		must $node 'nft "add table ip t; add chain ip t c { type filter hook input priority 0; };
		    add rule ip t c ip saddr { 10.99.0.1, 10.99.0.2, 10.99.1.1, 10.99.1.2 } drop"'
	done
	soon alpha "cat $D/*/log | grep -c ': alone.*\(has chosen other\|without this inc\)' | grep -x 2"
	loser=alpha winner=gamma
	grep -q ': alone.*\(chosen\|without this\)' "$D/alpha/log" || loser=gamma winner=alpha
	has_ring $loser 1 No
	has_ring $winner 2 Yes
}
split_cleanup() { cleanup; }

atf_test_case clean_stop cleanup
clean_stop_head() { needs 600 corosync-quorumtool nft; }
clean_stop_body() {
	begin clean 4 'quorum: {tie_breaker: lowest}'
	boot_all
	before=$(lines alpha)
	must delta 'kill $(cat /run/clusterd/clusterd.pid)'
	has_ring alpha 3 Yes
	# The job keeps gamma's engine in the view after its gateway has stopped.
	must gamma "$CS lock --grace 1h job -- sh -c 'trap \"\" TERM; touch $D/runs; sleep 600' >/dev/null 2>&1 &"
	soon gamma "test -e $D/runs"
	must gamma 'kill $(cat /run/clusterd/clusterd.pid)'
	says alpha 'nodes 1 2, ' "$before"
	atf_check -o not-match:'no quorum' tail -n "+$((before + 1))" "$D/alpha/log"
}
clean_stop_cleanup() { cleanup; }

atf_test_case device cleanup
device_head() { needs 600 corosync-quorumtool nft; }
device_body() {
	begin device 2 "$WITNESS"
	boot_with_witness
	must beta 'corosync-cfgtool -H'
	must alpha 'corosync-cfgtool -H'
	soon alpha "$CS status | grep DOWN"
	must alpha "$CS run-gateway >/dev/null 2>&1 &"
	has_ring alpha 1 Yes
	must alpha 'test -e /run/harmless && rm -rf /dev/shm/* && corosync-quorumtool -s'
	must alpha 'pkill -x clustershell'
	soon alpha "$CS -c 'reload; status' | grep 'gateway  *off'"
}
device_cleanup() { cleanup; }

atf_test_case cold_start cleanup
cold_start_head() { needs 600 corosync-quorumtool nft; }
cold_start_body() {
	begin cold 3
	lab boot alpha
	lab boot beta
	soon beta 'corosync-cmapctl runtime. | xargs |
	    grep "1.status (str) = joined .*3.status (str) = left .*wait_for_all_status (u8) = 1"'
	must beta 'corosync-cmapctl -s quorum.cancel_wait_for_all u8 1'
	has_ring alpha 2 Yes
	soon beta 'corosync-cmapctl runtime. | grep "wait_for_all_status (u8) = 0"'
	atf_check -o save:corosync.conf "$CS" config export "$D/cluster.yaml"
	atf_check -o match:'gamma: .*10.99.0.3, 10.99.1.3' -e ignore "$CS" config import corosync.conf
}
cold_start_cleanup() { cleanup; }

atf_test_case two_node cleanup
two_node_head() { needs 600 corosync-quorumtool nft; }
two_node_body() {
	[ -n "${PACEMAKER:-}" ] || atf_skip "make check-pacemaker has it"
	FENCING=lab
	begin pair 2 'quorum: {two_node: true}'
	pacemaker_files "$(dummy)"
	use_fence_pacemaker
	for node in alpha beta; do
		start_clusterd $node || atf_fail "no gateway on $node"
		start_pacemaker $node || atf_fail "no pacemaker on $node"
	done
	within 120 online alpha 2 || atf_fail "pacemaker does not settle"
	# The other node must elect a controller, so clusterd's request would be first there.
	holder=$(on alpha 'crmadmin -qD')
	other=$(other_than "$holder")
	must alpha "crm_attribute -n priority-fencing-delay -v 15s &&
	    crm_resource -r service --meta -p priority -v 10 &&
	    crm_resource --ban -r service -N $other && crm_resource --wait"
	[ "$(runs_on)" = "$holder" ] || atf_fail "the service does not run on $holder"
	echo 3 >"$D/power.slow"
	lab cut beta
	soon "$holder" "$CS events | grep '$other is fenced'"
	atf_check -o inline:"$other\n" cat "$D/fenced"
	says "$holder" 'fenced by pacemaker since'
}
two_node_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case split
	atf_add_test_case clean_stop
	atf_add_test_case device
	atf_add_test_case cold_start
	atf_add_test_case two_node
}
