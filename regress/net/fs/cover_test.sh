#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a program cannot write to the bare mount point while the daemon
# unmounts a volume and mounts it again, and that a cover returns.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"

TRACED='grep "^TracerPid:.[1-9]" /proc/$(cat /run/clusterd/clusterd.pid)/status'

# inject_into_mount FAULT: replaces the fault of the daemon's calls of mount(2).
inject_into_mount() {
	soon alpha "pkill -x strace; ! $TRACED"
	on alpha "strace -qq -o /dev/null -e trace=mount -e inject=mount:$1 \
	    -p \$(cat /run/clusterd/clusterd.pid)" &
	soon alpha "$TRACED"
}

atf_test_case unmounts cleanup
unmounts_head() { needs 300 strace; }
unmounts_body() {
	printf '6.5\n%s\n' "$(uname -r)" | sort -C -V || atf_skip "needs Linux 6.5"
	named cover
	print_conf 1 "data: {device: $D/volume, mount: /srv/data, auto: true}" >cluster.yaml
	up cover -n 1 -f cluster.yaml
	soon alpha 'clustershell wait fs data'
	lab sh alpha -- sh -c 'while :; do true >/srv/data/file; done' 2>/dev/null &
	soon alpha 'test -e /srv/data/file'
	for _ in $(seq 20); do
		must alpha 'clustershell -c "umount data --force"'
		must alpha '[ "$(grep " /srv/data " /proc/mounts | cut -d " " -f 1)" = clusterd-cover ]'
		must alpha 'clustershell mount data'
	done
	must alpha '[ $(grep -c " /srv/data " /proc/mounts) = 1 ]'
	must alpha 'mkdir /run/bare && mount --bind /srv /run/bare'
	atf_check -o empty "$L" sh alpha -- ls -A /run/bare/data

	# The cover also returns if it is unmounted before the daemon has seen it.
	must alpha 'clustershell -c "umount data --force"'
	inject_into_mount delay_exit=1000000
	must alpha 'umount -l /srv/data'
	soon alpha 'umount -l /srv/data'
	soon alpha 'grep "^clusterd-cover /srv/data " /proc/mounts'

	# The daemon repeats a failed attempt, and warns once.
	inject_into_mount error=ENOMEM:when=1..3
	must alpha 'umount -l /srv/data'
	soon alpha 'grep "^clusterd-cover /srv/data " /proc/mounts'
	atf_check -o inline:'1\n' grep -c 'cannot be protected from writes' "$D/alpha/log"
}
unmounts_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case unmounts
}
