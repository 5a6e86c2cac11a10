#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves, with real mounts, that the survivors of a loss work in their own
# directories before the fence, however many other calls wait for it; that those
# calls can be killed, and finish after the fence; and that a mount can stop.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/rig/net/early.sh
. "$SRC/regress/rig/net/early.sh"

early_head() { needs 300 mkfs.gfs2 fsck.gfs2 python3 pgrep; }

# As the first mounter, alpha masters the locks that all mounts share.
atf_test_case work cleanup
work_head() { early_head; }
work_body() {
	up early-work -n 3 --size 256 --fencing manual
	groups
	quorate
	mounts alpha beta gamma
	directories
	at alpha "touch alpha/old"
	# Without a cached name the kernel would send only one lookup.
	at gamma "test -f beta/file -a -f alpha/file -a -f alpha/old"
	at beta "test -f alpha/file"
	at alpha "echo more >>alpha/file && sync alpha/file"
	lose_alpha

	behind beta readers "seq 300 | xargs -P 300 -I @ ls -l alpha/file >/dev/null"
	behind beta killed "exec cat alpha/file"
	behind gamma removed "rm alpha/old"
	eventually 60 blocked gamma 1 || atf_fail "rm does not wait"
	behind gamma root "mkdir new"
	eventually 60 blocked gamma 2 || atf_fail "mkdir does not wait"
	eventually 60 blocked beta 301 || atf_fail "too few calls wait on beta"
	at beta "pkill -KILL -x cat"
	eventually 30 "$L" sh beta -- sh -c "! pgrep -x cat" || atf_fail "cat cannot be killed"

	at beta "echo more >>beta/file"
	works beta beta/first
	works gamma gamma/first
	# The two survivors pass locks to each other.
	intact gamma beta/first
	works gamma beta/second
	at gamma "rm beta/file"
	at beta "df /srv/data"
	still_waits readers root removed

	confirm
	succeeds readers root removed
	intact beta beta/second
	intact beta gamma/first
	at gamma "grep -qx more alpha/file && test ! -e alpha/old"
	clean beta gamma
}
work_cleanup() { cleanup; }

# The volume has one resource group for data, and alpha has used it last.
atf_test_case young cleanup
young_head() { early_head; }
young_body() {
	up early-young -n 3 --size 64 --fencing manual
	quorate
	mounts beta alpha gamma
	at beta "mkdir beta && head -c 1M /dev/zero >beta/image"
	at alpha "mkdir alpha && sync alpha"
	at beta "test -f beta/image"
	lose_alpha
	behind beta grown "head -c 1M /dev/zero >>beta/image"
	eventually 60 blocked beta 1 || atf_fail "no call waits: $(cat grown.out)"
	at beta "ls beta && df /srv/data"
	at gamma "df /srv/data"
	still_waits grown
	confirm
	succeeds grown
	clean beta gamma
}
young_cleanup() { cleanup; }

# Alpha masters the lock of a directory that beta leaves idle after the loss.
atf_test_case idle cleanup
idle_head() { early_head; }
idle_body() {
	up early-idle -n 3 --size 256 --fencing manual
	groups
	quorate
	mounts beta alpha
	at alpha "mkdir moved"
	at beta "chmod 700 moved && df ."
	lose_alpha
	sleep 32 # the time after which idle locks are released
	at beta "chmod 750 moved"
	confirm
	clean beta
}
idle_cleanup() { cleanup; }

root_shared() {
	cs beta locks --json | jq -en --arg name "2:$(printf %x "$1")" \
	    'inputs | any(.data[]; .resource == $name and .granted == "PR")' >/dev/null
}

# Alpha makes the last change in the root, and beta uses no path afterwards.
atf_test_case root cleanup
root_head() { early_head; }
root_body() {
	up early-root -n 3 --size 256 --fencing manual
	groups
	quorate
	mounts alpha beta
	at beta "mkdir beta"
	at alpha "mkdir alpha && echo alpha >alpha/file"
	root=$(lab sh alpha -- stat -c %i /srv/data) || atf_fail "no root"
	eventually 60 root_shared "$root" || atf_fail "beta does not regain the root"
	lose_alpha
	works beta beta/first
	confirm
	clean beta
}
root_cleanup() { cleanup; }

# Alpha has only mounted the volume.
atf_test_case unused cleanup
unused_head() { early_head; }
unused_body() {
	up early-unused -n 3 --fencing manual
	quorate
	mounts alpha beta gamma
	lose_alpha
	works beta first
	works gamma second
	confirm
	clean beta gamma
}
unused_cleanup() { cleanup; }

atf_test_case unmount cleanup
unmount_head() { early_head; }
unmount_body() {
	up early-unmount -n 3 --size 256 --fencing manual
	groups
	quorate
	mounts alpha beta gamma
	directories
	# beta holds locks that alpha masters.
	at beta "echo more >>alpha/file"
	lose_alpha
	works beta beta/first
	lab umount beta || atf_fail "beta cannot unmount"
	confirm
	intact gamma beta/first
	at gamma "grep -qx more alpha/file"
	mounts beta
	clean beta gamma
}
unmount_cleanup() { cleanup; }

atf_test_case shutdown cleanup
shutdown_head() { early_head; }
shutdown_body() {
	up early-shutdown -n 3 --size 256 --fencing manual
	groups
	quorate
	mounts alpha beta gamma
	directories
	lose_alpha
	works beta beta/first
	behind beta reader "cat alpha/file"
	eventually 60 blocked beta 1 || atf_fail "no call waits"
	at beta "cd / && kill \$(cat /run/clusterd/clusterd.pid)"
	eventually 60 "$L" sh beta -- sh -c "! pgrep -x clusterd" || atf_fail "beta does not stop"
	atf_check -o not-match:'killing the mount' cat "$D/beta/log"
	lab boot beta
	quorate beta gamma
	confirm gamma
	intact gamma beta/first
	clean gamma
}
shutdown_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case work
	atf_add_test_case young
	atf_add_test_case idle
	atf_add_test_case root
	atf_add_test_case unused
	atf_add_test_case unmount
	atf_add_test_case shutdown
}
