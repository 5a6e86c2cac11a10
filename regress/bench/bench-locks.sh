#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-locks.sh BUILD: measures the rate of fcntl(2) locks on a shared volume,
# in a lab of two nodes.  pingpong.c counts lock and unlock calls, like ctdb's
# ping_pong.  Each figure is the median of REPS.
#   REPS          (3)
#   SECONDS_EACH  duration of a sample (2)
#   PIN           pin each node to its own processor, if there are two (yes)

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
REPS=${REPS:-3}
SECONDS_EACH=${SECONDS_EACH:-2}
PIN=${PIN:-yes}
export O LAB=${LAB:-locks$$}
lab=$top/regress/lab/lab
dir=${LABROOT:-/tmp/clusterd-lab}/$LAB
pingpong=$O/regress/bench/pingpong
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
takes "5 + 3 * $REPS * ($SECONDS_EACH + 2)"
W=$(mktemp -d) || exit 1

[ "$(id -u)" -eq 0 ] || { echo "bench-locks: needs root (namespaces)" >&2; exit 1; }
[ "$(nproc)" -ge 2 ] || PIN=no

cleanup() {
	trap - EXIT
	trap '' INT TERM
	"$lab" down >/dev/null 2>&1
	rm -rf "$W"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# on NODE CMD...: runs on the node's processor.
on() {
	node=$1
	shift
	cpu=0
	[ "$node" = alpha ] || cpu=1
	if [ "$PIN" = yes ]; then
		taskset -c $cpu "$lab" sh "$node" -- "$@"
	else
		"$lab" sh "$node" -- "$@"
	fi
}

# Pins the processes that are already running.
pin() {
	cpu=0
	for node in alpha beta; do
		for p in $(pgrep . --ns "$(cat "$dir/$node/pid")" --nslist pid); do
			taskset -a -p -c $cpu "$p" >/dev/null 2>&1
		done
		cpu=$((cpu + 1))
	done
}

# counts NODE FILE BYTES: counts from the time $at.
counts() {
	on "$1" "$pingpong" "/srv/data/$2" "$3" "$at" "$SECONDS_EACH"
}

soon() {
	at=$(($(date +%s) + 2))
}

alone() {
	soon
	counts alpha alone 2
}

# Another node holds a lock elsewhere in the file, so it cannot be delegated.
shared() {
	on beta "$pingpong" /srv/data/shared hold >"$W/held" &
	until grep -q held "$W/held"; do sleep 0.05; done
	soon
	counts alpha shared 2
	"$lab" sh beta -- pkill -x pingpong
	wait
}

both() {
	soon
	counts beta both 3 >"$W/beta" &
	counts alpha both 3
	wait
}

# median_rate WHAT: measures REPS times.
median_rate() {
	i=0
	while [ $i -lt "$REPS" ]; do
		$1 2>/dev/null
		i=$((i + 1))
	done | sort -n | sed -n "$(((REPS + 1) / 2))p"
}

"$lab" up -n 2 >"$W/up" 2>&1 && "$lab" wait quorate 30 >>"$W/up" 2>&1 &&
    "$lab" mount alpha >>"$W/up" 2>&1 && "$lab" mount beta >>"$W/up" 2>&1 ||
    { cat "$W/up" >&2; exit 1; }
[ "$PIN" != yes ] || pin

for n in alpha beta; do
	on $n "$O/bin/clusterbench" -j -n 2000 latency >"$W/latency.$n" || exit 1
done
printf '%-58s %8s\n' "locked and unlocked a second" calls
printf '%-58s %8s\n' "a file that only this node uses" "$(median_rate alone)"
printf '%-58s %8s\n' "a file in which another node has a lock, too" "$(median_rate shared)"
printf '%-58s %8s\n' "ping-pong: each of two nodes waits for the other" "$(median_rate both)"
echo
echo "A message of 64 bytes is back from the order after (median, us):"
echo "  alpha $(jq .p50_us "$W/latency.alpha"), beta $(jq .p50_us "$W/latency.beta")"
