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

restart_guest() {
	must alpha 'clustershell -c "service web stop; service web start"'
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
	restart_guest
	soon gamma 'clustershell why service web | grep -c "ranks last.*installer.iso" | grep -x 2'
	refused gamma 'clustershell service web move beta' installer.iso
	crash_guest beta
	restore_xml
	soon gamma '! clustershell health | grep "ranks last"'
}

# compare_readers yes|no LABEL COMMAND: after that command on a private ISO, does qemu
# read it?  The test and libvirt must both say so.  LABEL is a static label, or empty.
compare_readers() {
	step "label '$2': $3"
	cat >"$D/probe" <<-EOF
	<domain type='qemu'><name>probe</name><uuid>$(cat /proc/sys/kernel/random/uuid)</uuid>
	<memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
	<disk type='file' device='cdrom'><target dev='hdc'/>
	<source file='/run/media/iso'><seclabel model='dac' relabel='no'/></source></disk></devices>
	<seclabel type='static' model='dac' relabel='yes'><label>${2:-libvirt-qemu:libvirt-qemu}</label></seclabel>
	</domain>
	EOF
	must beta "rm -rf /run/media && mkdir /run/media && cd /run/media &&
	    install -m 600 $D/sector iso && $3 && sed '${2:+#}/<label>/d' $D/probe >$G/probe"
	if [ "$1" = yes ]; then
		must beta "virsh create --paused $D/probe && virsh destroy probe"
		must beta "clusterd-guest check probe $G/probe"
	else
		refused beta "virsh create --paused $D/probe" 'Permission denied'
		refused beta "clusterd-guest check probe $G/probe" 'cannot read /run/media/iso'
	fi
}

try_readers() {
	# The user of a static label must reach qemu's own folder.
	must beta 'chmod o+x /var/lib/libvirt/qemu'
	must beta 'groupadd -f media && usermod -a -G media libvirt-qemu && usermod -a -G media daemon'
	compare_readers no '' true
	compare_readers yes '' 'chgrp kvm iso && chmod 640 iso'
	compare_readers yes '' 'chgrp media . && chmod 750 . && chmod 644 iso'
	compare_readers no '' 'chgrp daemon iso && chmod 640 iso'
	compare_readers yes '' 'setfacl -m u:libvirt-qemu:r iso'
	compare_readers yes '' 'setfacl -m g:media:r iso'
	compare_readers no '' 'chmod 644 iso && setfacl -m u:libvirt-qemu:- iso'
	compare_readers yes daemon:daemon 'chgrp media iso && chmod 640 iso'
	compare_readers yes +1:+4711 'chgrp daemon iso && chmod 640 iso'
	compare_readers no daemon:daemon 'chgrp kvm iso && chmod 640 iso'
	compare_readers yes +4711:+4712 'chgrp 4712 iso && chmod 640 iso'
	compare_readers no +4711:+4712 'chmod 640 iso'

	must "$NODES" "install -m 640 -g kvm $D/sector $ISO"
	add_device "<disk type='file' device='cdrom'><source file='$ISO'/><target dev='hdc'/></disk>"
	restart_guest
	move_to beta
	restore_xml
	restart_guest
	must "$NODES" "rm $ISO"
}

# libvirt deletes a TPM's state with the definition, unless it is told not to.
try_own_definition() {
	sed "/<disk/,/<.disk>/c<tpm><backend type='emulator' version='2.0'/></tpm></devices>" "$D/xml" >"$D/own"
	must beta "virsh define $D/own && virsh start --paused web && virsh destroy web"
	keys=$(on beta 'cksum /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall') || fail "the TPM has no state"
	reports 'beta is not ready.*virsh undefine'
	must beta "$(grep -o -m 1 'virsh undefine[^,]*' "$D/said")"
	must beta "cksum ${keys##* } | grep -x '$keys'"
	is_healthy
	has_stayed
}

try_transient() {
	must alpha "install -m 644 $D/sector $G/scratch"
	add_device "<disk type='file'><source file='$G/scratch'/><target dev='vdb'/><transient/></disk>"
	restart_guest
	reports 'SERVICE_.*neither fail over nor migrate'
	# A node that has not yet read the new XML may have won the guest.
	other=$(echo "$NODES" | tr ' ' '\n' | grep -vx -m 1 "$holder")
	refused gamma "clustershell service web move $other" transient
	restore_xml
	restart_guest
	is_healthy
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

# Linux counts the shared memory of other guests as cached.
try_memory() {
	sed -E 's/^(MemFree|MemAvailable):.*/\1: 1024 kB/; s/^(Cached|Shmem):.*/\1: 8388608 kB/' \
	    /proc/meminfo >"$D/meminfo"
	must beta "mount --bind $D/meminfo /proc/meminfo"
	reports 'beta ranks last.*64 MiB'
	refused gamma 'clustershell service web move beta' 'too little memory'
	must alpha 'clustershell node alpha standby'
	has_booted 0
	[ "$holder" = gamma ] || fail "the guest has moved to $holder"
	crash_guest beta
	must beta 'umount -l /proc/meminfo && clustershell node alpha resume'
}

# If an earlier case has caused a mail about SERVICE_DOWN, a pause within ten seconds
# continues that condition, and gets no mail of its own.
try_not_running() {
	await_last_mail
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

# The client of a backup has died, and the first write needs space in the scratch file.
try_full_scratch() {
	must alpha "mkdir -p /run/scratch && mount -t tmpfs -o size=1M scratch /run/scratch &&
	    virsh suspend web && echo \"<domainbackup mode='pull'><server transport='unix' socket='/tmp/nbd'/>
	    <disks><disk name='vda' type='file'><scratch file='/run/scratch/vda'/></disk></disks>
	    </domainbackup>\" | virsh backup-begin web /dev/stdin &&
	    ! cat /dev/zero >/run/scratch/filler && virsh resume web"
	reports 'SERVICE_DOWN.*scratch file.*virsh domjobabort web'
	must alpha "$(grep -o -m 1 'virsh domjobabort web' "$D/said")"
	has_stayed
	is_healthy
	must alpha 'umount -l /run/scratch'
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

# The disk falls silent just before libvirt opens the image, for longer than any call's timeout.
try_slow_disk() {
	printf '%s\n' '#!/bin/sh' '[ "$2" = prepare ] || exit 0' \
	    'touch /run/hooked; while [ -e /run/hooked ]; do sleep 0.1; done' >"$D/hook"
	must alpha "install -D $D/hook /etc/libvirt/hooks/qemu && systemctl reset-failed libvirtd &&
	    systemctl restart libvirtd && clustershell service web hold && systemctl stop clusterd-guest@web"
	on alpha 'clustershell service web resume' >"$D/resumed" &
	soon alpha 'test -e /run/hooked'
	"$L" array alpha stall any || fail "the disk does not stall"
	must alpha 'rm /run/hooked'
	sleep 25
	must alpha 'systemctl show -P ActiveState clusterd-guest@web | grep -x activating'
	"$L" array alpha heal || fail "the disk stays silent"
	wait $! || fail "$(tail -n 1 "$D/resumed")"
	has_booted 1
	must alpha 'rm /etc/libvirt/hooks/qemu && systemctl restart libvirtd'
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
