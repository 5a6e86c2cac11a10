#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that calls wait for a lost node's fence, and none fails, if a node or a
# mount is of the second release.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"
# shellcheck source=regress/rig/net/early.sh
. "$SRC/regress/rig/net/early.sh"

early_head() { needs 480 mkfs.gfs2 fsck.gfs2 python3; }

# mount_as NODE VERSION: whichever version the node runs.
mount_as() {
	atf_check -e ignore "$L" sh "$1" -- "$(of "$2")/sbin/mount.gfs" "$(cat "$D/loop")" \
	    /srv/data -o socket=/run/clusterd/control.sock
}

# start LAB VERSION: beta runs this version.
start() {
	old second
	up "$1" -n 3 --size 256 --fencing manual --no-start
	version beta "$2"
	groups
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate alpha beta gamma
	mounts alpha gamma
}

# Beta's engine does not know the option that its mount sets.
atf_test_case node cleanup
node_head() { early_head; }
node_body() {
	start early-node second
	mount_as beta new
	directories
	at gamma "flock gamma/file true"
	lose_alpha
	behind gamma locked "flock gamma/file true"
	behind beta on_beta "mkdir beta/new"
	behind gamma on_gamma "mkdir gamma/new"
	eventually 60 blocked gamma 1 || atf_fail "gamma does not wait"
	at beta "df /srv/data"
	still_waits on_beta on_gamma locked
	confirm gamma
	succeeds on_beta on_gamma locked
	works beta beta/first
	clean beta gamma
}
node_cleanup() { cleanup; }

# Alpha has asked ahead for the locks of free blocks.  An old mount only tries
# such locks, and its create must wait instead of failing with EAGAIN.
atf_test_case mount cleanup
mount_head() { early_head; }
mount_body() {
	start early-mount new
	mount_as beta second
	directories
	at alpha "cd alpha && seq 50 | xargs touch && sync ."
	at beta "rm alpha/50 && touch alpha/first"
	at alpha "ls alpha >/dev/null"
	at beta "touch alpha/second"
	lose_alpha
	behind beta created "cd alpha && seq 100 200 | xargs touch"
	works gamma gamma/first
	at beta "df /srv/data"
	confirm gamma
	succeeds created
	intact beta gamma/first
	clean beta gamma
}
mount_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case node
	atf_add_test_case mount
}
