#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proxmox VE cannot be installed, so this case imitates it: pve-guests.service
# follows remote-fs.target, qemu takes no locks, and HA only restarts a process
# that has exited.  The recipe's own commands are not run.

# shellcheck source=/dev/null
. "${0%/*}/platform.sh"
UNITS=/etc/systemd/system

install_units() {
	cat >"$D/vm.service" <<-EOF
	[Unit]
	StartLimitIntervalSec=0
	[Service]
	ExecStart=qemu-system-x86_64 -m 32 -nodefaults -display none \
	    -drive file=$IMAGE,format=qcow2,cache=none,file.locking=off
	Restart=on-failure
	RestartSec=2
	EOF
	cat >"$D/pve-guests.service" <<-EOF
	[Unit]
	After=remote-fs.target
	[Service]
	Type=oneshot
	RemainAfterExit=yes
	ExecStart=touch /run/local-guest
	ExecStart=test -f $IMAGE
	ExecStart=systemctl start vm
	ExecStop=systemctl stop vm
	[Install]
	WantedBy=multi-user.target
	EOF
	must "$NODES" "cp $D/vm.service $D/pve-guests.service $UNITS"
	must alpha 'systemctl enable clusterd pve-guests'
}

# Starts the enabled units of alpha as at a boot, while its network is down.
boot_alone() {
	must alpha 'systemctl stop pve-guests clusterd-wait@data clusterd &&
	    rm -f /run/local-guest'
	"$L" cut alpha || fail "cannot cut alpha"
	must alpha 'systemctl start --no-block multi-user.target'
}

heal() {
	"$L" heal alpha || fail "cannot heal alpha"
	must alpha 'clustershell wait fs data 120'
}

needs qemu-system-x86_64 qemu-img
prepare_cluster
make_image
install_units

step "at the limit, local guests start without the volume"
must alpha "mkdir $UNITS/clusterd-wait@.service.d &&
    printf '[Service]\nEnvironment=LIMIT=1\n' \
    >$UNITS/clusterd-wait@.service.d/limit.conf && systemctl daemon-reload"
boot_alone
soon alpha 'systemctl is-failed pve-guests && test -e /run/local-guest'
heal
must alpha "rm -r $UNITS/clusterd-wait@.service.d && systemctl daemon-reload"

step "control: without the unit, the guest starts before the volume"
must alpha 'systemctl reset-failed && systemctl disable clusterd-wait@data'
boot_alone
soon alpha 'systemctl is-failed pve-guests'
heal
must alpha 'systemctl reset-failed && systemctl enable clusterd-wait@data'

step "the guest waits for the volume"
boot_alone
soon alpha 'systemctl is-active clusterd-wait@data | grep -x activating'
must alpha 'systemctl list-jobs | grep "pve-guests.*waiting"'
heal
writes alpha

step "control: without locks, the guest can be started twice"
must beta "qemu-io -r -c 'read 0 512' $IMAGE"

step "the guest returns after a restart of clusterd"
must alpha 'systemctl restart clusterd && clustershell wait fs data 120'
was_killed alpha qemu
writes alpha

step "a guest whose volume stays away is killed, and can move"
must alpha 'clustershell node alpha standby --force'
soon alpha 'journalctl -u clusterd | grep -c "killed process.*qemu" | grep -x 2'
must alpha 'systemctl stop vm'
must beta 'systemctl start vm'
writes beta

step "beta loses power"
must alpha 'clustershell -c "node alpha resume; wait fs data 120"'
lose_node beta
NODES=alpha
must alpha 'systemctl start vm'
writes alpha
finish "an imitation, with $(qemu-img --version | cut -d' ' -f1,3 | head -n 1)"
