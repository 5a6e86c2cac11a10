#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the real clusterd-kdlm has the priority and the locked memory of the
# parent that judges it.  /sys is a mock, and the program gets a socket that never
# answers, so no kernel is touched.

SRC=@SRC@ O=@O@
# shellcheck source=regress/rig/net/daemons.sh
. "$SRC/regress/rig/net/daemons.sh"

# print_urgency PID: the nice value, the real-time priority, the policy, and whether
# memory is locked.
print_urgency() {
	sed 's/.*) //' "/proc/$1/stat" | cut -d ' ' -f 17,38,39
	[ "$(status_of "$1" VmLck)" = 0 ] || echo locked
}

# Creates the files "listens" and "accepted".
serve_nothing() {
	exec python3 -c 'import socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
s.settimeout(60)
s.bind("mute")
s.listen()
open("listens", "w")
client = s.accept()[0]
open("accepted", "w")
while client.recv(4096): pass'
}

atf_test_case priority cleanup
priority_head() { head; }
priority_body() {
	setup 1
	parent=$(print_urgency "$(cat pid1)")
	[ "$parent" != "$(print_urgency $$)" ] || atf_skip "this machine grants no priority"
	serve_nothing &
	eventually 30 test -e listens || atf_fail "no socket"
	# shellcheck disable=SC2016 # a script
	unshare --mount sh -ec 'mount -t tmpfs mock /sys; mount -t tmpfs mock /run
	    mkdir -p /sys/kernel/dlm /sys/kernel/config/dlm
	    exec "$0" -f c.yaml -s mute' "$O/sbin/clusterd-kdlm" </dev/null >said 2>&1 &
	kdlm=$!
	eventually 30 test -e accepted && urgency=$(print_urgency $kdlm) || urgency=$(cat said)
	kill -KILL $kdlm
	atf_check_equal "$parent" "$urgency"
}
priority_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case priority
}
