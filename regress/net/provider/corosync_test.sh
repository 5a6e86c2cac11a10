#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves `provider: corosync` with the real corosync, corosync-qdevice and
# corosync-qnetd.  corosync has its default timers, and other node ids than we.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/labs.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/provider.sh"

QNETD=10.99.1.254

corosync_head() {
	needs 600 nft mkfs.gfs2 corosync corosync-qdevice corosync-qnetd
}

# corosync_conf ALGORITHM: in a tie, qnetd prefers the last node.
corosync_conf() {
	printf '%s\n' 'totem {' 'version: 2' 'cluster_name: demo' '}' \
	    'system {' 'move_to_root_cgroup: no' '}' \
	    'logging {' 'to_syslog: no' 'to_stderr: yes' '}' \
	    'quorum {' 'provider: corosync_votequorum' 'device {' 'model: net' \
	    "$([ "$1" = lms ] || echo 'votes: 1')" 'net {' 'tls: off' \
	    "host: $QNETD" "algorithm: $1" 'tie_breaker: highest' '}' '}' '}' \
	    'nodelist {'
	i=0
	for n in $(lab nodes); do
		i=$((i + 1))
		printf '%s\n' 'node {' "name: $n" "nodeid: $((100 + i))" \
		    "ring0_addr: 10.99.0.$i" '}'
	done
	echo '}'
}

start_qnetd() {
	ip -n "cl-$LAB-switch" addr replace $QNETD/24 dev br1
	nsenter --net="/run/netns/cl-$LAB-switch" unshare --mount sh -c "
	    mount -t tmpfs run /run && mkdir /run/corosync-qnetd &&
	    exec corosync-qnetd -f -s off -l $QNETD" >qnetd.log 2>&1 &
	echo $! >qnetd.pid
}

stop_qnetd() {
	[ ! -e qnetd.pid ] || kill -KILL "$(cat qnetd.pid)"
	rm -f qnetd.pid
}

start_corosync() {
	atf_check "$L" sh "$1" -- sh -c \
	    "setsid -f corosync -f >>$D/$1/corosync.log 2>&1 </dev/null"
	eventually 60 lab sh "$1" -- corosync-cmapctl ||
	    atf_fail "no corosync on $1: $(tail -n 1 "$D/$1/corosync.log")"
	atf_check "$L" sh "$1" -- sh -c "mkdir -p /run/corosync-qdevice &&
	    setsid -f corosync-qdevice -f >>$D/$1/qdevice.log 2>&1 </dev/null"
}

has_device_vote() {
	lab sh "$1" -- corosync-quorumtool -s | grep -E "A,V,NMW .*local"
}

# both_stacks LAB NODES ALGORITHM: clusterd starts first; all mount the volume.
both_stacks() {
	on_request
	[ -x "$O/sbin/clusterd-provider-corosync" ] ||
	    atf_skip "built without libquorum and libcmap"
	provided "$1" "$2" 'detect: normal, provider: corosync' --size 200
	ALL=$(lab nodes | paste -sd' ')
	mkdir "$D/corosync"
	corosync_conf "$3" >"$D/corosync/corosync.conf"
	for n in $ALL; do
		atf_check "$L" harmless "$n"
		atf_check "$L" sh "$n" -- sh -c "
		    mount --bind $D/corosync /etc/corosync &&
		    mount -t tmpfs lib /var/lib/corosync"
	done
	boot_all
	unwell alpha PROVIDER_SILENT 'corosync is not running'
	start_qnetd
	for n in $ALL; do
		start_corosync "$n"
	done
	has "$ALL" "yes $ALL"
	for n in $ALL; do
		eventually 60 has_device_vote "$n" || atf_fail "no qnetd for $n"
	done
	mount_all
}

both_cleanup() {
	stop_qnetd
	cleanup
}

# Neither a short cut nor a fault of corosync alone costs a node.
atf_test_case harmless cleanup
harmless_head() { corosync_head; }
harmless_body() {
	both_stacks provcs1 4 ffsplit
	atf_check -e not-match:'W05[23]|W10[01]' \
	    "$L" sh alpha -- "$O/sbin/clusterd" -n -f "$D/cluster.yaml"
	lab cut beta
	unwell alpha PROVIDER_WAIT beta
	lab heal beta
	appends beta

	atf_check "$L" sh beta -- pkill -KILL -x corosync
	unwell beta PROVIDER_SILENT 'corosync is not running'
	has alpha 'yes alpha gamma delta'
	appends beta
	lab sh beta -- pkill -KILL -x corosync-qdevic || :
	start_corosync beta
	has "$ALL" "yes $ALL"

	# The report expires, since corosync answers no call.
	atf_check "$L" sh gamma -- pkill -STOP -x corosync
	unwell gamma PROVIDER_SILENT
	has alpha 'yes alpha beta delta'
	appends gamma
	atf_check "$L" sh gamma -- pkill -CONT -x corosync
	has "$ALL" "yes $ALL"
	no_loss
}
harmless_cleanup() { both_cleanup; }

# Until corosync has a new ring, both halves report yes with all members.
atf_test_case two_against_two cleanup
two_against_two_head() { corosync_head; }
two_against_two_body() {
	both_stacks provcs2 4 ffsplit
	split 'alpha beta' 'gamma delta'
	appends gamma
	powered 'off off on on'
	atf_check -s exit:1 grep 'view [0-9]*: alpha beta, .*, primary' \
	    "$D/alpha/log" "$D/beta/log"
}
two_against_two_cleanup() { both_cleanup; }

atf_test_case two_nodes cleanup
two_nodes_head() { corosync_head; }
two_nodes_body() {
	both_stacks provcs3 2 ffsplit
	# token, consensus, sync_timeout, and the margin of 2 s.
	atf_check -o match:'"timeout_us": *38600000' \
	    "$L" sh alpha -- "$CS" --json provider
	atf_check "$L" sh alpha -- \
	    corosync-cmapctl -s quorum.device.sync_timeout u32 20000
	eventually 60 sh -c "$L sh alpha -- $CS --json provider |
	    grep '\"timeout_us\": *28600000'" || atf_fail "sync_timeout is ignored"
	split alpha beta
	appends beta
	powered 'off on'
	# Without the provider, beta would have no quorum.
	membership 'detect: normal'
	atf_check -s exit:1 -e match:provider "$L" sh beta -- "$CS" -c reload
}
two_nodes_cleanup() { both_cleanup; }

# Without qnetd, neither half continues; both do when the network is repaired.
atf_test_case qnetd_dead cleanup
qnetd_dead_head() { corosync_head; }
qnetd_dead_body() {
	both_stacks provcs4 2 ffsplit
	stop_qnetd
	appends alpha
	split alpha beta
	for n in alpha beta; do
		has $n "no $n"
		is $n '(.quorate | not) and .votes == 1'
	done
	powered 'on on'
	join "$ALL"
	appends beta
	powered 'on on'
}
qnetd_dead_cleanup() { both_cleanup; }

# qnetd chooses the one node that still reaches it, against our majority.
atf_test_case last_man cleanup
last_man_head() { corosync_head; }
last_man_body() {
	both_stacks provcs5 3 lms
	for n in alpha beta; do
		atf_check "$L" sh $n -- nft "table inet qnetd { chain out {
		    type filter hook output priority 0;
		    ip daddr $QNETD meta l4proto tcp reject with tcp reset; }; }"
	done
	for n in alpha beta; do
		eventually 90 sh -c "$L sh $n -- corosync-quorumtool -s |
		    grep 'A,NV,NMW .*local'" || atf_fail "$n still has qnetd"
	done
	split 'alpha beta' gamma
	has gamma 'yes gamma'
	for n in alpha beta; do
		has $n 'no alpha beta'
		is $n '(.quorate | not) and .missing == "gamma"'
	done
	unwell alpha QUORUM_LOST provider
	powered 'on on on'
}
last_man_cleanup() { both_cleanup; }

atf_init_test_cases() {
	atf_add_test_case harmless
	atf_add_test_case two_against_two
	atf_add_test_case two_nodes
	atf_add_test_case qnetd_dead
	atf_add_test_case last_man
}
