#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that any number of reads, lookups, asynchronous requests and
# read-aheads that wait for another node block neither write-back nor requests
# for other files; that they need little memory; that their callers can be
# killed; and that all get a reply eventually.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

# server NODE: the process that serves its mount.
server() {
	"$L" sh "$1" -- pgrep -n -x mount.gfs
}

reaches() {
	eventually 60 grep -qx "$1" said || atf_fail "stands before \"$1\": $(tr '\n' ' ' <said)"
}

# Unused stacks stay for a second.
is_small() {
	kb=$(lab sh beta -- sed -n 's/^VmData:\(.*\)kB/\1/p' "/proc/$(server beta)/status")
	[ "$kb" -lt 250000 ]
}

atf_test_case others_go_on cleanup
others_go_on_head() { needs 300 python3 pgrep; }
others_go_on_body() {
	up waiters -n 2 --detect wan --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	must_at alpha "truncate -s 10G read written mapped && mkdir dir && cd dir && seq 0 199 | xargs touch"
	mapping=shared
	printf '6.6\n%s\n' "$(uname -r)" | sort -C -V || mapping=private
	must_at beta "mountpoint -q /sys/fs/fuse/connections || mount -t fusectl none /sys/fs/fuse/connections"
	mkfifo go
	must_at beta "exec python3 $SRC/regress/rig/net/waiters.py $mapping" <go >said 2>&1 &
	program=$!
	exec 9>go
	reaches open

	# alpha takes the locks, and then stops answering.
	must_at alpha "for f in read written mapped \$(seq -f dir/%g 0 199); do printf a 1<>\$f; done"
	stopped=$(server alpha)
	lab sh alpha -- kill -STOP "$stopped"
	echo >&9
	for step in reads lookups aio killed $(seq 0 5000 65000) fills; do
		reaches "$step"
	done
	if ! grep -q __asan_init "$O/sbin/mount.gfs"; then
		eventually 20 is_small || atf_fail "the mount has $kb kB of address space"
	fi
	lab sh alpha -- kill -CONT "$stopped"
	reaches "done"
	wait "$program" || exit
	atf_check -o inline:'0\n' "$L" sh alpha -- sh -c \
	    "head -c $((2000 * $(getconf PAGESIZE))) /srv/data/written | tr -d w | wc -c"
}
others_go_on_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case others_go_on
}
