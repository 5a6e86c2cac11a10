#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that an unmodified pacemaker runs on the gateway as it does on corosync,
# and that a cluster can change from one stack to the other while its service runs.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

fail() {
	tail -n 25 "$D"/*/log
	grep -E 'error|warning|crit' "$D"/pcmk/*/log/pacemaker/pacemaker.log | tail -n 40
	for n in $(lab nodes); do
		on "$n" crm_mon -1
	done
	atf_fail "$*"
}

with_pacemaker() {
	atf_test_case "$1" cleanup
	eval "$1_head() { needs 600 pacemakerd corosync crm_mon mkfs.gfs2; }
	    $1_cleanup() { cleanup; }"
	cases="${cases:-} $1"
}

# machines LAB OPTION...
machines() {
	[ -n "${PACEMAKER:-}" ] || atf_skip "make check-pacemaker has it"
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	up "$@" --no-start --detect "${DETECT:-normal}"
	pacemaker_files "$(dummy)"
	corosync_conf >"$D/pcmk/corosync.conf"
}

# each FUNCTION [ARGUMENT]: on all nodes.
each() {
	for n in $(lab nodes); do
		"$1" "$n" ${2:+"$2"} || fail "$1 fails on $n"
	done
}

# settled COUNT NODE...
settled() {
	count=$1
	shift
	for n; do
		within 120 online "$n" "$count" || fail "$n has not $count nodes"
	done
	within 60 runs_on || fail "the service does not run"
	[ "$(runs_on | wc -l)" = 1 ] || fail "the service runs twice"
}

# cluster STACK: starts it, and sets host to the node with the service.
cluster() {
	each "start_$1"
	each start_pacemaker
	# shellcheck disable=SC2046
	settled "$(lab nodes | wc -l)" $(lab nodes)
	host=$(runs_on)
	other=$(other_than "$host")
}

moved() {
	runs_on | grep -vx "$host"
}

# fenced [NODE...]: pacemaker has fenced exactly these.
fenced() {
	[ "$(paste -sd' ' "$D/fenced")" = "$*" ] ||
	    fail "fenced: \"$(paste -sd' ' "$D/fenced")\", not \"$*\""
}

# undisturbed: the service was started once, and no node was fenced.
undisturbed() {
	cat "$D"/pcmk/*/log/pacemaker/pacemaker.log |
	    grep -oE 'Result of (start|stop) operation for service' >operations
	[ "$(wc -l <operations)" = 1 ] || fail "the service was stopped or started again"
	[ "$(runs_on)" = "$host" ] || fail "the service has left $host"
	fenced
}

# returns STACK COUNT: the fenced host is switched on again.
returns() {
	lab on "$host" || fail "$host does not boot"
	"start_$1" "$host" || fail "no $1 on $host"
	start_pacemaker "$host" || fail "no pacemaker on $host"
	settled "$2" "$other" "$host"
}

failover() {
	cluster "$1"
	lab kill "$host"
	within 90 moved || fail "the service does not move"
	returns "$1" 3
	fenced "$host"
}

with_pacemaker failover
failover_body() {
	machines pcmk-fail -n 3 --no-fs --serve
	failover clusterd
}

with_pacemaker failover_corosync
failover_corosync_body() {
	machines pcmk-coro -n 3 --no-fs
	failover corosync
}

# clusterd needs the fence for its fork, and pacemaker needs a ring to run it.
with_pacemaker two_nodes
two_nodes_body() {
	machines pcmk-two -n 2 --size 100 --serve
	echo "quorum: {two_node: true}" >>"$D/cluster.yaml"
	use_fence_pacemaker
	cluster clusterd
	on alpha corosync-cmapctl -g quorum.two_node | grep -q '= 1' || fail "no two_node"
	lab mount alpha && lab mount beta || fail "no volume"
	on "$host" "echo synced >/srv/data/file && sync /srv/data/file" || fail "no write"
	lab kill "$host"
	within 90 moved || fail "the service does not move"
	on "$other" "grep synced /srv/data/file" || fail "the volume is blocked"
	returns clusterd 2
	fenced "$host"
}

# mounted NODE: the volume answers there.
mounted() {
	on "$1" "stat -f /srv/data && grep ' /srv/data fuse' /proc/mounts"
}

# pacemaker replaces a killed mount, and stops a busy one without a fence.
with_pacemaker cloned_volume
cloned_volume_body() {
	machines pcmk-clone -n 3 --size 100 --serve
	pacemaker_files "$(dummy)<clone id=\"volumes\">$(volume_resource 2s)</clone>"
	cluster clusterd
	for n in alpha beta gamma; do
		within 60 mounted $n || fail "no volume on $n"
	done
	on beta "echo synced >/srv/data/file && sync /srv/data/file /srv/data &&
	    pkill -KILL -x mount.gfs" || fail "no write"
	within 90 grep "Result of stop operation for volume" \
	    "$D/pcmk/beta/log/pacemaker/pacemaker.log" || fail "the dead mount is not stopped"
	within 90 on beta "grep synced /srv/data/file" || fail "beta does not mount again"
	on gamma "cd /srv/data && setsid -f sleep 600 >/dev/null 2>&1" || fail "no program"
	on alpha "crm_resource -r volumes --meta -p target-role -v Stopped &&
	    crm_resource --wait" || fail "the clone does not stop"
	each on "! grep ' /srv/data ' /proc/mounts && ! pgrep -x mount.gfs"
	fenced
}

no_quorum() {
	cs "$1" quorum --json | jq -en 'inputs | .data[0].quorate | not'
}

with_pacemaker short_cut
short_cut_body() {
	machines pcmk-cut -n 3 --no-fs --serve
	echo "serve_timeout: 30s" >>"$D/cluster.yaml"
	cluster clusterd
	lab switch down
	for n in $(lab nodes); do
		within 20 no_quorum "$n" || fail "$n keeps its quorum"
	done
	lab switch up
	quorate
	settled 3 alpha beta gamma
	undisturbed
}

# Without quorum pacemaker must go on, to stop its resources.
with_pacemaker long_cut
long_cut_body() {
	machines pcmk-long -n 3 --no-fs --serve
	cluster clusterd
	lab switch down
	within 90 test ! -e "$D/$host/run/service" || fail "the service runs without quorum"
	fenced
}

with_pacemaker added
added_body() {
	machines pcmk-add -n 4 --no-fs --serve --fencing manual
	for n in alpha beta gamma; do
		grep -v delta: "$D/cluster.yaml" >"$D/$n/cluster.yaml"
		start_clusterd $n && start_pacemaker $n || fail "$n does not start"
	done
	settled 3 alpha beta gamma
	host=$(runs_on)
	for n in alpha beta gamma; do
		cp "$D/cluster.yaml" "$D/$n"
	done
	cs alpha reload || fail "delta is refused"
	start_clusterd delta && start_pacemaker delta || fail "delta does not start"
	settled 4 alpha delta
	undisturbed
	on alpha "crm_resource --move -r service -N delta" || fail "pacemaker does not know delta"
	within 60 test -e "$D/delta/run/service" || fail "the service does not move"
}

maintenance() {
	on alpha "crm_attribute --name maintenance-mode --update $1 && crm_resource --wait" ||
	    fail "maintenance-mode cannot be $1"
}

# The steps of clusterd-migration(7).
with_pacemaker changeover
changeover_body() {
	machines pcmk-over -n 3 --no-fs
	for n in alpha beta gamma; do
		cp "$D/cluster.yaml" "$D/$n"
		lab boot $n
	done
	cluster corosync
	ids=$(on alpha crm_node --list | sort)

	maintenance true
	each stop pacemakerd
	each stop corosync
	echo "serve: corosync" >>"$D/alpha/cluster.yaml"
	cs alpha reload || fail "serve is refused"
	each on "$CS -c 'wait gateway'"
	each start_pacemaker
	settled 3 alpha beta gamma
	maintenance false
	[ "$(on alpha crm_node --list | sort)" = "$ids" ] || fail "the nodes have changed"
	undisturbed

	sed -i /^serve:/d "$D/alpha/cluster.yaml"
	atf_check -s not-exit:0 -e match:"first stop pacemaker" "$L" sh alpha -- "$CS" -c reload
	maintenance true
	each stop pacemakerd
	within 30 cs alpha reload || fail "serve cannot be removed"
	each start_corosync
	each start_pacemaker
	settled 3 alpha beta gamma
	maintenance false
	[ "$(on alpha crm_node --list | sort)" = "$ids" ] || fail "the nodes have changed"
	undisturbed
}

with_pacemaker one_fence
one_fence_body() {
	machines pcmk-once -n 3 --size 100 --serve
	use_fence_pacemaker
	cluster clusterd
	for n in alpha beta gamma; do
		lab mount $n || fail "no volume on $n"
	done
	on "$host" "echo synced >/srv/data/file && sync /srv/data/file" || fail "no write"
	lab cut "$host"
	on "$other" "echo more >>/srv/data/file" || fail "the volume is blocked"
	[ "$(cat "$D/power/$host")" = off ] || fail "a write before the fence"
	atf_check -o inline:'synced\nmore\n' "$L" sh "$other" -- cat /srv/data/file
	within 90 moved || fail "the service does not move"
	lab heal "$host"
	returns clusterd 3
	fenced "$host"
}

# clusterd's evidence says nothing about pacemaker's resources.
with_pacemaker no_report
no_report_body() {
	machines pcmk-report -n 3 --size 100 --serve --fencing manual
	cluster clusterd
	lab mount "$host" || fail "no volume"
	: >"$D/power.broken"
	lab cut "$host"
	within 60 cs "$other" "fence confirm $host" --yes || fail "no fence to confirm"
	within 90 grep -x "$host" "$D/fenced" || fail "pacemaker does not try to fence"
	on "$other" crm_mon -1 | grep -q "$host: UNCLEAN" || fail "pacemaker trusts clusterd"
	! moved || fail "the service has moved without a fence"
	lab kill "$host"
	within 120 moved || fail "the service does not move after pacemaker's fence"
}

# pacemaker fences a node whose gateway restarts, as after a crash of corosync.
with_pacemaker crash
crash_body() {
	machines pcmk-crash -n 3 --no-fs --serve
	cluster clusterd
	on "$host" "pkill -STOP -f '^clusterd: gateway'" || fail "no gateway"
	within 90 grep -x "$host" "$D/fenced" || fail "$host is not fenced"
	within 90 moved || fail "the service does not move"
	settled 2 "$other"
	fenced "$host"
}

recovered() {
	[ "$(runs_on | wc -l)" -le 1 ] || : >twice
	runs_on && { online "$other" 3 || online "$other" 2; } &&
	    { [ -s "$D/fenced" ] || online "$host" 3; }
}

# The node is gone and back at once: pacemaker fences it, or takes it back.
with_pacemaker engine_restart
engine_restart_body() {
	machines pcmk-engine -n 3 --no-fs --serve
	cluster clusterd
	on "$host" "pkill -KILL -f '^clusterd: engine'" || fail "no engine"
	within 30 grep "Node $host state is now lost" \
	    "$D/pcmk/$other/log/pacemaker/pacemaker.log" ||
	    fail "pacemaker has not seen the restart"
	within 120 recovered || fail "pacemaker does not recover"
	[ ! -e twice ] || fail "the service has run twice"
	if [ -s "$D/fenced" ]; then
		returns clusterd 3
		fenced "$host"
	fi
	settled 3 alpha beta gamma
}

with_pacemaker leave
leave_body() {
	machines pcmk-leave -n 3 --no-fs --serve
	cluster clusterd
	for command in "node $host leave" "node 2 leave" "cluster stop"; do
		atf_check -s exit:1 -e match:"use its gateway" \
		    "$L" sh "$other" -- "$CS" --yes -c "$command"
	done
	stop "$host" pacemakerd || fail "pacemaker does not exit"
	within 30 cs "$other" "node $host leave" --yes || fail "$host cannot leave"
	settled 2 "$other"
	fenced
}

atf_init_test_cases() {
	for c in $cases; do
		atf_add_test_case "$c"
	done
}
