#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests O_DIRECT on real mounts of loop devices: the requests that the disk
# counts, the cases that use the cache, and coherence between two nodes.  With
# writes held at the disk, it tests that the queue is deep, and that truncation,
# another node, a stop and the exit of a killed mount all wait for them.  A
# guest provides device mapper.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"

PY=$SRC/regress/gfs/mounted/direct.py

# attach FILE SECTOR: sets dev and sys.
attach() {
	[ -c /dev/fuse ] || atf_skip "there is no /dev/fuse"
	truncate -s 64M "$1"
	dev=$(losetup -f --show -b "$2" "$1") || atf_skip "there is no loop device"
	sys=/sys/block/${dev##*/}
}

# mount_local BLOCK OPTIONS
mount_local() {
	atf_check -o ignore mkfs.gfs2 -K -O -q -b "$1" -p lock_nolock -j 1 -J 8 "$dev"
	mkdir -p mnt
	atf_check "$O/sbin/mount.gfs" -o "noatime,commit=3600,$2" "$dev" mnt
}

servers() {
	find /proc/[0-9]*/fd -lname "$dev" 2>/dev/null | cut -d / -f 3 | sort -nu
}

no_server() {
	[ -z "$(servers)" ]
}

unmount_local() {
	atf_check umount -i mnt
	eventually 30 no_server || atf_fail "mount.gfs does not exit"
	atf_check -o ignore -e ignore fsck.gfs2 -n "$dev"
}

# With disk_timeout all requests take the way of those to device mapper.
atf_test_case requests cleanup
requests_head() { needs python3 losetup; }
requests_body() {
	[ -e /proc/self/io ] || atf_skip "the kernel does not count reads"
	for shape in 512:4096:defaults 512:1024:defaults 4096:4096:disk_timeout=60; do
		attach image "${shape%%:*}"
		shape=${shape#*:}
		# The sync(2) of any other program would add a commit to the counts.
		mount_local "${shape%:*}" "${shape#*:},syncfs=off"
		atf_check python3 "$PY" counts mnt/f "$sys" "$(servers)"
		atf_check python3 "$PY" kinds mnt
		unmount_local
		detach image || atf_fail "the loop device stays"
		rm image
	done
}
requests_cleanup() {
	leave "$PWD"
	detach image
}

# hold COUNT COMMAND...: starts the writer, and waits until the disk holds COUNT
# writes to the file of the last fill.  The mount's other requests pass.
hold() {
	count=$1
	shift
	for extent in $extents; do
		array all stall write "block=$extent" || atf_fail "no stall"
	done
	"$@" "$count" >said 2>&1 &
	writer=$!
	eventually 60 array_has all held "$count" ||
	    atf_fail "the disk does not hold $count writes: $(array all count; cat said)"
}

# waits WHAT PID: checks that the process stays until the disk has answered.
waits() {
	sleep 0.3
	grep -qs '^State:.[DRS]' "/proc/$2"/task/*/status ||
	    atf_fail "$1 does not wait for the writes"
	array all heal || atf_fail "the stall stays"
}

# fill FILE: writes 1 MiB of zeroes, and sets extents to their blocks on the disk.
fill() {
	yes "$(printf %-4095s MARKER)" | head -c 1M >marked
	atf_check dd if=marked of="$1" bs=1M conv=fsync status=none
	extents=$(dd if="$dev" bs=1M iflag=direct status=none | grep -abo MARKER | awk -F : '
	    { block = $1 / 4096 }
	    block != last + 1 { printf "%s %d-", last, block }
	    { last = block }
	    END { print last }')
	atf_check dd if=/dev/zero of="$1" bs=1M count=1 conv=notrunc,fsync status=none
}

# The server is the process with threads.
server() {
	for pid in $(servers); do
		! grep -q '^Threads:.[2-9]' "/proc/$pid/status" ||
		    ! grep -q '\[aio\]' "/proc/$pid/maps" || echo "$pid"
	done
}

atf_test_case held cleanup
held_head() { needs python3 losetup; }
held_body() {
	[ -e /proc/sys/fs/aio-max-nr ] || atf_skip "the kernel has no io_submit"
	array_up 64 || atf_fail "the array does not start"
	mount_local 4096 defaults
	fill mnt/f
	hold 1 python3 "$PY" async mnt/f
	head -c 4 mnt/f >seen &
	waits "a page fill" $!
	wait
	atf_check -o inline:wwww cat seen
	hold 100 python3 "$PY" async mnt/f
	truncate -s 0 mnt/f &
	waits truncate $!
	wait "$writer" || atf_fail "$(cat said)"
	wait
	atf_check -o inline:'0\n' stat -c %s mnt/f

	for signal in TERM KILL; do
		fill mnt/f
		pid=$(server)
		hold 100 python3 "$PY" async mnt/f
		kill -s $signal "$pid"
		waits "the server after SIG$signal" "$pid"
		wait
		eventually 30 no_server || atf_fail "mount.gfs does not exit"
		atf_check umount -i mnt
		atf_check "$O/sbin/mount.gfs" -o disk_timeout=60,commit=3600 "$dev" mnt
		atf_check -o inline:'409600\n' sh -c 'tr -d "\0" <mnt/f | wc -c'
	done
	unmount_local
}
held_cleanup() {
	array all heal 2>/dev/null || :
	leave "$PWD"
	array_down
}

atf_test_case shared cleanup
shared_head() { needs python3 losetup ip nsenter unshare; }
shared_body() {
	array_up 64 || atf_fail "the array does not start"
	up direct -n 2 --detect wan --disk "$dev"
	quorate alpha beta
	atf_check -o ignore mkfs.gfs2 -K -O -q -p lock_dlm -t demo:data -j 2 -J 8 "$dev"
	for node in alpha beta; do
		atf_check "$L" sh $node -- "$O/sbin/mount.gfs" -o commit=3600 \
		    "$dev" /srv/data
	done
	alpha=/proc/$(cat "$D/alpha/pid")/root/srv/data
	beta=/proc/$(cat "$D/beta/pid")/root/srv/data
	atf_check python3 "$PY" kinds "$alpha"
	atf_check python3 "$PY" mix "$alpha/mix" "$beta/mix"

	fill "$alpha/f"
	# Older kernels send one pwrite(2) of a file at a time.
	how=threads
	printf '6.9\n%s\n' "$(uname -r)" | sort -C -V || how=async
	hold 8 python3 "$PY" $how "$alpha/f"
	tr -d '\0' <"$beta/f" >seen &
	waits "a reader on another node" $!
	wait "$writer" || atf_fail "$(cat said)"
	wait
	atf_check -o inline:'32768\n' stat -c %s seen
	for node in alpha beta; do
		lab umount $node || atf_fail "$node cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$dev"
}
shared_cleanup() {
	array all heal 2>/dev/null || :
	cleanup
	status=$?
	array_down
	return $status
}

atf_test_case mapper cleanup
mapper_head() { needs linux.uml python3 dmsetup losetup; }
mapper_body() {
	# Put everything on the volume, where the guest finds it.
	start 50M
	cp "$O/sbin/mount.gfs" "$PY" "${PY%.py}_guest.sh" mnt
	stop
	# shellcheck disable=SC2016 # for the shell there
	atf_check -o match:'^multipath' -o match:'in flight after the exit: 0' \
	    "$SRC/regress/interop/kernel-gfs2" image 'sh -e $MNT/direct_guest.sh'
}
mapper_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case requests
	atf_add_test_case held
	atf_add_test_case shared
	atf_add_test_case mapper
}
