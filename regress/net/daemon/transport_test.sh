#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a machine without TIPC reports that clearly: in clusterd -n, at a
# start, and at a reload.  It runs with the links that it has.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh

MISSING='(kernel has no|built without) TIPC'

# has_line COMMAND TEXT: on node 1.
has_line() {
	$O/bin/clustershell -s r1/control.sock -c "$1" | grep -- "$2"
}

atf_test_case missing cleanup
missing_head() { head; }
missing_body() {
	conf 1 | sed 's/links: .*]/links: ["tipc:1"]/' >only.yaml
	atf_check -e save:warnings $C -n -f only.yaml
	[ ! -d /proc/sys/net/tipc ] || atf_skip "this kernel has TIPC"
	atf_check grep -qE "W104: .*$MISSING" warnings
	atf_check grep -q "W106: .*default tolerance of 1500 ms" warnings
	atf_check -s exit:69 -e match:"no link can be opened, .*$MISSING" \
	    $C -d -f only.yaml -k key -N n1 -S s1 -R r1
	atf_check -s exit:1 -e match:"$MISSING" \
	    sh -c "[ -x $O/sbin/clusterd-provider-tipc ] || { echo built without TIPC >&2; exit 1; }
	        exec $O/sbin/clusterd-provider-tipc $PORT 1 1=n1"

	setup 2
	sed -i 's/id: \(.\)\(.*\)]}$/id: \1\2, "tipc:\1"]}/' c.yaml
	atf_check -s exit:1 -e match:"$MISSING" \
	    $O/bin/clustershell -s r1/control.sock -c reload
	stop_all || atf_fail "a daemon has failed"
	rm -r s1 s2 log1 log2
	start 1
	start 2
	seen 1 "link 2: tipc:1 port $PORT: .*; see  clusterd -n"
	members 1 2
	eventually 30 has_line status '2/3 up  *over TIPC: 0/1$' ||
	    atf_fail "status lacks the TIPC link"
	eventually 30 has_line "why node n2" 'LINK_DOWN.*link 2 (TIPC) is down to n2' ||
	    atf_fail "why lacks the TIPC link"
}
missing_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case missing
}
