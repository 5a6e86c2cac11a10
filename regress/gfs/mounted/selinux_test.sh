#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests SELinux labels as gfs(5) describes them: those that files have
# with each option, and those that the kernel's gfs2 finds afterwards.  Only a
# guest loads the policy.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

atf_test_case labels cleanup
labels_head() { needs linux.uml checkpolicy chcon findmnt; }
labels_body() {
	[ -d /etc/selinux ] || atf_skip "there is no /etc/selinux"
	# Put everything on the volume, where the guest finds it.
	start 50M
	# The guest's kernel may be older than checkpolicy.
	atf_check -o ignore checkpolicy -c 33 -M -U allow -o mnt/policy \
	    "$SRC/regress/gfs/mounted/selinux.conf"
	mkdir mnt/sbin
	cp "$O"/sbin/*mount*.gfs mnt/sbin
	cp "$SRC/regress/gfs/mounted/selinux_guest.sh" mnt/guest
	stop
	cat >expected <<-END
	defaults:
	. u:object_r:fusefs_t:s0
	old u:object_r:fusefs_t:s0
	plain u:object_r:fusefs_t:s0
	Operation not supported
	context:
	. u:object_r:web_t:s0:c0,c2
	old u:object_r:web_t:s0:c0,c2
	new u:object_r:web_t:s0:c0,c2
	ro,nodev,relatime
	fscontext, rootcontext:
	. u:object_r:top_t:s0
	old u:object_r:web_t:s0
	mount.gfs: option defcontext: SELinux does not read file labels on FUSE; use context= to label all files
	status 32
	mount.gfs: option context: SELinux is off, or its policy has no such label
	status 32
	gfs2:
	old u:object_r:stored_t:s0
	plain u:object_r:unlabeled_t:s0
	new u:object_r:unlabeled_t:s0

	END
	# shellcheck disable=SC2016 # for the shell there
	atf_check -o file:expected "$SRC/regress/interop/kernel-gfs2" image \
	    'cp $MNT/guest /run && sh -e /run/guest'
	check_clean
}
labels_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case labels
}
