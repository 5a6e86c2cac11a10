#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# corosync_bench.sh NODES [OPTION...]: corosync's half of bench-cluster.sh, which
# parses the rows.  corosync runs in a lab with one link, and has its default
# timers.  The build is named by O, and the lab by LAB.
#   -c CIPHER   (aes256)
#   -p PHASES   of "start,idle,fail,rtt,tput,loss,sick" (all but the last)
#   -r REPS     repetitions of start, fail and sick (3)
#   -t REPS     repetitions of tput (3)
#   -s SIZES    of the messages in tput ("64 1024 16384")
#   -L SECONDS  duration of a sample in loss (3)

set -u

here=$(cd "$(dirname "$0")" && pwd)
export LAB="${LAB:-corosync$$}"
L=$here/../../lab/lab
D=${LABROOT:-/tmp/clusterd-lab}/$LAB
client=$D/cpgbench
# shellcheck source=regress/lab/on.sh
. "$here/../../lab/on.sh"
# shellcheck source=regress/lab/services.sh
. "$here/../../lab/services.sh"

die() {
	echo "corosync_bench: $*" >&2
	exit 1
}

now() {
	date +%s%6N
}

# spread FILE [COLUMN]
spread() {
	cut -d ' ' -f "${2:-1}" "$D/$1" | sort -n | awk '{ v[NR] = $1 } END {
		printf "min=%.1f med=%.1f max=%.1f", v[1],
		    (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[NR] }'
}

# daemon NODE: prints corosync's process id on the host.
daemon() {
	pgrep --ns "$(cat "$D/$1/pid")" --nslist pid -x corosync
}

# event NODE PATTERN: prints the ms from $t0 to the watcher's first such line.
event() {
	awk -v t0="$t0" -v pattern=" $2\$" '
		$1 >= t0 && $0 ~ pattern { print ($1 - t0) / 1000; found = 1; exit }
		END { exit !found }' "$D/$1.events"
}

# await PATTERN NODES: prints the ms from $t0 until the last node has the event.
await() {
	for n in $2; do
		within 60 event "$n" "$1" || die "$n: no event \"$1\" in 60 s:" \
		    "$(tail -n 5 "$D/$n.log")"
	done
	for n in $2; do
		event "$n" "$1"
	done | sort -n | tail -n 1
}

# restart NODES: from power-on, until the group has all nodes.  Sets $t0.
restart() {
	for n in $1; do
		"$L" kill "$n" && "$L" on "$n" && "$L" harmless "$n" &&
		    on "$n" "mount --bind $D/corosync /etc/corosync &&
			mount -t tmpfs state /var/lib/corosync" &&
		    on "$n" "setsid -f $client watch >$D/$n.events 2>/dev/null" ||
		    die "$n does not start"
	done
	t0=$(now)
	for n in $1; do
		on "$n" "setsid -f corosync -f >>$D/$n.log 2>&1 </dev/null" &
	done
	wait
	await "cpg n=$count" "$nodes" >/dev/null
}

phase_start() {
	for _ in $(seq "$reps"); do
		restart "$nodes"
		await "quorum q=1 .*" "$nodes" >>"$D/start.ms"
	done
	echo "start: all nodes quorate (ms): $(spread start.ms)"
}

# The watchers exit first, since their buffers count as corosync's memory.
phase_idle() {
	for n in $nodes; do
		stop "$n" cpgbench
		awk '/^VmRSS/ { print $2 / 1024 }' "/proc/$(daemon "$n")/status"
	done >"$D/rss"
	echo "idle: RSS MiB per daemon: $(spread rss)"
	echo "idle: $(grep ^Threads "/proc/$(daemon alpha)/status" | tr -d '\t')"
	t0=
}

# lose FILE COMMAND...: the pause varies the failure's place in the token's round.
lose() {
	file=$1
	shift
	sleep "1.$((rep * 3 % 10))"
	t0=$(now)
	"$@"
	await "quorum q=. n=$((count - 1))" "$(sed '$d' "$D/nodes")" >>"$D/$file"
}

phase_fail() {
	last=$(tail -n 1 "$D/nodes")
	for rep in $(seq "$reps"); do
		lose kill.ms kill -KILL "$(daemon "$last")"
		restart "$last"
		lose cut.ms "$L" cut "$last"
		sleep "1.$((rep * 3 % 10))"
		t0=$(now)
		"$L" heal "$last"
		await "quorum q=1 n=$count" "$nodes" >>"$D/heal.ms"
		await "cpg n=$count" alpha >/dev/null
	done
	echo "fail kill -9: last survivor's quorum view (ms): $(spread kill.ms)"
	echo "fail cut link: last survivor's quorum view (ms): $(spread cut.ms)"
	echo "heal link: to full view on all (ms): $(spread heal.ms)"
}

# measure NODE ARGUMENT...
measure() {
	node=$1
	shift
	on "$node" nice -n -20 "$client" "$@"
}

phase_rtt() {
	echo "rtt idle gap=5ms: $(measure alpha rtt -s 64 -n 600 -g 5000)"
	for size in 64 16384; do
		echo "rtt back-to-back: $(measure alpha rtt -s $size -n 2000)"
	done
}

# flood SIZE 1|all SECONDS LEAD_US: prints messages/s and MB/s of the slowest
# receiver.  The clients have LEAD_US to join.
flood() {
	start=$(($(now) + $4))
	for n in $nodes; do
		case $2:$n in all:* | 1:alpha) send=-x ;; *) send= ;; esac
		measure "$n" flood -s "$1" -t $start -d "$3" -N "$count" $send &
	done | sed -n 's/.*msgs_s=\([0-9]*\) MB_s=\([0-9.]*\).*/\1 \2/p' |
	    sort -n | head -n 1
}

phase_tput() {
	for size in $sizes; do
		for senders in 1 all; do
			for _ in $(seq "$floods"); do
				flood "$size" $senders 3 1500000
			done >"$D/rates"
			echo "tput size=$size senders=$senders:" \
			    "msgs/s $(spread rates 1) MB/s $(spread rates 2)"
		done
	done
}

# Prints for each node how many views it has had since $t0.
ring_changes() {
	for n in $nodes; do
		awk -v t0="$t0" '$1 >= t0 && $2 == "quorum"' "$D/$n.events" | wc -l
	done | xargs
}

phase_loss() {
	for percent in 0 1 5 20; do
		for n in $nodes; do
			"$L" loss "$n" $percent
		done
		for size in 1024 16384; do
			t0=$(now)
			rates=$(flood $size 1 "$seconds" 3000000)
			echo "loss=$percent% size=$size senders=1: msgs/s=${rates% *}" \
			    "ring changes per node: $(ring_changes)"
		done
	done
	for n in $nodes; do
		"$L" loss "$n" 0
	done
}

# lose_at_first PERCENT in|out: a sample that does not finish counts as 30 s.
lose_at_first() {
	restart "$nodes"
	t0=$(now)
	on "$(tail -n 1 "$D/nodes")" timeout 30 "$client" rtt -s 64 -n 1500 -g 5000 >"$D/rtt" &
	sleep 1
	"$L" loss alpha "$1" "$2"
	wait $! || echo "max=30000000" >"$D/rtt"
	sed 's/.*max=//' "$D/rtt" | awk '{ print $1 / 1000 }' >>"$D/sick$1.$2"
	for n in $(sed 1d "$D/nodes"); do
		awk -v t0="$t0" -v least=$((count - 1)) '
			$1 >= t0 && $2 == "quorum" && substr($4, 3) + 0 < least { print; exit }' \
		    "$D/$n.events"
	done | wc -l >>"$D/lost"
	"$L" loss alpha 0
}

phase_sick() {
	for way in in out; do
		for percent in 50 90 99; do
			for _ in $(seq "$reps"); do
				lose_at_first $percent $way
			done
			echo "sick loss=$percent% $way: longest pause (ms): $(spread "sick$percent.$way")"
		done
	done
	echo "sick: healthy nodes whose view lost a healthy node: $(spread lost)"
}

count=${1:?usage: corosync_bench.sh NODES [OPTION...]}
shift
cipher=aes256 phases=start,idle,fail,rtt,tput,loss reps=3 floods=3
sizes="64 1024 16384" seconds=3 t0=''
while getopts c:L:p:r:s:t: option; do
	case $option in
	c) cipher=$OPTARG ;;
	L) seconds=$OPTARG ;;
	p) phases=$OPTARG ;;
	r) reps=$OPTARG ;;
	s) sizes=$OPTARG ;;
	t) floods=$OPTARG ;;
	*) exit 64 ;;
	esac
done

"$L" up -n "$count" --links 1 --no-fs --no-start || exit 1
trap '"$L" down' EXIT
trap 'exit 130' INT TERM
nodes=$("$L" nodes)
${CC:-cc} -O2 -o "$client" "$here/cpgbench.c" -lcpg -lquorum || exit 1
mkdir -m 700 "$D/corosync"
conf=$D/corosync/corosync.conf
corosync_conf "crypto_cipher: $cipher" "crypto_hash: sha256" >"$conf"
[ "$count" -ne 2 ] || sed -i '/^provider:/a two_node: 1' "$conf"
head -c 256 /dev/urandom >"$D/corosync/authkey"
for phase in $(echo "$phases" | tr , ' '); do
	[ -n "$t0" ] || [ "$phase" = start ] || restart "$nodes"
	"phase_$phase" || exit 1
done
