#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the pauses between attempts to mount stay short (runner.13).  Eight
# attempts take 27 seconds; with pauses of up to 30 seconds they would take 91.

SRC=@SRC@ O=@O@
# shellcheck source=regress/rig/net/daemons.sh
. "$SRC/regress/rig/net/daemons.sh"

print_conf() {
	conf "$1"
	echo "filesystems: {data: {device: $PWD/v, mount: $PWD/m, auto: true}}"
}

has_tried() {
	[ "$(wc -l <attempts)" -ge "$1" ]
}

atf_test_case pauses cleanup
pauses_head() { head; }
pauses_body() {
	mkdir bin m
	cp "$O/sbin/clusterd" bin
	C=$PWD/bin/clusterd
	printf '#!/bin/sh\necho >>%s/attempts\necho no disk >&2\nexit 1\n' "$PWD" >bin/mount.gfs
	chmod 755 bin/mount.gfs
	: >attempts
	truncate -s 200M v
	atf_check -o ignore mkfs.gfs2 -q -O -p lock_dlm -t daemontest:data -j 1 -J 8 v
	setup 1 print_conf
	eventually 80 has_tried 8 || atf_fail "only $(wc -l <attempts) attempts"
}
pauses_cleanup() {
	stop_all
	found=$?
	umount -l m 2>/dev/null
	return $found
}

atf_init_test_cases() {
	atf_add_test_case pauses
}
