#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests READDIRPLUS on a shared volume (libgfs/fuse/fuse_dirplus.c): it saves
# the lookups, the attributes stay coherent, and a task that is slow to apply a
# reply blocks no lookup.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086,SC2119,SC2016
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

FILES=1000

# counter NAME: of the main thread of alpha's mount.  syscw counts its replies.
counter() {
	at alpha 'for p in $(pgrep -x mount.gfs); do cat /proc/$p/task/$p/io; done' |
	    awk -v name=$1: '$1 == name { n += $2 } END { print n }'
}

# plain_ls BLOCKS: it reads fewer.
plain_ls() {
	before=$(counter read_bytes)
	at alpha 'ls -f many' >/dev/null || atf_fail "alpha cannot list"
	n=$((($(counter read_bytes) - before) / 4096))
	[ $n -lt $1 ] || atf_fail "a plain ls reads $n blocks"
}

few_requests() {
	before=$(counter syscw)
	at alpha "$O/regress/bench/files list many $FILES" >/dev/null ||
	    atf_fail "alpha cannot list"
	n=$(($(counter syscw) - before))
	[ $n -lt $((FILES / 2)) ] || atf_fail "$n requests for $FILES files"
	at beta 'chmod 604 many/*' || atf_fail "beta cannot chmod"
	[ "$(at alpha 'stat -c %a many/* | sort -u')" = 604 ] ||
	    atf_fail "alpha sees old modes"
}

stalled_task() {
	# It is in the second reply.
	name=$(at beta 'ls -f slow' | grep '^[0-9]' | sed -n 35p)
	mkfifo go
	at alpha "cd slow && python3 $SRC/regress/rig/net/stalled_listing.py ||
	    echo status \$?" <go >said &
	exec 9>go
	eventually 30 test -s said || atf_fail "the listing does not stall"
	! grep -q 'status 77' said || return 0
	grep -q stalled said || atf_fail "$(cat said)"
	# Their lock requests remain after the timeout.
	! at beta "timeout 0.5 chmod 600 slow/$name" ||
	    atf_fail "beta changes a file whose attributes are on their way"
	! at beta 'timeout 0.7 touch slow/new' ||
	    atf_fail "beta changes a directory whose names are on their way"
	at alpha "timeout 30 stat slow/$name" >/dev/null ||
	    atf_fail "a lookup waits for the listing"
	exec 9>&-
	wait $! || atf_fail "the listing fails"
	at beta "rm slow/$name && chmod 604 slow/*" || atf_fail "beta is blocked"
	! at alpha "test -e slow/$name" || atf_fail "alpha sees a removed file"
	[ "$(at alpha 'stat -c %a slow/* | sort -u')" = 604 ] ||
	    atf_fail "alpha sees old modes"
}

atf_test_case shared cleanup
shared_head() { needs 180 mkfs.gfs2 fsck.gfs2 python3 pgrep; }
shared_body() {
	up listing -n 2 --size 64
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	at beta "mkdir many slow && (cd many && seq $FILES | xargs touch) &&
	    cd slow && seq 100 | xargs touch" || atf_fail "beta cannot create"
	at alpha 'test -e /proc/self/io' || atf_skip "the kernel does not count writes"
	plain_ls $((FILES / 4))
	plain_ls 15
	few_requests
	stalled_task
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
shared_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case shared
}
