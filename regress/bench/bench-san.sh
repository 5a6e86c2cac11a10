#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-san.sh BUILD: measures a volume that two nodes have mounted, ext4 and XFS,
# each on a mock array that delays every request.  A trip is a request that waits
# for the one before, so trips times the latency are the run time on a real array.
# The table goes to stdout and BUILD/bench/san.txt.  The exit status is 1 if a row
# misses its aim.
#   ROWS     names from san-rows.sh (all without an underscore)
#   SYSTEMS  ext4, xfs and ours, in this order (all)
#   DELAY    microseconds (2000); busy processors add trips, unless this is raised
#   OPTS     options for mount.gfs
# shellcheck disable=SC2317 # the rows call these functions

set -u

O=$(cd "$1" && pwd) || exit 2
top=$(cd "$(dirname "$0")/../.." && pwd)
export O LAB="${LAB:-san$$}" PATH="$O/regress/bench:$PATH"
D=${LABROOT:-/tmp/clusterd-lab}/$LAB
# shellcheck source=regress/lab/loops.sh
. "$top/regress/lab/loops.sh"
# shellcheck source=regress/lab/array.sh
. "$top/regress/lab/array.sh"
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
# shellcheck source=regress/bench/san-rows.sh
. "$top/regress/bench/san-rows.sh"
known=$(sed -n 's/^row_\([a-z0-9]*\)().*/\1/p' "$top/regress/bench/san-rows.sh" | xargs)
: "${ROWS:=$known}" "${SYSTEMS:=ext4 xfs ours}" "${DELAY:=2000}"
takes "$(echo "$ROWS" | wc -w) * $(echo "$SYSTEMS" | wc -w) * $DELAY / 2000" \
    "$ROWS" pgbench=30 aged=10 huge=20 recovery=40 idle=40 pause=20 many_files=600 vast_volume=300
format='%-10s %-4s %7s %6s %6s %6s %5s %5s %5s  %s\n'
out=$O/bench/san.txt size='' missed=''

fail() {
	echo "bench-san: $*" >&2
	exit 2
}

lab() { "$top/regress/lab/lab" "$@"; }
is_ours() { [ "$system" = ours ]; }

# on NODE LINE: runs a line of the shell, which must succeed.
on() { lab sh "$1" -- timeout -s KILL 1800 sh -c "$2" || fail "$row on $system: $2"; }
# run LINE [NODE]: the same in the mount point.
run() { on "${2:-alpha}" "cd $dir && $1"; }

use_system() {
	system=$1 dir=/srv/$1 ARRAY=$W/$1
	! is_ours || dir=/srv/data
	dev=$(readlink "$ARRAY/alpha")
}

mount_on() {
	if is_ours; then
		on "$1" "mkdir -p $dir && $O/sbin/mount.gfs $dev $dir \
		    -o socket=/run/clusterd/control.sock${OPTS:+,$OPTS}"
	else
		on "$1" "mkdir -p $dir && mount $dev $dir"
	fi
}

unmount_on() { on "$1" "umount $dir"; }

drop_cache() {
	unmount_on alpha
	mount_on alpha
}

remove_disks() {
	lab down
	for ARRAY in "$W/ext4" "$W/xfs" "$W/ours"; do array_down; done
}

make_volume() { "$O/sbin/mkfs.gfs" --alone --socket "$W/none" -OqK -t demo:data -j 2 "$@" "$dev"; }

# make_disks GIB: new volumes with each mkfs's defaults; small ones get mounted.
make_disks() {
	[ "$size" != "$1" ] || return 0
	remove_disks
	size=$1
	for ARRAY in "$W/ext4" "$W/xfs" "$W/ours"; do
		array_up $((size * 1024)) alpha beta || fail "the array does not start"
	done
	# The third node only votes.
	{
		lab up -n 3 --detect wan --no-fs --disk "$dev $(readlink "$ARRAY/beta")" &&
		    ln -s "$dev" "$D/volume" && lab wait quorate 60
	} >/dev/null || fail "the lab does not start"
	for name in $SYSTEMS; do
		use_system "$name"
		case $system$size in
		ours16) make_volume -r 32 -J 32 ;;
		ours*) make_volume ;;
		ext416 | ext464) mkfs.ext4 -qF -E nodiscard,lazy_itable_init=0 "$dev" ;;
		xfs*) mkfs.xfs -qfK -m reflink=0 "$dev" ;; # so that cp copies
		esac || fail "mkfs for $system failed"
		[ "$size" -le 64 ] || continue
		mount_on alpha
		! is_ours || mount_on beta
	done
}

# judge AIM COUNTERS: prints the verdict.  An aim is a condition for awk on the
# array's counters, and on the trips of ext4 and xfs in this row.
judge() {
	peers=$(awk -v row="$row" '$1 == row { print $2 "=" $4 }' "$out")
	for peer in ext4 xfs; do
		case $1 in *$peer*) echo "$peers" | grep -q "^$peer=" || return 0 ;; esac
	done
	awk "BEGIN { $(echo "$2 $peers" | tr -s ' \n' ';') print ($1) ? \"met\" : \"MISSED\" }"
}

# count AIM COMMAND...: runs the command on the slow disk, and prints its row.
# The command may print further counters as NAME=NUMBER.  AIM may be empty.
count() {
	aim=$1
	shift
	array all delay any "$DELAY"
	array all reset
	began=$(date +%s%3N)
	remark=$("$@") || exit 2
	counters=$(array all count) ms=$(($(date +%s%3N) - began))
	array all heal
	if is_ours && [ -n "$aim" ]; then
		verdict=$(judge "$aim" "$counters $remark")
		remark="${remark:+$remark }$aim $verdict"
		[ "$verdict" != MISSED ] || missed="$missed $row"
	fi
	awk -v f="$format" -v row="$row" -v fs="$system" -v remark="$remark" "BEGIN {
		$(echo "$counters" | tr -s ' \n' ';')
		printf f, row, fs, sprintf(\"%.2f\", $ms / 1000), trips, reads, writes,
		    flushes, int(bytes / 2 ^ 20), depth, remark }" | tee -a "$out"
}

for row in $ROWS; do
	command -v "row_$row" >/dev/null || fail "unknown row $row; the rows are: $known"
done
W=$(mktemp -d) && mkdir -p "$O/bench" || exit 2
trap 'trap "" INT TERM; remove_disks; rm -rf "$W"' EXIT
trap 'exit 2' INT TERM
(cd "$W" && sanload tree tree && tar --sort=name -cf tree.tar tree) || fail "cannot make the tree"
system=ours
# shellcheck disable=SC2059
printf "$format" row fs seconds trips reads writes flush MiB depth aim | tee "$out"
for wanted in $ROWS; do
	row=$wanted
	case $row in
	huge | recovery) make_disks 51200 ;;
	vast_volume) make_disks 102400 ;;
	full | gaps) make_disks 16 ;;
	aged) make_disks 8192 ;;
	*) make_disks 64 ;;
	esac
	for name in $SYSTEMS; do
		use_system "$name"
		row=$wanted
		"row_$row"
	done
done
[ -z "$missed" ] || { echo "bench-san: these rows miss their aims:$missed" >&2; exit 1; }
