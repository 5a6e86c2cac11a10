#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Each outage costs what the table "Outages" of clusterd-setup(8) says.  Each host
# is preferred by one guest with "failover: reservation", and by one unit with an
# address.  The pauses are the faults.  CASES selects among the functions try_*.
#   SHAPE=three|two_node|witness|disk   a pair is alpha and gamma
#   ABSENCE=SECONDS                     of the array alone
# shellcheck disable=SC2016 # scripts for the nodes

if [ -z "${SHAPE:-}" ]; then
	for shape in three two_node witness disk; do
		SHAPE=$shape sh "$0" || exit
	done
	exit
fi
# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_array.sh"

LATE=20 # seconds between the first port and the last

set_quorum_disk() { [ "$SHAPE" != disk ] || "$O/regress/rig/net/array" "$D/votes" "$@"; }

# The quorum disk is on the same array.
lose_disks() {
	lose_array "$@"
	for node in $1; do set_quorum_disk "$node" stall any; done
}

regain_disks() {
	regain_array "$1"
	for node in $1; do set_quorum_disk "$node" heal stall; done
}

# add_disk NAME FOLDER: each node's path to that mock is /var/NAME, also after a boot.
add_disk() {
	for node in $NODES; do
		must "$node" "mknod /var/$1 b $(stat -L -c '0x%t 0x%T' "$2/$node")"
	done
}

# The firmware of a guest polls while its disk is silent.
spare_processor() {
	must "$NODES" 'for p in $(pgrep qemu-system); do renice 19 $(ls /proc/$p/task); done >/dev/null'
}

# runs_on SERVICE PATTERN
runs_on() { soon gamma "clustershell service $1 | grep -E 'running +($2)'"; }

count_starts() { wc -l <"$D/starts/$1"; }

begin_case() {
	step "$1"
	must "$NODES" 'clustershell wait fs data 120'
	for host in $NODES; do
		for service in "g-$host" "u-$host"; do
			has_spares "$service"
			must gamma "clustershell service $service move $host"
		done
		read_disk gamma "g-$host"
		echo "$boots $(count_starts "$host")" >"$D/before.$host"
	done
	spare_processor
	began=$(date +%s)
}

# has_cost HOSTS: their guests and units have started once more, and no others.  All run.
has_cost() {
	soon "$NODES" 'clustershell wait fs data 10'
	for host in $NODES; do
		read -r old_boots old_starts <"$D/before.$host"
		runs_on "g-$host" '[a-z]'
		is_writing gamma "g-$host" $((old_boots + $(echo "$1" | grep -cw "$host")))
	done
	for host in $NODES; do
		read -r old_boots old_starts <"$D/before.$host"
		runs_on "u-$host" '[a-z]'
		starts=$(($(count_starts "$host") - old_starts))
		[ $starts = "$(echo "$1" | grep -cw "$host")" ] ||
		    fail "the unit of $host has started $starts times"
	done
}

has_logged() { on "$1" "journalctl -u clusterd --since @$began" | grep -q "$2"; }
await_log() { soon "$1" "journalctl -u clusterd --since @$began | grep '$2'"; }

# A host that was fenced while its writes waited may need a reboot.  The members' step leads to that.
await_return() {
	soon "$1" 'clustershell wait fs data 3 || clustershell health 2>&1 | grep "needs a reboot"'
	grep -q 'needs a reboot' "$D/said" || return 0
	echo "$1 needs a reboot"
	[ "$1" = alpha ] && member=gamma || member=alpha
	soon $member "clustershell why fence | tr -s ' \n' ' ' | grep 'switch $1 off by hand.*fence confirm $1'"
	cut_power "$1"
	must $member "clustershell --yes fence confirm $1"
	soon $member "clustershell service u-$1 | grep running"
	power_on "$1"
	must "$1" 'clustershell wait fs data 120'
}

# If both attempts fail, the node that yields restarts, and that ends its fence.
has_cost_one_node() {
	deadline=$(($(date +%s) + 180))
	ended='\(is fenced\|is cut off\|needs no fencing any more\)'
	until has_logged alpha "gamma $ended" && loser=gamma ||
	    { has_logged gamma "alpha $ended" && loser=alpha; }; do
		[ "$(date +%s)" -le $deadline ] || fail "no node is fenced"
		sleep 1
	done
	await_return "$loser"
	has_cost "$loser"
}

# return_ports [COMMAND]: gamma's is the last.  The command follows each port.
return_ports() {
	for host in $NODES; do
		[ "$host" != gamma ] || sleep $LATE
		"$L" heal "$host"
		"${1:-:}" "$host"
	done
}

try_switch() {
	"$L" switch down
	case $SHAPE in
	two_node | disk)
		sleep $((2 * TIMEOUT))
		return_ports
		has_cost_one_node
		;;
	*)
		await_log "$NODES" 'quorum: absent'
		sleep 3
		return_ports
		has_cost ''
		;;
	esac
}

# The array answers 8 s before the fences' timeout, first to the node that would yield.
return_within_race() {
	await_log alpha 'attempt 1, level 1'
	attempt=$(on alpha "journalctl -o short-unix -u clusterd --since @$began" |
	    sed -n '/attempt 1, level 1/{s/\..*//p; q}')
	sleep 35
	"$L" switch up
	until has_logged alpha 'fence that is running decides' && set -- alpha gamma ||
	    { has_logged gamma 'fence that is running decides' && set -- gamma alpha; }; do
		[ "$(date +%s)" -lt $((attempt + 52)) ] || fail "the nodes do not meet"
		sleep 1
	done
	while [ "$(date +%s)" -lt $((attempt + 52)) ]; do sleep 0.1; done
	regain_disks "$1"
	sleep 1.5
	regain_disks "$2"
}

try_switch_array() {
	lose_disks "$NODES"
	"$L" switch down
	if [ "$SHAPE" = two_node ]; then
		return_within_race
		has_cost_one_node
		return
	fi
	await_log "$NODES" 'quorum: absent'
	await_log "$NODES" 'paused, because'
	return_ports regain_disks
	has_cost ''
}

# gamma boots a minute after the others, and the array 35 s after gamma.
try_power() {
	must "$NODES" 'mkdir -p /var/away && mv /var/disk-* /var/away'
	for host in $NODES; do "$L" cut "$host"; done
	for host in $NODES; do cut_power "$host"; done
	for host in $NODES; do
		[ "$host" != gamma ] || sleep 60
		power_on "$host"
	done
	sleep 35
	for host in $(echo "$NODES" | tr ' ' '\n' | tac); do
		must "$host" 'mv /var/away/* /var'
		sleep 5
	done
	has_cost "$NODES"
	must gamma 'clustershell service'
	for host in $NODES; do
		[ "$(on gamma 'clustershell service' | grep -cE "[gu]-$host +running +$host")" = 2 ] ||
		    fail "the services of $host have started elsewhere"
	done
}

try_array() {
	lose_disks "$NODES"
	sleep "${ABSENCE:-300}"
	for host in $NODES; do
		regain_disks "$host"
		sleep 5
	done
	has_cost ''
}

# Only the guest of alpha has moved.
has_failed_over() {
	runs_on g-alpha 'beta|gamma'
	read -r old_boots old_starts <"$D/before.alpha"
	is_writing gamma g-alpha $((old_boots + 1))
	[ "$(count_starts alpha)" = "$old_starts" ] || fail "the unit of alpha has not waited"
}

# The array holds a write, and returns 4 s after the link.
try_cable() {
	lose_disks alpha write
	soon alpha "$D/keys/array $D/array alpha count held | grep -vx 0"
	lose_disks alpha
	"$L" cut alpha
	has_failed_over
	"$L" heal alpha
	sleep 4
	regain_disks alpha
	await_return alpha
	has_cost alpha
}

try_paths() {
	lose_disks alpha
	soon alpha 'clustershell health | grep FS_SILENT'
	sleep $((2 * TIMEOUT))
	runs_on g-alpha alpha
	runs_on u-alpha alpha
	must gamma 'clustershell --yes fence alpha || :'
	has_failed_over
	regain_disks alpha
	await_return alpha
	has_cost alpha
}

add_services() {
	mkdir "$D/starts"
	echo services: >"$D/entries"
	last=50
	for host in $NODES; do
		make_guest "g-$host"
		: >"$D/starts/$host"
		last=$((last + 1))
		printf '%s\n' '[Service]' "ExecStartPre=sh -c 'echo >>$D/starts/$host'" \
		    'ExecStart=sleep infinity' >"$D/u-$host.service"
		keys="volumes: [data], nodes: [$host, $(echo "$NODES" | sed "s/$host//" | xargs | tr ' ' ,)]"
		cat >>"$D/entries" <<-END
		  g-$host: {guest: /srv/data/g-$host/xml, failover: reservation, $keys}
		  u-$host: {unit: u-$host, address: 10.99.0.$last/24, $keys}
		END
	done
	must "$NODES" "cp $D/u-*.service /etc/systemd/system && systemctl daemon-reload"
	edit_config "\$r $D/entries"
	for host in $NODES; do
		is_writing gamma "g-$host" 1
	done
}

case $SHAPE in
three) quorum='' ;;
two_node) quorum='two_node: true' ;;
witness) quorum='device: {witness: 10.99.0.254}' ;;
disk) quorum='device: {path: /var/disk-votes}' ;;
esac
[ "$SHAPE" = three ] || NODES='alpha gamma'
up_mock
trap '[ -n "${KEEP:-}" ] || { set_quorum_disk all heal; "$L" down; }' EXIT
# shellcheck disable=SC2034 # for write_cluster
DISK=/var/disk-data TIMEOUT=30
add_disk disk-data "$D/array"
write_cluster "$quorum"
if [ "$SHAPE" = disk ]; then
	mkdir "$D/votes"
	# shellcheck disable=SC2086 # a list
	set_quorum_disk start 16 512 $NODES || fail "no quorum disk"
	add_disk disk-votes "$D/votes"
	cp "$O/recipes/product/usr/sbin/clusterd" "$D/clusterd"
	must alpha "$D/clusterd -q init -f $D/cluster.yaml"
fi
start_cluster "${TIMEOUT}s"
add_services
run_cases
