#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the section alerts with a program that records its input: a reload
# switches alerts on and off, two members report the cluster's conditions,
# a failing or slow program shows in health and is replaced and retried, and
# accepted warnings are silent.  mail_test.sh covers mail, fences and failovers.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/daemons.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

CS=$O/bin/clustershell
export MEMBERSHIP='detect: wan'

# set_alerts MAP: edits the file that all nodes share.
set_alerts() {
	sed -i '/^alerts:/d' c.yaml
	[ -z "$1" ] || echo "alerts: $1" >>c.yaml
}

reload() {
	set_alerts "$1"
	atf_check -o ignore "$CS" -s r1/control.sock reload
}

# The program fails on a node while fail.NODE exists, and waits for slow.NODE.
write_program() {
	: >sent
	cat >record <<-EOF
	#!/bin/sh
	cd $PWD && read -r json || exit 9
	node=\${json#*'"node":"'} && node=\${node%%'"'*}
	[ ! -e fail.\$node ] || { echo 'token s3cret is refused'; echo sorry; exit 7; }
	while [ -e slow.\$node ]; do sleep 1; done
	grep NoNewPrivs /proc/self/status >rights
	printf '%s\n' "\$#:\$1" >arguments
	printf '%s\n' "\$json" >>sent
	EOF
	chmod 755 record
}

# await COMMAND...: alerts take many seconds, so this polls slowly.
await() {
	for _ in $(seq 150); do
		"$@" >/dev/null 2>&1 && return
		sleep 1
	done
	tail -n 20 sent log*
	atf_fail "never true: $*"
}

# count NODE EVENT CODE: prints the number of such alerts.
count() {
	grep "\"node\":\"$1\"" sent | grep -c "\"event\":\"$2\",\"code\":.$3"
}

has_sent() { [ "$(count "$@")" -gt 0 ]; }
# reports NODE PATTERN
reports() { "$CS" -s "r$1/control.sock" health | grep -E "$2"; }
is_clear() { ! reports "$@"; }
watcher() { pgrep -P "$(cat "pid$1")" -f '^clusterd: alerts'; }
is_off() { ! watcher "$1" && [ ! -e "r$1/alerts" ]; }
is_new() { watcher "$1" | grep -vx "$2"; }

atf_test_case switched cleanup
switched_head() { head 600; }
switched_body() {
	write_program
	setup 1
	is_off 1 || atf_fail "the process runs without alerts"
	set -- "$CS" -s r1/control.sock
	atf_check -s not-exit:0 -e match:'alerts are off' "$@" alerts test

	# Another user could change this program.
	chmod 757 record
	set_alerts "{run: [$PWD/record, 'a; \$b']}"
	atf_check -s not-exit:0 -o ignore -e match:'alerts.run: .*writable by others' "$@" reload
	chmod 755 record
	atf_check -o ignore "$@" reload
	atf_check -o match:'has accepted the test' "$@" alerts test
	atf_check -o inline:'1 daemontest n1 alerts test\n' \
	    jq -r '"\(.api) \(.cluster) \(.node) \(.command) \(.data[].event)"' sent
	atf_check -o inline:"1:a; \$b\n" cat arguments
	atf_check_equal "$(grep NoNewPrivs /proc/self/status)" "$(cat rights)"
	atf_check -s not-exit:0 -e ignore "$CS" -s r1/observe.sock alerts test
	pid=$(watcher 1)
	atf_check_equal 2 "$(status_of "$pid" Seccomp)"
	atf_check_equal "$(id -u _clusterd)" "$(status_of "$pid" Uid)"
	atf_check -o empty ls -A "/proc/$pid/root/"

	chown _clusterd record
	await reports 1 'ALERTS_FAILING.*record belongs to user'
	atf_check -s not-exit:0 -e match:'belongs to user' "$@" alerts test
	chown root record
	await is_clear 1 ALERTS_FAILING
	: >fail.n1
	atf_check -s not-exit:0 -e match:'exited with status 7: token s3cret is refused sorry' "$@" alerts test
	reports 1 'ALERTS_FAILING.*status 7.*alerts test' || atf_fail "health hides the failed test"
	atf_check_equal 1 "$(count n1 test '')"

	rm fail.n1
	atf_check -o ignore "$@" alerts test
	is_clear 1 ALERTS || atf_fail "the failed test has remained"
	reload "{run: [$PWD/record, other]}"
	await is_new 1 "$pid"
	atf_check -o ignore "$@" alerts test
	atf_check -o inline:'1:other\n' cat arguments
	reload ''
	await is_off 1
	is_clear 1 ALERTS || atf_fail "a condition has remained"
}
switched_cleanup() { stop_all; }

atf_test_case accepted cleanup
accepted_head() { head 600; }
accepted_body() {
	setup 2
	set -- "$CS" -s r2/observe.sock
	atf_check -s exit:1 -o match:'^warning  FENCE_NONE' "$@" health
	reload '{accept: [FENCE_NONE, QUORUM_NO_TOLERANCE, ENGINE_LATE]}'
	await "$@" health
	atf_check -o save:text "$@" health
	atf_check -o inline:'healthy\n' sed -n 1p text
	atf_check -o match:'^accepted  FENCE_NONE' cat text
	atf_check -o match:'"code":"FENCE_NONE","severity":"warning".*"accepted":true' \
	    "$@" --json health
	is_off 1 || atf_fail "the process runs without a recipient"
	reload '{accept: [FENCE_NONE, QUORUM_LOST, FENCE_NOON]}'
	await reports 2 'ALERTS_ACCEPT.*FENCE_NOON, because there is no such code'
	await reports 2 'ALERTS_ACCEPT.*QUORUM_LOST, because only a warning'
	kill "$(cat pid1)"
	await reports 2 '^error +QUORUM_LOST'
	atf_check -s exit:2 -o ignore "$@" health
}
accepted_cleanup() { stop_all; }

atf_test_case failing cleanup
failing_head() { head 900; }
failing_body() {
	write_program
	setup 3
	: >fail.n1
	: >slow.n3
	reload "{run: [$PWD/record], accept: ENGINE_LATE}"
	# A node's own condition; the three share the file.
	echo 'log: {level: debug}' >>c.yaml

	await reports 1 'ALERTS_FAILING.*exited with status 7: token s3cret'
	atf_check -s exit:1 -o match:ALERTS_FAILING -o not-match:s3cret \
	    "$CS" -s r1/observe.sock health
	await has_sent n2 appeared CONFIG_DRIFT
	await reports 3 'ALERTS_FAILING.*has not finished'
	# The program of n3 still runs, and holds up neither a reload nor an engine.
	sed -i '/^log:/d' c.yaml
	reload "{run: [$PWD/record], accept: [ENGINE_LATE, LINK_IMPAIRED]}"
	# A node without locks would need no fence.
	"$CS" -s r3/control.sock lock job -- sh -c ': >locked; exec sleep 999' >job.log 2>&1 &
	await test -e locked
	kill -9 "$(engine 3)"
	await grep -q '"event":"fence".*n3 was lost, and came back' sent
	members 3 3
	rm slow.n3
	await has_sent n3 appeared CONFIG_DRIFT

	await has_sent n2 appeared FENCE_NONE
	await has_sent n2 appeared ALERTS_FAILING
	atf_check -o match:'n1 cannot send alerts[^}]*on n1: health' -o not-match:s3cret cat sent

	# The waiting alerts survive the process, and are sent once.
	kill -9 "$(watcher 1)"
	rm fail.n1
	await has_sent n1 appeared FENCE_NONE
	await is_clear 1 ALERTS_FAILING
	await has_sent n2 ended CONFIG_DRIFT
	atf_check_equal '1 1' "$(for n in n1 n2; do count $n appeared FENCE_NONE; done | xargs)"
}
failing_cleanup() { stop_all; }

atf_test_case hung cleanup
hung_head() { head 900; }
hung_body() {
	write_program
	setup 1
	reload "{run: [$PWD/record]}"
	# An alert shows that the grace time of the start is over.
	echo "log: {level: debug}" >>c.yaml
	await has_sent n1 appeared CONFIG_DRIFT
	kill -STOP "$(engine 1)"
	await has_sent n1 appeared DAEMON_DOWN
	kill -CONT "$(engine 1)"
	await has_sent n1 ended DAEMON_DOWN

	pid=$(watcher 1)
	kill -STOP "$pid"
	await is_new 1 "$pid"
	seen 1 'clusterd-alerts has ended: it did not answer'
	: >slow.n1
	atf_check -s not-exit:0 -e match:'did not finish within 60 s' \
	    "$CS" -s r1/control.sock alerts test
	rm slow.n1
	atf_check -o ignore "$CS" -s r1/control.sock alerts test
	await is_clear 1 ALERTS_FAILING
}
hung_cleanup() { stop_all; }

atf_test_case mixed cleanup
mixed_head() { head 900; }
mixed_body() {
	old fifth
	write_program
	conf 2 >c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	start 1
	C=$OLDSRC/build/sbin/clusterd start 2
	members 1 2
	for map in "{run: [$PWD/record]}" '{accept: FENCE_NONE}'; do
		set_alerts "$map"
		atf_check -s not-exit:0 -o ignore -e match:'alerts needs clusterd 0.4.0' \
		    "$CS" -s r1/control.sock reload
	done
	set_alerts ''
	is_off 1 || atf_fail "the process runs"
	atf_check -s exit:1 -o not-match:ALERTS "$CS" -s r2/control.sock health
	atf_check -s exit:1 -o not-match:ALERTS "$OLDSRC/build/bin/clustershell" \
	    -s r1/control.sock -c health
}
mixed_cleanup() { stop_all; }

# upgrade_from RELEASE: its member does not rely on a lower one.  The upgrade keeps the
# reported conditions and the queue.
upgrade_from() {
	old "$1"
	write_program
	conf 2 >c.yaml
	set_alerts "{run: [$PWD/record]}"
	(umask 077; command head -c 32 /dev/urandom >key)
	start 1
	C=$OLDSRC/build/sbin/clusterd start 2
	await has_sent n1 appeared FENCE_NONE
	await has_sent n2 appeared FENCE_NONE
	: >fail.n2
	echo 'log: {level: debug}' >>c.yaml
	await reports 2 ALERTS_FAILING
	sed -i '/^log:/d' c.yaml
	kill "$(cat pid2)"
	wait "$(cat pid2)" || atf_fail "n2 has not stopped cleanly"
	rm fail.n2
	start 2
	await has_sent n2 appeared CONFIG_DRIFT
	await has_sent n2 ended CONFIG_DRIFT
	atf_check_equal 1 "$(count n2 appeared FENCE_NONE)"
}

atf_test_case upgraded cleanup
upgraded_head() { head 900; }
upgraded_body() { upgrade_from sixth; }
upgraded_cleanup() { stop_all; }

atf_test_case seventh cleanup
seventh_head() { head 900; }
seventh_body() { upgrade_from seventh; }
seventh_cleanup() { stop_all; }

atf_test_case eighth cleanup
eighth_head() { head 900; }
eighth_body() { upgrade_from eighth; }
eighth_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case switched
	atf_add_test_case accepted
	atf_add_test_case failing
	atf_add_test_case hung
	atf_add_test_case mixed
	atf_add_test_case upgraded
	atf_add_test_case seventh
	atf_add_test_case eighth
}
