#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a volume whose only writer has died can be mounted beside the
# remaining read-only mounts, which cannot replay its journal; and that such a
# mount can be unmounted while its programs wait.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

# A hang is a failure.
ON_SECONDS=60

# mount_as NODE OPTION
mount_as() {
	on "$1" "$O/sbin/mount.gfs" "$(cat "$D/loop")" /srv/data \
	    -o "socket=/run/clusterd/control.sock,$2"
}

# writer_dies NODE TEXT: kills NODE with TEXT in its journal, and waits until
# beta notices.
writer_dies() {
	on "$1" "echo $2 >/srv/data/f && sync /srv/data/f" ||
	    atf_fail "$1 cannot write"
	seen=$(lines beta)
	lab kill "$1"
	says beta "cannot be replayed here.*mount it on another node" "$seen"
}

atf_test_case only_readers_are_left cleanup
only_readers_are_left_head() { needs 300 mkfs.gfs2 fsck.gfs2; }
only_readers_are_left_body() {
	up readers -n 3
	quorate
	mount_as alpha rw || atf_fail "alpha cannot mount"
	mount_as beta spectator || atf_fail "beta cannot mount"
	writer_dies alpha one
	on beta cat /srv/data/f >got &
	reader=$!
	# A mount with "ro" replays first.
	mount_as gamma ro || atf_fail "gamma cannot mount"
	wait "$reader" || atf_fail "beta cannot read"
	atf_check -o inline:'one\n' cat got

	lab umount gamma || atf_fail "gamma cannot unmount"
	lab start alpha
	quorate
	mount_as gamma rw || atf_fail "gamma cannot mount for writing"
	writer_dies gamma two
	on beta timeout -s KILL 0.5 cat /srv/data/f &&
	    atf_fail "beta reads before the replay"
	timeout -s KILL 60 "$L" umount beta || atf_fail "beta cannot unmount"
	mount_as alpha rw || atf_fail "alpha cannot mount again"
	atf_check -o inline:'two\n' "$L" sh alpha -- cat /srv/data/f
	lab umount alpha || atf_fail "alpha cannot unmount"
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
}
only_readers_are_left_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case only_readers_are_left
}
