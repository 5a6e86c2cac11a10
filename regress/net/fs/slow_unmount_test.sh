#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that umount.gfs waits for a mount that only reads.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

atf_test_case reads cleanup
reads_head() { needs 300; }
reads_body() {
	up slow-unmount -n 2 --array --size 1280 --own-mkfs --detect wan
	quorate alpha beta
	lab mount alpha && at alpha 'fallocate -l 1G old' && lab umount alpha &&
	    lab mount alpha && at alpha 'touch old && mv old gone' || atf_fail "no file"
	# The check of the file takes eight trips or more, and writes nothing.
	atf_check "$L" array alpha delay read 5000000
	atf_check -e match:'waiting for process' "$L" sh alpha -- \
	    sh -c "rm /srv/data/gone && sleep 1 && $O/sbin/umount.gfs /srv/data"
}
reads_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case reads
}
