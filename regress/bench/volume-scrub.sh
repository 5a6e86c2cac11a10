#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# volume-scrub.sh BUILD: three lab nodes each run fsload, on a volume with
# SCRUB_FILES (20000) other files.  One of them scrubs without a break, with the
# default throttle, in the middle two of four periods; together these last
# SCRUB_SECONDS (32).  The last line has the synced changes per second without
# and with the scrub.

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
export O LAB="scrub$$"
lab=$top/regress/lab/lab
period=$(((${SCRUB_SECONDS:-32} + 3) / 4))
files=${SCRUB_FILES:-20000}
W=$(mktemp -d /dev/shm/bench-scrub.XXXX) || exit 1

cleanup() {
	trap - EXIT INT TERM
	"$lab" down >/dev/null 2>&1
	rm -rf "$W"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

fail() {
	echo "volume-scrub: $*" >&2
	exit 1
}

# Prints the changes of so many periods.
changes() {
	before=$(cat "$W"/diary.* | grep -c '^[CGL]')
	sleep $(($1 * period))
	echo $(($(cat "$W"/diary.* | grep -c '^[CGL]') - before))
}

"$lab" up -n 3 --detect wan --size $((files / 200 + 512)) >/dev/null ||
    fail "the lab does not start"
"$lab" wait quorate >/dev/null || fail "the lab has no quorum"
for n in $("$lab" nodes); do
	"$lab" mount "$n" || fail "$n cannot mount"
	"$lab" sh "$n" -- sh -c "mkdir /srv/data/old-$n && cd /srv/data/old-$n &&
	    seq $((files / 3)) | xargs touch && sync ." || fail "$n cannot write"
	"$lab" sh "$n" -- "$O/regress/rig/net/fsload" run /srv/data "$n" 1 \
	    "$W/diary.$n" 2>/dev/null &
done
sleep 2
alone=$(changes 1)
# shellcheck disable=SC2016 # for the inner shell
"$lab" sh alpha -- sh -c 'while "$0" scrub -v /srv/data; do :; done' \
    "$O/sbin/gfs" >"$W/scrub" 2>/dev/null &
beside=$(changes 2)
until "$lab" sh alpha -- pkill -x gfs; do
	kill -0 $! 2>/dev/null || fail "the scrub has failed: $(cat "$W/scrub")"
done
wait $!
alone=$((alone + $(changes 1)))
[ "$alone" -gt 0 ] || fail "the writers have failed"
echo "passes of the scrub: $(grep -c ': pass ' "$W/scrub")"
echo "$((alone / (2 * period))) $((beside / (2 * period)))"
