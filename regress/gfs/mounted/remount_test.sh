#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a read-only remount, sync(2) and gfs sync commit before they
# return, and that a remount applies an option or refuses it.  With commit=3600
# nothing else writes the journal before the test kills the mount.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"
# shellcheck source=regress/rig/net/common.sh
. "$SRC/regress/rig/net/common.sh"

MOUNT=$O/sbin/mount.gfs
AGAIN=commit=3600 # the options after a crash

kernel_is() { printf '%s\n%s\n' "$1" "$(uname -r)" | sort -C -V; }

crash() {
	# shellcheck disable=SC2046 # they are words
	kill -KILL $(holders)
	wait_free
	umount -l mnt
	atf_check "$MOUNT" -o "$AGAIN" image mnt
}

# commits COMMAND: a new file and an overwrite survive a crash after it.
commits() {
	head -c 300K /dev/urandom >data
	atf_check sh -c 'rm -f mnt/new; cp data mnt/new &&
	    dd if=data of=mnt/old conv=notrunc status=none'
	atf_check -e ignore sh -c "$1"
	crash
	atf_check cmp data mnt/new
	atf_check cmp data mnt/old
}

# The mount(8) that this writes finds the programs of the build as its helpers.
system_mount() {
	mkdir helpers
	cp -a "$(command -v mount)" real-mount
	ln -s "$O"/sbin/mount.fuse*.gfs helpers
	cat >mount <<-END
	#! /bin/sh
	exec unshare -m sh -c './real-mount --bind helpers /sbin &&
	    ./real-mount "\$@" && findmnt -no VFS-OPTIONS mnt' sh "\$@"
	END
	chmod +x mount
}

atf_test_case readonly cleanup
readonly_head() { needs unshare findmnt; }
readonly_body() {
	start 100M commit=3600
	system_mount
	commits "$MOUNT image mnt -o rw,remount,ro"
	commits "$MOUNT -oro -oremount image mnt"
	commits './mount -o remount,ro mnt >/dev/null'
	commits "exec 3<mnt/new; $O/sbin/umount.gfs -r mnt"
	# Nothing can be committed after the server has died.
	# shellcheck disable=SC2046 # they are words
	kill -KILL $(holders)
	wait_free
	atf_check -s exit:32 -e match:'unsynced changes may be lost' \
	    "$MOUNT" image "$PWD/mnt" -o remount,ro
}
readonly_cleanup() { leave "$PWD"; }

# stores_survive COMMAND: so does a store into a mapping that still exists.
stores_survive() {
	rm -f stored
	atf_check dd if=/dev/zero of=mnt/mapped bs=64k count=1 conv=fsync status=none
	python3 -c 'import mmap, os, signal
m = mmap.mmap(os.open("mnt/mapped", os.O_RDWR), 0)
m[:6] = b"stored"
open("stored", "w").close()
signal.pause()' &
	eventually 60 test -e stored || atf_fail "nothing was stored"
	atf_check sh -c "$1"
	# shellcheck disable=SC2046 # they are words
	kill -KILL $(holders) $!
	wait
	wait_free
	umount -l mnt
	atf_check "$MOUNT" -o "$AGAIN" image mnt
	atf_check -o inline:stored head -c 6 mnt/mapped
}

atf_test_case gfs_sync cleanup
gfs_sync_head() { needs python3; }
gfs_sync_body() {
	start 100M commit=3600
	commits "$O/sbin/gfs sync mnt"
	stores_survive "$O/sbin/gfs sync image"
	atf_check "$O/sbin/gfs" freeze mnt -- "$O/sbin/gfs" sync mnt
	stop
	atf_check "$MOUNT" -o ro image mnt
	atf_check "$O/sbin/gfs" sync mnt
	stop
	atf_check -s exit:1 -e match:'not mounted with' "$O/sbin/gfs" sync mnt
}
gfs_sync_cleanup() { leave "$PWD"; }

atf_test_case sync cleanup
sync_head() { needs python3; }
sync_body() {
	kernel_is 6.18 || atf_skip "Linux passes sync(2) to FUSE since 6.18"
	[ -c /dev/loop-control ] || atf_skip "there are no loop devices"
	start 100M commit=3600
	commits sync
	stores_survive sync
	if kernel_is 7.4; then
		commits 'sync -f mnt'
		commits 'mount -i -o remount,ro mnt'
	fi
	stop
}
sync_cleanup() { leave "$PWD"; }

atf_test_case fuseblk cleanup
fuseblk_head() { needs python3 unshare findmnt; }
fuseblk_body() {
	kernel_is 6.18 || atf_skip "Linux passes syncfs(2) to FUSE since 6.18"
	[ -c /dev/loop-control ] || atf_skip "there are no loop devices"
	AGAIN=commit=3600,syncfs=fuseblk
	start 100M $AGAIN
	commits 'sync -f mnt'
	stores_survive 'sync -f mnt'
	commits 'mount -i -o remount,ro mnt'
	atf_check -o inline:"fuseblk.gfs $PWD/image\n" findmnt -rno FSTYPE,SOURCE mnt
	atf_check "$O/sbin/gfs" sync image
	system_mount
	refuses syncfs=auto syncfs
	atf_check -o match:nosuid ./mount -o remount,nosuid mnt
	atf_check -e ignore "$O/sbin/umount.fuseblk.gfs" mnt
	wait_free
	check_clean
	# The end of the PID namespace kills the last users of the mount namespace.
	atf_check unshare -p -f unshare -m --mount-proc "$MOUNT" -o $AGAIN image mnt
}
fuseblk_cleanup() { leave "$PWD"; }

atf_test_case sync_off cleanup
sync_off_head() { needs; }
sync_off_body() {
	start 100M commit=3600,syncfs=off
	atf_check mkdir mnt/lost
	atf_check sync
	crash
	atf_check test ! -e mnt/lost
	stop
}
sync_off_cleanup() { leave "$PWD"; }

# refuses OPTIONS NAME: the remount fails, and changes nothing.
refuses() {
	atf_check -s exit:32 -e match:"cannot change the option $2" \
	    ./mount -o "remount,ro,$1" mnt
	atf_check touch mnt/writable
}

atf_test_case options cleanup
options_head() { needs unshare findmnt; }
options_body() {
	first=noatime,quota=account,nosuid,sync,cache=8
	start 100M $first
	system_mount
	for option in quota=on discard commit=5 cache=16 localflocks spectator \
	    lookupcache=none spool dirsync nodiratime locktable=a:b user=nobody \
	    announce=background pagecache=read; do
		refuses $option "${option%=*}"
	done
	refuses strictatime noatime
	refuses relatime noatime
	atf_check -s exit:32 -e match:'option sync' "$MOUNT" image mnt -o remount,async
	atf_check -s exit:1 -e match:'option noatme is not known' \
	    "$MOUNT" image mnt -o remount,noatme
	atf_check "$MOUNT" image mnt -f -o remount,ro
	atf_check touch mnt/writable
	# The options in force are no change, from the mount table or from fstab.
	atf_check -o inline:'ro,nosuid,noexec,noatime\n' ./mount -o remount,ro,noexec mnt
	echo "$PWD/image $PWD/mnt fuse.gfs $first,commit=1,_netdev 0 0" >fstab
	atf_check -o inline:'rw,nosuid,noatime\n' ./mount -T fstab -o remount,rw mnt
	exec 3<mnt/writable
	atf_check -e match:'read-only now' "$O/sbin/umount.gfs" -r mnt
	exec 3<&-
	atf_check -o inline:'ro,nosuid,noatime\n' findmnt -no VFS-OPTIONS mnt
	stop
}
options_cleanup() { leave "$PWD"; }

atf_test_case writable cleanup
writable_head() { needs losetup; }
writable_body() {
	start 100M ro,rw
	atf_check touch mnt/f
	stop
	atf_check "$MOUNT" -o ro image mnt
	atf_check "$MOUNT" image mnt -o remount,ro,nosuid
	atf_check -s exit:32 -e match:'option ro' "$MOUNT" image mnt -o remount,rw
	stop
	losetup --find --show -r image >loop || atf_skip "there is no loop device"
	atf_check -e match:write-protected "$MOUNT" "$(cat loop)" mnt
	atf_check -s exit:32 -e match:'option ro' "$MOUNT" image mnt -o remount,rw
	atf_check "$O/sbin/umount.gfs" mnt
}
writable_cleanup() {
	leave "$PWD"
	detach image
}

atf_test_case unheeded cleanup
unheeded_head() { needs; }
unheeded_body() {
	start
	for options in ro rw,noexec rw,remount; do
		atf_check -s exit:32 -e match:"option ${options#*,} has no effect" \
		    "$O/sbin/mount.clusterd" demo:data "$PWD/mnt" -o $options
	done
	atf_check "$O/sbin/mount.clusterd" demo:data "$PWD/mnt" -n -o rw,_netdev,x-a=b
	stop
	atf_check -e match:'no user nosuchuser' "$MOUNT" -o user=nosuchuser image mnt
	stop
}
unheeded_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case readonly
	atf_add_test_case gfs_sync
	atf_add_test_case sync
	atf_add_test_case fuseblk
	atf_add_test_case sync_off
	atf_add_test_case options
	atf_add_test_case writable
	atf_add_test_case unheeded
}
