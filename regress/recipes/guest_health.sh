#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# health names each spare that cannot boot a guest, and each guest that does not
# run.  The fault of a spare or of a target does not stop the guest.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"

FORMAT=qcow2 ISO=/var/tmp/installer.iso
DEVICES="<interface type='bridge'><source bridge='br0'/><model type='virtio'/></interface>"

crash_guest() {
	must "$holder" 'pkill -KILL qemu-system'
	soon gamma "clustershell service web | grep -E 'running +$1'"
	booted=$((booted + 1))
	has_booted 0
}

add_device() {
	must alpha "sed -i \"s|</devices>|$1&|\" $XML"
}

restore_xml() {
	must alpha "cp $D/xml $XML"
}

try_unready() {
	must beta 'ip link delete br0'
	reports 'beta is not ready.*br0'
	must beta 'ip link add br0 up type bridge'
	add_device "<interface type='network'><source network='default'/></interface>"
	reports 'not ready.*network default'
	restore_xml
	must alpha "sed -i s/MiB/MiBs/ $XML"
	reports 'not ready.*libvirt refuses.*MiBs'
	restore_xml
	name_image none
	reports 'SERVICE_NO_FAILOVER.*none: No such file'
	restore_xml
	must beta "sed '/<disk/,/<.disk>/c</devices>
	    s/>web</>clone</' $XML | virsh create --paused /dev/stdin"
	reports 'beta is not ready.*clone has the same UUID'
	must beta 'virsh destroy clone'
	is_healthy
	has_stayed
}

try_medium() {
	must alpha "truncate -s 1M $ISO"
	add_device "<disk type='file' device='cdrom'><source file='$ISO'/><target dev='hdc'/></disk>"
	must alpha 'clustershell -c "service web stop; service web start"'
	booted=$((booted + 1))
	has_booted 0
	soon gamma 'clustershell why service web | grep -c "ranks last.*installer.iso" | grep -x 2'
	refused gamma 'clustershell service web move beta' installer.iso
	crash_guest beta
	restore_xml
	soon gamma '! clustershell health | grep "ranks last"'
}

try_local_base() {
	must alpha "clustershell service web stop && install -m 644 $G/disk /var/tmp/base &&
	    qemu-img create -f qcow2 -F qcow2 -b /var/tmp/base $G/disk && clustershell service web start"
	reports 'SERVICE_NO_FAILOVER.*/var/tmp/base is missing'
	must alpha 'virsh blockpull web vda --wait'
	is_healthy
}

try_failed_boot() {
	must alpha "clustershell service web stop && sed -i s/force-raw/no-such-option/ $XML"
	refused gamma 'clustershell service web start' 'libvirt cannot start web'
	restore_xml
}

try_memory() {
	sed -E 's/^(MemFree|Buffers|Cached):.*/\1: 1024 kB/' /proc/meminfo >"$D/meminfo"
	must beta "mount --bind $D/meminfo /proc/meminfo"
	reports 'beta ranks last.*64 MiB'
	must alpha 'clustershell node alpha standby'
	has_booted 0
	[ "$holder" = gamma ] || fail "the guest has moved to $holder"
	crash_guest beta
	must beta 'umount -l /proc/meminfo && clustershell node alpha resume'
}

try_not_running() {
	must alpha 'virsh suspend web'
	reports 'SERVICE_DOWN.*paused .user.'
	soon gamma "grep 'paused (user)' $D/mail"
	must alpha 'virsh domstate web | grep paused && virsh resume web'
	is_healthy
	must alpha 'ip link delete br0 && ip link add br0 up type bridge'
	reports 'SERVICE_DOWN.*left its bridge'
	must alpha "$(grep -o 'ip link set .* br0' "$D/said")"
	is_healthy
	must alpha "kill -STOP $qemu"
	reports 'SERVICE_DOWN.*qemu.*does not answer'
	refused gamma 'clustershell service web move beta' 'does not answer'
	must alpha "kill -CONT $qemu"
	is_healthy
	has_stayed
}

# The first write after a snapshot needs space.
try_full_volume() {
	must alpha 'virsh suspend web'
	take_snapshot
	must alpha 'cd /srv/data; for n in 65536 4096 256 16 4; do
	    while fallocate -o $(stat -c %s filler || echo 0) -l ${n}K filler; do :; done; done
	    virsh resume web'
	reports 'SERVICE_DOWN.*I/O error'
	must alpha 'rm /srv/data/filler'
	has_booted 0
	commit_snapshot
	is_healthy
}

try_silent_disks() {
	for silent in beta alpha; do
		has_spares web
		begin_copy
		"$L" array $silent stall any || fail "the disk does not stall"
		soon gamma "clustershell why service web | grep 'alpha.*last error.*does not answer'"
		[ $silent = alpha ] || is_writing alpha web "$booted"
		"$L" array $silent heal || fail "the disk stays silent"
		move_ends 1 'does not answer'
		has_stayed
	done
}

# The guest is quiet from before the spare's last test until its loss.
try_lost_spare() {
	is_writing alpha web "$booted"
	must alpha 'virsh suspend web'
	must beta "virsh define $XML"
	reports 'beta is not ready'
	must beta 'virsh undefine web'
	has_spares web
	must "alpha gamma" 'pkill -STOP -f "^clusterd: fence"'
	cut_power beta
	soon alpha 'clustershell nodes | grep "beta.*lost"'
	must alpha 'virsh resume web'
	is_writing alpha web "$booted"
	must alpha 'clustershell nodes | grep "beta.*lost"'
	must "alpha gamma" 'pkill -CONT -f "^clusterd: fence"'
	soon alpha 'clustershell fence history | grep beta'
	power_on beta
	add_bridge beta
}

add_bridge() {
	must "$1" '{ ip link show br0 || ip link add br0 up type bridge; } && mkdir -p /dev/net &&
	    { [ -e /dev/net/tun ] || mknod /dev/net/tun c 10 200; }'
}

up_hypervisors --array
start_cluster
add_bridge "$NODES"
add_guests web
edit_config 's/guest:/nodes: [alpha, beta, gamma], &/'
run_cases
