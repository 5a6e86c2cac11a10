#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a failed asynchronous direct write does not truncate data that
# another node has appended since the file was opened.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086,SC2119
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# size_is NODE BYTES: checks the size of f.
size_is() {
	got=$(lab sh $1 -- stat -c %s /srv/data/f)
	[ "$got" = "$2" ] || atf_fail "on $1 f has $got bytes, not $2"
}

# opens OFFSET LENGTH [SIZE]: alpha opens f for a direct write, and waits.
opens() {
	rm -f go said
	mkfifo go
	lab sh alpha -- $O/regress/rig/net/aio_write /srv/data/f "$@" \
	    <go >said &
	exec 9>go
	eventually 20 grep -q open said || atf_fail "alpha cannot open f"
}

# writes ANSWER: alpha submits the write, and reports ANSWER.
writes() {
	echo >&9
	eventually 20 grep -q "$1" said || atf_fail "not \"$1\": $(cat said)"
}

# ends: lets the writer finish.
ends() {
	exec 9>&-
	wait
}

atf_test_case failed_write cleanup
failed_write_head() { needs 120 mkfs.gfs2 fsck.gfs2; }
failed_write_body() {
	up directio -n 2 --size 64
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	# The volume is full, except for the space that f will use.
	must_at alpha ': >f'
	must_at beta 'head -c 2000000 /dev/zero >room'
	must_at beta '! cat /dev/zero >fill 2>/dev/null'
	opens 16777216 4096
	must_at beta 'rm room; until head -c 1000000 /dev/urandom >>f; do : >f; done'
	must_at beta '! cat /dev/zero >>fill 2>/dev/null && sync f'
	sum=$(lab sh beta -- sha256sum /srv/data/f)
	writes 'No space'
	ends
	size_is alpha 1000000
	size_is beta 1000000
	[ "$(lab sh beta -- sha256sum /srv/data/f)" = "$sum" ] ||
	    atf_fail "f holds something else"
	# The kernel's truncation may be late: data appended meanwhile is kept
	# too.
	opens 16777216 4096 1000000
	writes 'No space'
	must_at beta 'echo more >>f; sync f'
	ends
	size_is beta 1000005
	# A long write comes in parts, of which the first ones succeed.
	opens 16777216 3145728
	must_at beta 'truncate -s -1500000 fill; echo less >>f; sync f fill'
	writes 'No space'
	ends
	# A part of the write would fit.
	opens 33554432 1048576
	must_at beta 'truncate -s -500000 fill; sync fill'
	writes 'No space'
	ends
	[ "$(lab sh beta -- head -c 1000010 /srv/data/f | tail -c 10)" = "more
less" ] || atf_fail "f holds something else"
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
failed_write_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case failed_write
}
