#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves "Disk errors" of gfs(5) on real mounts, local and shared, and that
# `health' reports them.  regress/gfs/disk_policy_test.c has the whole table.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"

V=/srv/data
PUT='dd if=/dev/urandom bs=4k count=1 status=none'

tell() {
	array all "$@" || atf_fail "the array refuses: $*"
}

# reports NODE CODE PATTERN
reports() { await_text "$1" health " $2 .*$3"; }

two() {
	up "$1" -n 2 --detect wan --array --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
}

atf_test_case shared cleanup
shared_head() { needs 200 mkfs.gfs2 losetup; }
shared_body() {
	two disk-shared
	inode=$(on beta "cd $V && : >bad && : >good && stat -c %i bad")
	atf_check "$L" array alpha bad block="$inode"
	atf_check -s exit:1 -o match:' good$' -e match:'bad.*Input/output' \
	    "$L" sh alpha -- ls -l $V
	reports alpha FS_READ_ERROR "disk /dev/.*/bad: block $inode: medium error \([0-9]* req"

	on alpha "fallocate -l 8M $V/image && sync $V/image" || atf_fail "no image"
	atf_check "$L" array all full
	atf_check -s exit:1 -e match:'No space' \
	    "$L" sh alpha -- sh -c "$PUT of=$V/image seek=1000 oflag=direct conv=notrunc"
	reports alpha FS_WRITE_ERROR '/image: the array has no space \(1 request\)'
	on alpha "$PUT of=$V/image seek=1000 conv=notrunc,fsync" &
	writer=$!
	reports alpha FS_WRITES_HELD 'the array has no space.*add space'
	atf_check "$L" array all heal
	wait $writer || atf_fail "the held write fails"
	atf_check -o inline:"$(on alpha "cksum $V/*")\n" "$L" sh beta -- sh -c "cksum $V/*"
}
shared_cleanup() { cleanup; }

# beta makes no call on the volume.
atf_test_case space cleanup
space_head() { needs 200 mkfs.gfs2 losetup; }
space_body() {
	two disk-space
	free=$(on alpha "stat -f -c %f $V")
	on alpha "fallocate -l $((free * 4096 * 95 / 100)) $V/big" || atf_fail "no file"
	reports beta FS_NEARLY_FULL $V
	atf_check -s exit:1 -e match:'No space' "$L" sh alpha -- dd if=/dev/zero of=$V/rest bs=64k
	reports beta FS_FULL $V
}
space_cleanup() { cleanup; }

# A local volume with the synced file mnt/f, a copy of data.
alone() {
	array_up 64 || atf_fail "the array does not start"
	atf_check "$O/sbin/mkfs.gfs" -Oq -p lock_nolock -J 8 "$dev"
	hold=$(stat -c %Hr:%Lr "$dev")
	mkdir mnt
	seq 300000 | head -c 1M >data
	mount_it
	atf_check dd if=data of=mnt/f bs=1M conv=fsync status=none
}

mount_it() {
	atf_check "$O/sbin/mount.gfs" -o noatime "$dev" mnt
	read -r _ _ worker _ <"/run/mount.gfs/$hold"
}

# ended CAUSE: an enum hold_end.
ended() {
	eventually 50 test ! -e "/run/mount.gfs/$hold" || atf_fail "the mount stays"
	if [ "$1" = 0 ]; then
		atf_check test ! -e "/run/mount.gfs/.$hold"
	else
		atf_check -o match:" $worker .* $1\$" head -n 1 "/run/mount.gfs/.$hold"
	fi
}

leave() {
	array all heal 2>/dev/null
	umount -l mnt 2>/dev/null
	array_down
}

atf_test_case causes cleanup
causes_head() { needs 120 losetup; }
causes_body() {
	alone
	kill -KILL "$worker"
	ended 1
	for pair in EIO:3 EBADE:5; do
		mount_it
		tell fail write "${pair%:*}"
		atf_check -s exit:1 -e ignore -x "$PUT of=mnt/g conv=fsync"
		tell heal
		kill "$worker"
		ended "${pair#*:}"
	done
	mount_it
	kill "$worker"
	ended 0
}
causes_cleanup() { leave; }

# The kernel must not take a failed read-ahead for the end of the file.
atf_test_case bad_data cleanup
bad_data_head() { needs 120 losetup; }
bad_data_body() {
	alone
	inode=$(stat -c %i mnt/f)
	atf_check "$O/sbin/umount.gfs" mnt
	mount_it
	tell bad block=$((inode + 101))
	atf_check -s exit:1 -o save:got -e match:'Input/output' dd if=mnt/f bs=4k
	atf_check cmp -n 400K data got
	atf_check cmp -i 404K data mnt/f
	tell bad block="$inode"
	atf_check -s exit:1 -e match:'cannot be read' "$O/sbin/gfs" scrub mnt
	tell heal
	atf_check cmp data mnt/f
}
bad_data_cleanup() { leave; }

# Only a mount that serves waits for the array.
atf_test_case dirty cleanup
dirty_head() { needs 120 losetup; }
dirty_body() {
	alone
	kill -KILL "$worker"
	ended 1
	for error in ENOSPC EREMOTEIO; do
		tell fail write $error
		atf_check -s exit:32 -e match:'the array .*add space' -e not-match:fsck \
		    "$O/sbin/mount.gfs" "$dev" mnt
		atf_check -e match:'the array' "$O/sbin/mount.gfs" -o ro "$dev" mnt
		atf_check cmp data mnt/f
		atf_check "$O/sbin/umount.gfs" mnt
		atf_check -s exit:8 -o ignore -e ignore "$O/sbin/fsck.gfs" -y "$dev"
		atf_check -s not-exit:0 -o ignore -e not-empty \
		    "$O/sbin/mkfs.gfs" -KOq -p lock_nolock -J 8 "$dev"
		tell heal
	done
	mount_it
	atf_check cmp data mnt/f
}
dirty_cleanup() { leave; }

atf_test_case unmount cleanup
unmount_head() { needs 120 losetup; }
unmount_body() {
	alone
	tell full
	atf_check cp data mnt/g
	atf_check -s not-exit:0 -e match:journal "$O/sbin/umount.gfs" -f mnt
	tell heal
	mount_it
	atf_check cmp data mnt/f
}
unmount_cleanup() { leave; }

atf_test_case multipath cleanup
multipath_head() { needs 300 linux.uml dmsetup losetup; }
multipath_body() {
	truncate -s 50M image
	mkdir mnt
	atf_check "$O/sbin/mkfs.gfs" -Oq -p lock_nolock -J 8 image
	atf_check "$O/sbin/mount.gfs" image mnt
	cp "$O/sbin/mount.gfs" "$O/sbin/mkfs.gfs" "$SRC/regress/net/fs/disk_errors_guest.sh" mnt
	atf_check "$O/sbin/umount.gfs" mnt
	# shellcheck disable=SC2016 # for the shell there
	atf_check -o match:'^fail: .*dm-0 lacks queue_if_no_path' -o match:'^queue: $' \
	    "$SRC/regress/interop/kernel-gfs2" image 'sh -e $MNT/disk_errors_guest.sh'
}
multipath_cleanup() { leave; }

atf_init_test_cases() {
	for name in shared space causes bad_data dirty unmount multipath; do
		atf_add_test_case $name
	done
}
