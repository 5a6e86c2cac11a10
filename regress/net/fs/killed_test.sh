#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the connection of a mount is aborted after all its processes were
# killed while gfs-teller waited in the kernel, and that no other one is.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

RESTORE="$O/sbin/mount.clusterd -f /none -r"

start() {
	up "killed$$" -n 1 --no-fs --no-start
	for name in image other; do
		truncate -s 64M $name
		atf_check "$O/sbin/mkfs.gfs" -q -p lock_nolock -J 8 -r 32 $name
	done
}

run() {
	atf_check -o ignore -e ignore "$L" sh alpha -- sh -ec "$1"
}

# Before a search for holes, gfs-teller has the kernel write the stores back.
store_forever() {
	cat >stores.py <<-END
	import mmap, os
	fd = os.open("/srv/data/file", os.O_RDWR | os.O_CREAT)
	os.ftruncate(fd, 4 << 20)
	pages = mmap.mmap(fd, 0)
	while True:
	    pages[::4096] = b"M" * 1024
	    os.lseek(fd, 0, os.SEEK_HOLE)
	END
	run "setsid -f python3 $PWD/stores.py >/dev/null 2>&1"
}

# Leaves the server stopped if gfs-teller then waits for it.
teller_waits() {
	on alpha 'pkill -STOP -x mount.gfs; sleep 0.1
	    ps -Lo stat= -C gfs-teller | grep -q D || { pkill -CONT -x mount.gfs; false; }'
}

teller_is_zombie() {
	on alpha '! ps -o stat= -C gfs-teller | grep -qv Z'
}

has_ended() {
	on alpha '! pgrep -x "gfs-teller|python3"'
}

# One attempt.  The teller may have waited for its last page, and then exits.
kill_mount() {
	run "$O/sbin/mount.gfs $PWD/image /srv/data"
	number=$(on alpha 'findmnt -rno MAJ:MIN /srv/data')
	teller=$(pgrep --ns "$(cat "$D/alpha/pid")" --nslist pid -x gfs-teller)
	store_forever
	eventually 60 teller_waits || atf_fail "gfs-teller never waits"
	# The server's parent would abort the connection.
	run 'pkill -KILL -x "mount.gfs|gfs-teller|python3"; umount -cil /srv/data'
	eventually 60 on alpha '! pgrep -x mount.gfs' || atf_fail "mount.gfs stays"
	eventually 60 teller_is_zombie || atf_fail "gfs-teller is not killed"
	! eventually 1 has_ended
}

leave_teller() {
	! grep -qw fuse_launder_folio_killable /proc/kallsyms ||
	    atf_skip "this kernel lets SIGKILL end the wait: make check-kernels runs this case"
	eventually 120 kill_mount || atf_fail "gfs-teller never stays"
}

# ends CAUSE: the processes would outlive the lab, so a failure aborts their connection.
ends() {
	eventually 30 test ! -e "/proc/$teller" && return
	mkdir fuse
	unshare -m sh -c "mount -t fusectl none fuse && echo 1 >fuse/${number#*:}/abort"
	atf_fail "gfs-teller stays after $1"
}

# ended_by LINE
ended_by() {
	start
	leave_teller
	on alpha "$1"
	ends "$1"
	eventually 30 on alpha '! pgrep -x python3' || atf_fail "the program stays"
}

with_lab() {
	atf_test_case "$1" cleanup
	eval "$1_head() { needs 400 python3 findmnt; }
	    $1_cleanup() { cleanup; }"
	cases="${cases:-} $1"
}

with_lab stop_post
stop_post_body() { ended_by "$RESTORE"; }

with_lab next_mount
next_mount_body() { ended_by "$O/sbin/mount.gfs $PWD/image /srv/data"; }

with_lab next_daemon
next_daemon_body() {
	start
	leave_teller
	lab boot alpha
	ends "the start of clusterd"
}

with_lab power_off
power_off_body() {
	start
	leave_teller
	lab kill alpha &
	ends "lab kill"
	wait
}

# The number in a stale file now belongs to a live mount.
with_lab reused
reused_body() {
	start
	run "cd $PWD; mkdir /srv/other; $O/sbin/mount.gfs other /srv/other
	    cat /run/mount.gfs/* >line; cp line /run/mount.gfs/$(stat -c %Hd:%Ld-%i image)
	    $RESTORE; touch /srv/other/file"
	run "cd /srv/other; umount -cil /srv/other; $RESTORE; touch more"
}

# The teller of an earlier release does not show its file, so the mount table decides.
with_lab attached
attached_body() {
	start
	run "$O/sbin/mount.gfs $PWD/image /srv/data
	    pkill -STOP -x 'mount.gfs|gfs-teller'; pkill -KILL -x mount.gfs"
	eventually 60 on alpha '! pgrep -x mount.gfs' || atf_fail "mount.gfs stays"
	run "$RESTORE"
	atf_check -s exit:1 -e match:'not connected' \
	    "$L" sh alpha -- timeout -s KILL 30 stat -f /srv/data
}

atf_init_test_cases() {
	for c in $cases; do
		atf_add_test_case "$c"
	done
}
