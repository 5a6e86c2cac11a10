#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons, mounts and clusterd-reserve, on the mock array, that
# a port or an array that returns late costs no more than the plan says, and that
# a daemon fences with the driver of another release.  The pauses are the faults.

SRC=@SRC@
O=@O@
. "$SRC/regress/rig/net/labs.sh"
. "$SRC/regress/rig/net/old.sh"
. "$SRC/regress/rig/net/keys.sh"

has_key() { test -e "$K/key.$(path_of "$1")"; }
has_lost_quorum() { tail -n +"$2" "$D/$1/log" | grep -q 'quorum: absent'; }

# restart NODE BUILD [DRIVER'S BUILD]
restart() {
	lab kill "$1" && install_build "$@" && lab start "$1" || atf_fail "$1 does not restart"
	await_mount "$1"
}

# check_late_port NODE: its port forwards 11 s after the others, and its load goes on.
check_late_port() {
	[ "$1" = alpha ] || worker "$1"
	for name in $(lab nodes); do
		wc -l <"$D/$name/log" >"lines.$name"
	done
	lab switch down || atf_fail "the switch stays up"
	for name in $(lab nodes); do
		eventually 90 has_lost_quorum "$name" "$(cat "lines.$name")" || atf_fail "$name keeps its quorum"
	done
	for name in $(lab nodes); do
		[ "$name" = "$1" ] || lab heal "$name" || atf_fail "$name has no port"
	done
	sleep 11
	lab heal "$1" || atf_fail "$1 has no port"
	more "$1" 5
	more alpha 5
	atf_check test ! -s "worker.$1" -a ! -s worker.alpha
	says alpha "waits up to 15000 ms for $1" "$(cat lines.alpha)"
}

atf_test_case port cleanup
port_body() {
	FAILURE=15s
	start_cluster late-port 3
	check_late_port gamma
}
port_cleanup() { cleanup; }

atf_test_case port_witness cleanup
port_witness_body() {
	FAILURE=15s
	start_cluster late-witness 2 'device: {witness: 10.99.0.254}'
	check_late_port beta
}
port_witness_cleanup() { cleanup; }

# The coordinator decides, so a member of 0.6.0 waits as long as alpha does.
atf_test_case port_eighth cleanup
port_eighth_body() {
	old eighth
	FAILURE=15s
	start_cluster late-eighth 3
	restart beta "$OLD"
	restart gamma "$OLD"
	check_late_port gamma
}
port_eighth_cleanup() { cleanup; }

awaits_race() { grep -q 'fence that is running decides' "$D/$1/log"; }
has_race() { awaits_race alpha || awaits_race beta; }

# The array answers 7 s before the attempts end, first to the node that would yield.
atf_test_case array cleanup
array_body() {
	DEVICE='wait: 10s, timeout: 25s'
	start_cluster late-array 2 'two_node: true'
	worker beta
	more beta 5
	touch "$K/silent.$(path_of alpha)" "$K/silent.$(path_of beta)"
	lab switch down || atf_fail "the switch stays up"
	says alpha 'beta: attempt 1, level 1'
	sleep 18 &
	pause=$!
	says beta 'alpha: attempt 1, level 1'
	lab switch up || atf_fail "the switch stays down"
	eventually 15 has_race || atf_fail "the nodes do not meet"
	awaits_race alpha && set -- alpha beta || set -- beta alpha
	wait $pause || atf_fail "the pause was interrupted"
	rm "$K/silent.$(path_of "$1")"
	says "$1" "$2: attempt 1 failed"
	rm "$K/silent.$(path_of "$2")"
	has_key "$2" || atf_fail "$1 has removed the key of $2 in an attempt that failed"
	says "$1" 'no key was removed'
	await_mount "$1"
	more "$2" 5
	atf_check test ! -s "worker.$2"
}
array_cleanup() { cleanup; }

# check_fence VICTIM SURVIVOR: the switch takes the carrier from both.
check_fence() {
	lines=$(wc -l <"$D/$2/log")
	lab kill "$1" && lab cut "$2" || atf_fail "$1 stays on"
	says "$2" "$1 is (fenced|cut off from the disks) after .*fabric" "$lines"
	! has_key "$1" || atf_fail "$1 keeps its key"
	! tail -n +"$lines" "$D/$2/log" | grep 'attempt . failed' || atf_fail "an attempt has failed"
	lab heal "$2" || atf_fail "$2 has no port"
}

# The timeout is the least that E067 accepts.
atf_test_case driver_eighth cleanup
driver_eighth_body() {
	old eighth
	DEVICE='lio: true, timeout: 15s'
	start_cluster late-driver 2 'two_node: true'
	idle alpha
	check_fence beta alpha
	install_build beta "$O" "$OLD" && lab start beta || atf_fail "beta does not start"
	await_mount beta
	check_fence alpha beta
	install_build alpha "$OLD" "$O" && lab start alpha || atf_fail "alpha does not start"
	await_mount alpha
	check_fence beta alpha
}
driver_eighth_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case port
	atf_add_test_case port_witness
	atf_add_test_case port_eighth
	atf_add_test_case array
	atf_add_test_case driver_eighth
}
