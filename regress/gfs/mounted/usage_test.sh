#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests that the kernel's gfs2 (user-mode Linux) and mount.gfs continue each
# other's quota accounting, without an option; that each enforces the limits of
# the other; and the command gfs quota.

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

AS_USER='setpriv --reuid=1234 --regid=4321 --clear-groups'

# refused COMMAND: as the user, in the volume.
refused() {
	atf_check -s not-exit:0 -e match:'Disk quota exceeded' \
	    sh -c "cd mnt && $AS_USER $1"
}

atf_test_case limits cleanup
limits_head() { needs setpriv fallocate python3; }
limits_body() {
	gfs=$O/sbin/gfs
	start 40M
	atf_check -s exit:1 -e match:'does not count usage: .*fsck.gfs -y --quota' \
	    "$gfs" quota set -u 1234 -l 1M mnt
	touch mnt/earlier
	chown 99 mnt/earlier
	stop
	atf_check -s ignore -o ignore -e ignore "$O/sbin/fsck.gfs" -y --no-undo --quota image
	atf_check "$O/sbin/mount.gfs" -o quota=on image mnt
	cp "$gfs" mnt/gfs
	chmod 777 mnt
	atf_check "$gfs" quota set -u 1234 -l 1M -w 512k mnt
	atf_check "$gfs" quota set -g root -w 1T mnt
	refused 'fallocate -l 2M f'
	refused 'dd if=/dev/zero of=f bs=2M count=1 oflag=direct'
	refused 'dd if=/dev/zero of=f bs=64k count=32'
	atf_check -o match:'^user +1234 +10[0-2][0-9] +512 +1024 ' \
	    -o match:'^group +4321 +10[0-2][0-9] +0 +0 +ok$' \
	    sh -c "cd mnt && $AS_USER ./gfs quota get ."
	for verb in 'get -u 0' 'get -g 0' list 'set -u 1234 -l none'; do
		atf_check -s exit:1 -e match:'only root may' \
		    sh -c "cd mnt && $AS_USER ./gfs quota $verb ."
	done
	# Stores into cached pages pass the limit.  After a writeback, which can come
	# at any time, a further hole raises SIGBUS.  So the pages are locked in memory
	# first: the kernel may reclaim a page that was only read.
	truncate -s 3M mnt/f
	atf_check sh -c "cd mnt && $AS_USER /usr/bin/python3 -c \"import ctypes, mmap, os
m = mmap.mmap(os.open('f', os.O_RDWR), 0)
assert ctypes.CDLL(None).mlock(ctypes.byref(ctypes.c_char.from_buffer(m, 2 << 20)), 1 << 20) == 0
for at in 4 << 19, 5 << 19:
    m[at:at + (1 << 19)] = bytes(1 << 19)
    m.flush()\""
	refused 'mkdir d'
	atf_check -o match:'^user +1234 +20[0-9][0-9] +512 +1024 +full$' \
	    -o match:'^user +99 +4 ' -o match:'^group +root +[0-9]+ +1073741824 +0 +ok$' "$gfs" quota list mnt
	atf_check sh -c "cd mnt && $AS_USER sh -c 'rm f && head -c 900000 /dev/zero >g'"
	# So does root, unless a container has taken its capability.
	if setpriv -d | grep -q '^Capability bounding set:.*sys_resource'; then
		atf_check fallocate -l 2M mnt/g
		atf_check truncate -s 900000 mnt/g
	fi
	for size in 100 1.5G -1M 1Q 9999999P; do
		atf_check -s exit:1 -e match:size "$gfs" quota set -u 1 -l "$size" mnt
	done
	atf_check -s exit:1 -e match:'there is no user' "$gfs" quota get -u 'no one' mnt
	atf_check -s exit:1 -e match:'^usage: gfs quota' "$gfs" quota set -l 1M mnt
	stop
	atf_check "$O/sbin/mount.gfs" -o ro image mnt
	atf_check -o match:' 512 +1024 +warning$' -e match:'does not enforce' \
	    "$gfs" quota get -u 1234 mnt
	stop
}
limits_cleanup() { leave "$PWD"; }

atf_test_case negative cleanup
negative_head() { needs setpriv; }
negative_body() {
	gfs=$O/sbin/gfs
	start 40M
	chmod 777 mnt
	atf_check sh -c "cd mnt && $AS_USER sh -c 'head -c 900K /dev/zero >old'"
	stop
	atf_check "$O/sbin/mount.gfs" -o quota=on image mnt
	atf_check "$gfs" quota set -g 4321 -l 1M mnt
	rm mnt/old
	stop
	atf_check "$O/sbin/mount.gfs" -o quota=on image mnt
	atf_check -o match:'^user +1234 +0 .* recount$' -o match:'^user +root .* ok$' \
	    -e match:'recount with fsck.gfs' "$gfs" quota list mnt
	refused 'dd if=/dev/zero of=new bs=64k count=20'
	atf_check -o match:'^group +4321 +10[0-2][0-9] ' -e match:'recount with' \
	    "$gfs" quota get -g 4321 mnt
	stop
	atf_check -s ignore -o ignore -e ignore "$O/sbin/fsck.gfs" -y --no-undo --quota image
	atf_check "$O/sbin/mount.gfs" -o quota=on image mnt
	atf_check -o not-match:recount "$gfs" quota list mnt
	stop
}
negative_cleanup() { leave "$PWD"; }

atf_test_case mapped cleanup
mapped_head() { needs setpriv python3; }
mapped_body() {
	start 60M quota=on
	chmod 777 mnt
	atf_check "$O/sbin/gfs" quota set -u 1234 -l 1M mnt
	atf_check sh -c "cd mnt && $AS_USER /usr/bin/python3 -" \
	    <"$SRC/regress/rig/net/mapped_quota.py"
	stop
}
mapped_cleanup() { leave "$PWD"; }

atf_test_case kernel_limits cleanup
kernel_limits_head() { needs setpriv; }
kernel_limits_body() {
	command -v linux.uml >/dev/null || atf_skip "linux.uml is not installed"
	start 40M quota=on
	chmod 777 mnt
	atf_check "$O/sbin/gfs" quota set -u 1234 -l 1M mnt
	# Q_SETQUOTA for a group; the limits are in KB.
	cat >mnt/set.py <<-EOF
	import ctypes, struct, sys
	limits = struct.pack("8QI4x", 2048, 1536, 0, 0, 0, 0, 0, 0, 1)
	sys.exit(ctypes.CDLL(None).quotactl(0x80000801, b"/dev/ubdb", 77, limits))
	EOF
	stop
	atf_check -o match:'Disk quota exceeded' -e ignore "$SRC/regress/interop/kernel-gfs2" image \
	    "mount -o remount,quota=on \$MNT && cd \$MNT && python3 set.py && ! $AS_USER dd if=/dev/zero of=f bs=64k count=32 2>&1"
	check_clean
	atf_check "$O/sbin/mount.gfs" -o quota=on image mnt
	atf_check -o match:'^user +1234 +(9[0-9][0-9]|10[0-2][0-9]) +0 +1024 ' \
	    -o match:'^group +77 +0 +1536 +2048 ' "$O/sbin/gfs" quota list -n mnt
	AS_USER='setpriv --reuid=5 --regid=77 --clear-groups'
	refused 'dd if=/dev/zero of=g bs=64k count=64'
	atf_check -o match:'^20[0-4][0-9]' du -k mnt/g
	stop
}
kernel_limits_cleanup() { leave "$PWD"; }

# A mock ioctl(2) answers ENOENT, which ends a list, and fails get and set.
atf_test_case no_record
no_record_head() { atf_set require.progs gcc; }
no_record_body() {
	cat >mock.c <<-EOF
	#define ioctl declared_ioctl
	#include <errno.h>
	#include <stdint.h>
	#include "libgfs/fuse/ctl.h"
	#undef ioctl
	int ioctl(int fd, unsigned long request, struct gfs_ctl_quota *q)
	{ q->error = ENOENT; q->enforced = 1; return 0; }
	EOF
	atf_check gcc -shared -fPIC -I"$SRC" -o mock.so mock.c
	set -- env ASAN_OPTIONS=verify_asan_link_order=0 LD_PRELOAD="$PWD/mock.so" "$O/sbin/gfs" quota
	atf_check -o match:^KIND "$@" list .
	atf_check -s exit:1 -e match:'No such file' "$@" set -u 5 -l 1M .
	atf_check -s exit:1 -e match:'No such file' "$@" get -u 5 .
}

atf_init_test_cases() {
	atf_add_test_case no_record
	atf_add_test_case limits
	atf_add_test_case negative
	atf_add_test_case mapped
	atf_add_test_case kernel_limits
	atf_add_test_case account
	atf_add_test_case with_the_kernel
}
