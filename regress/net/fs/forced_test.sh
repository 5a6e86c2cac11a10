#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a volume is mounted again after an abort of its FUSE connection but not
# after an unmount, and that umount.gfs -f aborts only a mount that it has removed.

SRC=@SRC@
# shellcheck disable=SC2034
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"

begin() {
	named "forced-$1"
	print_conf 1 "data: {device: $D/volume, mount: /srv/data, auto: true, options: nopoll}" >first
	up "$LAB" -n 1 -f first --size 64
	mount_volume
	must alpha 'mkdir /srv/data/www /run/www'
}

# Sets pid to the server's.
mount_volume() {
	must alpha 'clustershell wait quorum && clustershell mount data && clustershell wait fs data'
	pid=$(cs alpha 'fs data' --json | jq '.data[0].pid')
}

await_exit() {
	soon alpha "! kill -0 $pid && ! clustershell --json fs | grep '\"pid\":$pid,'"
}

keep_busy() {
	must alpha 'cd /srv/data && setsid -f sleep 999 >/dev/null 2>&1'
}

# recovers LINE: the line aborts the connection.
recovers() {
	must alpha "$1"
	await_exit
	soon alpha 'touch /srv/data/www/file || clustershell health | grep FS_DEAD.*told'
	must alpha 'touch /srv/data/www/file'
	mount_volume
}

stays_unmounted() {
	await_exit
	reports alpha FS_UNMOUNTED
	must alpha '! findmnt -t fuse.gfs /srv/data'
	mount_volume
}

atf_test_case aborted cleanup
aborted_head() { needs 400 mkfs.gfs2 findmnt; }
aborted_body() {
	begin aborted
	recovers 'mount --bind /srv/data/www /run/www && umount -i -f -l /run/www'
	keep_busy
	recovers '! umount -c -i -f /srv/data'
	for flag in '' -l -f; do
		must alpha "umount -c -i $flag /srv/data"
		stays_unmounted
	done
}
aborted_cleanup() { cleanup; }

atf_test_case helper cleanup
helper_head() { needs 400 mkfs.gfs2 findmnt; }
helper_body() {
	begin helper
	keep_busy
	must alpha 'umount.gfs -f /srv/data 2>&1 | grep "target is busy"'
	must alpha 'touch /srv/data/www/file'
	must alpha 'mount --bind /srv/data/www /run/www && umount.gfs -f -l /run/www'
	must alpha "touch /srv/data/www/file && kill -0 $pid"
	# The server exits although a program still uses the mount.
	must alpha 'umount.gfs -f -l /srv/data'
	stays_unmounted
	must alpha 'umount.gfs -f /srv/data'
	stays_unmounted

	# The server is stopped, and resumes when the abort has released the caller.
	keep_busy
	must alpha "kill -STOP $pid
	    { stat -f /srv/data; kill -CONT $pid; } >/dev/null 2>&1 &
	    umount.gfs -f /srv/data"
	stays_unmounted
}
helper_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case aborted
	atf_add_test_case helper
}
