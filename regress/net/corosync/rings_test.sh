#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rings with clients of the real libcpg, while nodes are cut off and
# engines die or hang: clients that go from the same ring to the same ring have
# received the same, and each gets all of its own messages.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

TALK=$O/regress/rig/net/cpg_talk

slow() {
	[ "${PACEMAKER:-}" = all ] || atf_skip "run by make check-pacemaker"
}

# prepare LAB NODES TIMEOUT
prepare() {
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	[ -x "$TALK" ] || atf_skip "built without the headers of corosync"
	up "$1" -n "$2" --no-fs --fencing manual --detect normal --serve --no-start
	echo "serve_timeout: $3" >>"$D/cluster.yaml"
}

# talk NODE [flood]
talk() {
	says "$1" "ring [0-9]+: nodes.*, quorate"
	lab sh "$1" -- "$TALK" "$D/stop" ${2:+"$2"} >"talk.$1" 2>&1 &
}

# start [flood]: on all nodes.
start() {
	for n in $(lab nodes); do
		lab boot "$n" || atf_fail "$n does not boot"
	done
	for n in $(lab nodes); do
		talk "$n" "$@"
	done
	together 3 alpha beta gamma
}

# state NODE: the last quorum, and the nodes in the last rings of both services.
state() {
	awk '$1 == "quorum" { q = $2 " " $3 } $1 == "ring" { n = $4 }
	    END { print q, n }' "talk.$1"
}

has_state() {
	[ "$(state "$1")" = "$2" ]
}

reaches() {
	eventually 90 has_state "$@" && return 0
	tail "talk.$1" "$D"/*/log
	atf_fail "$1 has not reached \"$2\""
}

# together COUNT NODE...
together() {
	count=$1
	shift
	for n; do
		reaches "$n" "1 $count $count"
	done
}

alone() {
	reaches "$1" "0 1 1"
}

has_lines() {
	[ "$(grep -c "$2" "talk.$1")" -ge "$3" ]
}

# prints NODE PATTERN COUNT
prints() {
	eventually 90 has_lines "$@" && return 0
	tail "talk.$1" "$D"/*/log
	atf_fail "$1 lacks \"$2\""
}

# signal NODE SIGNAL ROLE: to that child of the node's daemon.
signal() {
	pid=$(lab sh "$1" -- sh -c \
	    "pgrep -P \$(cat /run/clusterd/clusterd.pid) -f '^clusterd.*: $3'") &&
	    lab sh "$1" -- sh -c "kill -$2 $pid"
}

# finish NODE...
finish() {
	touch "$D/stop"
	for n; do
		prints "$n" '^done' 1
	done
	# A client has seen only the end of the ring in which it joined.
	awk '/BAD/ { wrong++; print FILENAME ": " $0 }
	    $1 == "ring" && ++rings[FILENAME] > 2 {
		step = $2 " " $3
		if (step in hash && ++compared && hash[step] != $5) {
			wrong++
			print "different deliveries from " $2 " to " $3
		}
		hash[step] = $5
		deliveries += $6
	    }
	    END {
		printf "%d compared, %d deliveries, %d wrong\n", compared, deliveries, wrong
	    }' talk.* | tee result
	grep -q ' 0 wrong$' result || atf_fail "$(tail -n 1 result)"
}

# hurt NODE SIGNAL: its engine dies or hangs.
hurt() {
	before=$(grep -c '^quorum 0' "talk.$1")
	signal "$1" "$2" engine || atf_fail "no engine on $1"
	prints "$1" '^quorum 0' $((before + 1))
	[ "$2" != STOP ] || signal "$1" CONT engine || :
	together 3 alpha beta gamma
}

isolate() {
	lab cut "$1"
	alone "$1"
	together 2 "$2" "$3"
	lab heal "$1"
	together 3 alpha beta gamma
}

compared() {
	grep -q '^[1-9][0-9]* compared, [1-9]' result || atf_fail "$(cat result)"
}

atf_test_case cut cleanup
cut_head() { needs 200 pgrep; }
cut_body() {
	prepare rings-cut 3 1s
	start
	isolate alpha beta gamma
	hurt beta KILL
	finish alpha beta gamma
	compared
}
cut_cleanup() { cleanup; }

atf_test_case faults cleanup
faults_head() { needs 900 pgrep; }
faults_body() {
	slow
	prepare rings-faults 3 2s
	start
	set -- alpha beta gamma
	for _ in $(seq "${ROUNDS:-3}"); do
		isolate "$@"
		hurt "$1" KILL
		hurt "$1" STOP
		lab switch down
		for n; do
			alone "$n"
		done
		lab switch up
		together 3 "$@"
		set -- "$2" "$3" "$1"
	done
	finish "$@"
	compared
}
faults_cleanup() { cleanup; }

# All engines lose quorum for less than the timeout, and no client notices.
atf_test_case outage cleanup
outage_head() { needs 300; }
outage_body() {
	slow
	prepare rings-outage 3 60s
	start
	grep -c '^ring\|^quorum' talk.* >before
	lab switch down
	for n in alpha beta gamma; do
		is $n '.quorate == false'
	done
	lab switch up
	finish alpha beta gamma
	atf_check -o file:before grep -c '^ring\|^quorum' talk.alpha talk.beta talk.gamma
}
outage_cleanup() { cleanup; }

# The engines throttle the senders while a gateway does not read.
atf_test_case flood cleanup
flood_head() { needs 300 pgrep; }
flood_body() {
	slow
	prepare rings-flood 3 3s
	start flood
	before=$(cat talk.alpha talk.beta | grep -c '^quorum 0')
	rings=$(grep -c '^ring' talk.alpha)
	signal gamma STOP gateway || atf_fail "no gateway on gamma"
	prints alpha '^ring' $((rings + 1))
	together 3 alpha beta
	finish alpha beta
	[ "$(cat talk.alpha talk.beta | grep -c '^quorum 0')" = "$before" ] ||
	    atf_fail "a healthy node has lost quorum"
}
flood_cleanup() { cleanup; }

atf_test_case added cleanup
added_head() { needs 300; }
added_body() {
	slow
	prepare rings-added 3 10s
	cp "$D/cluster.yaml" three.yaml
	grep -v gamma three.yaml >"$D/cluster.yaml"
	lab boot alpha
	lab boot beta
	talk alpha
	talk beta
	together 2 alpha beta
	cat three.yaml >"$D/cluster.yaml"
	atf_check -o ignore "$L" sh alpha -- "$CS" -c reload
	lab boot gamma
	talk gamma
	together 3 alpha beta gamma
	prints gamma '^heard' 3
	finish alpha beta gamma
	atf_check -s exit:1 grep '^quorum 0' talk.alpha talk.beta
}
added_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case cut
	atf_add_test_case faults
	atf_add_test_case outage
	atf_add_test_case flood
	atf_add_test_case added
}
