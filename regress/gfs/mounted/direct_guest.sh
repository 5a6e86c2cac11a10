# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The guest's part of direct_test:mapper.  Mounts a volume through multipath,
# and then through a target that delays each write by five seconds.

cp "$MNT/mount.gfs" "$MNT/direct.py" /run
cd /run || exit
mkdir mnt
for module in fs/fuse/fuse drivers/block/loop drivers/md/dm-mod \
    drivers/md/dm-delay drivers/md/dm-multipath drivers/md/dm-round-robin; do
	insmod "/usr/lib/uml/modules/$(uname -r)/kernel/$module.ko" 2>/dev/null || :
done
truncate -s 32M disk
loop=$(losetup -f --show disk)
mkfs.gfs2 -K -O -q -p lock_nolock -j 1 -J 8 "$loop" >/dev/null

# map TARGET...
map() {
	dmsetup --noudevsync create volume --table "0 65536 $*"
	./mount.gfs -o noatime,commit=3600 /dev/dm-0 mnt 2>/dev/null
}

delayed() {
	dmsetup status volume | cut -d ' ' -f 5
}

unmap() {
	umount -i mnt
	until dmsetup --noudevsync remove volume 2>/dev/null; do sleep 0.1; done
}

map multipath 0 0 1 1 round-robin 0 1 1 "$loop" 1
python3 direct.py counts mnt/f /sys/block/dm-0
python3 direct.py kinds mnt
dd if=/dev/zero of=mnt/f bs=1M count=1 conv=fsync status=none
unmap
echo multipath

map delay "$loop" 0 0 "$loop" 0 5000 "$loop" 0 0
server=$(grep -l '\[aio\]' /proc/[0-9]*/maps | cut -d / -f 3 | sort -n | head -n 1)
python3 direct.py async mnt/f 100 2>/dev/null &
until [ "$(delayed)" -ge 100 ]; do
	kill -0 $! || exit
	sleep 0.05
done
kill -s KILL "$server"
while [ -e "/proc/$server" ]; do sleep 0.05; done
echo "in flight after the exit: $(delayed)"
