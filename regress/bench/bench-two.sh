#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-two.sh BUILD: measures work in which two nodes share files, in serial trips
# to a mock array and in serial round trips of a delayed network.  The kernel's
# gfs2 and ocfs2 run in two emulated guests on the same array and network.  The
# table goes to stdout and BUILD/bench/two.txt.  The exit status is 1 if a row
# misses its aim, and 2 if a system fails.
#   ROWS      names from two_rows.py, "disk", "net", or only "aims" (all)
#   SYSTEMS   ours, gfs2, nocache and ocfs2 (all).  ocfs2 sends no flushes, so its
#             array has no write cache; nocache is mount.gfs on such an array
#   PROGRAMS  the build directory of the programs to measure (BUILD)
#   OPTS      options for mount.gfs
#   REPS      runs of each row, of which the table has the median (1)
#   DELAY     microseconds for each request to the array (5000)
#   RTT       microseconds for a round trip of the network (100000)
#   SLOWER    multiplies both for the guests, whose processors are slow (3)
# A busy machine disturbs the figures less if DELAY and RTT are raised.

set -u

O=$(cd "$1" && pwd) && PROGRAMS=$(cd "${PROGRAMS:-$O}" && pwd) || exit 2
top=$(cd "$(dirname "$0")/../.." && pwd)
bench=$top/regress/bench tools=$O/bench/ocfs2-tools
: "${SYSTEMS:=ours gfs2 nocache ocfs2}" "${DELAY:=5000}" "${RTT:=100000}" "${SLOWER:=3}"
export O PROGRAMS LAB="${LAB:-two$$}" REPS="${REPS:-1}" PYTHONDONTWRITEBYTECODE=1
export PATH="$PATH:/usr/sbin:/sbin" ARRAY SYSTEM dev
switch=cl-$LAB-switch guests='' status=0
# shellcheck source=regress/lab/loops.sh
. "$top/regress/lab/loops.sh"
# shellcheck source=regress/lab/array.sh
. "$top/regress/lab/array.sh"
# shellcheck source=regress/bench/common.sh
. "$bench/common.sh"

fail() {
	echo "bench-two: $*" >&2
	exit 2
}

lab() { O=$PROGRAMS "$top/regress/lab/lab" "$@"; }
on_kernel() { "$top/regress/interop/on-kernel" 6.12 "$@"; }

# agent_line NODE: prints the command of the node's agent.
agent_line() {
	echo "python3 -SB $bench/two_agent.py sh $bench/two-node.sh $SYSTEM $1"
}

make_gfs2() {
	"$PROGRAMS/sbin/mkfs.gfs" --alone --socket "$W/none" -OqK -t demo:data -j 2 -J 64 "$dev"
}

# run_rows FACTOR PORT PORT
run_rows() {
	DELAY=$((DELAY * $1)) RTT=$((RTT * $1)) ip netns exec "$switch" \
	    python3 "$bench/bench-two.py" run "$W" "$2" "$3" >>"$W/figures"
}

measure_ours() {
	{
		lab up -n 2 --links 1 --detect wan --no-fs --disk "$dev $(readlink "$ARRAY/2")" &&
		    ln -s "$dev" "${LABROOT:-/tmp/clusterd-lab}/$LAB/volume" && make_gfs2 &&
		    lab wait quorate 60
	} >/dev/null || fail "the lab does not start"
	n=0
	for name in $(lab nodes); do
		n=$((n + 1))
		lab sh "$name" -- $(agent_line $n) >"$W/$n.out" <"$W/$n.in" &
	done
	run_rows 1 n1l0 n2l0 || return
	"$PROGRAMS/sbin/fsck.gfs" -n "$dev" >"$W/fsck" 2>&1 ||
	    fail "the volume is damaged: $(cat "$W/fsck")"
}

# Prints the reason if the guests cannot run SYSTEM.
prepare_rival() {
	[ -c /dev/net/tun ] || echo "there is no /dev/net/tun"
	on_kernel "modprobe -n $SYSTEM" 2>&1 | grep -v '^on-kernel: unpacking'
	[ "$SYSTEM" = ocfs2 ] || return 0
	"$bench/unpacked" -g "$tools" ocfs2-tools 2>&1 &&
	    "$bench/unpacked" "$tools" sh -c 'command -v mkfs.ocfs2 >/dev/null' ||
	    echo "ocfs2-tools is not installed"
}

# boot_guest NODE [WRAPPER]: the agent uses the guest's second serial port.
boot_guest() {
	ip -n "$switch" tuntap add "tap$1" mode tap && ip -n "$switch" link set "tap$1" up ||
	    fail "cannot create a tap device"
	disk=file=$(readlink "$ARRAY/$1"),format=raw,if=virtio,cache=none,aio=native
	GUEST_SECONDS=7200 QEMU_OPTIONS="-serial pipe:$W/$1 -drive $disk,file.locking=off
	    -netdev tap,id=net,ifname=tap$1,script=no,downscript=no
	    -device virtio-net-pci,netdev=net,romfile=,mac=02:00:00:00:00:0$1" \
	    setsid ip netns exec "$switch" "$top/regress/interop/on-kernel" 6.12 \
	    "exec </dev/ttyS1 >/dev/ttyS1; stty raw -echo; ${2:-} $(agent_line "$1")" \
	    >"$W/console$1" 2>&1 &
	guests="$guests $!"
}

measure_rival() {
	reason=$(prepare_rival)
	[ -z "$reason" ] || { echo "skipped: $SYSTEM: $reason" >&2; return 0; }
	if [ "$SYSTEM" = gfs2 ]; then
		wrapper=''
		make_gfs2
	else
		wrapper="$bench/unpacked $tools"
		$wrapper mkfs.ocfs2 -q -F -N 2 -b 4096 -C 4096 -J size=64M --nodiscard "$dev" </dev/null
	fi >&2 || fail "mkfs for $SYSTEM failed"
	ip netns add "$switch" || fail "cannot create a network namespace"
	boot_guest 1 "$wrapper"
	boot_guest 2 "$wrapper"
	run_rows "$SLOWER" tap1 tap2 || { tail "$W"/console? >&2; return 1; }
}

remove_system() {
	array all heal 2>/dev/null
	for pid in $guests; do
		kill -TERM "-$pid" 2>/dev/null
	done
	guests=''
	lab down >/dev/null 2>&1
	ip netns del "$switch" 2>/dev/null
	for pipe in "$W"/[12].in "$W"/[12].out; do
		: <>"$pipe" # releases a shell that still waits to open it
		rm -f "$pipe"
	done
	wait
	array_down
}

rows=$(python3 "$bench/bench-two.py" rows) || exit 2
for SYSTEM in $SYSTEMS; do
	case $SYSTEM in
	ours | gfs2 | nocache | ocfs2) ;;
	*) fail "unknown system $SYSTEM; the systems are: ours gfs2 nocache ocfs2" ;;
	esac
done
count="$(echo "$rows" | wc -w) * $REPS"
takes 0 "$SYSTEMS" "ours=3 + $count * 3" "nocache=3 + $count" \
    "gfs2=60 + $count * 17" "ocfs2=80 + $count * 40"
[ "$(id -u)" -eq 0 ] || fail "this benchmark needs root"
W=$(mktemp -d) && mkdir -p "$O/bench" && : >"$W/figures" || exit 2
ARRAY=$W/array
trap 'trap "" INT TERM; remove_system; rm -rf "$W"' EXIT
trap 'exit 2' INT TERM
for SYSTEM in $SYSTEMS; do
	mkfifo "$W/1.in" "$W/1.out" "$W/2.in" "$W/2.out" && array_up 16384 1 2 ||
	    fail "the array does not start"
	case $SYSTEM in nocache | ocfs2) array all cache none ;; esac
	case $SYSTEM in
	ours | nocache) measure_ours ;;
	*) measure_rival ;;
	esac || status=2
	remove_system
done
# shellcheck disable=SC2086 # a list of words
python3 "$bench/bench-two.py" table $SYSTEMS <"$W/figures" >"$O/bench/two.txt" ||
    status=$((status > 0 ? status : 1))
cat "$O/bench/two.txt"
exit $status
