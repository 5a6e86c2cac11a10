#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a copy of a frozen disk gets nothing old from the page cache, on
# any node.  Each node has its own loop device, and so its own cache.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/lab/loops.sh
. "$SRC/regress/lab/loops.sh"

ON_SECONDS=100

is_frozen() {
	cs "$1" health --json | jq -en 'inputs | any(.data[]; .code == "FS_FROZEN")'
}

atf_test_case page_cache cleanup
page_cache_head() { needs 300 mkfs.gfs2 losetup; }
page_cache_body() {
	truncate -s 64M disk
	paths=$(for _ in 1 2 3; do losetup -f --show disk; done | xargs)
	up fz-copy -n 3 --detect wan --disk "$paths"
	quorate
	for n in alpha gamma; do
		lab mount "$n" || atf_fail "$n cannot mount"
	done
	# A read-only mount needs no lock from gamma to freeze.
	on beta "$O/sbin/mount.gfs -o ro $(cat "$D/loop") /srv/data" ||
	    atf_fail "beta cannot mount"
	on alpha 'mkdir /srv/data/dir' || atf_fail "no directory"
	for round in 1 2; do
		# gamma writes last, after beta has frozen and has read the disk.
		on gamma "head -c 100000 /dev/urandom >/srv/data/dir/$round &&
		    pkill -STOP -x mount.gfs" || atf_fail "gamma cannot write"
		on alpha "$O/sbin/gfs freeze -t 100 /srv/data" &
		freezer=$!
		eventually 60 is_frozen beta || atf_fail "beta does not freeze"
		for path in $paths; do
			atf_check dd if="$path" of=/dev/null bs=1M status=none
		done
		on gamma 'pkill -CONT -x mount.gfs'
		wait "$freezer" || atf_fail "the freeze has failed"
		for path in $paths; do
			atf_check cmp disk "$path"
		done
		on alpha "$O/sbin/gfs thaw /srv/data" || atf_fail "the thaw has failed"
		eventually 60 eval '! is_frozen beta' || atf_fail "beta does not thaw"
	done
}
page_cache_cleanup() {
	cleanup
	found=$?
	detach disk || :
	return "$found"
}

atf_init_test_cases() {
	atf_add_test_case page_cache
}
