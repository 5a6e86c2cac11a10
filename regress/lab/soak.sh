#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# soak.sh BUILD [MINUTES [SEED]]: three nodes work on one volume.  Every few
# seconds a node's mount, one of its clusterd processes or its machine is
# killed, stopped or restarted, or runs out of descriptors, memory or disk
# space.  Afterwards every acknowledged byte must be on every node, and
# fsck.gfs2 must find no error.  Exits with 1 if data was lost or a node did not
# return.  FENCE_SECONDS=n delays each fence by n seconds.

set -u

O=$1
minutes=${2:-10}
seed=${3:-$(date +%s)}
here=$(cd "$(dirname "$0")" && pwd)
LAB=${LAB:-soak}
# shellcheck source=regress/lab/work.sh
. "$here/work.sh"


# process NODE NAME: prints its pid on NODE.
process() {
	case $2 in
	daemon) on "$1" cat /run/clusterd/clusterd.pid ;;
	mount)	on "$1" pgrep -nx mount.gfs ;;
	*)	on "$1" pgrep -of "^clusterd: $2" ;;
	esac
}

# pick NODE NAME...: sets $name to a random NAME, and $p to its pid.
pick() {
	on=$1
	shift
	draw $#
	shift "$drawn"
	name=$1
	p=$(process "$on" "$name")
}

stopped() {
	on "$1" kill -STOP "$p"
	sleep "$2"
	on "$1" kill -CONT "$p"
}

# Kills one process, or stops it for a while.
struck() {
	pick "$1" daemon engine beat fence log qdevice mount
	[ -n "$p" ] || return 0
	draw 6
	case $drawn in
	0) set -- "$1" 0.1 ;;
	1) set -- "$1" 0.4 ;;
	2) set -- "$1" 3 ;;
	*) say "$1: $name is killed"
	   on "$1" kill -KILL "$p"
	   return ;;
	esac
	say "$1: $name stands still for $2 s"
	stopped "$1" "$2"
}

# limited NODE RESOURCE VALUE: lowers that limit of process $p for 2 s.
limited() {
	[ -n "$p" ] || return 0
	# Processes of other users need CAP_SYS_RESOURCE.
	had=$(on "$1" prlimit --pid "$p" "--$2" --noheadings -o SOFT 2>/dev/null) ||
	    return 0
	say "$1: $name has no more than $3 of $2"
	on "$1" prlimit --pid "$p" "--$2=$3:"
	sleep 2
	# The process may have exited.
	on "$1" prlimit --pid "$p" "--$2=$had:" 2>/dev/null
}

used_up() {
	draw 3
	case $drawn in
	0) say "$1: no room for the state"
	   head -c 2M /dev/zero >"$dir/$1/state/fill" 2>/dev/null
	   sleep 2
	   rm -f "$dir/$1/state/fill" ;;
	1) pick "$1" daemon engine beat fence log qdevice mount
	   limited "$1" nofile 8 ;;
	2) pick "$1" daemon engine beat fence log qdevice
	   limited "$1" data 4096 ;;
	esac
}

restart() {
	p=$(on "$1" cat /run/clusterd/clusterd.pid) || return
	on "$1" kill "$p"
	while on "$1" kill -0 "$p" 2>/dev/null; do
		[ "$(date +%s)" -lt "$limit" ] || fail "clusterd of $1 does not end"
		sleep 0.1
	done
	"$lab" boot "$1"
}

unmount() {
	stop_load "$1"
	until on "$1" umount /srv/data 2>/dev/null; do
		look "$1"
		! lacks "$1" mount && ! lacks "$1" daemon || break
		[ "$(date +%s)" -lt "$limit" ] || fail "umount of $1 does not end"
		sleep 0.1
	done
	timeout -s KILL 60 "$lab" mount "$1" >>"$work/mount.$1" 2>&1
}

fault() {
	limit=$(($(date +%s) + 60 + 2 * FENCE_SECONDS))
	draw 3
	# shellcheck disable=SC2086
	set -- $nodes
	shift "$drawn"
	[ -s "$dir/$1/pid" ] || return 0 # it is off already
	draw 12
	case $drawn in
	0) say "$1: umount, mount"
	   unmount "$1" ;;
	1) say "$1: the daemon is restarted"
	   restart "$1" ;;
	2) say "$1: power lost"
	   "$lab" kill "$1" ;;
	3 | 4 | 5) used_up "$1" ;;
	*) struck "$1" ;;
	esac
}

say "seed $seed, $minutes minutes"
"$lab" up -n 3 --size 1024 --no-start || fail "the lab does not come up"
quorum_disk
slow_fences
for n in $nodes; do
	# A separate file system for the state, which can fill up.
	"$lab" kill "$n"
	mount -t tmpfs -o size=1m none "$dir/$n/state" || fail "no disk for $n"
	"$lab" start "$n"
done
begin
faults=0
while [ "$(date +%s)" -lt $((began + minutes * 60)) ]; do
	fault
	faults=$((faults + 1))
	draw 3
	sleep "$drawn"
	draw 2
	# Sometimes the next fault comes before the cluster has recovered.
	[ "$drawn" = 0 ] || all_work
done
all_work
say "$faults faults"
judge
say "all is well"
