#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves what mount.gfs makes of lines that were written for the kernel's gfs2, of devices
# with odd names or without a way to write, and of a mount before it that does not end.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/alone.sh
. "$SRC/regress/gfs/alone.sh"
# shellcheck source=regress/net/common.sh
. "$SRC/regress/net/common.sh"

# As a loss of power: the disk has what was written so far.
crash() {
	# shellcheck disable=SC2046 # they are words
	kill -KILL $(holders)
	wait_free
	umount -l mnt
}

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

atf_test_case ro_replays cleanup
ro_replays_head() { needs; }
ro_replays_body() {
	start
	echo synced >mnt/f
	sync mnt/f
	crash
	sum=$(cksum image)
	atf_check -s exit:32 -e match:'journal 0 is dirty' \
	    "$O/sbin/mount.gfs" -o spectator image mnt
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
	[ ! -s loop ] || losetup -d "$(cat loop)"
}

# survives OPTIONS COMMAND: and then the power goes, long before the next commit.
survives() {
	atf_check "$O/sbin/mount.gfs" -o "commit=3600,$1" image mnt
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

# waits_for PROCESS WHY: the next mount says so, and goes on when that has ended.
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
	eventually 20 test -e mnt/inside
	umount -l mnt
	waits_for $! "still uses it after umount -l"
	unshare -m --propagation private sh -c ': >own; exec sleep 300' &
	eventually 20 test -e own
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
	eventually 20 mountpoint -q mnt
	atf_check -o ignore "$O/regress/bench/files" create mnt 1000
	stop
	wait
	atf_check -s exit:1 grep sched_yield calls
}
nopoll_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case comma
	atf_add_test_case ro_replays
	atf_add_test_case protected
	atf_add_test_case synchronous
	atf_add_test_case still_used
	atf_add_test_case nopoll
}
