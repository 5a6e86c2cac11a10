#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a real daemon shows a service that cannot run: in the list, in
# status, health, why and the metrics, also to an observer.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/daemons.sh"
CS=$O/bin/clustershell

atf_test_case absent cleanup
absent_head() {
	atf_set require.user root
	atf_set require.progs "pgrep unshare ip ss jq prlimit python3"
}
absent_body() {
	web=127.78.0.1:9745
	conf 1 >c.yaml
	cat >>c.yaml <<-EOF
	metrics: {listen: "$web"}
	services: {db: {unit: no-such-unit}}
	EOF
	(umask 077; command head -c 32 /dev/urandom >key)
	start 1
	members 1 1
	set -- "$CS" -s r1/observe.sock
	atf_check -o match:'^  db  +(waiting|down) ' "$@" service
	atf_check -o match:'services +0/1 running: db ' "$@" status
	atf_check -s exit:2 -o match:'SERVICE_DOWN +service db is down: n1 ' "$@" health
	atf_check -o match:'^  n1: ' "$@" why service db
	atf_check -s exit:124 -e match:'service db is ' "$@" wait service db 1
	atf_check -s exit:105 -e match:'no "web"' "$@" wait service web
	atf_check -s exit:77 -e match:'permitted|right' "$@" service db stop
	atf_check -s exit:64 -e match:read-only "$@" watch service db stop
	atf_check -o inline:'db\n' "$CS" --complete "$* service "
	atf_check -o inline:'n1\n' "$CS" --complete "$* service db move "
	atf_check -o save:page python3 "$SRC/regress/rig/net/scrape.py" \
	    until "$web" 'clusterd_service_wanted{service="db"}' 1
	atf_check -o match:'^clusterd_service_state.service="db",state="(waiting|down)". 1' \
	    -o match:'^clusterd_service_starts_total.service="db". 0' \
	    -o match:'^clusterd_service_no_failover.service="db". 0' \
	    -o match:'^clusterd_service_runs_here.service="db". 0' cat page
}
absent_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case absent
}
