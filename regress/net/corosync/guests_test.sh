#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that an unmodified dlm_controld and sbd run on the gateway.  The nodes
# are guests: these programs control the kernel, and sbd resets its machine.

SRC=@SRC@
O=@O@
# Guests write their files synchronously.
export LABROOT="${LABROOT:-/dev/shm/clusterd-lab}"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

fail() {
	tail -n 30 "$D"/*/log "$D"/*/*.log
	atf_fail "$*"
}

# guests LAB COUNT
guests() {
	[ -n "${PACEMAKER:-}" ] || atf_skip "make check-pacemaker has it"
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	export ON_SECONDS=300 UML_MEM=256M TMPDIR=/dev/shm
	up "$1" -n "$2" --guests --size 100 --detect wan --fencing manual --serve --no-start
	[ "$2" != 2 ] || echo "quorum: {tie_breaker: lowest}" >>"$D/cluster.yaml"
	for n in $(lab nodes); do
		lab boot "$n"
	done
	for n in $(lab nodes); do
		on "$n" "mkdir -p /run/lib/modules && ln -s /usr/lib/uml/modules/\$(uname -r) /run/lib/modules &&
		    $CS -c 'wait gateway; wait quorum'" || fail "no gateway on $n"
	done
}

dlm_kernel() {
	on "$1" "modprobe -d /run -a configfs dlm gfs2 &&
	    mount -t configfs none /sys/kernel/config && mount -t tmpfs none /var/log &&
	    mkdir -p /dev/misc && ln -s /dev/dlm-control /dev/dlm-monitor /dev/dlm_plock /dev/misc" ||
	    fail "no DLM on $1"
}

atf_test_case dlm cleanup
dlm_head() { needs 900 linux.uml socat dlm_controld mkfs.gfs2; }
dlm_body() {
	guests gw-dlm 2
	for n in alpha beta; do
		dlm_kernel $n
		on $n "setsid -f dlm_controld -D >$D/$n/dlm.log 2>&1 </dev/null" || fail "no dlm_controld"
	done
	for n in alpha beta; do
		within 240 on $n "[ \$(dlm_tool status | grep -c '^node . M') = 2 ]" ||
		    fail "dlm_controld on $n has not all nodes"
	done
	for n in alpha beta; do
		on $n "mount -i -t gfs2 /dev/ubdb /srv/data && echo $n >>/srv/data/file && sync" ||
		    fail "no volume on $n"
	done
	atf_check -s exit:69 -o match:"the lockspace data|dlm_controld" \
	    "$L" sh alpha -- "$O/sbin/clusterd-kdlm"

	lab kill beta
	within 240 on alpha "dlm_tool status | grep 'fence 2'" || fail "beta is not to be fenced"
	on alpha "dlm_tool fence_ack 2" || fail "the fence cannot be confirmed"
	on alpha "echo later >>/srv/data/file" || fail "the volume is blocked"
	atf_check -o inline:'alpha\nbeta\nlater\n' "$L" sh alpha -- cat /srv/data/file
}
dlm_cleanup() { cleanup; }

# dlm_controld would take the kernel's nodes from clusterd-kdlm.
atf_test_case kdlm cleanup
kdlm_head() { needs 900 linux.uml socat dlm_controld mkfs.gfs2; }
kdlm_body() {
	guests gw-kdlm 1
	dlm_kernel alpha
	on alpha "setsid -f $O/sbin/clusterd-kdlm -f $D/cluster.yaml >$D/alpha/kdlm.log 2>&1 </dev/null" ||
	    fail "no clusterd-kdlm"
	within 60 on alpha "grep demo /sys/kernel/config/dlm/cluster/cluster_name" ||
	    fail "clusterd-kdlm does not start"
	atf_check -s exit:1 -o match:"lockfile setlk error" \
	    "$L" sh alpha -- sh -c "timeout 60 dlm_controld -D 2>&1"
}
kdlm_cleanup() { cleanup; }

atf_test_case sbd cleanup
sbd_head() { needs 900 linux.uml socat sbd mkfs.gfs2; }
sbd_body() {
	guests gw-sbd 1
	on alpha "setsid -f socat -u UNIX-RECV:/dev/log - >$D/alpha/sbd.log 2>&1 </dev/null" ||
	    fail "no syslog"
	on alpha "modprobe -d /run loop && truncate -s 4M /run/sbd.img &&
	    disk=\$(losetup -f --show /run/sbd.img) && sbd -d \$disk -1 120 -4 240 create &&
	    SBD_SYNC_RESOURCE_STARTUP=no SBD_MOVE_TO_ROOT_CGROUP=no SBD_WATCHDOG=no \
	    setsid -f sbd -d \$disk -n alpha -R -v watch >$D/alpha/start.log 2>&1 </dev/null" ||
	    fail "sbd does not start"
	within 240 on alpha "corosync-cpgtool | grep sbd" || fail "sbd joins no group"
	within 240 grep "Servant cluster is healthy" "$D/alpha/sbd.log" ||
	    fail "sbd does not find the cluster healthy"
	on alpha "pkill -STOP -f '^clusterd: gateway'" || fail "no gateway"
	within 240 grep -E "cluster health check: UNHEALTHY|Servant cluster is outdated" \
	    "$D/alpha/sbd.log" || fail "sbd does not notice a gateway that hangs"
}
sbd_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case dlm
	atf_add_test_case kdlm
	atf_add_test_case sbd
}
