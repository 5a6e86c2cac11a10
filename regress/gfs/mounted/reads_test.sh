#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests that a mount reads single blocks of a device without its helper threads
# (libgfs/env/aio_queue.c), and those of a plain file with them.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

FILES=300

# helpers_read DEVICE: mounts, reads all files, and sets n to the number of
# reads by helper threads.
helpers_read() {
	atf_check "$O/sbin/mount.gfs" "$1" mnt
	pid=$(find /proc/[0-9]*/fd -lname "$1" 2>/dev/null | cut -d / -f 3 | sort -nu | while read -r p; do
		[ "$(find "/proc/$p/task" -mindepth 1 -maxdepth 1 | wc -l)" = 1 ] || echo "$p"
	done)
	[ -e "/proc/$pid/io" ] || atf_skip "the kernel does not count reads"
	before=$(calls "$pid")
	atf_check -o inline:"$(seq $FILES)\n" sh -c "cd mnt && cat \$(seq $FILES)"
	n=$(($(calls "$pid") - before))
	atf_check umount -i mnt
}

calls() {
	for task in "/proc/$1"/task/*; do
		[ "${task##*/}" = "$1" ] || cat "$task/io"
	done | awk '$1 == "syscr:" { n += $2 } END { print n }'
}

fill() {
	start 100M
	for i in $(seq $FILES); do
		echo "$i" >"mnt/$i"
	done
	stop
}

atf_test_case device cleanup
device_head() { needs losetup; }
device_body() {
	[ -e /proc/sys/fs/aio-max-nr ] || atf_skip "the kernel has no io_submit"
	fill
	losetup -f --show image >loop || atf_skip "there is no loop device"
	helpers_read "$(cat loop)"
	[ "$n" -lt $((FILES / 10)) ] || atf_fail "the helpers have read $n times"
}
device_cleanup() {
	leave "$PWD"
	detach image
}

atf_test_case file cleanup
file_head() { needs; }
file_body() {
	fill
	helpers_read "$PWD/image"
	[ "$n" -ge $FILES ] || atf_fail "the helpers have read $n times"
}
file_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case device
	atf_add_test_case file
}
