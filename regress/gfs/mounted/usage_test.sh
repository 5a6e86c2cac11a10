#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests that the kernel's gfs2 (user-mode Linux) and mount.gfs continue each
# other's quota accounting, without an option.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

# used u|g ID: the blocks in the on-disk quota record.
used() {
	record=$(($2 * 2))
	[ "$1" = u ] || record=$((record + 1))
	at=$((record * 88 + 16))
	block=$(gfs2_edit -p quota "$PWD/image" | sed -n "s|^[0-9]*: $(printf 0x%x $((at / 4096))) => 0x[0-9a-f]* / \([0-9]*\) .*|\1|p")
	[ "$block" ] || atf_fail "$1 $2 has no record"
	dd if=image bs=1 skip=$((block * 4096 + at % 4096)) count=8 status=none |
	    od -An -t u8 --endian=big | tr -d ' '
}

# has u|g ID BLOCKS
has() {
	got=$(used "$1" "$2") || exit
	[ "$got" = "$3" ] || atf_fail "$1 $2 has $got blocks, not $3"
}

atf_test_case account cleanup
account_head() { needs gfs2_edit setpriv; }
account_body() {
	start
	stop
	atf_check "$O/sbin/mount.gfs" -o quota=account image mnt
	head -c 400000 /dev/zero >mnt/f
	chown 1234:4321 mnt/f
	stop
	has u 1234 99
	has g 4321 99
	# Once begun, accounting continues unless quota=off is given.
	atf_check "$O/sbin/mount.gfs" image mnt
	chown 1235 mnt/f
	truncate -s 0 mnt/f
	stop
	has u 1234 0
	has u 1235 1
	has g 4321 1
	atf_check "$O/sbin/mount.gfs" -o quota=off image mnt
	rm mnt/f
	stop
	has u 1235 1
}
account_cleanup() { leave "$PWD"; }

atf_test_case with_the_kernel cleanup
with_the_kernel_head() { needs gfs2_edit; }
with_the_kernel_body() {
	uml=$SRC/regress/interop/kernel-gfs2
	command -v linux.uml >/dev/null || atf_skip "linux.uml is not installed"
	start
	chmod 777 mnt
	stop
	# The kernel counts only with quota=on, and not root's writes.
	# mount.gfs picks up the changes that the kernel has not synced at its
	# unmount.
	user='setpriv --reuid=1234 --regid=4321 --clear-groups'
	atf_check -o ignore -e ignore "$uml" image \
	    "mount -o remount,quota=on \$MNT && head -c 400000 /dev/zero >/tmp/z && cd \$MNT && $user cp /tmp/z f && $user cp f g"
	atf_check "$O/sbin/mount.gfs" image mnt
	rm mnt/g
	head -c 400000 /dev/zero >>mnt/f
	stop
	has u 1234 197
	has g 4321 197
}
with_the_kernel_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case account
	atf_add_test_case with_the_kernel
}
