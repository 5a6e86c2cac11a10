#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# gluster.sh DEVICE FOLDER: serves the GlusterFS volume 127.0.0.2:bench, with
# default options and one brick on ext4.  It must be the first process of new
# PID, mount and network namespaces, where loopback is the only interface.  It
# creates FOLDER/ready, and the servers exit when it is killed.

set -eu
[ $$ = 1 ] || {
	echo "gluster.sh: not in namespaces of its own; use make bench-fs" >&2
	exit 64
}
device=$1 folder=$2
# GlusterFS refuses a brick on 127.0.0.1.
address=127.0.0.2

ip link set lo up
ip address add $address/8 dev lo
for path in /run /var/lib /var/log; do
	mount -t tmpfs gluster $path
done
mkdir /run/brick /var/log/glusterfs
mkfs.ext4 -qF -i 8192 "$device"
mount "$device" /run/brick
cat >/run/glusterd.vol <<EOF
volume management
    type mgmt/glusterd
    option working-directory /var/lib/glusterd
    option transport-type socket
end-volume
EOF
glusterd -f /run/glusterd.vol || {
	tail /var/log/glusterfs/glusterd.log
	exit 1
}
gluster --mode=script volume create bench $address:/run/brick/data
gluster --mode=script volume start bench
: >"$folder/ready"
while :; do
	sleep 3600 &
	wait $! || :
done
