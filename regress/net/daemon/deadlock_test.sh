#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that a cycle of owners over three nodes and two lockspaces ends
# with EDEADLK for its youngest wait, that an event names the cycle, and that
# "locks --waiting" shows a cycle that is not ended.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/daemons.sh"

# owns NAME NODE OWNER HOLD WANT: a program takes HOLD; it asks for WANT after "go NAME".
owns() {
	"$O/regress/rig/net/owns" "r$2/control.sock" "$3" "$4" "$PWD/go-$1" "$5" >"$1" 2>&1 &
	echo $! >"mnt-$1"
	said "$1" "$4 Success"
}

said() {
	eventually 30 grep -qx "$2" "$1" || atf_fail "$1 never said '$2': $(cat "$1" log*)"
}

waits() {
	[ "$(ask_as_admin 1 "locks --waiting" "[.data[] | select(.waiter_pid == $(cat "mnt-$1") and
	    .waiter_since_us > $2)] | length")" = 1 ]
}

# go NAME [US]: returns when the program has waited for so long.
go() {
	touch "go-$1"
	eventually 30 waits "$1" "${2:-100000}" || atf_fail "$1 does not wait: $(cat "$1")"
}

# Administrators see processes.
ask_as_admin() {
	"$O/bin/clustershell" -s "r$1/control.sock" --json -c "$2" | jq -r "$3"
}

atf_test_case cycles cleanup
cycles_head() { head; }
cycles_body() {
	setup 3
	owns first 1 11 a:x:PR a:y:EX
	owns second 3 12 a:y:EX b:z:EX
	owns third 2 -1 b:z:EX a:x:EX
	go first
	go second
	touch go-third
	said third "a:x:EX Resource deadlock avoided"
	said second "b:z:EX Success"
	said first "a:y:EX Success"
	atf_check -o match:'^lockspace a: client ([0-9]+) gets EDEADLK, because of a cycle of 3: client \1 \(n2\) wants EX on x -> owner 11 \(n1\) wants EX on y -> owner 12 \(n3\) wants EX on z of b$' \
	    echo "$(ask_as_admin 2 events '.data[].text | select(test("EDEADLK"))')"

	# The numbers 1 and 2 of lockspace a are not those of b; the last pair has no owners.
	owns a1 1 1 a:p:EX "$PWD/end"
	owns a2 2 2 a:q:NL a:p:EX
	owns b2 2 2 b:p:EX "$PWD/end"
	owns b1 1 1 b:q:NL b:p:EX
	owns left 1 0 a:l:EX a:r:PR
	owns right 3 0 a:r:EX a:l:PR
	touch go-a2 go-b1 go-left
	go right 2500000
	atf_check -o inline:'4\n' echo "$(ask_as_admin 3 "locks --waiting" '.data | length')"
	atf_check -o inline:'b\n' echo "$(ask_as_admin 3 "locks --waiting b" '.data[].lockspace')"
	atf_check -o match:"^owns .pid $(cat mnt-left). on n1 waits for r of lockspace a in mode PR, for" \
	    -o match:"^  owns .pid $(cat mnt-right). on n3 holds r of lockspace a in mode EX, for" \
	    "$O/bin/clustershell" -s r2/control.sock locks --waiting
}
cycles_cleanup() {
	cat mnt-* | xargs kill 2>/dev/null || :
	stop_all
}

atf_init_test_cases() {
	atf_add_test_case cycles
}
