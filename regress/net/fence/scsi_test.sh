#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves fencing by SCSI reservations in a guest, with two nodes, the real
# fence_scsi or fence_mpath, and a volume.  The node that is cut off cannot
# write, the other continues, and both work when the network is back.  `make
# deps-scsi` installs the prerequisites.  The cases driver_* do the same for
# driver: reservation, also with NVMe: see regress/interop/reserve_nodes.
# The cases faults_* change logins, paths and keys, on LIO and on tgt: see
# regress/interop/reserve_faults.
# The cases load_* fence on a slow and busy LIO: see regress/interop/reserve_load.
# The cases create_* run `cluster create` on such disks, and with watchdogs.

SRC=@SRC@
O=@O@

# guest COMMAND...
guest() {
	[ -n "${SCSI:-}" ] || atf_skip "a slow guest: make check-scsi has it"
	"$@" >out 2>err
	rc=$?
	[ $rc != 77 ] || atf_skip "$(cat err)"
	cat out err
	[ $rc = 0 ] || atf_fail "exit status $rc"
	grep -q ' done$' out || atf_fail "it did not come to its end"
}

# nodes SCRIPT PATHS ARGUMENTS
nodes() {
	guest env UML_TIMEOUT=860 UML_PATHS="$2" "$SRC/regress/interop/scsi" \
	    "sh $SRC/regress/interop/$1 $SRC $O $3"
}

atf_test_case reservations
reservations_head() {
	atf_set descr "a node is cut off from a real SCSI disk, and comes back"
	atf_set timeout 900
}
reservations_body() {
	nodes scsi_nodes "a b" fence_scsi
}

atf_test_case multipath
multipath_head() {
	atf_set descr "the same with two paths for each node, and fence_mpath"
	atf_set require.progs "fence_mpath multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
multipath_body() {
	nodes scsi_nodes "a b c d" fence_mpath
}

atf_test_case driver_scsi
driver_scsi_body() {
	nodes reserve_nodes "a b" scsi
}

atf_test_case driver_multipath
driver_multipath_head() {
	atf_set require.progs "multipathd mpathpersist dmsetup"
}
driver_multipath_body() {
	nodes reserve_nodes "a b c d" multipath
}

atf_test_case driver_nvme
driver_nvme_head() {
	atf_set timeout 2000
}
driver_nvme_body() {
	guest env O="$O" "$SRC/regress/interop/on-kernel" 6.18 \
	    "sh $SRC/regress/interop/reserve_nodes $SRC $O nvme"
}

atf_test_case driver_nvme_oldest
driver_nvme_oldest_head() {
	atf_set timeout 2000
}
driver_nvme_oldest_body() {
	guest sh "$SRC/regress/interop/reserve_oldest" "$SRC" "$O"
}

atf_test_case driver_nvme_native
driver_nvme_native_head() {
	atf_set timeout 2000
}
driver_nvme_native_body() {
	guest env O="$O" "$SRC/regress/interop/on-kernel" 6.18 \
	    "sh $SRC/regress/interop/reserve_native $SRC $O"
}

atf_test_case faults_logins
faults_logins_head() {
	atf_set descr "a node gets a new session, another port, or a second path; a path is silent"
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
faults_logins_body() {
	nodes reserve_faults " " "new_session new_port added_path silent_path"
}

atf_test_case faults_arrays
faults_arrays_head() {
	atf_set descr "two servers have separate keys, or two hosts have one name"
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
faults_arrays_body() {
	nodes reserve_faults " " "gateways late_gateway clone"
}

atf_test_case faults_keys
faults_keys_head() {
	atf_set descr "the messages about lost, removed and remaining keys name the repair"
	atf_set timeout 900
}
faults_keys_body() {
	nodes reserve_faults " " "lost_keys fenced_advice removed_node tools"
}

atf_test_case faults_restarts
faults_restarts_head() {
	atf_set descr "the array restarts 20 times without its keys, under writers"
	atf_set timeout 2400
}
faults_restarts_body() {
	guest env UML_TIMEOUT=2300 UML_PATHS=" " "$SRC/regress/interop/scsi" \
	    "sh $SRC/regress/interop/reserve_faults $SRC $O restarts"
}

atf_test_case faults_map_restarts
faults_map_restarts_head() {
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
faults_map_restarts_body() {
	nodes reserve_faults " " map_restarts
}

atf_test_case faults_tgt
faults_tgt_head() {
	atf_set descr "tgt cannot fence, hides its write cache, and forgets a session"
	atf_set require.progs "tgtd tgtadm multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
faults_tgt_body() {
	nodes reserve_faults " " "tgt_unfit tgt_flush tgt_reconnect"
}

atf_test_case load_holders
load_holders_head() {
	atf_set descr "the holder is the executor, a third node or the victim, under any vendor"
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
load_holders_body() {
	nodes reserve_faults " " "holders vendor company"
}

atf_test_case load_stalls
load_stalls_head() {
	atf_set descr "writes stall in the array, or the executor dies"
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
load_stalls_body() {
	nodes reserve_faults " " "silent_victim successor stalled_disk long_stall held_data"
}

atf_test_case load_mounts
load_mounts_head() {
	atf_set descr "the holder dies beside a busy mount; a host trusts the cache"
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
load_mounts_body() {
	nodes reserve_faults " " "busy_mount busy_map protected_cache"
}

atf_test_case faults_outage
faults_outage_head() {
	atf_set descr "after the remedy of FS_NO_QUEUE, an absent array costs no mount"
	atf_set require.progs "dmsetup tgtd udevadm"
	atf_set timeout 900
}
faults_outage_body() {
	nodes reserve_faults " " "old_write outage"
}

atf_test_case driver_after_fence_scsi
driver_after_fence_scsi_body() {
	nodes reserve_nodes "a b" "scsi 1"
}

atf_test_case driver_after_fence_mpath
driver_after_fence_mpath_head() {
	atf_set require.progs "fence_mpath multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
driver_after_fence_mpath_body() {
	nodes reserve_nodes "a b c d" "multipath 1"
}

atf_test_case create_multipath
create_multipath_head() {
	atf_set require.progs "multipathd mpathpersist dmsetup"
	atf_set timeout 900
}
create_multipath_body() {
	export UML_DISK=128 UML_MEM=1G
	nodes create_pair "a b c d" multipath
}

atf_test_case create_nvme
create_nvme_head() {
	atf_set timeout 2000
}
create_nvme_body() {
	guest env O="$O" "$SRC/regress/interop/on-kernel" 6.18 \
	    "NVME_DISK=128 sh $SRC/regress/interop/create_pair $SRC $O nvme"
}

atf_test_case create_watchdog cleanup
create_watchdog_head() {
	atf_set require.user root
	atf_set require.progs "linux.uml socat"
	atf_set timeout 1500
}
create_watchdog_body() {
	guest sh "$SRC/regress/interop/create_watchdog" "$SRC" "$O"
}
create_watchdog_cleanup() {
	[ -z "${SCSI:-}" ] || O=$O LAB=create-watchdog "$SRC/regress/lab/lab" down || :
}

atf_test_case members
members_head() {
	atf_set descr "cluster add and cluster remove give and take a node's key"
	atf_set timeout 1500
}
members_body() {
	guest env UML_TIMEOUT=1450 UML_PATHS="a b c" UML_DISK=128 UML_MEM=1G \
	    "$SRC/regress/interop/scsi" "sh $SRC/regress/interop/members_hosts $SRC $O"
}

atf_init_test_cases() {
	atf_add_test_case reservations
	atf_add_test_case multipath
	atf_add_test_case driver_scsi
	atf_add_test_case driver_multipath
	atf_add_test_case driver_nvme
	atf_add_test_case driver_nvme_oldest
	atf_add_test_case driver_nvme_native
	atf_add_test_case faults_logins
	atf_add_test_case faults_arrays
	atf_add_test_case faults_keys
	atf_add_test_case faults_restarts
	atf_add_test_case faults_map_restarts
	atf_add_test_case faults_tgt
	atf_add_test_case faults_outage
	atf_add_test_case load_holders
	atf_add_test_case load_stalls
	atf_add_test_case load_mounts
	atf_add_test_case driver_after_fence_scsi
	atf_add_test_case driver_after_fence_mpath
	atf_add_test_case create_multipath
	atf_add_test_case create_nvme
	atf_add_test_case create_watchdog
	atf_add_test_case members
}
