#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the tools overwrite nothing that is not theirs: the new contents
# of a reused disk, or whatever has the name that is given for the undo file.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

make_volume() {
	rm -f image
	truncate -s 40M image
	atf_check "$O/sbin/mkfs.gfs" --socket no-daemon -q -p lock_nolock -J 8 image
}

# Zeroes the first resource group's header.
damage() {
	atf_check dd if=/dev/zero of=image bs=4096 seek=17 count=1 conv=notrunc status=none
}

# refuses TEXT OPTION...
refuses() {
	text=$1
	shift
	before=$(cksum <image)
	atf_check -s exit:8 -e "match:$text" "$O/sbin/fsck.gfs" --socket no-daemon "$@" image
	atf_check_equal "$before" "$(cksum <image)"
}

repairs() {
	atf_check -s exit:1 -o match:repaired "$O/sbin/fsck.gfs" --socket no-daemon -y "$@" image
}

partition() {
	printf 'label: %s\nstart=2048\n' "$1" >table
	atf_check -o ignore -e ignore sfdisk -q --wipe never image <table
}

atf_test_case reused_disk cleanup
reused_disk_head() { atf_set require.progs "sfdisk mkswap wipefs"; }
reused_disk_body() {
	mkdir mnt
	for label in gpt dos; do
		make_volume
		partition $label
		atf_check -s exit:32 -e match:"partition table .$label" \
		    "$O/sbin/mount.gfs" -f image mnt
		atf_check -s exit:255 -e match:"holds a partition table .$label" \
		    "$O/sbin/mkfs.gfs" --socket no-daemon -p lock_nolock -J 8 image </dev/null
		damage
		for mode in -y -n -pf; do
			refuses "partition table .$label" $mode --lose --no-undo
		done
	done
	# The remedy of the message.
	atf_check -o ignore wipefs --force --offset 0x1fe image
	repairs --no-undo

	make_volume
	truncate -s 1M swap
	atf_check -o ignore -e ignore mkswap swap
	atf_check dd if=swap of=image bs=64k count=1 conv=notrunc status=none
	damage
	refuses 'holds swap' -y --no-undo
}
reused_disk_cleanup() { leave .; }

# mkfs.gfs2 erases only the start of a disk, and leaves the backup of its GPT.
atf_test_case earlier_table
earlier_table_head() { atf_set require.progs "sfdisk wipefs"; }
earlier_table_body() {
	make_volume
	partition gpt
	atf_check dd if=/dev/zero of=image bs=64k count=1 conv=notrunc status=none
	atf_check -o match:gpt -o match:gfs2 wipefs image
	damage
	repairs --no-undo
	atf_check "$O/sbin/mkfs.gfs" --socket no-daemon -Oq -p lock_nolock -J 8 image
	atf_check -o inline:'gfs2\n' wipefs --noheadings -O TYPE image
}

atf_test_case undo_path
undo_path_body() {
	make_volume
	damage
	mkdir things things/folder
	mkfifo things/fifo
	echo text >things/file
	ln -s file things/link
	ln -s nowhere things/dangling
	: >things/second
	echo text >things/second.old
	[ "$(id -u)" != 0 ] || mknod things/null c 1 3
	ls -li things >listed
	for thing in things/* things/folder/ image; do
		refuses "$thing(.old)? exists and is not an undo file" -y --undo-file "$thing"
	done
	atf_check -o file:listed ls -li things

	# An empty file, an undo file, and then one of each with the suffix.
	: >undo
	for round in 1 2 3; do
		damage
		repairs --undo-file undo
	done
	atf_check -o inline:'fsck.gfs undo 1\n' head -n 1 undo.old
}

atf_init_test_cases() {
	atf_add_test_case reused_disk
	atf_add_test_case earlier_table
	atf_add_test_case undo_path
}
