#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that each earlier release replays the images that this version leaves
# in its log under SH: as a peer that holds the lock too, and after a power cut
# in each state of a hand-over.  Those states include the header and the repeated
# revokes of the log's next round, and damage to that header.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

# No periodic commit may empty alpha's log.
mount_alpha() {
	atf_check -e ignore "$L" sh alpha -- "$O/sbin/mount.gfs" "$(cat "$D/loop")" \
	    /srv/data -o socket=/run/clusterd/control.sock,commit=3600
}

# replays FILE BLOCKS: alpha's mount dies, and beta replays a number of blocks
# that matches BLOCKS.  Then both nodes see all lines of the file.
replays() {
	before=$(lines beta)
	atf_check "$L" sh alpha -- pkill -KILL -x mount.gfs
	# Since 0.3.0, the duration precedes the numbers.
	says beta "journal [0-9]+: replayed (in [0-9]+ ms .)?$2 of" "$before"
	must_at beta "echo last >>$1"
	echo last >>"$1"
	eventually 60 on alpha '! pgrep -x mount.gfs' || atf_fail "the mount does not end"
	on alpha 'umount -l /srv/data' || :
	mount_alpha
	reads alpha "$1"
}

# appends NODE FILE: the file of that name in this folder is the model.
appends() {
	must_at "$1" "seq 2000 >>$2"
	seq 2000 >>"$2"
}

# keep_open FILE: on alpha, until its mount dies.  Otherwise the kernel may forget
# the inode, and a hand-over then leaves none of its images in the log.
keep_open() {
	must_at alpha "exec 3<$1; sleep 480 >/dev/null 2>&1 &"
}

# reads NODE FILE
reads() {
	atf_check -o "file:$2" "$L" sh "$1" -- cat "/srv/data/$2"
}

# peer RELEASE
peer() {
	old "$1"
	up "handover-$1" -n 2 --detect wan --no-start
	version beta "$1"
	lab boot alpha
	lab boot beta
	quorate alpha beta
	lab mount beta || atf_fail "beta cannot mount"
	mount_alpha

	appends alpha shared
	keep_open shared
	reads beta shared
	replays shared '[1-9][0-9]*'

	appends alpha regained
	keep_open regained
	reads beta regained
	appends alpha regained
	must_at alpha 'sync regained'
	replays regained '[1-9][0-9]*'

	appends alpha taken
	keep_open taken
	reads beta taken
	appends beta taken
	reads alpha taken
	replays taken '[0-9]+'

	lab umount alpha || atf_fail "alpha cannot unmount"
	lab umount beta || atf_fail "beta cannot unmount"
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
}

# cuts COMMAND: it replays each image of gfs/handover_cut_test.
cuts() {
	REPLAYER=$1 "$O/regress/gfs/handover_cut_test" -r result other_program >cuts.log 2>&1 || :
	[ "$(cat result)" = passed ] || {
		tail cuts.log result
		atf_fail "an image is not replayed correctly"
	}
}

# states RELEASE
states() {
	old "$1"
	mkdir mnt
	# The mount's process ends after umount(2) has returned.
	cat >replay <<-END
	"$OLD/sbin/mount.gfs" "\$1" mnt && umount -i mnt || exit
	while pgrep -x mount.gfs; do sleep 0.02; done
	END
	cuts "unshare -pf --mount-proc sh replay"
}

for release in $(releases); do
	atf_test_case "${release}_peer" cleanup
	atf_test_case "${release}_states"
	eval "${release}_peer_head() { needs 480 mkfs.gfs2 fsck.gfs2; }
	${release}_peer_body() { peer $release; }
	${release}_peer_cleanup() { cleanup; }
	${release}_states_head() { needs 480 mkfs.gfs2 pgrep; }
	${release}_states_body() { states $release; }"
done

# The checker must replay each log, and find nothing to repair.
atf_test_case checker
checker_head() { needs 480 mkfs.gfs2; }
checker_body() {
	echo "\"$O/sbin/fsck.gfs\" --socket none -y \"\$1\"" >replay
	cuts "sh replay"
}

atf_init_test_cases() {
	for release in $(releases); do
		atf_add_test_case "${release}_peer"
		atf_add_test_case "${release}_states"
	done
	atf_add_test_case checker
}
