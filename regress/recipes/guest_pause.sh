#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A benchmark: a TCP client's longest wait while a Linux guest on a bridge
# migrates, by libvirt alone and as a service.  The guest migrates back without a
# client, and the switch must then learn the port of the silent guest.
#   USED_MB  the memory that the guest fills with random data (2048)
#   REPS     repetitions (5)

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"

: "${USED_MB:=2048}" "${REPS:=5}"
ADDRESS=10.98.0.1 MAC=52:54:00:00:00:01 SWITCH=cl-$LAB-switch
linux=$O/linux-6.1-qemu

# The guest fills its memory, and then only answers.
make_filler() {
	mkdir -p "$D/rd/fill"
	head -c 16M /dev/urandom >"$D/rd/random"
	make_initrd "$linux" virtio_pci virtio_net <<-EOF
	#!/busybox sh
	/busybox --install -s /
	PATH=/
	for module in /modules/*; do insmod \$module; done
	mount -t ramfs fill /fill
	for i in \$(seq $((USED_MB / 16))); do cp /random /fill/\$i || exit; done
	ip address add $ADDRESS/24 dev eth0
	ip link set eth0 up
	arp -s 10.98.0.200 52:54:00:00:00:02
	exec nc -ll -p 7 -e /cat
	EOF
}

# Each node has a bridge, with a cable to the client's bridge.
make_network() {
	ip -n "$SWITCH" -batch - <<-EOF || fail "cannot make the switch"
	link add clients address 52:54:00:00:00:02 up type bridge
	address add 10.98.0.200/24 dev clients
	EOF
	for node in $NODES; do
		ip -n "$SWITCH" link add name "$node" master clients up \
		    type veth peer name cable netns "cl-$LAB-$node"
	done
	must "$NODES" 'ip link add guests up type bridge &&
	    ip link set cable master guests up'
}

write_xml() {
	cat >"$D/web.xml" <<-EOF
	<domain type='qemu'><name>web</name>
	<uuid>$(cat /proc/sys/kernel/random/uuid)</uuid>
	<memory unit='MiB'>$((USED_MB + 384))</memory>
	<os><type arch='x86_64' machine='pc'>hvm</type>
	<kernel>$D/vmlinuz</kernel><initrd>$D/initrd</initrd>
	<cmdline>ipv6.disable=1 mitigations=off no_timer_check</cmdline></os>
	<devices><controller type='usb' model='none'/><memballoon model='none'/>
	<interface type='bridge'><source bridge='guests'/><mac address='$MAC'/>
	<model type='virtio'/></interface></devices></domain>
	EOF
}

time_client() {
	ip netns exec "$SWITCH" python3 "$SRC/regress/recipes/guest_client.py" $ADDRESS "$@"
}

# retry COMMAND...
retry() {
	tries=0
	until "$@" >/dev/null 2>&1; do
		[ $((tries += 1)) -lt 100 ] || fail "timeout: $*"
		sleep 1
	done
}

is_at_port() {
	bridge -n "$SWITCH" fdb get $MAC br clients | grep "dev $1 "
}

# measure COMMAND: the command moves the guest to the node $0.  Sets waits.
measure() {
	retry time_client true
	: >"$D/waits"
	for _ in $(seq "$REPS"); do
		time_client "$L" sh alpha -- sh -c "$1" beta >>"$D/waits" || fail "$1 has failed"
		"$L" sh beta -- sh -c "$1" alpha || fail "$1 has failed"
		retry is_at_port alpha
	done
	waits=$(sort -n "$D/waits" | xargs)
}

needs busybox python3
[ -d "$linux" ] || "$SRC/regress/interop/on-kernel" 6.1-qemu true || skip "no kernel for the guest"
up_hypervisors
start_cluster 30s
make_network
make_filler
write_xml

must alpha "cp $D/web.xml /srv/data && virsh create $D/web.xml"
measure 'virsh migrate --live --p2p --auto-converge web qemu+ssh://$0/system'
alone=$waits
must alpha 'virsh destroy web'

edit_config '$a services: {web: {guest: /srv/data/web.xml, volumes: [data], nodes: [alpha, beta]}}'
measure 'clustershell service web move $0'
echo "longest waits in seconds: libvirt alone $alone; as a service $waits"
