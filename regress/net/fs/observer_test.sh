#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that only administrators see the path of a file whose read has failed.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/paths.sh"

atf_test_case paths cleanup
paths_head() { needs 300 losetup setpriv; }
paths_body() {
	up observer-paths -n 2 --detect wan --array --size 64 --own-mkfs
	quorate
	lab mount beta || atf_fail "beta cannot mount"
	fail_read beta
	for command in health '--json health' events log 'why fs'; do
		hides beta "$command"
	done
	on beta "mkdir -m 777 /run/out"
	hides beta 'report /run/out/r.tar && tar -xOf /run/out/r.tar'
	for command in health events; do
		hides alpha "@beta $command"
		cs alpha "@beta $command" | grep -q smith || atf_fail "root lacks the path in $command"
	done

	# The next daemon reads the events from the disk.
	lab kill beta
	lab start beta
	quorate beta
	hides beta 'events 1000'
}
paths_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case paths
}
