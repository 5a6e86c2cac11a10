#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# repeat.sh BUILD TEST...: runs cases many times beside busy processors, to find
# those that fail by chance.  A TEST is a folder, program or case of regress/.
# "quick" is the cases that took under 0.2 s in the last check, "slow" the others.
#
#   TIMES    rounds, each with a new seed unless TEST_SEED is set (100)
#   BUSY     processes that only compute (one for each processor)
#   JOBS     cases at a time (8)
#   MINUTES  starts no further round after this time
#
# Finished rounds stay in BUILD/repeat, and the same command continues after them.
# shellcheck disable=SC2046 # lists of words
set -u

if [ $# -lt 2 ]; then
	echo 'usage: make check-repeat CASES="quick | slow | TEST..." [TIMES=100]' >&2
	exit 64
fi
build=$(cd "$1" && pwd) || exit 1
shift
here=$(dirname "$0")
# shellcheck source=regress/suite.sh
. "$here/suite.sh"
dir=$build/repeat/$(echo "$*" | cksum | cut -d ' ' -f 1)
times=${TIMES:-100} seed=${TEST_SEED:-} started=$(date +%s)

choose_cases() {
	case $* in
	quick | slow)
		[ -s "$build/kyua.log" ] || {
			echo "repeat: the times of the cases are unknown: run make check first" >&2
			return 1
		}
		list_durations "$build/kyua.log" |
		    awk -v kind="$1" '($1 < 0.2) == (kind == "quick") { print $2 }' | sort -u ;;
	*) list_cases "$@" ;;
	esac
}

if [ ! -s "$dir/cases" ]; then
	cases=$(choose_cases "$@") || exit 1
	[ -n "$cases" ] || { echo "repeat: no case matches $*" >&2; exit 1; }
	mkdir -p "$dir" && echo "$cases" >"$dir/cases" || exit 1
fi
echo "$(wc -l <"$dir/cases") cases, $times times; to start anew, remove $dir"

# kyua gives each case a session, and the scheduler may share the processors by session.
for _ in $(seq "${BUSY:-$(nproc)}"); do
	setsid sh -c "while kill -0 $$; do :; done" </dev/null >/dev/null 2>&1 &
done
# The sync(2) of any program commits every mounted volume, and fsck.gfs2 calls it.
setsid sh -c "while kill -0 $$; do sync; sleep 0.05; done" </dev/null >/dev/null 2>&1 &
trap 'exit 130' INT TERM
for round in $(seq "$times"); do
	[ ! -e "$dir/round-$round.log" ] || continue
	export TEST_SEED="${seed:-$(draw_seed)}"
	run_cases "$dir/running" "$dir/round-$round.logs" "${JOBS:-8}" $(cat "$dir/cases")
	mv "$dir/running.report" "$dir/round-$round.report"
	mv "$dir/running.log" "$dir/round-$round.log"
	cat "$dir/round-$round.report"
	elapsed=$(($(date +%s) - started))
	printf '%5d s  round %d, TEST_SEED=%s: %s\n' $elapsed "$round" "$TEST_SEED" \
	    "$(print_totals "$dir/round-$round.log" | tail -n 1)"
	if [ -n "${MINUTES:-}" ] && [ $elapsed -ge $((MINUTES * 60)) ]; then
		echo "$round of $times rounds are done; the same command continues"
		break
	fi
done
cat "$dir"/round-*.log >"$dir/all.log"
print_totals "$dir/all.log"
