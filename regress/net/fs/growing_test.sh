#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves on three nodes that a volume grows under writes, and that every node
# can use the new space at once.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

has_size() {
	cs "$1" fs --json | jq -en "inputs | .data[0].size_bytes >= $2"
}

atf_test_case grow cleanup
grow_head() { needs 240 mkfs.gfs2 fsck.gfs2 losetup; }
grow_body() {
	up gr-grow
	quorate
	for n in alpha beta gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	before=$(at beta 'stat -f -c %b .')
	size=$((before * $(at beta 'stat -f -c %S .')))
	for n in alpha beta; do
		at $n "while [ ! -e stop ]; do echo $n >>log.$n && sync log.$n; done" &
	done
	truncate -s +300M $D/volume.img
	losetup -c "$(cat $D/loop)"
	atf_check -o match:'29[0-9] MB more' $L sh gamma -- $O/sbin/gfs grow /srv/data
	# This must come before any statfs(2) on the mounts.
	for n in gamma alpha beta; do
		eventually 20 has_size $n $((size + 300000000)) ||
		    atf_fail "fs on $n shows the old size"
	done
	for n in alpha beta gamma; do
		more=$(($(at $n 'stat -f -c "(%b - '$before') * %S / 1000000" .')))
		[ $more -ge 300 ] || atf_fail "$n sees $more MB more"
	done
	at beta 'touch stop'
	wait
	for n in alpha beta gamma; do
		at $n "[ ! -e log.$n ] || [ \$(sort -u log.$n) = $n ]" || atf_fail "$n: its file is damaged"
	done
	# Allocate more than the volume's old size.
	free=$(at alpha 'stat -f -c "%f * %S / 1048576" .')
	at alpha "fallocate -l $((free / 3))M a" || atf_fail "alpha finds no room"
	at beta "fallocate -l $((free / 3))M b" || atf_fail "beta finds no room"
	at gamma "fallocate -l $((free / 4))M c" || atf_fail "gamma finds no room"
	for n in alpha beta gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
grow_cleanup() { cleanup; }

atf_test_case shorter cleanup
shorter_head() {
	needs 240 mkfs.gfs2 fsck.gfs2 losetup
	atf_set descr "a node whose device has not grown is named, and keeps its mount"
}
shorter_body() {
	up gr-short -n 2
	quorate
	losetup --find --show --direct-io=on $D/volume.img >second ||
	    atf_skip "two loop devices of one file do not agree here"
	lab mount alpha || atf_fail "alpha cannot mount"
	atf_check $L sh beta -- $O/sbin/mount.gfs "$(cat second)" /srv/data
	truncate -s +100M $D/volume.img
	losetup -c "$(cat $D/loop)"
	atf_check -s exit:1 -e match:'on the node with journal 1, .*: rescan the device' \
	    $L sh alpha -- $O/sbin/gfs grow /srv/data
	at beta 'echo text >f' || atf_fail "beta cannot write any more"
	losetup -c "$(cat second)"
	atf_check -o match:'MB more' $L sh alpha -- $O/sbin/gfs grow /srv/data
	free=$(at beta 'stat -f -c "%f * %S / 1048576" .')
	at beta "fallocate -l $((free * 3 / 4))M g" || atf_fail "beta finds no room"
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
shorter_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case grow
	atf_add_test_case shorter
}
