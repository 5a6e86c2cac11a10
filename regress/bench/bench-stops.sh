#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-stops.sh BUILD: measures how long an engine leaves its network unread
# under extreme client loads, and the latency of another program's lock
# meanwhile.  Each case has a new lab of two nodes; beta takes the load.  The
# target is at most 20 ms.
#
# A virtual machine stalls while its host gives it no processor; the longest
# stall has its own column.  stalls.c records the stalls, and the engine logs
# its stops of 5 ms and more.  "without" is the longest stop or lock latency,
# less the stalls that overlap it.
#   CASES        some of "locks2000 locks100000 events join idle log" (all)
#   EVENTS       32 kB events, for 500 connections of 6 subscriptions (1000)
#   SECONDS_MAX  timeout for these events (120)

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
CASES=${CASES:-locks2000 locks100000 events join idle log}
EVENTS=${EVENTS:-1000}
SECONDS_MAX=${SECONDS_MAX:-120}
export O LAB=${LAB:-stops$$}
lab=$top/regress/lab/lab
dir=${LABROOT:-/tmp/clusterd-lab}/$LAB
stops=$O/regress/bench/stops
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
# shellcheck source=regress/bench/nodes.sh
. "$top/regress/bench/nodes.sh"
takes 0 "$CASES" locks2000=23 locks100000=23 "events=20 + $EVENTS / 25" join=25 \
    idle=13 log=14
W=$(mktemp -d) || exit 1

[ "$(id -u)" -eq 0 ] || { echo "bench-stops: needs root (namespaces)" >&2; exit 1; }

cleanup() {
	trap - EXIT
	trap '' INT TERM
	kill "${watch:-}" 2>/dev/null
	"$lab" down >/dev/null 2>&1
	rm -rf "$W"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# The nodes log at debug level, for stops().
up() {		# up [NODE]: which one to start; both
	"$lab" up -n 2 --no-fs --no-start >"$W/up" 2>&1 ||
	    { cat "$W/up" >&2; exit 1; }
	echo "log: {level: debug}" >>"$dir/cluster.yaml"
	for node in ${1:-alpha beta}; do
		"$lab" boot "$node"
	done
	[ $# -gt 0 ] || "$lab" wait quorate 30 >/dev/null
}

# ready FILE: waits until the load reports that it is ready.
ready() {
	i=0
	while [ $((i += 1)) -le 1200 ]; do
		grep -qs ready "$1" && return
		sleep 0.1
	done
	echo "bench-stops: the load never began" >&2
	return 1
}

probe() {	# probe SECONDS: in the background
	on beta "$stops" probe "$1" >"$W/probe" 2>&1 &
	probe=$!
	sleep 1
}

# stops LONGEST: prints the engine's longest stop, with and without stalls.  If
# the log has no stop, because all were short or the log is unread, LONGEST is
# used.
stops() {
	"$lab" log beta 2>/dev/null |
	    sed -n 's/.*not looked at for \([0-9]*\) us, until \([0-9]*\)$/\2 \1/p' \
	    >"$W/stops"
	[ -s "$W/stops" ] || echo "$1 $1" >"$W/stops"
	"$O/regress/bench/stalls" less "$W/stalls" <"$W/stops"
}

row() {		# row NAME [NOTE]
	wait "$probe"
	longest=$(on beta "$O/bin/clustershell" --json -c status |
	    jq '.data[0].stop_us')
	still=$(awk '$2 - $1 > n { n = $2 - $1 } END { print n / 1000 }' \
	    "$W/stalls")
	median=$(sed -n 's/^median //p' "$W/probe")
	set -- "$1" "${2:-}" $(stops "$longest") $(grep -v median "$W/probe" |
	    "$O/regress/bench/stalls" less "$W/stalls")
	printf '%-48s %8.1f %8.1f %8.1f %8.2f %8.1f %8.1f  %s\n' "$1" "$3" \
	    "$4" "$still" "$median" "$5" "$6" "$2"
}

locks() {	# locks N
	up
	probe 20
	on beta "$stops" convert "$1"
	row "$1 locks on one resource, their program ends"
}

case_locks2000() { locks 2000; }
case_locks100000() { locks 100000; }

case_events() {
	up
	on beta "$stops" hear 500 6 "$EVENTS" "$SECONDS_MAX" >"$W/hear" 2>&1 &
	hear=$!
	ready "$W/hear" || return
	probe 20
	began=$(date +%s)
	on alpha "$stops" publish "$EVENTS" 32768
	wait "$hear"
	ended=$(date +%s)
	row "500 clients, 6 subscriptions, $EVENTS events" \
	    "$(tail -n 1 "$W/hear") told in $((ended - began)) s"
}

case_join() {
	up
	on beta "$stops" hold big 500000 >"$W/hold" 2>&1 &
	hold=$!
	ready "$W/hold" || return
	probe 15
	on alpha "$stops" join big
	row "a join to a lockspace with 500,000 locks"
	kill "$hold"
}

case_idle() {
	up
	probe 10
	on beta "$stops" idle 511 >"$W/idle" 2>&1 &
	idle=$!
	ready "$W/idle" || return
	row "512 idle clients"
	kill "$idle"
}

# beta logs to a syslog daemon that does not read, as if its disk hung.
case_log() {
	up alpha
	on beta sh -c 'mkdir /run/dev && cp -a /dev/null /dev/zero /dev/urandom /dev/random /run/dev && mount --bind /run/dev /dev'
	on beta setsid -f python3 -c '
import os, socket, time
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("/dev/log")
time.sleep(600)' >/dev/null 2>&1
	sleep 0.5
	on beta "$O/sbin/clusterd" -f "$dir/cluster.yaml" -k "$dir/beta/key" \
	    -N beta -S "$dir/beta/state" -R /run/clusterd
	"$lab" wait quorate 20
	probe 10
	for _ in 1 2 3 4 5 6 7 8; do
		"$lab" cut alpha 1
		sleep 0.7
		"$lab" heal alpha 1
		sleep 0.3
	done
	row "a log that nobody reads"
}

printf '%-48s %8s %8s %8s %8s %8s %8s\n' \
    "" "engine:" "without" "machine" "a lock:" "" "without" \
    "ms" "longest" "machine" "stopped" "median" "longest" "machine"
for c in $CASES; do
	"$O/regress/bench/stalls" watch >"$W/stalls" &
	watch=$!
	"case_$c"
	kill "$watch"
	"$lab" down >/dev/null 2>&1
done
