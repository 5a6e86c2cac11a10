#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves, with systemd and the distribution's units, that pacemaker starts after
# the gateway and stops before clusterd, so that a restart costs no fence.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

must() {
	on "$@" || {
		on "$1" "journalctl -n 60 --no-pager; crm_mon -1"
		atf_fail "failed on $*"
	}
}

settled() {
	within 120 online "$1" "$2" || must "$1" "echo pacemaker has not $2 nodes; false"
}

atf_test_case order cleanup
order_head() { needs 600 pacemakerd corosync systemctl make; }
order_body() {
	[ -n "${PACEMAKER:-}" ] || atf_skip "make check-pacemaker has it"
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	up gw-units -n 3 --no-fs --serve --fencing manual --detect wan --root /
	sed -i '/^filesystems:/,$d' "$D/cluster.yaml"
	pacemaker_files "$(dummy)"
	atf_check -o ignore make -s -C "$SRC" O="$O" install DESTDIR="$D/root.d" prefix=/usr
	for n in alpha beta gamma; do
		within 90 on $n 'systemctl is-system-running | grep -E "running|degraded"' ||
		    atf_fail "$n does not boot"
		must $n "cp -r $D/root.d/usr / && mkdir -p /etc/cluster &&
		    cp -p $D/cluster.yaml $D/key /etc/cluster && cp $D/pcmk/sbin/* /usr/sbin &&
		    rm -f /var/lib/pacemaker/cib/* &&
		    install -o hacluster -m 600 $D/pcmk/cib.xml /var/lib/pacemaker/cib &&
		    systemctl enable clusterd-corosync && systemctl start pacemaker"
	done
	settled alpha 3
	must alpha "systemctl is-active clusterd corosync && ! pgrep -x corosync"
	must alpha "crm_resource --move -r service -N alpha && crm_resource --wait"

	must alpha "systemctl restart clusterd"
	settled alpha 3
	must alpha "systemctl stop clusterd"
	must alpha "! pgrep pacemaker && test ! -e /run/clusterd/service"
	settled beta 2
	atf_check -o empty cat "$D/fenced"

	# The way back gives the name to corosync's unit.
	must alpha "systemctl disable clusterd-corosync &&
	    systemctl cat corosync | grep '^ExecStart=/usr/sbin/corosync'"
}
order_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case order
}
