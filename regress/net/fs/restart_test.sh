#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a program which keeps writing while its node's daemon stops,
# starts or loses its engine either writes to the volume or gets an error, and
# never writes below the mount point; and that the daemon remounts the volumes
# it stopped, or reports why it cannot.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

head() { needs 180 mkfs.gfs2 fsck.gfs2; }

# Writes one file after another on gamma, and records those that were synced.
shop() {
	lab sh gamma -- sh -c "i=0; while [ ! -e $PWD/closed ]; do
	    i=\$((i + 1)); echo paid >/srv/data/order-\$i &&
	    sync /srv/data/order-\$i && echo \$i >>$PWD/paid; sleep 0.02
	done" 2>/dev/null &
}

# stop_daemon NODE: as systemctl stop does.
stop_daemon() {
	p=$(lab sh $1 -- cat /run/clusterd/clusterd.pid)
	lab sh $1 -- kill -TERM $p
	eventually 60 sh -c "! $L sh $1 -- kill -0 $p" ||
	    atf_fail "the daemon does not stop"
	atf_check -s not-exit:0 -e match:'not connected|connection abort' $L sh $1 -- ls /srv/data
}

# works NODE FILE: waits until the volume is remounted automatically.
works() {
	eventually 60 $L sh $1 -- timeout 5 touch /srv/data/$2 || {
		tail -n 30 $D/$1/log
		atf_fail "$1 has not mounted the volume again: $2"
	}
}

atf_test_case again cleanup
again_head() { head; }
again_body() {
	up restart -n 3
	quorate
	for n in alpha beta gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	shop
	stop_daemon gamma
	lab boot gamma
	works gamma restarted
	lab sh gamma -- pkill -KILL -f 'clusterd: engine'
	works gamma engine
	# A manual mount at that moment succeeds.
	stop_daemon gamma
	lab boot gamma
	eventually 30 "$L" sh gamma -- "$O/bin/clustershell" -c status ||
	    atf_fail "gamma does not answer"
	lab mount gamma || atf_fail "gamma cannot mount by hand"
	works gamma by-hand
	: >closed
	wait
	for n in $(cat paid); do
		echo order-$n
	done | LC_ALL=C sort >want
	lab sh alpha -- ls /srv/data | LC_ALL=C sort >have
	atf_check -o empty comm -23 want have
	for n in alpha beta gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o empty $L sh gamma -- ls -A /srv/data
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
again_cleanup() { cleanup; }

atf_test_case refused cleanup
refused_head() { head; }
refused_body() {
	up refused -n 1
	quorate
	atf_check $L sh alpha -- $O/sbin/mount.gfs $(cat $D/loop) /srv/data -o noatime
	stop_daemon alpha
	touch alias
	atf_check $L sh alpha -- mount --bind $(cat $D/loop) $PWD/alias
	# On this node the device path now leads to another device.
	atf_check $L sh alpha -- mount --bind /dev/null $(cat $D/loop)
	lab boot alpha
	says alpha 'fs data: not mounted on /srv/data yet'
	atf_check -s not-exit:0 -e match:'not connected|connection abort' $L sh alpha -- ls /srv/data
	atf_check -o match:'fs  +data is not mounted on /srv/data yet: ' $L sh alpha -- $CS -c status
	atf_check -o match:'not mounted on /srv/data yet, and tried again' $L sh alpha -- $CS -c events
	# A manual mount need not wait for a retry.  Only the alias works, so no retry wins.
	atf_check $L sh alpha -- $O/sbin/mount.gfs $PWD/alias /srv/data -o nosuid,commit=2
	atf_check -e ignore $L sh alpha -- umount $(cat $D/loop)
	works alpha by-hand
	# The remount keeps the options.
	stop_daemon alpha
	lab boot alpha
	works alpha again
	atf_check -o match:nosuid $L sh alpha -- grep /srv/data /proc/mounts
	# A volume that was unmounted is not remounted.
	stop_daemon alpha
	atf_check -e ignore $L sh alpha -- umount /srv/data
	lab boot alpha
	says alpha '/srv/data was unmounted: it is not mounted again'
	atf_check -o empty $L sh alpha -- ls -A /srv/data
}
refused_cleanup() { cleanup; }

# From version 2.37 on, glibc writes a long message of warnx(3) in pieces.
atf_test_case long_message cleanup
long_message_head() { needs 300 mkfs.gfs2; }
long_message_body() {
	up restart-message -n 1 --detect wan
	quorate
	lab mount alpha || atf_fail "no volume"
	stop_daemon alpha
	cat >"$D/helper" <<-'EOF'
	#!/bin/sh
	for piece in 'mount.gfs: ' 'the fact, the ca' 'use: ' 'the remedy' '\n'; do
		printf "$piece"
	done >&2
	exit 32
	EOF
	chmod 755 "$D/helper"
	atf_check "$L" sh alpha -- mount --bind "$D/helper" "$O/sbin/mount.gfs"
	lab boot alpha
	await_text alpha status 'yet: the fact, the cause: the remedy$'
}
long_message_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case long_message
	atf_add_test_case again
	atf_add_test_case refused
}
