#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A Linux guest with "failover: reservation" is paused for two minutes, and migrates
# with its TPM.  The case checks what clusterd-services(7) says about the guest's clock,
# file system and watchdogs.  linux_init describes the guest.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_array.sh"

PAUSE=120 PATIENCE=300
linux=$O/linux-6.1-qemu

# Without no_timer_check, an emulated kernel panics if it lacks the processor early in its boot.
make_linux_guest() {
	make_initrd "$linux" virtio_pci virtio_blk crc32c_generic ext4 i6300esb softdog \
	    <"$SRC/regress/recipes/linux_init"
	mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$D/disk" 32M || fail "mkfs.ext4 has failed"
	cat >"$D/xml" <<-EOF
	<domain type='qemu'><name>web</name><uuid>$(cat /proc/sys/kernel/random/uuid)</uuid>
	<memory unit='MiB'>256</memory><features><acpi/></features>
	<os><type arch='x86_64' machine='pc'>hvm</type>
	<kernel>$D/vmlinuz</kernel><initrd>$D/initrd</initrd>
	<cmdline>console=ttyS0 mitigations=off cryptomgr.notests no_timer_check</cmdline></os>
	<devices><controller type='usb' model='none'/><memballoon model='none'/>
	<disk type='file'><driver type='raw' cache='none'/>
	<source file='$G/disk'/><target dev='vda'/></disk>
	<serial type='file'><source path='$D/console' append='on'/></serial>
	<watchdog model='i6300esb' action='reset'/>
	<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm></devices></domain>
	EOF
	must alpha "mkdir $G && cp $D/disk $D/xml $G && touch $XML.new-tpm && sync $G/*"
	edit_config "\$a services: {web: {guest: $XML, volumes: [data], failover: reservation, stop_timeout: 5s}}"
}

print_tick() {
	tr -d '\r' <"$D/console" | grep -ax 'tick [0-9]* [0-9]* end' | tail -n 1
}

# judge_guest TICKS: awaits that many.  Sets ticks, and lag to the seconds that the
# guest's clock is behind, plus the delay of the line.
judge_guest() {
	ticks=$(print_tick | cut -d ' ' -f 2)
	soon gamma "grep -a '^tick $((${ticks:-0} + $1)) .* end' $D/console ||
	    ! tail -n 20 $D/console"
	read -r _ ticks clock _ <<-EOF
	$(print_tick)
	EOF
	lag=$(($(stat -c %Y "$D/console") - clock))
	echo "$ticks writes; the guest's clock is $lag s behind"
	! grep -aE 'FAULT|I/O error|EXT4-fs error' "$D/console" || fail "the guest has met an error"
	[ "$(grep -ac 'Linux version' "$D/console")" = 1 ] || fail "the guest has booted again"
}

pause_guest() {
	"$L" switch down
	lose_array "$NODES"
	is_frozen
	sleep $PAUSE
	regain_array "$NODES"
	"$L" switch up
}

needs busybox swtpm swtpm_setup debugfs
[ -d "$linux" ] || "$SRC/regress/interop/on-kernel" 6.1-qemu true || skip "no kernel for the guest"
up_mock
write_cluster
start_cluster 20s
make_linux_guest
has_spares web
must gamma 'clustershell service web move alpha'
qemu=$(on alpha 'pgrep qemu-system')
judge_guest 5

step "a migration in each direction"
for node in beta alpha; do
	has_spares web
	must gamma "clustershell service web move $node"
	judge_guest 5
done
qemu=$(on alpha 'pgrep qemu-system') before=$lag
! grep -a 'softdog: Triggered' "$D/console" || fail "a migration has triggered the software watchdog"

# Unless it is fed, the i6300esb resets the guest 15 seconds after the pause.
step "a pause of $PAUSE seconds"
pause_guest
judge_guest 20
grep -aE -m 3 'soft lockup|rcu.*stall|clocksource.*unstable' "$D/console"
[ $((lag - before)) -lt $((PAUSE / 4)) ] || fail "the guest's clock has not counted the pause"
grep -a 'softdog: Triggered' "$D/console" || fail "the software watchdog has not fired"

step "the file system, after a kill: this guest has no power button"
refused gamma 'clustershell service web stop' 'has killed'
must gamma "cp $G/disk $D/disk"
# ext4 does not journal its totals of free blocks and inodes; -n tolerates those alone.
e2fsck -p -E journal_only "$D/disk" && e2fsck -fn "$D/disk" || fail "the guest's file system has errors"
[ "$(debugfs -R 'cat count' "$D/disk" | head -n "$ticks")" = "$(seq "$ticks")" ] ||
    fail "the guest's file lacks synced lines"
echo "Linux $(ls "$linux/lib/modules") kept $ticks writes and its TPM through 2 migrations and a pause of $PAUSE s"
