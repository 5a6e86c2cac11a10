#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that an address follows the program ready, that root
# runs no program of another user, and that a new service waits for all guards.
# shellcheck disable=SC2016,SC2154 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"

FRONT=192.0.2.10
RECORD=/etc/cluster/.services

# The program runs the commands in /run/ready/mood, and notes its user.
install_programs() {
	must_all 'install -d -m 777 /run/ready && install -m 666 /dev/null /run/ready/mood &&
	    install -d -m 755 /opt/bin && cd /opt/bin &&
	    printf "#!/bin/sh\nid -un >>/run/ready/\${0##*/}.runs\n. /run/ready/mood\n" >ready &&
	    chmod 755 ready && install -m 755 -o nobody ready check'
}

# set_mood NODE COMMAND
set_mood() {
	must "$1" "echo '$2' >/run/ready/mood && : >/run/ready/ready.runs"
}

# has_run NODE COUNT: since its mood was set.
has_run() {
	soon "$1" "[ \$(grep -cx nobody /run/ready/ready.runs) -ge $2 ]"
}

# has_front NODE STARTS
has_front() {
	shows "$1" front ".state == \"running\" and .node == \"$1\" and .failed_on == \"\" and .starts == $2"
	has_address "$1" $FRONT
	must "$1" "ip address show eth1 | grep -F $FRONT/32"
}

is_known_at() {
	from_client ip neighbour show $FRONT dev br1 | grep -qF "$1"
}

check_address() {
	has_front beta 1
	has_spares beta front alpha

	# A failure on all nodes moves nothing.
	set_mood alpha 'exit 1'
	set_mood beta 'echo secret; exit 1'
	has_run beta 4
	has_front beta 1
	must alpha 'clustershell why service front | grep "beta: its ready program has failed: status 1; "'
	reports alpha 'SERVICE_DOWN.*front.*on beta, its ready program has failed'
	must beta 'journalctl -u clusterd | grep "status 1: secret"'

	# The first announcements are over by now, and further ones follow.
	atf_check ip -n "cl-$LAB-switch" neighbour replace $FRONT dev br1 \
	    lladdr 2:0:0:0:0:1 nud stale extern_learn
	eventually 180 is_known_at "$(on beta 'cat /sys/class/net/eth1/address')" ||
	    atf_fail "the address is not announced again"

	# Otherwise a release may delete the node's own address too.
	promotes=/proc/sys/net/ipv4/conf/eth1/promote_secondaries
	atf_check ip netns exec "cl-$LAB-beta" sh -c "echo 0 >$promotes"
	set_mood alpha true
	has_front alpha 1
	must beta "grep -x 1 $promotes"
	set_mood beta true
	has_spares alpha front beta
	set_mood alpha 'exec sleep 999'
	has_front beta 2
	has_run alpha 3
	set_mood alpha true
}

# refuses PATTERN ENTRY
refuses() {
	set_services alpha "$front" "$2"
	must alpha "clustershell reload 2>&1 | grep 'nothing was changed.*$1'"
}

check_reloads() {
	refuses 'write 10.99.1.50/24' "db: {unit: db, address: $V4/16}"
	refuses 'write 10.99.1.250/24' 'db: {unit: db, address: 10.99.1.250/25}'
	refuses 'no interface eth9' "db: {address: $V4/24, interface: eth9}"
	refuses 'there is no user none' 'db: {unit: db, check: [/bin/true], check_user: none}'
	# The address of a service does not make a network the node's own.
	refuses 'no interface has an address in the subnet' 'db: {address: 192.0.2.11/24}'
}

check_guards() {
	# The warning of a disabled unit would come first, and leave no room for the others.
	must_all 'systemctl -q enable db'
	# beta cannot replace its record, as on a full disk.
	must beta "mount --bind $RECORD $RECORD"
	set_services alpha "$front" 'db: {unit: db, check: [/opt/bin/check], check_interval: 1s}'
	must alpha 'clustershell reload | grep "warning.*/opt/bin/check belongs to.*db.service.*stop_timeout"'
	reports alpha 'SERVICE_UNGUARDED.*db.*beta'
	shows alpha db '.state == "down" and (.obstacle | test("lacks its guard"))'
	has_started db ''
	must beta "umount $RECORD"
	runs_once db
	has_front beta 2

	# A deleted record costs no guard, and comes back.
	must beta "kill -STOP \$(pgrep -of '^clusterd: services') && rm $RECORD && systemctl daemon-reload &&
	    systemctl cat db | grep zz-clusterd; status=\$?; kill -CONT \$(pgrep -of '^clusterd: services'); exit \$status"
	soon beta "grep unit=db.service $RECORD"
}

check_trust() {
	reports alpha 'SERVICE_UNTRUSTED.*db.*/opt/bin/check belongs to'
	must_all '[ ! -e /run/ready/check.runs ] && chown root /opt/bin/check'
	soon "$holder" 'grep -x root /run/ready/check.runs'
	has_started db "$holder"

	# Without its ready program a node is not ready, and the address stays.
	must alpha 'chmod 775 /opt/bin'
	shows beta front '.spares == "" and (.no_failover | test("alpha.*/opt/bin is writable"))'
	has_front beta 2
}

atf_test_case address cleanup
address_head() { needs 900 make systemctl; }
address_body() {
	up_service_lab ready -n 2 --no-fs --fencing manual
	add_server db 'exec sleep 999' TimeoutStopSec=1h
	install_programs
	front="front: {address: $FRONT/32, interface: eth1, nodes: [beta, alpha],"
	front="$front ready: [/opt/bin/ready], check_user: nobody, check_interval: 2s}"
	start_cluster "$front"
	check_address
	check_reloads
	check_guards
	check_trust
}
address_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case address
}
