#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests attributes on volumes made by other software, as gfs(5) describes
# them: the older format has no trusted.*, and wherever an ACL applies, one of
# an unknown version admits only the owner until it is removed.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

case_head() { needs setfattr getfattr setfacl setpriv; }

unsupported() {
	atf_check -s not-exit:0 -e match:'Operation not supported' "$@"
}

# no_chmod MODE FILE: chmod(1) of coreutils 9.7 hides EOPNOTSUPP; perl does not.
no_chmod() {
	unsupported ./as1233 perl -e "chmod(0$1, '$2') or die \$!"
}

atf_test_case older_format cleanup
older_format_head() { case_head; }
older_format_body() {
	[ -c /dev/fuse ] || atf_skip "there is no /dev/fuse"
	truncate -s 40M image
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 -o format=1801 image
	mkdir mnt
	atf_check "$O/sbin/mount.gfs" image mnt
	echo text >mnt/f
	atf_check setfattr -n user.a -v one mnt/f
	atf_check setfattr -n security.b -v two mnt/f
	atf_check setfacl -m u:1234:r mnt/f
	unsupported setfattr -n trusted.c -v three mnt/f
	unsupported getfattr -n trusted.c mnt/f
	unsupported setfattr -x trusted.c mnt/f
	stop
	atf_check "$O/sbin/mount.gfs" image mnt
	atf_check -o inline:'# file: mnt/f\nsecurity.b\nsystem.posix_acl_access\nuser.a\n\n' \
	    getfattr -m - mnt/f
	atf_check -o inline:one getfattr --only-values -n user.a mnt/f
	atf_check -o inline:two getfattr --only-values -n security.b mnt/f
	stop
	# Older kernels mount it only as long as its superblock says 1801.
	atf_check -o inline:' 00 00 07 09\n' od -A n -t x1 -j $((65536 + 24)) -N 4 image
}
older_format_cleanup() { leave "$PWD"; }

# The version is the first byte of the value, which follows the name.
other_version() {
	LC_ALL=C grep -abo "$1" image | cut -d : -f 1 >places
	[ -s places ] || atf_fail "the image has no $1"
	while read -r at; do
		printf '\3' | dd of=image bs=1 seek=$((at + ${#1})) conv=notrunc status=none
	done <places
}

by_the_mode() {
	atf_check -o inline:'text\n' ./as1234 cat mnt/others
	atf_check -s not-exit:0 -e match:denied ./as1235 sh -c 'echo more >>mnt/others'
	atf_check -s not-exit:0 -e match:denied ./as1235 cat mnt/nobody
}

atf_test_case other_version_of_lists cleanup
other_version_of_lists_head() { case_head; }
other_version_of_lists_body() {
	for id in 1233 1234 1235; do
		printf '#!/bin/sh\nexec setpriv --reuid=%s --regid=%s --clear-groups "$@"\n' \
		    $id $id >as$id
		chmod +x as$id
	done
	start 40M
	chmod 755 . mnt
	echo text >mnt/f
	chown 1233 mnt/f
	chmod 644 mnt/f
	mkdir mnt/d
	atf_check setfattr -n user.a -v one mnt/f
	# The mode alone would admit this user.
	atf_check setfacl -m u:1234:- mnt/f
	atf_check setfacl -m d:u:1234:- mnt/d
	atf_check -s not-exit:0 -e match:denied ./as1234 cat mnt/f
	# Linux ignores an ACL of any version if the group bits are zero.
	for f in others nobody; do
		echo text >mnt/$f
		chown 1233 mnt/$f
		atf_check setfacl -m u:1234:-,u:1235:rw mnt/$f
	done
	chmod 604 mnt/others
	chmod 600 mnt/nobody
	by_the_mode
	stop
	other_version posix_acl_access
	other_version posix_acl_default
	atf_check "$O/sbin/mount.gfs" image mnt

	by_the_mode
	no_chmod 644 mnt/others
	unsupported ./as1234 cat mnt/f
	unsupported ./as1235 cat mnt/f
	unsupported cat mnt/f
	atf_check ./as1233 sh -c 'echo more >>mnt/f'
	atf_check -o inline:'text\nmore\n' ./as1233 cat mnt/f
	atf_check -o inline:one ./as1233 getfattr --only-values -n user.a mnt/f
	# The mask would have to change with the mode.
	no_chmod 600 mnt/f
	atf_check -o inline:'644\n' stat -c %a mnt/f
	atf_check -s not-exit:0 -e match:'not permitted' \
	    ./as1234 setfattr -x system.posix_acl_access mnt/f
	atf_check setfattr -x system.posix_acl_access mnt/f
	atf_check -o inline:'text\nmore\n' ./as1234 cat mnt/f

	# No file is created without the ACL that it should inherit.
	unsupported touch mnt/d/f
	unsupported mkdir mnt/d/sub
	atf_check -o empty ls mnt/d
	atf_check setfattr -x system.posix_acl_default mnt/d
	atf_check touch mnt/d/f
	stop
}
other_version_of_lists_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case older_format
	atf_add_test_case other_version_of_lists
}
