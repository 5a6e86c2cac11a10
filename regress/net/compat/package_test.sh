#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that apt and `cluster upgrade` take three machines with systemd from the
# package of the fifth to eighth release to ours, while two services write to the
# volume.  No synced write is lost, no node is fenced, and no journal is replayed.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/sshd.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

# One command upgrades all three nodes.
ON_SECONDS=600

# Each start of a service has a diary of its own.
add_services() {
	mkdir "$D/diaries"
	cat >"$D/load" <<-EOF
	name=\$1-\$(hostname)-\$\$
	exec $O/regress/rig/net/fsload run /srv/data "\$name" \$\$ "$D/diaries/\$name" 20
	EOF
	for service in one two; do
		printf '%s\n' '[Service]' "ExecStart=/bin/sh $D/load $service" >"$D/$service.service"
	done
	must_all "cp $D/one.service $D/two.service /etc/systemd/system && systemctl daemon-reload"
	must alpha "printf '%s\n' services: '  one: {unit: one, volumes: [data]}' \
	    '  two: {unit: two, volumes: [data]}' >>/etc/cluster/cluster.yaml &&
	    clustershell -c 'reload; wait service one; wait service two'"
}

install_package() {
	cp "$1"/clusterd_*.deb "$D/clusterd.deb"
	must_all "dpkg -i $D/clusterd.deb >/dev/null"
}

# upgrade_from RELEASE
upgrade_from() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	make_packages "$1"
	up "package-$1" --root / --links 1 --own-mkfs
	for node in alpha beta gamma; do
		await_boot $node
		ip -n "cl-$LAB-$node" address add "10.0.0.$((number += 1))/24" dev eth0
	done
	must_all 'rm -rf /etc/cluster /etc/iscsi /etc/nvme'
	add_package openssh-server
	start_sshd alpha beta gamma
	install_package release/build/deb
	must alpha "dd if=/dev/zero of=$D/volume bs=1M count=1 conv=fsync status=none"
	must alpha "clustershell --yes cluster create demo $D/volume alpha beta gamma --failure-timeout 30s"
	add_services
	install_package new
	must alpha 'clustershell health | grep RESTART_PENDING'

	must alpha 'clustershell --yes cluster upgrade'
	version=$("$O/sbin/clusterd" --version | cut -d ' ' -f 2)
	must alpha "clustershell --json nodes | jq -en 'inputs.data |
	    all(.version == \"$version\" and .state == \"up\" and .restart == null)'"
	must_all 'clustershell -c "wait fs data 1; wait service one 1; wait service two 1"'
	must alpha "clustershell --json fence history | jq -en 'inputs.data == []'"
	must_all '! journalctl -u clusterd -o cat | grep ": replayed"'
	must alpha 'clustershell --yes -c "service one stop; service two stop"'
	[ "$(find "$D/diaries" -type f -size +0 | wc -l)" -ge 4 ] || atf_fail "the services have not moved"
	must beta "$O/regress/rig/net/fsload verify /srv/data $D/diaries/*"
}

atf_test_case fifth cleanup
fifth_head() { needs 1800 dh dpkg /lib/systemd/systemd; }
fifth_body() { upgrade_from fifth; }
fifth_cleanup() { cleanup; }

atf_test_case sixth cleanup
sixth_head() { needs 1800 dh dpkg /lib/systemd/systemd; }
sixth_body() { upgrade_from sixth; }
sixth_cleanup() { cleanup; }

atf_test_case seventh cleanup
seventh_head() { needs 1800 dh dpkg /lib/systemd/systemd; }
seventh_body() { upgrade_from seventh; }
seventh_cleanup() { cleanup; }

atf_test_case eighth cleanup
eighth_head() { needs 1800 dh dpkg /lib/systemd/systemd; }
eighth_body() { upgrade_from eighth; }
eighth_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
	atf_add_test_case eighth
}
