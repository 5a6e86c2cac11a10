#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# lun_guest.sh COMMAND: the parts of lun.sh that run in its guests.  Under the
# name systemctl, the script starts or restarts the program of a real unit.

set -eu
: "${LAB_DIR:?this is not a guest of the lab}" "${LAB_NODE:?}" "${LAB_ID:?}"
own=$LAB_DIR/$LAB_NODE

# boot MODULE...: gives the guest its addresses, udev, and writable system files.
boot() {
	hostname "$LAB_NODE"
	for link in 0 1 2; do
		ip address add "10.$link.0.$LAB_ID/24" dev vec$link
		# The guests drop the large frames of segmentation offload.
		ip link set vec$link gso_max_segs 1
	done
	mkdir -p /run/lib /run/lock /run/upper
	for dir in etc root usr/bin var; do
		mkdir -p /run/upper/$dir /run/scratch/$dir
		mount -t overlay none /$dir -o lowerdir=/$dir \
		    -o upperdir=/run/upper/$dir,workdir=/run/scratch/$dir
	done
	cp "$own/machine-id" /etc
	ln -sf "$0" /usr/bin/systemctl
	ln -sf "$(cat "$LAB_DIR/build")/bin/clustershell" /usr/bin
	ln -s /usr/lib/uml/modules /run/lib
	modprobe -d /run -a "$@"
	/lib/systemd/systemd-udevd --daemon >"$own/udev.log" 2>&1
}

# append: writes numbered lines to a file of this node and to a shared file, until
# /run/stop exists.  The host gets the last synced number, and any error.
append() {
	exec 2>"$own/errors"
	mkdir "/srv/data/$LAB_NODE"
	n=0
	until [ -e /run/stop ]; do
		n=$((n + 1))
		echo $n >>"/srv/data/$LAB_NODE/lines"
		echo "$LAB_NODE $n" >>/srv/data/lines
		sync "/srv/data/$LAB_NODE/lines" /srv/data/lines
		echo $n >>"$own/synced"
		sleep 2
	done
	rm /run/stop
}

if [ "${0##*/}" = systemctl ]; then
	shift $(($# - 1))
	# These matter only for a boot and a shutdown.
	case $1 in open-iscsi | daemon-reload) exit 0 ;; esac
	! pkill -x "$1" || pidwait -x "$1" || :
	setsid -f sh -c "$(sed -n 's/^ExecStart=/exec /p' \
	    "$LAB_DIR/$1.service")" >>"$own/$1.log" 2>&1
	until case $1 in
	    clusterd) clustershell nodes ;;
	    iscsid) grep ISCSIADM /proc/net/unix ;;
	    multipathd) multipathd show daemon | grep -E 'idle|running' ;;
	    esac >/dev/null 2>&1; do
		sleep 1
	done
else
	"$@"
fi
