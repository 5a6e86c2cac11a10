# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Helpers for shell tests that mount a single-node volume: "image", on "mnt".
# The caller sets SRC and O.

# shellcheck source=regress/lab/loops.sh
. "$SRC/regress/lab/loops.sh"
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
require_host /dev/fuse /dev/loop-control
isolate_processes "$@"
isolate_case "$@"

# needs PROGRAM...
needs() {
	atf_set require.user root
	atf_set require.progs "mkfs.gfs2 fsck.gfs2 $*"
	atf_set timeout 300
}

# start [SIZE [OPTIONS]]
start() {
	truncate -s "${1:-100M}" image
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 image
	mkdir -p mnt
	atf_check "$O/sbin/mount.gfs" -o "${2:-defaults}" image mnt
}

check_clean() {
	fsck.gfs2 -n image >fsck.out 2>&1 || atf_fail "$(cat fsck.out)"
}

# The processes that have the image open.
holders() {
	find /proc/[0-9]*/fd -lname "$PWD/image" 2>/dev/null | cut -d / -f 3 | sort -nu
}

# A mount closes its lock file after the image; the tools refuse until then.
in_use() {
	lockfile=/run/mount.gfs/$(stat -c %Hd:%Ld-%i image)
	find /proc/[0-9]*/fd -lname "$PWD/image" -o -lname "$lockfile" 2>/dev/null | grep -q .
}

wait_free() {
	i=0
	while in_use; do
		i=$((i + 1))
		[ $i -lt 600 ] || atf_fail "mount.gfs does not end"
		sleep 0.05
	done
}

# umount(2) returns before the mount's process has exited.
stop() {
	atf_check umount -i mnt
	wait_free
	check_clean
}

leave() {
	umount -l "$1/mnt" 2>/dev/null
	:
}
