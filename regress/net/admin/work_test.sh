#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster upgrade` and `cluster remove` cost no service
# on a pair in use, with systemd and ssh, also while the daemons are of an
# earlier release.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/sshd.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"
ON_SECONDS=600

# install_version VERSION: each daemon is another file than the last.
install_version() {
	must_all "cd $(of "$1") && install bin/clustershell /usr/bin && cd sbin &&
	    install clusterd clusterd-setup mount.gfs mount.clusterd /usr/sbin &&
	    date +%N >>/usr/sbin/clusterd && systemctl daemon-reload"
}

# start_pair NAME VERSION: db fails after its start on a node with /etc/broken.
# app has more processes than the daemon lists, and needs the volume through base.
start_pair() {
	up_service_lab "work-$1" -n 2
	grep -q two_node "$D/cluster.yaml" || echo 'quorum: {two_node: true}' >>"$D/cluster.yaml"
	add_server db '[ ! -e /etc/broken ] && exec sleep 9999 >>/srv/data/db'
	add_server only 'exec sleep 9999 >>/srv/data/only'
	add_unit base.service '[Unit]' RequiresMountsFor=/srv/data '[Service]' 'ExecStart=sleep 9999'
	add_unit app.service '[Unit]' Requires=base.service After=base.service '[Service]' \
	    "ExecStart=sh -c 'cd /srv/data && yes 9999 | xargs -n 1 -P 30 sleep'"
	printf '%s\n' services: '  db: {unit: db, volumes: [data], nodes: [beta, alpha]}' \
	    '  only: {unit: only, volumes: [data], nodes: [alpha]}' >>"$D/cluster.yaml"
	add_sshd "$D/root.d"
	install_product
	install_version "$2"
	install_units
	start_sshd alpha beta
	must alpha 'sed -i s/^10.0.0/10.99.0/ /etc/hosts'
	must_all 'cp -p /etc/cluster/key /etc/cluster/reload.secret && systemctl enable --now clusterd'
	must_all 'systemctl start app'
	must beta "mkdir /etc/cluster/jobs && cd /etc/cluster/jobs &&
	    printf '#!/bin/sh\nexec sleep 9999 >/srv/data/bills\n' >billing && chmod +x billing &&
	    systemctl enable --now clusterd-job@billing && systemctl enable gfs-scrub@srv-data.timer"
	runs_on beta db
	runs_on alpha only
	has_spares alpha db alpha
}

# command_ends STATUS COMMAND PATTERN...
command_ends() {
	on alpha "clustershell --yes cluster $2" >said 2>&1
	status=$?
	cat said
	[ $status = "$1" ] || give_up beta "cluster $2" "status $status"
	shift 2
	for pattern; do
		tr -s ' \n' ' ' <said | grep -qE -- "$pattern" || atf_fail "not printed: $pattern"
	done
	atf_check -s exit:1 grep -e --force said
}

all_works() {
	runs_once db
	runs_on alpha only
	soon alpha 'systemctl is-active app && clustershell jobs | grep billing'
	soon beta 'systemctl is-active app && test ! -e /etc/cluster/upgrading'
}

repair_alpha() {
	must alpha 'rm /etc/broken && clustershell service db start'
	has_spares alpha db alpha
}

upgrade_from() {
	old "$1"
	start_pair "$1" "$1"
	install_version new
	must alpha 'systemd-run -u stray tail -f /srv/data/db'
	command_ends 1 upgrade 'alpha use its volumes: tail \([0-9]*\), in stray.service.*Nothing was changed'
	must alpha 'systemctl stop stray && : >/etc/broken'
	command_ends 1 upgrade 'service db runs on no other node.*services of beta run again'
	all_works
	repair_alpha
	command_ends 0 upgrade 'services move from beta: db' 'only alpha may run [^.]*: only' \
	    'units on beta stop and return: app.service, base.service' 'jobs on beta[^.]*: billing'
	all_works

	# "Return to the previous version"
	install_version "$1"
	for node in alpha beta; do
		must $node 'clusterd -n && systemctl restart clusterd && clustershell wait fs data 120'
		all_works
	done

	install_version new
	must alpha 'clustershell -c "node beta standby --force; node alpha standby --force"'
	command_ends 0 upgrade 'beta, which stays in standby'
	must alpha "clustershell --json nodes |
	    jq -en 'inputs.data | all(.state == \"standby\" and .restart == null)'"
}

atf_test_case fifth cleanup
fifth_head() { needs 1500 /lib/systemd/systemd; }
fifth_body() { upgrade_from fifth; }
fifth_cleanup() { cleanup; }

atf_test_case sixth cleanup
sixth_head() { needs 1500 /lib/systemd/systemd; }
sixth_body() { upgrade_from sixth; }
sixth_cleanup() { cleanup; }

atf_test_case seventh cleanup
seventh_head() { needs 1500 /lib/systemd/systemd; }
seventh_body() { upgrade_from seventh; }
seventh_cleanup() { cleanup; }

atf_test_case eighth cleanup
eighth_head() { needs 1500 /lib/systemd/systemd; }
eighth_body() { upgrade_from eighth; }
eighth_cleanup() { cleanup; }

atf_test_case removal cleanup
removal_head() { needs 1500 /lib/systemd/systemd; }
removal_body() {
	start_pair removal new
	must alpha ': >/etc/broken'
	command_ends 1 'remove beta' 'service db runs on no other node.*services of beta run again'
	all_works
	# A killed run leaves this state.
	must alpha 'clustershell node beta standby --force'
	command_ends 1 'remove beta' 'service db .*Nothing was changed'
	must alpha 'clustershell node beta resume'
	runs_on beta db
	repair_alpha
	all_works
	losses='no other node waits[^.]*: billing.*gfs-scrub@srv-data.timer'
	command_ends 0 'remove beta' "stop for good: app.service.*$losses.*is removed.*$losses"
	runs_on alpha db
	must beta '! systemctl is-active app base && ! systemctl list-jobs | grep app'
}
removal_cleanup() { cleanup; }

# The start of a service outlasts the two minutes that a node has to settle.
atf_test_case slow cleanup
slow_head() { needs 1500 /lib/systemd/systemd; }
slow_body() {
	start_pair slow new
	must alpha "printf '%s\n' 'ExecStartPre=sleep 130' TimeoutStartSec=10m \
	    >>/etc/systemd/system/only.service"
	install_version new
	command_ends 0 upgrade
	all_works
}
slow_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case slow
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
	atf_add_test_case eighth
	atf_add_test_case removal
}
