#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves clusterd-metrics(7): the daemon serves valid metrics in both formats,
# on a port or a socket; bad requests get an error and slow ones time out;
# counters survive an engine restart; and a reload enables, disables and moves
# the listener.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/daemons.sh"

# Cases run in parallel, so each has its own address.
HOST=127.78.$((PORT / 200)).$((PORT % 200 + 1))
WEB=$HOST:9745

# require_tools [PROGRAM]: the case also requires PROGRAM.
require_tools() {
	atf_set require.user root
	atf_set require.progs "pgrep unshare ip ss jq prlimit python3 ${1:-}"
	atf_set timeout 600
}

# For atf_check, which cannot run shell functions.
SCRAPE=$SRC/regress/rig/net/scrape.py
scrape() { python3 "$SCRAPE" "$@"; }

# begin NODES [ADDRESS]: the nodes share one file; the first binds the port.
begin() {
	conf "$1" >c.yaml
	echo "metrics: {listen: \"${2:-$WEB}\"}" >>c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	for i in $(seq "$1"); do
		start "$i"
	done
	for i in $(seq "$1"); do
		members "$i" "$1"
	done
}

# is SERIES VALUE: waits for that value, and leaves the page in the file "page".
is() {
	scrape until "${WHERE:-$WEB}" "$1" "$2" >page ||
	    atf_fail "it is $(stood "$1")"
}
stood() { awk -v s="$1 " 'index($0, s) == 1 { print $NF }' page; }

metrics() { pgrep -P "$(cat pid1)" -f '^clusterd: metrics'; }

atf_test_case served cleanup
served_head() { require_tools; }
served_body() {
	begin 2
	is 'clusterd_link_up{peer="n2",link="1"}' 1
	is 'clusterd_member{peer="n2",state="up"}' 1
	cat >lines <<-EOF
	clusterd_up 1
	clusterd_quorate 1
	clusterd_votes{type="expected"} 2
	clusterd_member{peer="n2",state="lost"} 0
	clusterd_health{code="FENCE_NONE",severity="warning"} 1
	clusterd_health_status 1
	clusterd_info{version="$("$O/sbin/clusterd" --version |
	    cut -d ' ' -f 2)",cluster="daemontest",node="n1"} 1
	EOF
	atf_check -o save:found grep -xFf lines page
	atf_check_equal "$(wc -l <lines)" "$(wc -l <found)"
	atf_check -o match:'^clusterd_member_silence_seconds.peer="n2". 0[.]' cat page
	# A node does not list itself as a peer.
	atf_check -s exit:1 grep -E 'peer="n1"' page
	atf_check python3 "$SCRAPE" check plain <page
	atf_check -o save:open python3 "$SCRAPE" get "$WEB" open
	atf_check python3 "$SCRAPE" check open <open
	kill "$(cat pid2)"
	is 'clusterd_member{peer="n2",state="absent"}' 1
	is clusterd_quorate 0
	atf_check python3 "$SCRAPE" check plain <page
}
served_cleanup() { stop_all; }

atf_test_case promtool cleanup
promtool_head() { require_tools promtool; }
promtool_body() {
	begin 2
	is clusterd_quorate 1
	atf_check -o ignore promtool check metrics <page
	atf_check -o ignore promtool check rules "$SRC/conf/prometheus-rules.yml"
}
promtool_cleanup() { stop_all; }

atf_test_case documented cleanup
documented_head() { require_tools; }
documented_body() {
	begin 1
	is clusterd_up 1
	sed -n 's/^# HELP \([^ ]*\) .*/\1/p' page | sort >served
	[ "$(wc -l <served)" -gt 20 ] || atf_fail "hardly anything is served"
	sed -n 's/^\.It Ic \(clusterd_[a-z_]*\).*/\1/p' "$SRC/man/clusterd-metrics.7" |
	    sort >manual
	atf_check diff served manual
	for f in prometheus-rules.yml grafana.json; do
		grep -oE 'clusterd_[a-z_]+' "$SRC/conf/$f" |
		    sed -E 's/_seconds_(bucket|count|sum)$/_seconds/' | sort -u >used
		[ "$(wc -l <used)" -ge 8 ] || atf_fail "$f uses hardly anything"
		atf_check comm -13 served used
	done
	atf_check -o ignore jq . "$SRC/conf/grafana.json"
	[ "$(grep -c '^ *- alert: ' "$SRC/conf/prometheus-rules.yml")" -ge 8 ] ||
	    atf_fail "there are fewer than 8 alerts"
}
documented_cleanup() { stop_all; }

atf_test_case requests cleanup
requests_head() { require_tools; }
requests_body() {
	begin 1
	is clusterd_up 1
	p=$(metrics)
	end='\r\nHost: x\r\n\r\n'
	long=$(printf '%20000s' '' | tr ' ' x)
	# The server is no proxy, not even for its own address.
	scrape raw "$WEB" \
	    "GET /metrics HTTP/1.1$end" \
	    "GET /metrics?x=1 HTTP/1.1$end" \
	    "GET / HTTP/1.1$end" \
	    "GET /metrics/../etc HTTP/1.1$end" \
	    "GET http://$WEB/metrics HTTP/1.1$end" \
	    "HEAD /metrics HTTP/1.1$end" \
	    "DELETE /metrics HTTP/1.1$end" \
	    "POST /metrics HTTP/1.1\r\nContent-Length: 4\r\n\r\nabcd" \
	    "CONNECT $WEB HTTP/1.1$end" >said
	atf_check_equal "200 200 404 404 404 405 405 405 405" "$(echo $(cat said))"
	scrape raw "$WEB" 'GET\r\n\r\n' "GET /metrics HTTP/1.1\r\nX: $long$end" \
	    "POST /metrics HTTP/1.1\r\nContent-Length: 99999999\r\n\r\n" \
	    '\x00\xff\x16\x03\x01\r\n\r\n' >said
	atf_check -s exit:1 grep 200 said
	# Silent and slow clients are disconnected, and delay no other client.
	scrape raw "$WEB" '' >/dev/null &
	silent=$!
	scrape drip "$WEB" &
	slow=$!
	is clusterd_up 1
	wait $silent || atf_fail "a silent client is not ended"
	wait $slow || atf_fail "a slow client is not ended"
	# So are clients beyond the connection limit.
	python3 - "$WEB" <<-'EOP' &
	import socket, sys, time
	host, port = sys.argv[1].split(":")
	kept = [socket.create_connection((host, int(port))) for i in range(300)]
	time.sleep(5)
	EOP
	many=$!
	is clusterd_up 1
	wait $many || atf_fail "the many clients have failed"
	atf_check_equal "$p" "$(metrics)"
}
requests_cleanup() { stop_all; }

atf_test_case confined cleanup
confined_head() { require_tools; }
confined_body() {
	begin 1 "$PWD/web.sock"
	WHERE=$PWD/web.sock
	is clusterd_up 1
	p=$(metrics)
	atf_check_equal 2 "$(status_of "$p" Seccomp)"
	atf_check_equal 1 "$(status_of "$p" NoNewPrivs)"
	atf_check_equal "$(id -u _clusterd)" "$(status_of "$p" Uid)"
	atf_check_equal 0000000000000000 "$(status_of "$p" CapEff)"
	atf_check -o empty ls -A "/proc/$p/root/"
	atf_check -s exit:1 -o empty sh -c "ls -l /proc/$p/fd | grep -v ' [012] -> ' |
	    grep -- '->' | grep -vE 'socket:|anon_inode:|pipe:'"
	# It has the rights of an observer, and one connection.
	atf_check_equal 666 "$(stat -c %a web.sock)"
	kill "$(cat pid1)"
	gone "$(cat pid1)"
	rm pid1
	[ ! -e web.sock ] || atf_fail "the socket is still there"
	# A file that is not a socket is not replaced.
	echo mine >web.sock
	start 1
	seen 1 'metrics.listen: .*web.sock: File exists'
	atf_check -o inline:'mine\n' cat web.sock
}
confined_cleanup() { stop_all; }

atf_test_case engine cleanup
engine_head() {
	require_tools
	atf_set descr "counters survive an engine restart, and answers are cached"
}
engine_body() {
	begin 2
	flaps='clusterd_link_flaps_total{peer="n2",link="0"}'
	is "$flaps" 0
	kill "$(cat pid2)"
	gone "$(cat pid2)"
	rm pid2
	is "$flaps" 1
	p=$(metrics)
	lines=$(wc -l <log1)
	kill -9 "$(engine 1)"
	seen 1 "engine: in service" "$lines"
	is clusterd_up 1
	atf_check_equal 1 "$(stood "$flaps")"
	atf_check_equal "$p" "$(metrics)"
	# A recent answer is served from the cache, without the engine.
	eventually 60 kept || atf_fail "each question is one to the engine"
}
kept() {
	scrape twice "$WEB" "$(engine 1)" >page
	[ "$(stood clusterd_up)" = 1 ]
}
engine_cleanup() { stop_all; }

atf_test_case live cleanup
live_head() { require_tools; }
live_body() {
	setup 1
	[ -z "$(metrics)" ] || atf_fail "the metrics process runs without metrics.listen"
	set -- "$O/bin/clustershell" -s r1/control.sock -c reload
	echo "metrics: {listen: \"$WEB\"}" >>c.yaml
	atf_check -o ignore "$@"
	is clusterd_up 1
	other=$HOST:9746
	sed -i "s/$WEB/$other/" c.yaml
	atf_check -o ignore "$@"
	WHERE=$other
	is clusterd_up 1
	atf_check -s not-exit:0 -e ignore -o ignore python3 "$SCRAPE" get "$WEB"
	# A port that is in use is refused, and nothing changes.
	python3 -c "import socket, time
s = socket.create_server(('$HOST', 9745))
time.sleep(60)" &
	echo $! >pidport
	eventually 60 sh -c "ss -Hnlt | grep -q $WEB" || atf_fail "the port is not bound"
	sed -i "s/$other/$WEB/" c.yaml
	atf_check -s not-exit:0 -o ignore -e match:'Address already in use' "$@"
	is clusterd_up 1
	sed -i '/^metrics:/d' c.yaml
	atf_check -o ignore "$@"
	eventually 20 sh -c "! pgrep -P $(cat pid1) -f '^clusterd: metrics'" ||
	    atf_fail "it is still there"
	atf_check -s not-exit:0 -e ignore -o ignore python3 "$SCRAPE" get "$other"
}
live_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case served
	atf_add_test_case promtool
	atf_add_test_case documented
	atf_add_test_case requests
	atf_add_test_case confined
	atf_add_test_case engine
	atf_add_test_case live
}
