#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# two-node.sh SYSTEM NODE STEP [OPTIONS]: runs on node 1 or 2 of bench-two.sh.
#   join     mounts the volume on /srv/data
#   forget   drops all locks and caches; mount.gfs mounts again, with OPTIONS
#   knows    prints 0 if mount.gfs does not know OPTIONS, else 1
#   leave    unmounts, unless the node is a guest
# The kernels' lock managers are set up by hand, so the guests run no daemon.

set -eu
system=$1 node=$2 step=$3 options=${4:-}

mount_ours() {
	"$PROGRAMS/sbin/mount.gfs" "$dev" /srv/data \
	    -o "socket=/run/clusterd/control.sock,nopoll${OPTS:+,$OPTS}${options:+,$options}"
}

# umount(2) returns before mount.gfs has left its journal.
unmount_ours() {
	umount /srv/data
	while pgrep -x mount.gfs >/dev/null; do
		sleep 0.02
	done
}

prepare_guest() {
	modprobe -a virtio_blk virtio_net "$@"
	mount -t configfs none /sys/kernel/config
	hostname "n$node"
	ip addr add "10.78.0.$node/24" dev eth0
	ip link set eth0 up
	mkdir -p /srv/data
	other=10.78.0.$((3 - node))
	until ip neigh show "$other" | grep -q lladdr; do
		python3 -Sc "import socket; socket.socket().connect_ex(('$other', 9))"
	done
}

join_gfs2() {
	prepare_guest crc32c_generic gfs2
	space=/sys/kernel/dlm/data
	mkdir /sys/kernel/config/dlm/cluster
	cd /sys/kernel/config/dlm/cluster
	printf demo >cluster_name
	echo 1 >recover_callbacks
	echo 1 >toss_secs
	for n in 1 2; do
		mkdir comms/$n
		echo $n >comms/$n/nodeid
		# A struct sockaddr_storage with 10.78.0.N.
		printf '\2\0\0\0\12\116\0%b' "\\0$n" |
		    dd of=comms/$n/addr bs=128 conv=sync iflag=fullblock status=none
	done
	echo 1 >"comms/$node/local"
	mount -t gfs2 -o noatime /dev/vda /srv/data &
	until [ -e $space/event_done ]; do
		kill -0 $!
		sleep 0.1
	done
	echo 1 >$space/id
	mkdir spaces/data
	for n in 1 2; do
		mkdir spaces/data/nodes/$n
		echo $n >spaces/data/nodes/$n/nodeid
	done
	echo 1 >$space/control
	echo 0 >$space/event_done
	wait $!
}

join_ocfs2() {
	prepare_guest ocfs2 ocfs2_stack_o2cb ocfs2_dlmfs
	echo o2cb >/sys/fs/ocfs2/cluster_stack
	mkdir /sys/kernel/config/cluster/demo
	cd /sys/kernel/config/cluster/demo/node
	for n in 1 2; do
		mkdir n$n
		echo 7777 >n$n/ipv4_port
		echo 10.78.0.$n >n$n/ipv4_address
		echo $n >n$n/num
	done
	echo 1 >"n$node/local"
	sleep $((node * 10 - 10)) # two first mounts at once fail
	mount.ocfs2 -o noatime /dev/vda /srv/data
}

case $system.$step in
gfs2.join | ocfs2.join) "join_$system" >&2 ;;
gfs2.forget | ocfs2.forget)
	for _ in 1 2 3; do
		sync
		echo 3 >/proc/sys/vm/drop_caches
		sleep 0.3
	done
	sleep 9 # until the lock manager forgets the masters
	;;
gfs2.leave | ocfs2.leave) ;;
*.join) mount_ours ;;
*.forget) unmount_ours; mount_ours ;;
*.knows)
	case $("$PROGRAMS/sbin/mount.gfs" none none -o "$options" 2>&1) in
	*"is not known"*) echo 0 ;;
	*) echo 1 ;;
	esac ;;
*.leave) unmount_ours ;;
esac
