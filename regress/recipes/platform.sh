# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For the cases with guests or pods.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
IMAGE=/srv/data/guest.qcow2

start_libvirt() {
	cat >"$D/ssh" <<-EOF
	#!/bin/sh
	while [ "\$1" != -- ]; do shift; done
	exec socat - "UNIX:$D/\$2.libvirt"
	EOF
	# The nodes share the host's SMBIOS UUID, and have no cgroup controllers.
	must "$NODES" "install $D/ssh /usr/local/bin && cd /etc/libvirt &&
	    echo 'host_uuid_source = \"machine-id\"' >>libvirtd.conf &&
	    echo 'cgroup_controllers = []' >>qemu.conf &&
	    systemd-run socat UNIX-LISTEN:$D/\$(hostname).libvirt,fork \
	    UNIX:/run/libvirt/libvirt-sock"
	# libvirt identifies hosts by boot time, which is equal in a lab.
	# So beta gets a record of the type BOOT_TIME with another time.
	{
		printf '\2\0'
		head -c 398 /dev/zero | tr '\0' '\1'
	} >"$D/utmp"
	must beta "cp $D/utmp /run"
	must "$NODES" 'systemctl start libvirtd && virsh version'
}

# The guest is a boot sector.  It increments a counter in its memory, and writes
# the counter to the second sector, after each timer interrupt.
make_image() {
	{
		printf '\61\300\216\330\216\300'	# ds = es = 0
		printf '\146\377\6\0\200'		# again: incl 0x8000
		printf '\270\1\3\273\0\200'		# write from 0x8000
		printf '\271\2\0\272\200\0\315\23'	# to sector 2
		printf '\373\364\353\351'		# sti; hlt; jmp again
		head -c 481 /dev/zero
		printf '\125\252'
	} >"$D/raw"
	truncate -s 8M "$D/raw"
	must alpha "rm -f $IMAGE && umask 077 &&
	    qemu-img convert -O qcow2 $D/raw $IMAGE"
}

# define DISK: writes guest.xml.
define() {
	cat >"$D/guest.xml" <<-EOF
	<domain type='qemu'><name>guest</name><memory unit='MiB'>32</memory>
	<os><type arch='x86_64' machine='pc'>hvm</type></os>
	<devices><controller type='usb' model='none'/><memballoon model='none'/>
	$1</devices></domain>
	EOF
}

# writes NODE: the guest runs there, and the counter in its image grows.
writes() {
	counter="qemu-img dd -U -f qcow2 if=$IMAGE of=/run/sectors count=2 &&
	    od -An -tu4 -j512 -N4 /run/sectors"
	before=$(on "$1" "$counter") || fail "the image cannot be read on $1"
	soon "$1" "[ \$($counter) -gt $((before + 10)) ]"
	must "$1" 'pgrep qemu-system'
}

# prepare_cluster: starts the machines, and follows the platforms' common recipe.
prepare_cluster() {
	machines
	blocks "Prepare a cluster for guests or pods"
	take keys
	sed '/^membership:/d; /^filesystems:/,$d' "$D/cluster.yaml" |
	    cat - "$D/keys" | sed 's|/dev/disk/by-id/DISK|/dev/shared|' >"$D/edited"
	must "$NODES gamma" "cp $D/edited /etc/cluster/cluster.yaml"
	example
}

# The machines have no fence device, so the case confirms the fence.
lose_node() {
	"$L" kill "$1" || fail "cannot switch off $1"
	soon gamma "clustershell --yes fence confirm $1"
}

kill_mount() {
	must "$1" 'pkill -KILL -u _gfs -x mount.gfs'
}

# was_killed NODE NAME
was_killed() {
	soon "$1" "journalctl -u clusterd | grep 'kill_stale: killed process [0-9]* ($2'"
}
