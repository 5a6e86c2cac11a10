#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that clusterd-lvmlockd.service starts with the daemon if an earlier release
# has enabled it, and not if it is disabled.  A sleep stands in for lvmlockd.

SRC=@SRC@
# shellcheck disable=SC2034
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"

atf_test_case upgraded cleanup
upgraded_head() { needs 400 make /lib/systemd/systemd; }
upgraded_body() {
	unit=clusterd-lvmlockd.service
	up_machines lvm-unit -n 1 --no-fs --detect wan --fencing manual
	install_product
	atf_check "$L" harmless alpha
	printf '%s\n' '[Service]' Type=exec ExecStart= 'ExecStart=sleep 999' >"$D/mock.conf"
	must alpha "cd /etc/systemd/system && mkdir $unit.d && cp $D/mock.conf $unit.d &&
	    ln -s /usr/lib/systemd/system/$unit multi-user.target.wants &&
	    ln -s /dev/null clusterd-lvmlockd-groups.service &&
	    systemctl daemon-reload && systemctl start $unit"
	must alpha "systemctl stop clusterd && ! systemctl is-active $unit"
	must alpha "systemctl start clusterd && systemctl show -p Wants clusterd | grep $unit"
	soon alpha "systemctl is-active $unit"
	must alpha "systemctl disable $unit && ! systemctl show -p Wants clusterd | grep $unit"
}
upgraded_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case upgraded
}
