#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests the program fsck.gfs: its options, exit codes and refusals.  The repairs
# themselves are in repair_test.c and repair_blocks_test.c.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

# No test may ask this machine's own clusterd, or write to its directory.
FSCK="$O/sbin/fsck.gfs --socket no-daemon --undo-file undo"

# says STATUS TEXT OPTION...
says() {
	status=$1 text=$2
	shift 2
	[ "$status" -eq 8 ] || [ "$status" -eq 16 ] && where=-e || where=-o
	[ $where = -e ] && other=-o || other=-e
	# shellcheck disable=SC2086
	atf_check -s "exit:$status" $where "match:$text" $other ignore \
	    $FSCK "$@" image </dev/null
}

zero() {
	atf_check dd if=/dev/zero of=image bs=4096 seek="$1" count=1 conv=notrunc status=none
}

unchanged() {
	atf_check cmp image before
}

# The inode of the file "dir/lost" is destroyed.
damaged() {
	start 40M
	mkdir mnt/dir
	echo kept >mnt/dir/kept
	echo lost >mnt/dir/lost
	inode=$(stat -c %i mnt/dir/lost)
	says 8 'mounted|in use' -y
	stop
	says 0 'no damage' -n
	zero "$inode"
	cp image before
}

atf_test_case repair cleanup
repair_head() { needs; }
repair_body() {
	damaged
	atf_check "$O/sbin/mount.gfs" -o ro image mnt
	atf_check -s exit:1 -e match:'needs cleaning' cat mnt/dir/lost
	atf_check umount -i mnt
	wait_free
	says 4 '^/dir/lost: its inode is destroyed' -n
	says 4 'fsck.gfs -y --lose makes the repairs'
	says 4 'loses 1 of 15 inodes' -y
	says 0 'all journals are clean' -p
	says 4 'nothing was changed' -p -f --lose
	says 8 'cannot save the undo file' -y --lose --undo-file missing/undo
	says 16 'only one of' -n -y
	# shellcheck disable=SC2086
	atf_check -s exit:4 -o ignore -e match:'sweep 1 \[=+\] 100%' $FSCK -n -C image
	unchanged

	says 1 'repaired' -y --lose
	atf_check -o inline:'600\n' stat -c %a undo
	says 0 'can be undone' --undo -n
	says 0 'is undone' --undo
	unchanged

	# The last write of a repair turns fsck_ back into lock_.
	says 1 'repaired' -y --lose
	printf fsck_ | dd of=image bs=1 seek=65632 conv=notrunc status=none
	atf_check -s not-exit:0 -e match:fsck.gfs "$O/sbin/mount.gfs" image mnt
	says 4 'checking the state before it' -n
	says 4 'nothing was changed' -p
	atf_check -s not-exit:0 -e match:fsck.gfs "$O/sbin/mount.gfs" image mnt
	says 1 'state before it' -y --lose
	atf_check test -s undo.old
	check_clean
	atf_check "$O/sbin/mount.gfs" image mnt
	atf_check -o inline:'kept\n' ls mnt/dir
	stop
	says 8 'has changed since' --undo
	truncate -s -1 undo
	says 8 'cannot undo' --undo

	# Without an undo file, too, the volume must end up mountable.
	atf_check -o match:'quota file is written' \
	    "$O/sbin/fsck.gfs" --socket no-daemon -y --no-undo --quota image
	atf_check "$O/sbin/mount.gfs" image mnt
	echo synced >mnt/dir/new
	atf_check sync mnt/dir/new
	cp image dirty
	stop
	mv dirty image
	cp undo before
	says 0 'journals are replayed' -y
	atf_check cmp undo before
	check_clean
	atf_check "$O/sbin/mount.gfs" -o ro image mnt
	atf_check -o inline:'synced\n' cat mnt/dir/new
	stop
}
repair_cleanup() { leave .; }

atf_test_case superblock
superblock_head() { atf_set require.progs mkswap; }
superblock_body() {
	truncate -s 40M image
	says 8 'not a GFS2 volume' -n --table none
	atf_check "$O/sbin/mkfs.gfs" --socket no-daemon --alone -q -t demo:data -j 1 -J 8 image
	says 0 'shared volume' -p -f
	says 8 'add --alone' -y
	# Also without the address of its root.
	dd if=/dev/zero of=image bs=1 seek=65624 count=8 conv=notrunc status=none
	says 0 'shared volume' -p -f
	zero 16
	cp image before
	says 8 'give its lock table' -y --alone
	says 16 'CLUSTER:NAME' -y --table data
	says 8 'add --alone' -y --table demo:data
	says 8 'add --alone' -y --table none
	unchanged
	says 1 'superblock: wrong magic' -y --table demo:data --alone
	atf_check -o match:demo:data "$O/sbin/gfs" info image

	# The next run needs no table after an interruption.
	printf fsck_ | dd of=image bs=1 seek=65632 conv=notrunc status=none
	says 1 'state before it' -y --alone
	atf_check -o match:demo:data "$O/sbin/gfs" info image
	says 0 'is undone' --undo --alone
	unchanged

	atf_check -o ignore -e ignore mkswap image
	says 8 'it holds swap' -y --table none --alone
}

# A shared volume, as an interrupted tool leaves it.
marked() {
	truncate -s 40M image
	atf_check "$O/sbin/mkfs.gfs" --socket no-daemon --alone -q -t demo:data -j 1 -J 8 image
	printf fsck_ | dd of=image bs=1 seek=65632 conv=notrunc status=none
}

# A count that was asked for is stored, or the command fails.
atf_test_case recount
recount_body() {
	truncate -s 40M image
	atf_check "$O/sbin/mkfs.gfs" --socket no-daemon -q -p lock_nolock -J 8 image
	cp image before
	says 8 'nothing was written.*add -y' --quota
	says 0 'nothing was written' -n --quota
	unchanged
	says 0 'quota file is written' -y --quota
	atf_check -o ignore -e ignore "$O/sbin/mkfs.gfs" --socket no-daemon --alone -O -q \
	    -t demo:data -j 1 -J 8 image
	says 8 'nothing was counted' -p --quota
}

# One sector of a large file's pointers is zeroed.
atf_test_case lost_bytes cleanup
lost_bytes_head() { needs; }
lost_bytes_body() {
	start 40M
	atf_check dd if=/dev/zero of=mnt/large bs=4096 count=200 status=none
	inode=$(stat -c %i mnt/large)
	stop
	atf_check dd if=/dev/zero of=image bs=512 seek=$((inode * 8 + 1)) count=1 conv=notrunc \
	    status=none
	cp image before
	says 4 '^/large: the repair loses up to 262144 of its 819200 bytes' -p -f --lose
	says 4 'fsck.gfs -y --lose makes the repairs' -y
	unchanged
	says 1 'loses up to 262144 bytes of files' -y --lose
	check_clean
}
lost_bytes_cleanup() { leave .; }

atf_test_case lost_journal
lost_journal_body() {
	truncate -s 40M image
	atf_check "$O/sbin/mkfs.gfs" --socket no-daemon -q -p lock_nolock -J 8 image
	zero 18
	cp image before
	says 4 'loses a journal' -p --lose
	unchanged
}

atf_test_case marked_boot
marked_boot_body() {
	marked
	says 0 'a tool is running or was interrupted' -p -q
}

atf_test_case marked_undo
marked_undo_body() {
	marked
	cp image before
	says 1 'allow them' -y --alone
	says 0 'can be undone' --undo -n
	says 4 'mounts stay blocked' --undo --alone
	unchanged
}

atf_test_case marked_rootless
marked_rootless_body() {
	marked
	dd if=/dev/zero of=image bs=1 seek=65624 count=8 conv=notrunc status=none
	says 1 'does not lead to the root' -y --alone
	says 0 'no damage' -n
}

atf_init_test_cases() {
	atf_add_test_case repair
	atf_add_test_case superblock
	atf_add_test_case recount
	atf_add_test_case lost_bytes
	atf_add_test_case lost_journal
	atf_add_test_case marked_boot
	atf_add_test_case marked_undo
	atf_add_test_case marked_rootless
}
