#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests the commands gfs freeze and gfs thaw on a local volume.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"
GFS=$O/sbin/gfs

await() {
	i=0
	until [ -s "$1" ]; do
		i=$((i + 1))
		[ $i -lt 1200 ] || atf_fail "$1 does not appear"
		sleep 0.05
	done
}

atf_test_case copy cleanup
copy_head() { needs python3; }
copy_body() {
	start 40M
	echo unsynced >mnt/file
	truncate -s 4096 mnt/mapped
	cat >store.py <<-EOF
	import mmap, os, subprocess, sys
	m = mmap.mmap(os.open("mnt/mapped", os.O_RDWR), 4096)
	m[:6] = b"stored"
	sys.exit(subprocess.call(sys.argv[1:], close_fds=False))
	EOF
	cat >frozen.sh <<-EOF
	cp --sparse=always image copy
	cat mnt/file
	timeout --foreground -s KILL 1 mkdir mnt/never 2>/dev/null && exit 9
	cmp image copy && exit 7
	EOF
	atf_check -s exit:7 -o inline:'unsynced\n' -e ignore python3 store.py \
	    "$GFS" freeze mnt -- sh frozen.sh
	atf_check mkdir mnt/never
	stop
	mv copy image
	check_clean
	atf_check -o ignore -e ignore "$O/sbin/fsck.gfs" -n image
	atf_check "$O/sbin/mount.gfs" image mnt
	atf_check -o inline:'unsynced\n' cat mnt/file
	atf_check -o inline:stored head -c 6 mnt/mapped
	stop
}
copy_cleanup() { leave "$PWD"; }

# A freeze that did not end would block touch(1) until the case times out.
atf_test_case ends cleanup
ends_head() { needs setpriv; }
ends_body() {
	start 40M
	atf_check -s exit:1 -e match:'has not frozen' "$GFS" thaw mnt
	atf_check -s exit:127 -e match:'No such file' "$GFS" freeze -t 1h mnt -- ./missing
	atf_check touch mnt/a
	atf_check -s exit:1 -e match:'ended at its time limit; do not trust' \
	    "$GFS" freeze -t 8 mnt -- touch mnt/b
	# A signal goes to the command.
	"$GFS" freeze -t 1h mnt -- sh -c 'echo $$ >first; exec sleep 1000' &
	await first
	kill $!
	wait $!
	atf_check_equal 143 $?
	atf_check touch mnt/c
	for signal in STOP KILL; do
		"$GFS" freeze -t 8 mnt -- sh -c "echo \$\$ >$signal; exec sleep 1000" &
		await $signal
		kill -$signal $!
		atf_check touch mnt/$signal
		kill -KILL "$(cat $signal)" $! 2>/dev/null || :
	done
	wait
	atf_check "$GFS" freeze -t 1h mnt
	atf_check -s exit:1 -e match:'this node has a freeze in progress' "$GFS" freeze mnt
	atf_check -s exit:1 -e match:'only root' setpriv --bounding-set=-all "$GFS" thaw mnt
	for time in 0 -1 25h 5x ''; do
		atf_check -s exit:1 -e match:'is not a time' "$GFS" freeze -t "$time" mnt
	done
	atf_check -s exit:1 -e match:'^usage: gfs freeze' "$GFS" freeze mnt true
	# The unmount ends the freeze.
	stop
}
ends_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case copy
	atf_add_test_case ends
}
