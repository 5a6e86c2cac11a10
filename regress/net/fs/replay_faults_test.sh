#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real programs that a disk which refuses the writes of a replay ends
# no other mount, and that fsck.gfs then leaves the volume readable.
# regress/gfs/replay_cut_test.c and journal_sector_test.c try every place.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"

V=/srv/data

atf_test_case unwritable cleanup
unwritable_head() { needs 200 mkfs.gfs2 losetup; }
unwritable_body() {
	up replay-write -n 2 --detect wan --array --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	inode=$(on alpha "echo one >$V/f && sync $V/f && stat -c %i $V/f")
	atf_check "$L" array all fail write ENODATA block="$inode"
	on alpha "echo two >$V/g && chmod 600 $V/f && sync $V/g $V/f; umount $V" || :
	await_text beta health "FS_WRITE_ERROR .*journal 0.* block $inode,"
	atf_check "$L" array all heal
	atf_check -o inline:'one\ntwo\n' "$L" sh beta -- cat $V/f $V/g
}
unwritable_cleanup() { cleanup; }

atf_test_case full cleanup
full_head() { needs 120 losetup; }
full_body() {
	array_up 64 || atf_fail "the array does not start"
	# shellcheck disable=SC2154 # from array_up
	disk=$dev
	atf_check "$O/sbin/mkfs.gfs" -Oq -p lock_nolock -J 8 "$disk"
	hold=/run/mount.gfs/$(stat -c %Hr:%Lr "$disk")
	mkdir mnt
	atf_check "$O/sbin/mount.gfs" "$disk" mnt
	atf_check -x 'mkdir mnt/d && echo one >mnt/d/f && sync mnt/d/f'
	read -r _ _ worker _ <"$hold"
	kill -KILL "$worker"
	eventually 50 test ! -e "$hold" || atf_fail "the mount stays"
	atf_check umount -l mnt
	array all full || atf_fail "the array refuses the fault"
	atf_check -s exit:8 -o ignore -e match:'No space.*mount -o ro' \
	    "$O/sbin/fsck.gfs" -y --undo-file undo "$disk"
	atf_check -e ignore "$O/sbin/mount.gfs" -o ro "$disk" mnt
	atf_check -o inline:'one\n' cat mnt/d/f
	atf_check "$O/sbin/umount.gfs" mnt
}
full_cleanup() {
	umount -l mnt 2>/dev/null
	array_down
}

atf_test_case header cleanup
header_head() { needs 120 losetup; }
header_body() {
	array_up 64 || atf_fail "the array does not start"
	disk=$dev
	atf_check "$O/sbin/mkfs.gfs" -Oq -p lock_nolock -J 8 "$disk"
	hold=/run/mount.gfs/$(stat -c %Hr:%Lr "$disk")
	mkdir mnt
	atf_check "$O/sbin/mount.gfs" "$disk" mnt
	atf_check -x 'echo one >mnt/f && sync mnt/f'
	read -r _ _ worker _ <"$hold"
	kill -KILL "$worker"
	eventually 50 test ! -e "$hold" || atf_fail "the mount stays"
	atf_check umount -l mnt
	array all fail write ENODATA block=26-2000 ||
	    atf_fail "the array refuses the fault"
	atf_check -s not-exit:0 -e match:'block .*fsck.gfs -y --lose' \
	    "$O/sbin/mount.gfs" "$disk" mnt
	atf_check -s exit:8 -o ignore -e match:'block .*-y --lose' \
	    "$O/sbin/fsck.gfs" -y --undo-file undo "$disk"
	atf_check -s exit:1 -o match:'journal0: block .* unwritable' -e ignore \
	    "$O/sbin/fsck.gfs" -y --lose --undo-file undo "$disk"
	atf_check "$O/sbin/mount.gfs" "$disk" mnt
	atf_check -o inline:'one\n' cat mnt/f
	atf_check "$O/sbin/umount.gfs" mnt
}
header_cleanup() { full_cleanup; }

atf_init_test_cases() {
	atf_add_test_case unwritable
	atf_add_test_case full
	atf_add_test_case header
}
