#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that open(2) does not fail with ESTALE while other nodes create, replace
# and remove its name, and that it obeys O_TRUNC and permissions all the same.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

# play NODE ROLE ROUNDS
play() {
	"$L" sh "$1" -- sh -c "cd /srv/data/d &&
	    O=$O exec python3 $SRC/regress/rig/net/racing_opens.py $2 $1 $3 5<&0 </dev/null" \
	    <"/proc/$(cat "$D/beta/pid")/root/srv/data/d" >"$1.out"
}

start() {
	up "racing-$1" -n 3 --detect wan --size 128
	quorate
	for n in alpha beta gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	atf_check "$L" sh alpha -- mkdir -m 777 /srv/data/d
}

# race ROLE ROUNDS RIVAL: alpha has the role, and the two others are its rivals.
race() {
	start "$1"
	play beta "$3" 0 &
	first=$!
	play gamma "$3" 0 &
	second=$!
	eventually 60 test -s beta.out -a -s gamma.out || atf_fail "the rivals do not begin"
	play alpha "$1" "$2"
	status=$?
	lab sh alpha -- touch /srv/data/stop
	wait $first || atf_fail "a call fails on beta"
	wait $second || atf_fail "a call fails on gamma"
	[ $status -eq 0 ] || atf_fail "a call fails on alpha"
}

atf_test_case create cleanup
create_head() { needs 300 python3; }
create_body() { race create 60 create; }
create_cleanup() { cleanup; }

atf_test_case replaced cleanup
replaced_head() { needs 300 python3; }
replaced_body() {
	start replaced
	play alpha overtaken 1
	status=$?
	[ $status -ne 77 ] || atf_skip "the kernel has no fanotify permission events"
	[ $status -eq 0 ] || atf_fail "the open fails"
}
replaced_cleanup() { cleanup; }

atf_test_case existing cleanup
existing_head() { needs 300 python3; }
existing_body() {
	start existing
	play alpha existing 1 || atf_fail "an open of the existing file is wrong"
}
existing_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case create
	atf_add_test_case replaced
	atf_add_test_case existing
}
