#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons and three disks that a daemon which restarts after a
# kill, and reaches no peer, acknowledges the fence request of its earlier
# incarnation.

# Names have no spaces here, and daemons.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086,SC2154
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh

print_conf() {
	cat <<-END
	cluster: daemontest
	transport: {port: $PORT}
	nodes:
	  n1: {id: 1, links: [127.77.0.1]}
	  n2: {id: 2, links: [127.77.0.2]}
	  n3: {id: 3, links: [127.77.0.3]}
	quorum: {device: {path: $PWD/a.img, timeout: 1s}}
	fencing:
	  devices:
	    quiet:
	      driver: disk
	      paths: [$PWD/a.img, $PWD/b.img, $PWD/c.img]
	      timeout: 10s
	      targets: {n1: {}, n2: {}, n3: {}}
	  levels: {n1: [[quiet]], n2: [[quiet]], n3: [[quiet]]}
	END
}

there() {
	[ "$($C -q show -f c.yaml 2>/dev/null | grep -c "takes part")" = 9 ]
}

atf_test_case restarted cleanup
restarted_head() {
	atf_set descr "the next daemon acknowledges the fence request of a killed one"
	head
}
restarted_body() {
	truncate -s 2M a.img b.img c.img
	print_conf >c.yaml
	atf_check -o ignore -e ignore $C -q init -f c.yaml
	setup 3 print_conf
	eventually 30 there || atf_fail "not all nodes use all disks"
	kill -9 "$(cat pid3)"
	gone "$(cat pid3)"
	# Commands are refused during the change of the view.
	members 1 2
	members 2 2
	# With another key no peer hears n3.
	(umask 077; command head -c 32 /dev/urandom >key)
	start 3
	atf_check -o match:"n3 is fenced .quiet." -e ignore \
	    $O/bin/clustershell -s r1/control.sock --yes -c "fence n3"
}
restarted_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case restarted
}
