#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# soak.sh BUILD [MINUTES [SEED]]: three nodes work on two volumes.  In each round
# two or three steps overlap: faults (soak_steps.sh, soak_disk.sh) and commands
# of an administrator.  After each round soak_judge.sh checks the cluster and the
# histories of the programs (soak_work.sh).  Exits with 1 if a check fails.
#
#   FAULTS           kinds of steps, or groups of them; by default all
#   ROUNDS=n         runs n rounds, whatever MINUTES is
#   PAGECACHE=value  mounts with pagecache=read or all, and adds cached readers
#   FENCE_SECONDS=n  delays each fence by n seconds
#
# The seed decides the steps, their nodes and their delays, but not the timing of
# the cluster.

set -u

# A kind that is listed twice occurs twice as often.
NODE_KINDS="power kill kill pause exhaust restart umount"
LINK_KINDS="unplug loss loss"
DISK_KINDS="delay stall eio bad full readonly late cut"
FENCE_KINDS="slow_switch disk_fence manual_fence"
ADMIN_KINDS="reload key standby stop grow scrub freeze trim"
ALL_KINDS="$NODE_KINDS $LINK_KINDS $DISK_KINDS $FENCE_KINDS $ADMIN_KINDS"

O=$1
minutes=${2:-10}
seed=${3:-$(date +%s)}
here=$(cd "$(dirname "$0")" && pwd)
LAB=${LAB:-soak}
kinds=
for word in ${FAULTS:-$ALL_KINDS}; do
	case "$word: $ALL_KINDS " in
	node:*) word=$NODE_KINDS ;;
	link:*) word=$LINK_KINDS ;;
	disk:*) word=$DISK_KINDS ;;
	fence:*) word=$FENCE_KINDS ;;
	admin:*) word=$ADMIN_KINDS ;;
	*" $word "*) ;;
	*) echo "FAULTS has some of: node link disk fence admin" \
	       "$(echo "$ALL_KINDS" | xargs -n 1 | uniq | xargs); not $word" >&2
	   exit 64 ;;
	esac
	kinds="$kinds $word"
done
case ${ROUNDS:-} in
*[!0-9]*)
	echo "ROUNDS is a whole number, not $ROUNDS" >&2
	exit 64 ;;
esac
case ${PAGECACHE:=none} in
none | read | all) ;;
*)
	echo "PAGECACHE is none, read or all, not $PAGECACHE" >&2
	exit 64 ;;
esac
for part in work advice soak_work soak_steps soak_disk soak_judge; do
	# shellcheck source=/dev/null
	. "$here/$part.sh"
done

# deal: sets $chosen to the next kind.  No kind returns before all have occurred.
deal() {
	[ -n "$deck" ] || deck=$kinds
	# shellcheck disable=SC2086
	one_of $deck
	deck=$(echo "$deck " | sed "s/ $chosen / /; s/ *\$//")
}

# start_step KIND: runs it in the background, on a random node, after up to 2 s.
# Each step has its own seed, so its draws do not depend on those of the others.
start_step() {
	draw 32768
	(
		seed=$((drawn * 65536 + round))
		draw 20
		sleep "$((drawn / 10)).$((drawn % 10))"
		# shellcheck disable=SC2086
		one_of $nodes
		"step_$1" "$chosen"
		exit 0
	) &
	step_pids="$step_pids $!"
	case " $ADMIN_KINDS restart umount " in
	*" $1 "*) ;;
	*) fault_pids="$fault_pids $!" ;;
	esac
}

play_round() {
	plan='' fault_pids=''
	draw 2
	for _ in $(seq $((drawn + 2))); do
		deal
		plan="$plan $chosen"
	done
	say "round $round:$plan"
	for node in $nodes; do
		echo "--- round $round:$plan" >>"$dir/$node/log"
	done
	# Without this, each node would reboot itself only once in a run.
	draw 2
	[ "$drawn" = 0 ] || touch -c -d '2 hours ago' "$dir"/*/state/rebooted
	check_progress 1
	for kind in $plan; do
		start_step "$kind"
	done
	# A command may wait for a repair, so the repairs wait only for the faults.
	while any_runs "$fault_pids"; do
		tend_nodes
		sleep 0.5
	done
	check_round
}

has_more_rounds() {
	if [ -n "${ROUNDS:-}" ]; then
		[ "$round" -lt "$ROUNDS" ]
	else
		[ "$(date +%s)" -lt $((began + minutes * 60)) ]
	fi
}

set_repeat_command() {
	again="make soak SEED=$TEST_SEED ROUNDS=$round${FAULTS:+ FAULTS=\"$FAULTS\"}"
	[ "$FENCE_SECONDS" = 0 ] || again="$again FENCE_SECONDS=$FENCE_SECONDS"
	[ "$PAGECACHE" = none ] || again="$again PAGECACHE=$PAGECACHE"
}

round=0 deck=
say "seed $seed"
set_repeat_command
build_cluster
check_round
while has_more_rounds; do
	round=$((round + 1))
	set_repeat_command
	play_round
done
check_calls $((minutes * 12))
check_run
say "all is well: $round rounds, $advised commands on advice"
