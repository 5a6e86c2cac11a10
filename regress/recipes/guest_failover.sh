#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest with "failover: reservation" boots elsewhere without an operator, and its
# old copy is paused or killed.  CASES selects among the functions try_*.
#   SHAPE=three|two_node|witness   a pair is alpha and gamma
#   FAILURE_TIMEOUT=SECONDS        for the case "power" (5)
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_array.sh"

: "${SHAPE:=three}"

# The guest polls its disk or its timer, so it needs the processor all the time.
stays_frozen() {
	must alpha "used=\$(cut -d ' ' -f 14 /proc/$qemu/stat) && { $1; sleep 3; } &&
	    [ \$used = \$(cut -d ' ' -f 14 /proc/$qemu/stat) ] && $(print_test 1)"
}

await_failover() {
	soon gamma 'clustershell service web | grep -E "running +(beta|gamma)"'
	is_writing gamma web $((booted + 1))
	find_holder web
}

count_pauses() {
	on "$1" 'journalctl -u clusterd | grep -c "paused, because"'
}

# The script writes the file "pid" when qemu runs.  On a pair, gamma has a guest too.
try_power() {
	pauses=$(count_pauses gamma)
	"$L" cut alpha
	began=$(date +%s.%N)
	"$L" kill alpha
	sleep "$TIMEOUT"
	await_failover
	on "$holder" 'stat -c %.3Y /run/clusterd/guests/web/pid' | awk -v at="$began" \
	    '{ printf "qemu runs %.1f s after the power loss\n", $1 - at }'
	[ "$pauses" = "$(count_pauses gamma)" ] || fail "a survivor has paused its guest"
	power_on alpha
}

try_links() {
	signal_libvirt alpha STOP
	"$L" cut alpha 0
	await_failover
	is_killed
	signal_libvirt alpha CONT
	"$L" heal alpha 0
	has_booted 1
}

try_array() {
	lose_array alpha
	soon alpha 'clustershell health | grep FS_SILENT'
	must alpha "$(print_test 0)"
	regain_array alpha
	has_stayed
}

try_both() {
	lose_array alpha
	"$L" cut alpha
	is_frozen
	await_failover
	stays_frozen 'timeout 3 virsh resume web; systemctl daemon-reload
	    systemctl --no-block restart libvirtd; pkill -KILL -f "^clusterd: services"'
	regain_array alpha
	is_killed
	"$L" heal alpha
	has_booted 1
}

# The host wakes without its network and its array.
try_frozen_host() {
	"$L" stop alpha
	await_failover
	lose_array alpha
	"$L" cut alpha
	"$L" cont alpha
	is_frozen
	stays_frozen :
	regain_array alpha
	"$L" heal alpha
	has_booted 1
}

# Call it without the array: a refused write would end the mount, and the guest with it.
hang_engine() {
	resumes=$(on alpha 'journalctl -u clusterd | grep -c "resumed, because"')
	must alpha 'pkill -STOP -f "^clusterd: engine"'
	is_frozen
	await_failover
	must alpha 'pkill -CONT -f "^clusterd: engine"'
	is_killed
	regain_array alpha
	has_booted 1
	must alpha "journalctl -u clusterd | grep -c 'resumed, because' | grep -x $resumes"
}

# The guest usually waits for a read, but the array may also hold a commit.
try_hung_engine() {
	refusals=$("$L" array alpha count failed)
	lose_array alpha
	hang_engine
	[ "$refusals" = "$("$L" array alpha count failed)" ] || { cut_power alpha && power_on alpha; }
}

# A mount that is killed during a write keeps its node out until a reboot.
try_hung_write() {
	lose_array alpha write
	soon alpha "$D/keys/array $D/array alpha count held | grep -vx 0"
	hang_engine
	soon alpha 'clustershell health 2>&1 | grep "needs a reboot"'
	cut_power alpha
	power_on alpha
}

# systemd cannot end the daemon's unit while a mount waits for its disk.
try_dead_daemon() {
	lose_array alpha
	soon alpha 'clustershell health | grep FS_SILENT'
	must alpha 'systemctl kill --kill-who=main -s KILL clusterd'
	is_killed
	must alpha 'systemctl show -P SubState clusterd | grep -x stop-sigkill'
	await_failover
	regain_array alpha
	cut_power alpha
	power_on alpha
}

try_switch() {
	pauses=$(count_pauses alpha)
	"$L" switch down
	soon alpha 'clustershell service | grep unknown'
	sleep 10
	[ "$pauses" = "$(count_pauses alpha)" ] || fail "a guest with its key is paused"
	lose_array "$NODES"
	is_frozen
	regain_array "$NODES"
	stays_frozen :
	"$L" switch up
	has_stayed
}

try_forgotten_keys() {
	"$L" switch down
	forget_keys
	is_frozen
	"$L" switch up
	has_stayed
	soon gamma "test -e $D/keys/type && ! clustershell health | grep FENCE_"
	try_power
}

try_lost_source() {
	begin_copy
	"$L" cut alpha
	await_failover
	is_killed
	"$L" heal alpha
	wait "$mover" || tail -n 1 "$D/moved"
	has_booted 1
}

try_lost_target() {
	begin_copy
	cut_power beta
	wait "$mover" || tail -n 1 "$D/moved"
	has_stayed
	power_on beta
}

try_other_service() {
	edit_config '$a \  front: {address: 10.99.0.50/24}'
	must gamma 'clustershell -c "wait service front 60; service front move alpha"'
	cut_power alpha
	await_failover
	must gamma 'clustershell why service front | grep "may still run on alpha"'
	must "$holder" '! ip address | grep 10.99.0.50'
	power_on alpha
	must gamma 'clustershell -c "wait service front 120; service front stop"'
}

try_passed_device() {
	must gamma "cp $XML $D/good && sed -i \"s,</devices>,<hostdev mode='subsystem' type='pci'>\
	    <source><address bus='1' slot='0'/></source></hostdev>&,\" $XML"
	reports 'passed-through'
	must gamma "clustershell service web stop &&
	    sed -i '/web:/s/failover: reservation/failover: power/' /etc/cluster/cluster.yaml &&
	    clustershell reload && sed -i s/power/reservation/ /etc/cluster/cluster.yaml"
	refused gamma 'clustershell reload' passed-through
	must gamma "cp $D/good $XML && clustershell reload"
}

case $SHAPE in
three) quorum='' ;;
two_node) quorum='two_node: true' NODES='alpha gamma' ;;
witness) quorum='device: {witness: 10.99.0.254}' NODES='alpha gamma' ;;
esac
[ "$SHAPE" = three ] ||
    : "${CASES:=power links array both frozen_host hung_engine dead_daemon other_service}"
up_mock
write_cluster "$quorum"
start_cluster "${TIMEOUT}s"
add_guests web

step "the key needs a stop"
reports 'SERVICE_NO_FAILOVER'
must gamma 'sed -i "/web:/s/}/, failover: reservation}/" /etc/cluster/cluster.yaml'
refused gamma 'clustershell reload' 'service web stop'
must gamma 'clustershell -c "service web stop; reload; service web start"'
is_healthy
if [ "$SHAPE" != three ]; then
	make_guest www
	edit_config '/web:/{p; s/web/www/g; s/}/, nodes: [gamma]}/}'
	is_writing gamma www 1
fi
run_cases
