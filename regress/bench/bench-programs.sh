#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-programs.sh BUILD: counts the FUSE requests and the processor time of real
# programs with warm caches.  Each system has its own loop device:
#   ext4    the kernel's ext4
#   local   mount.gfs on a volume of one node
#   shared  mount.gfs on one of two lab nodes that both have the volume mounted
#   read    the same with pagecache=read
#   all     the same with pagecache=all
#   base    like shared, with the mount.gfs of the build directory BASE, if set
# The systems take turns.  The table goes to stdout and BUILD/bench/programs.txt.
# The exit status is 1 if a row misses an aim, and 2 if a program fails.
#   ROWS     names from program_rows.py, or only "aims" (all)
#   SYSTEMS  (all of those above)
#   REPS     turns, of which the table has the median (5)

set -u

O=$(cd "$1" && pwd) || exit 2
top=$(cd "$(dirname "$0")/../.." && pwd)
: "${SYSTEMS:=ext4 local shared read all${BASE:+ base}}"
export O LAB="${LAB:-programs$$}" REPS="${REPS:-5}" PYTHONDONTWRITEBYTECODE=1
export PATH="$PATH:/usr/sbin:/sbin"
lab=$top/regress/lab/lab bench=$top/regress/bench servers=$O/bench/servers
dir=${LABROOT:-/tmp/clusterd-lab}/$LAB
W=$dir/work
# shellcheck source=regress/bench/common.sh
. "$bench/common.sh"
# shellcheck source=regress/bench/nodes.sh
. "$bench/nodes.sh"

fail() {
	echo "bench-programs: $*" >&2
	exit 2
}

# mount_volume NODE [OPTIONS]: polling would hide the processor time of a request.
mount_volume() {
	programs=$O
	[ "$system" != base ] || programs=$BASE
	on "$1" env LD_PRELOAD="$O/regress/rig/net/count_requests.so" \
	    FUSE_COUNT="$W/$system.$1.count" \
	    "$programs/sbin/mount.gfs" "$device" "$W/$system" -o "nopoll${2:+,$2}"
}

make_volume() { "$O/sbin/mkfs.gfs" --alone --socket "$W/none" -OqK -J 32 "$@" "$device"; }

# share_volume [OPTIONS]
share_volume() {
	make_volume -t "demo:$system" -j 2 && mount_volume alpha "$@" && mount_volume beta "$@"
}

# "lab down" detaches the device.
start_system() {
	mkdir "$W/$system" && truncate -s 3G "$dir/$system.img" &&
	    device=$(losetup --find --show --direct-io=on "$dir/$system.img") || return
	case $system in
	ext4)
		mkfs.ext4 -q -E nodiscard,lazy_journal_init "$device" &&
		    on alpha mount -o noinit_itable "$device" "$W/ext4"
		;;
	local) make_volume -p lock_nolock && mount_volume alpha ;;
	shared | base) share_volume ;;
	read | all) share_volume "pagecache=$system" ;;
	*) fail "unknown system $system; the systems are: ext4 local shared read all base" ;;
	esac
}

copy_sources() {
	mkdir "$W/source" &&
	    (cd "$top" && find clusterd libgfs shell man regress -type f -size -100k | sort |
	    head -n 1500 | tar -cf - -T -) | tar -C "$W/source" -xf -
}

rows=$(python3 "$bench/bench-programs.py" rows) || exit 2
takes "20 + $(echo "$rows" | wc -w) * $(echo "$SYSTEMS" | wc -w) * (1 + 0.7 * $REPS)"
[ "$(id -u)" -eq 0 ] || fail "this benchmark needs root"
"$bench/unpacked" -g "$servers" nginx postgresql || exit 2
trap 'trap "" INT TERM; "$lab" down >/dev/null 2>&1' EXIT
trap 'exit 2' INT TERM
"$lab" up -n 2 --links 1 --detect wan --no-fs >/dev/null && "$lab" wait quorate 60 &&
    mkdir -m 755 "$W" && copy_sources || fail "the lab does not start"
for system in $SYSTEMS; do
	start_system || fail "the system $system does not start"
done
{
	# shellcheck disable=SC2086 # a list of words
	on alpha "$bench/unpacked" "$servers" python3 "$bench/bench-programs.py" run "$W" $SYSTEMS
	echo $? >"$W/status"
} | tee "$O/bench/programs.txt"
exit "$(cat "$W/status")"
