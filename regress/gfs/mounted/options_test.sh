#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests how mount.gfs handles the options of the kernel's gfs2, devices with odd
# names, read-only devices, and an earlier mount that is still in use.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"
# shellcheck source=regress/rig/net/common.sh
. "$SRC/regress/rig/net/common.sh"

# Simulates a power loss: the disk keeps only the writes so far.
crash() {
	# shellcheck disable=SC2046 # they are words
	kill -KILL $(holders)
	wait_free
	umount -l mnt
}

# Each option of the kernel's gfs2 is in one of the next two cases, or in "acl".
atf_test_case accepted cleanup
accepted_head() { needs; }
accepted_body() {
	start
	echo there >mnt/f
	stop
	all=rw
	for option in lockproto=lock_nolock locktable=demo:data hostdata=jid=0 \
	    ignore_local_fs localflocks localcaching debug nodebug upgrade nosuiddir \
	    data=writeback data=ordered discard nodiscard commit=30 errors=withdraw \
	    statfs_quantum=0 statfs_percent=10 quota_quantum=60 barrier nobarrier \
	    rgrplvb norgrplvb loccookie noloccookie quota=account quota=off noquota \
	    quota quota=on quota=quiet; do
		atf_check "$O/sbin/mount.gfs" -f -o $option image mnt
		all=$all,$option
	done
	atf_check "$O/sbin/mount.gfs" -o $all image mnt
	atf_check sh -c 'echo more >>mnt/f'
	stop
	sum=$(cksum image)
	for option in spectator norecovery; do
		# mount(8) puts rw before options that it does not know.
		atf_check "$O/sbin/mount.gfs" -o rw,$option image mnt
		atf_check -o inline:'there\nmore\n' cat mnt/f
		atf_check -s exit:1 -e match:'Read-only' touch mnt/g
		stop
	done
	atf_check_equal "$sum" "$(cksum image)"
}
accepted_cleanup() { leave "$PWD"; }

# refuses OPTION SENTENCE
refuses() {
	atf_check -s exit:1 -e match:"^mount.gfs: option ${1%%=*}.*$2" \
	    "$O/sbin/mount.gfs" -o "noatime,$1,acl" image mnt
	atf_check -s not-exit:0 mountpoint -q mnt
}

atf_test_case refused cleanup
refused_head() { needs; }
refused_body() {
	start
	stop
	refuses quota=yes 'must be on, quiet, account or off'
	for option in errors=panic errors=deactivate; do
		refuses $option 'stops only this mount, never the machine'
	done
	refuses suiddir 'a new file is always owned by its creator'
	refuses meta 'gfs2_edit shows them'
	refuses data=journal 'ordered or writeback'
	refuses commit=0 'not a number of seconds from 1 to 3600'
	refuses lockproto=lock_gulm 'neither lock_nolock nor lock_dlm'
	refuses locktable= 'its value is missing'
	refuses lookupcache=positive 'neither all nor none'
	refuses pagecache=write 'not none, read or all'
	refuses announce=never 'neither wait nor background'
	refuses context= 'its value is missing'
	refuses "context=$(printf %0256d 0)" 'its value is too long'
	refuses 'context="u:r:t:s0:c0,c1' 'the closing quote is missing'
	refuses nonsense 'is not known; see mount.gfs'
}
refused_cleanup() { leave "$PWD"; }

# enforced OPTIONS FLAGS: the options give the mount these kernel flags.
enforced() {
	atf_check "$O/sbin/mount.gfs" -o "$1" image mnt
	atf_check -o inline:"$2\n" findmnt -no VFS-OPTIONS mnt
	stop
}

# The options that mount(8) describes for all file systems.
atf_test_case generic cleanup
generic_head() { needs findmnt setpriv; }
generic_body() {
	start
	stop
	enforced iversion,mand,seclabel,noowner,nogroup,X-mount.mkdir,uhelper=udisks2 rw,relatime
	enforced user rw,nosuid,nodev,noexec,relatime
	enforced users rw,nosuid,nodev,noexec,relatime
	enforced users,exec,dev rw,nosuid,relatime
	enforced owner rw,nosuid,nodev,relatime
	enforced group rw,nosuid,nodev,relatime
	enforced nosymfollow rw,relatime,nosymfollow
	enforced nosymfollow,symfollow rw,relatime

	# The user may not be able to reach the program's path.
	atf_check -s exit:1 -e match:'option users: only root can mount a volume' \
	    setpriv --reuid 4711 /proc/self/fd/3 -o users image mnt 3<"$O/sbin/mount.gfs"
}
generic_cleanup() { leave "$PWD"; }

# The user may not be able to reach the volume's path, so start inside.
reads_as() {
	(cd mnt && setpriv --reuid "$1" --regid "$1" --clear-groups cat f)
}

# No option may disable an ACL that denies access.
atf_test_case acl cleanup
acl_head() { needs setfacl setpriv; }
acl_body() {
	start 100M acl
	echo there >mnt/f
	chmod 644 mnt/f
	atf_check setfacl -m u:4711:- mnt/f
	for option in acl noacl; do
		stop
		atf_check "$O/sbin/mount.gfs" -o $option image mnt
		atf_check_equal there "$(reads_as 4712)"
		reads_as 4711 2>said && atf_fail "with $option the list does not count"
		atf_check grep -q 'Permission denied' said
	done
	stop
}
acl_cleanup() { leave "$PWD"; }

atf_test_case comma cleanup
comma_head() { needs findmnt; }
comma_body() {
	start
	stop
	ln image 'a,b c.img'
	atf_check "$O/sbin/mount.gfs" 'a,b c.img' mnt
	atf_check -o inline:"$PWD/a,b c.img\n" findmnt -no SOURCE mnt
	atf_check "$O/sbin/umount.gfs" mnt
	check_clean
}
comma_cleanup() { leave "$PWD"; }

# The file is only in the journal.  Unmounts.
shows_synced() {
	atf_check -o inline:'synced\n' cat mnt/f
	atf_check -s exit:1 -e match:'Read-only' touch mnt/g
	atf_check "$O/sbin/umount.gfs" mnt
}

atf_test_case ro_replays cleanup
ro_replays_head() { needs; }
ro_replays_body() {
	start
	echo synced >mnt/f
	sync mnt/f
	crash
	sum=$(cksum image)
	for option in spectator norecovery; do
		atf_check "$O/sbin/mount.gfs" -o $option image mnt
		shows_synced
	done
	atf_check_equal "$sum" "$(cksum image)"
	atf_check "$O/sbin/mount.gfs" -o ro image mnt
	atf_check -o inline:'synced\n' cat mnt/f
	atf_check -s exit:1 -e match:'Read-only' touch mnt/g
	stop
}
ro_replays_cleanup() { leave "$PWD"; }

atf_test_case protected cleanup
protected_head() { needs losetup findmnt; }
protected_body() {
	start
	echo there >mnt/f
	stop
	losetup --find --show -r image >loop || atf_skip "there is no loop device"
	atf_check -e match:'write-protected: mounting it read-only' \
	    "$O/sbin/mount.gfs" "$(cat loop)" mnt
	atf_check -o match:'^ro,' findmnt -no OPTIONS mnt
	atf_check -s exit:1 -e match:'Read-only' touch mnt/g
	atf_check -o inline:'there\n' cat mnt/f
	atf_check "$O/sbin/umount.gfs" mnt
}
protected_cleanup() {
	leave "$PWD"
	detach image
}

atf_test_case protected_dirty cleanup
protected_dirty_head() { needs losetup; }
protected_dirty_body() {
	start 100M commit=3600
	echo synced >mnt/f
	sync mnt/f
	crash
	sum=$(cksum image)
	mkdir ro
	atf_check mount --bind -o ro . ro
	atf_check "$O/sbin/mount.gfs" -o ro ro/image mnt
	shows_synced
	chmod 444 image
	atf_check "$O/sbin/mount.gfs" -o ro image mnt
	shows_synced
	losetup --find --show -r image >loop || atf_skip "there is no loop device"
	atf_check -e match:'write-protected' "$O/sbin/mount.gfs" "$(cat loop)" mnt
	shows_synced
	atf_check_equal "$sum" "$(cksum image)"
}
protected_dirty_cleanup() {
	leave "$PWD"
	umount -l ro 2>/dev/null || :
	detach image
}

# survives OPTIONS COMMAND: runs COMMAND, and crashes long before a commit.
# Without syncfs=off, the sync(2) of any other program would commit.
survives() {
	atf_check "$O/sbin/mount.gfs" -o "commit=3600,syncfs=off,$1" image mnt
	atf_check sh -c "cd mnt && $2"
	crash
	atf_check "$O/sbin/mount.gfs" image mnt
}

atf_test_case synchronous cleanup
synchronous_head() { needs; }
synchronous_body() {
	start
	touch mnt/old mnt/gone
	stop
	survives sync,async 'mkdir lost'
	atf_check -o inline:'gone\nold\n' ls mnt
	stop
	survives dirsync 'mkdir d && mv old d/new && rm gone && chmod 600 d/new'
	atf_check -o inline:'mnt/d/new 644\n' find mnt -type f -printf '%p %m\n'
	stop
	survives sync 'seq 5000 >f && chmod 600 f'
	atf_check -o inline:'600\n' stat -c %a mnt/f
	atf_check -o inline:'5000\n' tail -n 1 mnt/f
	stop
}
synchronous_cleanup() { leave "$PWD"; }

# waits_for PROCESS WHY: the next mount reports the wait, and proceeds when the
# process has exited.
waits_for() {
	"$O/sbin/mount.gfs" image mnt 2>said &
	eventually 30 grep -q "waiting for process $1, which $2" said ||
		atf_fail "it says: $(cat said)"
	kill "$1"
	wait $! || atf_fail "not mounted: $(cat said)"
}

atf_test_case still_used cleanup
still_used_head() { needs unshare; }
still_used_body() {
	start
	(cd mnt && : >inside && exec sleep 300) &
	eventually 20 test -e mnt/inside || atf_fail "no program uses the mount"
	umount -l mnt
	waits_for $! "still uses it after umount -l"
	unshare -m --propagation private sh -c ': >own; exec sleep 300' &
	eventually 20 test -e own || atf_fail "no other namespace"
	umount -i mnt
	waits_for $! "has it mounted in another namespace"
	stop
}
still_used_cleanup() { leave "$PWD"; }

atf_test_case nopoll cleanup
nopoll_head() { needs strace; }
nopoll_body() {
	start
	stop
	strace -f --seccomp-bpf -qq -e trace=sched_yield -e signal=none -o calls \
	    "$O/sbin/mount.gfs" -o nopoll image mnt &
	eventually 20 mountpoint -q mnt || atf_fail "it is not mounted"
	atf_check -o ignore "$O/regress/bench/files" create mnt 1000
	stop
	wait
	atf_check -s exit:1 grep sched_yield calls
}
nopoll_cleanup() { leave "$PWD"; }

# Without the mount table, the server cannot tell an abort from an unmount.
atf_test_case no_table cleanup
no_table_head() { needs strace; }
no_table_body() {
	start
	stop
	strace -f --seccomp-bpf -qq -o calls -P /proc/self/mountinfo \
	    -e trace=openat -e inject=openat:error=EMFILE \
	    "$O/sbin/mount.gfs" -o foreground image mnt 2>log &
	eventually 20 mountpoint -q mnt || atf_fail "not mounted: $(cat log)"
	mkdir bound
	atf_check mount --bind mnt bound
	atf_check umount -i -f -l bound
	! wait $! || atf_fail "the abort counts as an unmount: $(cat log)"
	atf_check grep -q 'mountinfo is unreadable' log
}
no_table_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case accepted
	atf_add_test_case refused
	atf_add_test_case generic
	atf_add_test_case acl
	atf_add_test_case comma
	atf_add_test_case ro_replays
	atf_add_test_case protected
	atf_add_test_case protected_dirty
	atf_add_test_case synchronous
	atf_add_test_case still_used
	atf_add_test_case nopoll
	atf_add_test_case no_table
}
