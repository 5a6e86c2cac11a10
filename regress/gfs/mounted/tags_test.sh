#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the tools find a volume by UUID= and LABEL=, choose a multipath
# map and never one of its paths, and refuse copies.  The folders dev, sys and
# run stand for the machine's, so the tools see only the disks of the test.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

ID=01234567-89ab-cdef-0123-456789abcdef

# Makes two volumes, and the program "inside", which runs a script among our disks.
machine() {
	mkdir -p dev/mapper sys run/udev/data mnt disks
	cp -a /dev/null /dev/fuse dev || atf_skip "there is no /dev/fuse"
	cat >inside <<-END
	#! /bin/sh
	PATH=$O/sbin:\$PATH exec unshare -m sh -ec "mount --bind dev /dev
	    mount --bind sys /sys/dev/block; mount --bind run /run; \$1"
	END
	chmod +x inside
	truncate -s 64M disks/data disks/logs
	atf_check "$O/sbin/mkfs.gfs" -q -p lock_nolock -t demo:data -U $ID -J 8 disks/data
	atf_check "$O/sbin/mkfs.gfs" -q -p lock_nolock -t demo:logs -J 8 disks/logs
}

# plug IMAGE NAME: a new device /dev/NAME.
plug() {
	loop=$(losetup --find --show "disks/$1") || atf_skip "no free loop device"
	atf_check cp -a "$loop" "dev/$2"
}

number() { stat -c %Hr:%Lr "dev/$1"; }

# finds TAG DEVICE
finds() {
	atf_check -o inline:"$2\n" ./inside \
	    "mount.gfs $1 mnt; findmnt -no SOURCE mnt; umount.gfs mnt"
}

atf_test_case tools cleanup
tools_head() { needs losetup unshare findmnt; }
tools_body() {
	machine
	plug logs sda
	plug data sdb
	finds UUID=$ID /dev/sdb
	finds "UUID=$(echo $ID | tr a-f A-F)" /dev/sdb
	finds LABEL=demo:logs /dev/sda
	atf_check -o match:'/dev/sdb' ./inside "fsck.gfs -n UUID=$ID"
	atf_check -o match:"UUID: $ID" ./inside 'gfs info LABEL=demo:data'
	atf_check -o match:'as large as its device' ./inside \
	    "mount.gfs /dev/sdb mnt; gfs grow UUID=$ID; umount.gfs mnt"
	atf_check -o match:'table: demo:new' ./inside "gfs tune -l -L demo:new UUID=$ID"
	# The page cache of a device does not show what another node writes.
	exec 3<dev/sdb
	atf_check -o ignore head -c 1M dev/sdb
	atf_check "$O/sbin/gfs" tune -L demo:newer disks/data
	atf_check -o match:"UUID: $ID" ./inside 'gfs info LABEL=demo:newer'
	exec 3<&-
	for tag in LABEL=demo:data LABEL= UUID=0; do
		atf_check -s exit:8 -e match:"no disk of this machine has $tag:" \
		    ./inside "fsck.gfs -n $tag"
	done
}
tools_cleanup() { detach disks; }

atf_test_case paths cleanup
paths_head() { needs losetup unshare findmnt; }
paths_body() {
	machine
	plug data sdb
	# A second name of one device is no copy.
	cp -a dev/sdb dev/sdz
	finds UUID=$ID /dev/sdb
	rm dev/sdz
	echo E:DM_MULTIPATH_DEVICE_PATH=1 >"run/udev/data/b$(number sdb)"
	atf_check -s exit:32 -e match:'start multipathd' ./inside "mount.gfs UUID=$ID mnt"
	rm run/udev/data/*
	plug data sdc1
	atf_check -s exit:32 -e match:"both /dev/sdb and /dev/sdc1 have UUID=$ID" \
	    ./inside "mount.gfs UUID=$ID mnt"
	plug data dm-0
	ln -s ../dm-0 dev/mapper/mpatha
	mkdir -p "sys/$(number sdb)/holders/dm-0" sys/sdc/holders/dm-0 sys/sdc/sdc1
	touch sys/sdc/sdc1/partition
	ln -s sdc/sdc1 "sys/$(number sdc1)"
	finds UUID=$ID /dev/mapper/mpatha
	finds LABEL=demo:data /dev/mapper/mpatha
}
paths_cleanup() { detach disks; }

# add_map HOLDERS NODE NAME UUID: HOLDERS is the folder of the device beneath.
add_map() {
	ln -s "../$2" "dev/mapper/$3"
	mkdir -p "$1/$2/dm"
	echo "$3" >"$1/$2/dm/name"
	echo "$4" >"$1/$2/dm/uuid"
}

atf_test_case named_path cleanup
named_path_head() { needs losetup unshare findmnt; }
named_path_body() {
	machine
	plug data sdb
	plug data dm-0
	ln -s sdb dev/by-id
	holders=sys/$(number sdb)/holders
	# Another kind of holder is no substitute.
	add_map "$holders" dm-0 mpatha LVM-1
	finds /dev/by-id /dev/by-id
	echo mpath-1 >"$holders/dm-0/dm/uuid"
	finds /dev/by-id /dev/mapper/mpatha
	atf_check -o match:/dev/mapper/mpatha ./inside 'fsck.gfs -n /dev/sdb'

	# The map comes later than udev's mark.
	echo E:DM_MULTIPATH_DEVICE_PATH=1 >"run/udev/data/b$(number sdb)"
	mv "$holders/dm-0" later
	(sleep 1 && mv later "$holders/dm-0") &
	finds /dev/by-id /dev/mapper/mpatha

	plug logs sdc2
	plug logs dm-3
	mkdir -p sys/sdc/sdc2
	echo 2 >sys/sdc/sdc2/partition
	ln -s sdc/sdc2 "sys/$(number sdc2)"
	add_map sys/sdc/holders/dm-1/holders dm-2 mpathb1 part1-mpath-2
	add_map sys/sdc/holders/dm-1/holders dm-3 mpathb2 part2-mpath-2
	finds /dev/sdc2 /dev/mapper/mpathb2
}
named_path_cleanup() { detach disks; }

atf_init_test_cases() {
	atf_add_test_case named_path
	atf_add_test_case tools
	atf_add_test_case paths
}
