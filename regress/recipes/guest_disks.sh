#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest meets a move and a power loss at each step of libvirt's two kinds of
# backup.  It never boots from a disk that it has left, or without a base.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"

FORMAT=qcow2

# lose_holder [IMAGE]: with an image, the guest must wait until its XML names that.
lose_holder() {
	read_disk gamma web
	reached=$ticks lost=$holder
	cut_power "$lost"
	if [ $# -gt 0 ]; then
		reports 'SERVICE_(DOWN|FAILED).*the guest has'
		must gamma '! pgrep qemu-system'
		name_image "$1"
		soon gamma 'clustershell service web start'
	fi
	soon gamma "clustershell service web | grep running | grep -vE 'running +$lost'"
	booted=$((booted + 1))
	has_booted 0
	[ "$ticks" -gt "$reached" ] || fail "the counter has fallen from $reached to $ticks"
	power_on "$lost"
	move_to alpha
}

try_backup() {
	back_up $G/copy
	move_to beta
	back_up /var/tmp/copy
	# This kind of job lasts until its client ends it.
	must beta "echo \"<domainbackup mode='pull'><server transport='unix' socket='/tmp/nbd'/>
	    </domainbackup>\" | virsh backup-begin web /dev/stdin"
	has_spares web
	refused gamma 'clustershell service web move alpha' 'backup.*virsh domjobabort web'
	must beta 'virsh domjobinfo web | grep Backup'
	lose_holder
	back_up $G/copy

	# An edit of the XML alone restores the copy.
	must gamma 'clustershell service web stop'
	name_image copy
	must gamma 'clustershell service web start'
	IMAGE=copy
	has_booted 1
	must gamma "clustershell service web stop && cp $G/copy $G/disk"
	name_image disk
	IMAGE=disk
}

try_snapshot() {
	take_snapshot
	reports 'SERVICE_NO_FAILOVER.*written to .*/top'
	soon gamma 'clustershell why service web | grep "beta.*written to"'
	refused gamma 'clustershell service web move beta' 'written to'
	base=$(on gamma "cksum $G/disk")
	lose_holder top
	[ "$base" = "$(on gamma "cksum $G/disk")" ] || fail "the base has changed"

	step "a commit that has not pivoted"
	must alpha 'virsh blockcommit web vda --active --wait'
	has_spares web
	refused gamma 'clustershell service web move beta' 'block job'
	lose_holder

	step "after the pivot"
	commit_snapshot
	reports 'SERVICE_NO_FAILOVER.*written to .*/disk'
	lose_holder disk
	is_healthy
}

# libvirt labels an overlay, and so takes it away when either qemu ends.
try_moved_overlay() {
	take_snapshot
	name_image top
	is_healthy
	has_spares web
	begin_copy
	must gamma 'clustershell service web start'
	move_ends 1
	has_stayed
	move_to beta
	commit_snapshot
	reports 'SERVICE_NO_FAILOVER.*has left .*/top'
	name_image disk
	move_to alpha
	take_snapshot
	commit_snapshot
	is_healthy
	move_to beta
	lose_holder
}

try_pivot_and_stop() {
	must alpha "virsh blockcopy web vda $G/new --transient-job --wait --pivot &&
	    clustershell service web stop"
	refused gamma 'clustershell service web start' 'written to'
	must gamma "mv $G/new $G/disk && rm $XML.disks"
	soon gamma 'clustershell service web start'
	has_booted 1
}

# undo_by_xml SCRIPT PATTERN: the guide's "edit", for a change since the last boot.
undo_by_xml() {
	must gamma "clustershell service web stop && sed -i \"$1\" $XML"
	refused gamma "clusterd-guest check web $XML" "$2"
	must gamma "rm $XML.disks"
	soon gamma 'clustershell service web start'
	booted=$((booted + 1))
	has_booted 0
}

try_attached_disk() {
	add="s,</devices>,\\n<disk type='file'><source file='$G/extra'/><target dev='sda' bus='scsi'/></disk>\\n&,"
	must gamma "cp $XML $D/good && truncate -s 1M $G/extra && clustershell service web stop &&
	    sed -i \"s,<memballoon,<controller type='scsi' model='virtio-scsi'/>&,\" $XML &&
	    clustershell service web start"
	booted=$((booted + 1))
	has_booted 0
	must "$holder" "chown libvirt-qemu $G/extra && virsh attach-disk web $G/extra sda --targetbus scsi &&
	    sed -i \"$add\" $XML"
	soon "$holder" "grep -x live=$G/extra $XML.disks"
	undo_by_xml '/extra/d' 'has written to .*/extra'

	must gamma "clustershell service web stop && sed -i \"$add\" $XML && clustershell service web start"
	booted=$((booted + 1))
	has_booted 0
	must "$holder" "virsh detach-disk web sda && sed -i /extra/d $XML"
	soon "$holder" "grep -x left=$G/extra $XML.disks"
	undo_by_xml "$add" 'has left .*/extra'
	# The record follows a boot, and a stop does not wait for it.
	must gamma "clustershell service web stop && cp $D/good $XML && rm -f $G/extra $XML.disks"
	soon gamma 'clustershell service web start'
}

try_unwritten() {
	has_record disk
	must alpha "chattr +i $XML.disks && rm -f $G/top &&
	    virsh snapshot-create-as web --disk-only --no-metadata --diskspec vda,file=$G/top"
	reports 'SERVICE_UNPROVEN.*not written the record'
	must alpha "chattr -i $XML.disks"
	has_record top
	commit_snapshot
	is_healthy
}

# The header of an image names its base, so root must not give that file away.
try_linked_clone() {
	must gamma "clustershell service web stop && install -m 644 $G/disk $G/base &&
	    qemu-img create -f qcow2 -F qcow2 -b $G/base $G/disk && clustershell service web start"
	booted=$((booted + 1))
	move_to alpha
	take_snapshot
	name_image top
	is_healthy
	move_to beta
	commit_snapshot
	name_image disk
	must gamma "stat -c %U $G/base | grep -x root"
	must gamma "clustershell service web stop && qemu-img rebase -b '' $G/disk && rm $G/base &&
	    clustershell service web start"
	has_booted 1
}

# Each form of a new dump passes.  The XML is the running guest's dump afterwards.
check_dumps() {
	on "$holder" 'virsh dumpxml web' >"$D/running" &&
	    on "$holder" 'virsh dumpxml --inactive web' >"$D/inactive" || fail "libvirt has no XML"
	for form in running inactive; do
		sed '/^      <backingStore type/,/^      <\/backingStore>/d; /<backingStore\/>/d' \
		    "$D/$form" >"$D/$form.bare"
	done
	for form in inactive.bare running.bare inactive running; do
		must gamma "cp $D/$form $XML && clusterd-guest check web $XML"
	done
}

# name_top IMAGE: in the XML, whose <backingStore> stays.
name_top() {
	must gamma "sed -i \"0,/<source file/s,file='$G/[a-z]*',file='$G/$1',\" $XML &&
	    grep '<backingStore' $XML"
}

# A backup shows the disk as the guest reads it.  Only the first image has the pattern.
boot_intact() {
	must gamma 'clustershell service web stop'
	soon gamma 'clustershell service web start'
	has_booted 1
	booted=$boots
	back_up /var/tmp/view
	must "$holder" "qemu-io -r -c 'read -q -P 90 512k 64k' /var/tmp/view"
}

is_chain_refused() {
	refused gamma "clusterd-guest check web $XML" 'remove each <backingStore>'
}

# After each change, the administrator first corrects only the path in an earlier dump.
try_chains() {
	check_dumps
	must gamma "clustershell service web stop && qemu-io -c 'write -q -P 90 512k 64k' $G/disk"
	boot_intact

	step "a snapshot"
	take_snapshot
	name_top top
	is_chain_refused
	reports 'SERVICE_NO_FAILOVER.*remove each <backingStore>'
	check_dumps
	boot_intact

	step "a second snapshot"
	must "$holder" "virsh snapshot-create-as web --disk-only --no-metadata --diskspec vda,file=$G/second"
	has_record second
	name_top second
	is_chain_refused
	check_dumps

	step "a commit of both"
	must "$holder" "virsh blockcommit web vda --active --pivot && rm $G/second"
	has_record disk
	name_top disk
	is_chain_refused
	check_dumps
	boot_intact

	step "a copy"
	take_snapshot
	check_dumps
	must "$holder" "virsh blockcopy web vda $G/new --transient-job --wait --pivot"
	has_record new
	name_top new
	is_chain_refused
	check_dumps
	take_snapshot
	check_dumps
	boot_intact

	step "a pull leaves a harmless base in the XML"
	must "$holder" "virsh blockpull web vda --wait && clusterd-guest check web $XML && cp $XML $D/earlier"
	check_dumps
	must gamma "cp $D/earlier $XML"
	boot_intact

	step "an overlay of a guest that is off"
	must gamma "clustershell service web stop && qemu-img create -f qcow2 -F qcow2 -b top $G/offline &&
	    cp $D/inactive $XML"
	name_top offline
	refused gamma 'clustershell service web start' backingStore
	must gamma "sed -i '/<backingStore/d' $XML"
	IMAGE=offline
	boot_intact

	step "a restore"
	must "$holder" "clustershell service web stop && cp /var/tmp/view $G/disk && cp $D/xml $XML &&
	    rm $XML.disks $G/offline $G/top $G/new"
	IMAGE=disk
	boot_intact
	is_healthy
}

# This guest only runs its firmware.  A move must leave the variables to qemu's user.
try_nvram() {
	cat >"$D/uefi" <<-EOF
	<domain type='qemu'><name>uefi</name><uuid>$(cat /proc/sys/kernel/random/uuid)</uuid>
	<memory unit='MiB'>128</memory><features><acpi/></features>
	<os firmware='efi'><type arch='x86_64' machine='q35'>hvm</type><nvram>$G/vars</nvram></os>
	<devices><serial type='file'><source path='/var/tmp/serial'/></serial></devices></domain>
	EOF
	must alpha "cp $D/uefi $G && install -m 600 /usr/share/OVMF/OVMF_VARS_4M.ms.fd $G/vars &&
	    clusterd-guest check uefi $G/uefi"
	edit_config "/^services:/a\\  uefi: {guest: $G/uefi, volumes: [data], nodes: [alpha, beta, gamma]}"
	has_spares uefi
	must beta "clustershell service uefi move beta && virsh dumpxml uefi | grep -A 3 '<nvram' &&
	    virsh domstate uefi | grep running && clustershell service uefi hold &&
	    virsh destroy uefi && stat -c %U $G/vars | grep qemu && clustershell service uefi stop"
}

up_hypervisors
start_cluster
add_guests web
run_cases
