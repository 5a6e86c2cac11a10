#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves, with systemd and the distribution's units, pcs and crmsh, that
# corosync.service runs the gateway and never corosync, and that no start or stop
# costs a fence.
# shellcheck disable=SC2016 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

settled() {
	within 120 online "$1" "$2" || must "$1" "crm_mon -1; echo pacemaker has not $2 nodes; false"
}

# begin NAME [OPTION...]
begin() {
	[ -n "${PACEMAKER:-}" ] || atf_skip "make check-pacemaker has it"
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	up_machines "$@" -n 3 --serve --fencing manual --detect wan
	pacemaker_files "$(dummy)"
	if [ -n "${OLDSRC:-}" ]; then
		mv "$D/root.d" "$D/new.d"
		atf_check -o ignore -e ignore env -u MAKEFLAGS make -s -C "$OLDSRC" -o product install \
		    DESTDIR="$D/root.d" prefix=/usr
	fi
	install_product
	must_all "cp $D/pcmk/sbin/* /usr/sbin && rm -f /var/lib/pacemaker/cib/*"
}

atf_test_case order cleanup
order_head() { needs 1200 pacemakerd corosync systemctl make; }
order_body() {
	begin gw-units --no-fs
	# alpha has the alias that an earlier release's manual made.
	must alpha 'ln -s /usr/lib/systemd/system/clusterd-corosync.service /etc/systemd/system/corosync.service'
	must_all "install -o hacluster -m 600 $D/pcmk/cib.xml /var/lib/pacemaker/cib &&
	    systemctl enable clusterd-corosync && systemctl start pacemaker"
	settled alpha 3
	must_all "systemctl is-active clusterd corosync && ! pgrep -x corosync"
	must alpha "crm_resource --move -r service -N alpha && crm_resource --wait"

	must alpha "systemctl restart clusterd"
	settled alpha 3
	must alpha "systemctl stop clusterd"
	must alpha "! pgrep pacemaker && test ! -e /run/clusterd/service"
	settled beta 2
	must alpha 'systemctl disable corosync && test ! -e /etc/systemd/system/corosync.service &&
	    systemctl start pacemaker && ! pgrep -x corosync'
	settled beta 3

	must gamma 'systemctl stop pacemaker && corosync-cfgtool -H'
	soon gamma '! systemctl is-active corosync'
	must gamma 'systemctl start pacemaker'
	settled beta 3
	atf_check -o empty cat "$D/fenced"

	# The way back gives corosync its unit again.
	must_all 'systemctl stop corosync'
	must alpha 'sed -i /^serve:/d /etc/cluster/cluster.yaml && clustershell reload'
	soon beta "systemctl show -p ExecStart corosync | grep sbin/corosync"
}
order_cleanup() { cleanup; }

# The packages replace the files while the alias of the earlier release is active.
atf_test_case upgrade cleanup
upgrade_head() { needs 2400 pacemakerd corosync systemctl make; }
upgrade_body() {
	[ -z "${PACEMAKER:-}" ] || old third
	begin gw-upgrade --no-fs
	must_all "install -o hacluster -m 600 $D/pcmk/cib.xml /var/lib/pacemaker/cib &&
	    systemctl enable clusterd clusterd-corosync pacemaker && systemctl start pacemaker"
	settled alpha 3
	must_all "pid=\$(pidof pacemakerd) && cp -r --remove-destination $D/new.d/usr / &&
	    systemd-sysusers && systemctl daemon-reload && systemctl is-active corosync && kill -0 \$pid"
	must gamma 'systemctl restart corosync'
	settled gamma 3
	for node in alpha beta gamma; do
		must $node 'systemctl restart clusterd'
		settled $node 3
	done
	must alpha 'systemctl stop corosync && systemctl start pacemaker'
	settled alpha 3
	must_all '! pgrep -x corosync'
	atf_check -o empty cat "$D/fenced"
}
upgrade_cleanup() { cleanup; }

atf_test_case tools cleanup
tools_head() { needs 1200 pacemakerd corosync systemctl make; }
tools_body() {
	begin gw-pcs
	add_package pcs
	add_package crmsh
	must_all 'mkdir -p /var/log/crmsh' # as the package's postinst does
	# crmsh reaches even its own node by ssh, and the machines have no sshd.
	printf '%s\n' '#!/bin/sh' 'shift $(($# - 1))' 'exec sh -c "$1"' >"$D/ssh"
	must gamma "install $D/ssh /usr/bin"
	for node in alpha beta gamma; do
		follow_manual $node clusterd-pacemaker.7 'disable --now pacemaker'
		must $node 'systemctl enable --now clusterd'
		follow_manual $node clusterd-pacemaker.7 'config export'
	done
	settled alpha 3
	must alpha "pcs status | grep 'Cluster name: demo' &&
	    pcs stonith create power fence_lab labdir=$D pcmk_host_check=none pcmk_reboot_action=off \
	    pcmk_host_argument=plug pcmk_monitor_action=metadata --force"

	# A stopped node is offline, and delays no new resource.
	must gamma 'pcs cluster stop && pcs cluster disable'
	soon alpha 'crm status | grep "OFFLINE: . gamma"'
	must alpha 'pcs resource create web ocf:pacemaker:Dummy'
	follow_manual alpha clusterd-pacemaker.7 'resource create data'
	soon alpha 'pcs resource | grep -c Started | grep -x 2'
	must alpha 'pcs resource ungroup site'
	follow_manual alpha clusterd-pacemaker.7 'resource clone'

	lab kill gamma
	lab on gamma
	soon gamma 'clustershell wait quorum && clustershell status | grep "gateway  *off"'
	must gamma '! systemctl is-active corosync pacemaker && systemctl stop clusterd &&
	    crm cluster start && ! pgrep -x corosync'
	soon alpha 'pcs resource | grep "Started: . alpha beta gamma"'
	must_all 'hostname >>/srv/data/all'
	must gamma 'wc -l </srv/data/all | grep -x 3 && crm cluster stop'
	soon alpha 'pcs status | grep "OFFLINE: . gamma"'
	atf_check -o empty cat "$D/fenced"

	# After a power failure gamma stays dead.
	for node in gamma beta alpha; do lab kill $node; done
	lab on alpha
	lab on beta
	soon alpha 'corosync-cmapctl runtime.members. | grep -c joined | grep -x 2 &&
	    crm_mon -1 | grep "Current DC: [ab]"'
	must alpha "pcs quorum unblock --force >$D/said 2>&1; cat $D/said"
	atf_check -o match:'gamma confirmed' -o not-match:beta cat "$D/said"
	soon beta 'corosync-quorumtool -s'
}
tools_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case order
	atf_add_test_case upgrade
	atf_add_test_case tools
}
