#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-capture.sh BUILD: measures whether clustershell's capture keeps up with
# a link, and whether the node loses heartbeats meanwhile.  In a lab of two
# nodes beta replays alpha's packets to alpha; the engine rejects them and the
# capture decrypts them.  The first row is without a capture.
#   RATE          datagrams per second (50000)
#   SECONDS_EACH  duration of a row (10)

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
RATE=${RATE:-50000}
SECONDS_EACH=${SECONDS_EACH:-10}
export O LAB=${LAB:-capture$$}
lab=$top/regress/lab/lab
dir=${LABROOT:-/tmp/clusterd-lab}/$LAB
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
# shellcheck source=regress/bench/nodes.sh
. "$top/regress/bench/nodes.sh"
takes "8 + 3 * $SECONDS_EACH"
W=$(mktemp -d) || exit 1

[ "$(id -u)" -eq 0 ] || { echo "bench-capture: needs root (namespaces)" >&2; exit 1; }

cleanup() {
	trap - EXIT
	trap '' INT TERM
	"$lab" down >/dev/null 2>&1
	rm -rf "$W"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# worst: the greatest loss of heartbeats that either node sees on any link, in
# thousandths, and how often a link went down.
worst() {
	for node in alpha beta; do
		on $node "$O/bin/clustershell" --json -c links
	done | jq -s '[.[].data[] | select(.link != null)] |
	    "\(map(.loss_permille) | max) \(map(.flaps) | add)"' -r
}

row() {		# row NAME [OPTION...]: of capture; none: without it
	name=$1
	shift
	: >"$W/end"
	if [ $# -gt 0 ]; then
		on alpha "$O/sbin/clusterd-capture" -f "$dir/cluster.yaml" \
		    -k "$dir/alpha/key" "$@" >/dev/null 2>"$W/end" &
		capture=$!
		sleep 1
	fi
	# Real-time priority keeps other load from slowing the sender.
	on beta chrt -r 1 "$O/regress/rig/net/replay" eth0 5600 500 10.99.0.1 "$SECONDS_EACH" "$RATE" \
	    >"$W/sent" &
	sender=$!
	loss=0
	while kill -0 $sender 2>/dev/null; do
		now=$(worst)
		[ "${now% *}" -le "$loss" ] || loss=${now% *}
		sleep 0.5
	done
	if [ $# -gt 0 ]; then
		sleep 1
		on alpha pkill -INT -x clusterd-captur
		wait $capture
	fi
	sent=$(awk '{ print $1 }' "$W/sent")
	printf '%-32s %9d %9s %9s %9s %9s\n' "$name" $((sent / SECONDS_EACH)) \
	    "$(awk '/packets (shown|written)/ { print $1 }' "$W/end")" \
	    "$(awk '/dropped/ { print $1 }' "$W/end")" "$loss" "${now#* }"
}

"$lab" up -n 2 --no-fs >"$W/up" 2>&1 || { cat "$W/up" >&2; exit 1; }
"$lab" wait quorate 30 >/dev/null
printf '%-32s %9s %9s %9s %9s %9s\n' "" "sent/s" "taken" "dropped" "loss, o/oo" "links lost"
row "no capture"
row "in words" -c 1000000000
row "to a file" -w "$W/packets"
