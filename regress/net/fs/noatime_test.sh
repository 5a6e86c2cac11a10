#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that no way of reading with O_NOATIME changes an access time, and that
# each one does without the flag.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

# read_all PROTOCOL: each step has a new mount, and so starts with empty caches.
read_all() {
	up "noatime-$1" -n 1 --size 64 --own-mkfs --detect wan
	quorate
	for step in make read check; do
		atf_check -e ignore "$L" sh alpha -- "$O/sbin/mount.gfs" \
		    -o "strictatime,lockproto=$1" "$(cat "$D/loop")" /srv/data
		atf_check "$L" sh alpha -- python3 "$SRC/regress/rig/net/noatime.py" $step /srv/data
		lab umount alpha || atf_fail "alpha cannot unmount"
	done
}

atf_test_case shared cleanup
shared_head() { needs 300 losetup python3; }
shared_body() { read_all lock_dlm; }
shared_cleanup() { cleanup; }

atf_test_case alone cleanup
alone_head() { needs 300 losetup python3; }
alone_body() { read_all lock_nolock; }
alone_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case shared
	atf_add_test_case alone
}
