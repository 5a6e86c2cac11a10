#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests write errors on a real mount: a synchronous write reports success only
# for data on the disk, and calls after a failed write take effect.

SRC=@SRC@
O=@O@
MOUNT=@O@/sbin/mount.gfs
# shellcheck source=regress/lab/loops.sh
. "$SRC/regress/lab/loops.sh"
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"
require_host /dev/fuse /dev/loop-control
isolate_processes "$@"
isolate_case "$@"

case_head() {
	atf_set require.user root
	atf_set require.progs "mkfs.gfs2 losetup"
	atf_set timeout 60
}

# A volume of $1 on a loop device of its own, mounted at mnt.  The other
# arguments are a command that runs mount.gfs.
start() {
	truncate -s "$1" image
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 image
	losetup -f --show image >loop || atf_skip "there is no loop device"
	mkdir mnt
	shift
	atf_check "$@" "$MOUNT" "$(cat loop)" mnt
}

leave() {
	umount -l mnt 2>/dev/null
	detach image
}

atf_test_case refused cleanup
refused_head() { case_head; }
refused_body() {
	start 64M
	atf_check dd if=/dev/zero of=mnt/f bs=4096 count=1 oflag=dsync status=none
	atf_check blockdev --setro "$(cat loop)"
	atf_check -s not-exit:0 -e match:'error writing.*Input/output' \
	    dd if=/dev/zero of=mnt/f bs=4096 count=1 conv=notrunc oflag=dsync \
	    status=none
	# The mount has withdrawn, and later calls fail too.
	atf_check -s not-exit:0 -e match:'Input/output' sync mnt/f
}
refused_cleanup() { leave; }

atf_test_case truncated cleanup
truncated_head() { case_head; }
truncated_body() {
	start 64M
	for flag in append direct; do
		: >mnt/f
		dd if=/dev/zero of=mnt/fill bs=4096 status=none 2>/dev/null
		mkfifo go
		@O@/regress/rig/net/aio_write mnt/f 16777216 4096 1048576 <go >said &
		exec 9>go
		echo >&9
		until grep -q 'No space' said; do sleep 0.05; done
		# Another program writes to the file before that ftruncate(2).
		rm mnt/fill go
		atf_check dd if=/dev/zero of=mnt/f bs=1M count=3 oflag=$flag \
		    conv=notrunc status=none
		exec 9>&-
		wait
		atf_check -o inline:'1048576\n' stat -c %s mnt/f
	done
}
truncated_cleanup() { leave; }

# A late discard would erase the new volume.
atf_test_case mkfs_discard cleanup
mkfs_discard_head() { case_head; }
mkfs_discard_body() {
	array_up 64 && array all late discard || atf_fail "the array does not start"
	set -- "$O/sbin/mkfs.gfs" -Oq -p lock_nolock -J 8
	atf_check -s not-exit:0 -o ignore -e match:'may still reach the disk' \
	    "$@" "$dev"
	atf_check -o ignore "$@" -K "$dev"
}
mkfs_discard_cleanup() { array_down; }

# An old kernel gets PUNCH_HOLE, which never hides a failed command.
atf_test_case old_zeroing cleanup
old_zeroing_head() { case_head; }
old_zeroing_body() {
	start 64M setarch --uname-2.6
	atf_check dd if=/dev/urandom of=mnt/f bs=1M count=20 conv=fsync status=none
	before=$(du -m image | cut -f 1)
	atf_check fallocate -z -l 20M mnt/f
	atf_check sh -c 'dd if=mnt/f bs=1M iflag=direct status=none |
	    cmp -n 20M - /dev/zero'
	atf_check test "$(du -m image | cut -f 1)" -lt $((before - 15))
}
old_zeroing_cleanup() { leave; }

atf_init_test_cases() {
	atf_add_test_case mkfs_discard
	atf_add_test_case old_zeroing
	atf_add_test_case refused
	atf_add_test_case truncated
}
