#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the mount and health recognize a disk that is gone, silent,
# write-protected, or a single path of a multipath disk.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"

# start NAME NODES KEYS: the volume is on the mock array, and its entry has these keys.
start() {
	named "disk-$1"
	print_conf "$2" "data: {device: $D/volume, mount: /srv/data, $3}" >first
	up "$LAB" -n "$2" -f first --size 64 --array
	for node in $(lab nodes); do
		soon "$node" 'clustershell -c "wait quorum; mount data"'
	done
}

# The open device keeps 0 bytes, as after the kernel has removed a disk.
remove_disk() {
	atf_check python3 -c 'import fcntl, os, struct, sys
fd, info = os.open(sys.argv[1], os.O_RDWR), bytearray(232)
fcntl.ioctl(fd, 0x4C05, info)  # LOOP_GET_STATUS64
struct.pack_into("=Q", info, 24, 1 << 40)  # lo_offset
fcntl.ioctl(fd, 0x4C04, info)' "$(cat "$D/$1/disk")"
}

# loses_disk NAME LINE [OPTIONS]: beta runs the line without its disk, and must withdraw.
loses_disk() {
	start "$1" 2 'auto: true'
	must beta 'dd if=/dev/zero of=/srv/data/f bs=4k count=4 conv=fsync status=none'
	[ $# -lt 3 ] || must beta "clustershell umount data && mount.gfs -o $3 $D/volume /srv/data"
	remove_disk beta
	on beta "setsid -f sh -c '$2' >/dev/null 2>&1"
	reports beta 'FS_(REMOUNTED|WITHDRAWN).*the disk is gone'
	must beta '! clustershell health | grep "add space"'
	must alpha 'echo more >>/srv/data/f && sync /srv/data/f'
}

atf_test_case gone_write cleanup
gone_write_head() { needs 400 mkfs.gfs2 losetup python3; }
gone_write_body() { loses_disk write 'dd if=/dev/zero of=/srv/data/f bs=4k count=1 conv=notrunc'; }
gone_write_cleanup() { cleanup; }

atf_test_case gone_direct cleanup
gone_direct_head() { needs 400 mkfs.gfs2 losetup python3; }
gone_direct_body() {
	loses_disk direct 'dd if=/dev/zero of=/srv/data/f bs=4k count=1 conv=notrunc oflag=direct'
}
gone_direct_cleanup() { cleanup; }

atf_test_case gone_read cleanup
gone_read_head() { needs 400 mkfs.gfs2 losetup python3; }
gone_read_body() { loses_disk read 'dd if=/srv/data/f bs=4k iflag=direct' ro; }
gone_read_cleanup() { cleanup; }

atf_test_case protected cleanup
protected_head() { needs 400 mkfs.gfs2 losetup blockdev; }
protected_body() {
	start protected 1 'auto: true'
	must alpha 'clustershell umount data'
	atf_check blockdev --setro "$(cat "$D/loop")"
	must alpha 'clustershell mount data'
	atf_check blockdev --setrw "$(cat "$D/loop")"
	reports alpha 'FS_OPTIONS.*options: rw .*write-protected'
	must alpha "$(cs alpha health | sed -n 's/.*FS_OPTIONS.*next: //p')"
	must alpha 'touch /srv/data/file'
	reports_nothing alpha
}
protected_cleanup() {
	[ ! -f "$D/loop" ] || blockdev --setrw "$(cat "$D/loop")"
	cleanup
}

atf_test_case overridden cleanup
overridden_head() { needs 400 mkfs.gfs2 losetup; }
overridden_body() {
	start overridden 1 "options: 'ro,exec,noexec,noatime,commit=2,nodev'"
	reports_nothing alpha
	must alpha "clustershell umount data && mount.gfs $D/volume /srv/data \
	    -o ro,exec,noexec,noatime,commit=2,nodev -o rw,exec,relatime,commit=9"
	reports alpha 'FS_OPTIONS.*options: ro,noexec,noatime,commit=2; next'
}
overridden_cleanup() { cleanup; }

atf_test_case one_path cleanup
one_path_head() { needs 400 mkfs.gfs2 losetup; }
one_path_body() {
	start path 1 'auto: true'
	mark=/run/udev/data/b$(stat -Lc %Hr:%Lr "$D/volume")
	must alpha "clustershell umount data && mkdir -p /run/udev/data &&
	    echo E:DM_MULTIPATH_DEVICE_PATH=1 >$mark &&
	    mount.gfs $D/volume /srv/data 2>&1 | grep 'single path'"
	reports alpha 'FS_ONE_PATH.*/srv/data uses /dev/loop'
	must alpha "rm $mark"
	reports_nothing alpha
}
one_path_cleanup() { cleanup; }

# The node sees only the volume's disk, sdb, and an unrelated one, sda.
atf_test_case silent cleanup
silent_head() { needs 400 mkfs.gfs2 losetup; }
silent_body() {
	named disk-silent
	print_conf 1 "data: {device: 'LABEL=demo:data', mount: /srv/data}" >first
	up "$LAB" -n 1 -f first --size 64 --array --no-start
	array_up 16 || atf_fail "no array"
	must alpha "mkdir /run/dev && mount -t tmpfs dev /run/dev &&
	    cp -a /dev/null /dev/zero /dev/urandom /dev/fuse /run/dev &&
	    cp -a $(readlink "$ARRAY/disk") /run/dev/sda && cp -a $(cat "$D/loop") /run/dev/sdb &&
	    mount --move /run/dev /dev"
	array all stall any || atf_fail "no stall"
	atf_check "$L" boot alpha
	soon alpha 'clustershell wait quorum'
	on alpha 'clustershell mount data' &
	reports alpha 'FS_MISSING.*waiting for the disk /dev/sda'
	# The search for the tag names the disk, too, and can be interrupted.
	on alpha "setsid -f sh -c 'echo \$\$ >/run/pid; exec gfs info LABEL=demo:data' >/run/said 2>&1"
	soon alpha 'grep "waiting for the disk /dev/sda" /run/said'
	must alpha 'pkill -F /run/pid'
	soon alpha '! pgrep -F /run/pid'
	must alpha '! findmnt /srv/data'
	array all heal || atf_fail "no heal"
	soon alpha 'findmnt /srv/data'
	reports_nothing alpha
}
silent_cleanup() {
	[ ! -d "$ARRAY" ] || array all heal
	cleanup
	status=$?
	array_down
	return $status
}

atf_init_test_cases() {
	for name in gone_write gone_direct gone_read protected overridden one_path silent; do
		atf_add_test_case $name
	done
}
