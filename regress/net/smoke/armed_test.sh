#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with three real daemons that the watchdog fence frees the lock of a machine
# that was reset.  The watchdogs are files (as_machine.c), and the test does the reset.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/daemons.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machine.sh"

atf_test_case watchdog_fence cleanup
watchdog_fence_head() { head 600; }
watchdog_fence_body() {
	# shellcheck disable=SC2034 # for daemons.sh
	C=$O/regress/rig/net/clusterd_mock PATIENCE=90
	machine
	# The fence takes about nine times as long as stall_timeout.
	MEMBERSHIP='detect: wan, stall_timeout: 5s' conf 3 | grep -v '^fencing' >c.yaml
	cat >>c.yaml <<-EOF
	fencing:
	  devices:
	    dog: {driver: watchdog, timeout: 13s, targets: {n1: {}, n2: {}, n3: {}}}
	  levels: {n1: [[dog]], n2: [[dog]], n3: [[dog]]}
	EOF
	(umask 077; command head -c 32 /dev/urandom >key)
	for node in 1 2 3; do
		start $node
	done
	members 3 3
	"$O/bin/clustershell" -s r3/control.sock lock job -- \
	    sh -c 'touch runs; exec sleep 600' &
	eventually 90 test -e runs || atf_fail "the job does not start"
	atf_check_equal 3 "$(calls open)"

	# A machine that is reset says no goodbye.
	processes="$(cat pid3) $(pgrep -P "$(cat pid3)")"
	# shellcheck disable=SC2086 # a list of numbers
	{ kill -STOP $processes; kill -KILL $processes; }
	atf_check "$O/bin/clustershell" -s r1/control.sock lock job -- true
	seen 1 'n3 is fenced after .*(watchdog)'
}
watchdog_fence_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case watchdog_fence
}
