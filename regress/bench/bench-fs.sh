#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-fs.sh BUILD: compares the file system with others in one run, because
# only ratios are meaningful on a busy machine.  The table goes to stdout and
# BUILD/bench/fs.txt: 1 KiB files per second in one directory, and MiB or
# operations per second on a large file.  All devices are loop devices on a
# tmpfs, so this measures the software, not a disk.  "First" is after a remount.
#   alone   mount.gfs on a single-node volume
#   shared  mount.gfs on one of three lab nodes that all have it mounted
#   gluster GlusterFS with one brick, on the same machine
#   peers   fuse2fs, and an in-memory file system as the limit of FUSE
#   raw     the device itself
# Multi-node workloads follow, and then each target with its result.
#   FILES   (10000)  LARGE_MB (200)
#   TREE    files of a tree, a hundred in each directory (20000)
#   MANY    files of the large directory (1000000)
#   REPS    repetitions; the best counts (1)
#   MEMFS   mounts an in-memory FUSE file system; called as MEMFS FOLDER
#   ROWS    some of "alone shared gluster fuse2fs memory raw together many"
#   WORKS   "listing" runs only ls -l on the file systems of ROWS (all)

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=regress/lab/loops.sh
. "$top/regress/lab/loops.sh"
# shellcheck source=regress/lab/lives.sh
. "$top/regress/lab/lives.sh"
FILES=${FILES:-10000}
TREE=${TREE:-20000}
MANY=${MANY:-1000000}
LARGE_MB=${LARGE_MB:-200}
REPS=${REPS:-1}
MEMFS=${MEMFS:-}
ROWS=${ROWS:-alone shared gluster fuse2fs memory raw together many}
WORKS=${WORKS:-all}
files=$O/regress/bench/files
export O LAB="${LAB:-fs$$}"
lab=$top/regress/lab/lab
out=$O/bench
unit="$REPS * (5 + ($FILES + $TREE) / 1500)" # seconds for the works on one volume
[ "$WORKS" = all ] || unit="$REPS * $FILES / 5000"
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
# shellcheck source=regress/bench/nodes.sh
. "$top/regress/bench/nodes.sh"
takes 2 "$ROWS" "alone=$unit" "shared=2 * $unit" "gluster=20 * $unit" "fuse2fs=6 * $unit" \
    "memory=${MEMFS:+$unit +} 0" "raw=5 * $REPS" "together=$REPS * (30 + $FILES / 1000)" \
    "many=$REPS * (10 + $MANY / 10000)"

if [ "$(id -u)" -ne 0 ]; then
	echo "bench-fs: needs root (mounts)" >&2
	exit 1
fi
confined "$@"
mkdir -p "$out"
W=$(mktemp -d /dev/shm/bench-fs.XXXX) && mkdir "$W/m" || exit 1
loop='' gluster=''

cleanup() {
	trap - EXIT INT TERM
	[ ! -e "${LABROOT:-/tmp/clusterd-lab}/$LAB" ] || "$lab" down >/dev/null 2>&1
	[ -z "$gluster" ] || gluster_down
	umount "$W/m" 2>/dev/null
	detach "$W"
	rm -rf "$W"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

fail() {
	echo "bench-fs: $*" >&2
	exit 1
}

# How each file system is created, mounted and unmounted, and where programs
# run.
run() { "$@"; }
new_alone() { mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 32 "$loop" >/dev/null; }
mount_alone() { "$O/sbin/mount.gfs" "$loop" "$W/m"; }
new_fuse2fs() { mkfs.ext4 -qF "$loop"; }
mount_fuse2fs() { fuse2fs "$loop" "$W/m" >/dev/null; }
new_memory() { :; }
mount_memory() { $MEMFS "$W/m"; }

unmount() {
	umount "$W/m"
	# The mount's process may still be writing.
	until flock -n "$loop" true && ! fuser -s "$loop" 2>/dev/null; do sleep 0.05; done
}

# again NAME: remounts.  For the in-memory file system it drops the kernel's
# caches.
again() {
	if [ "$1" = memory ]; then
		echo 2 >/proc/sys/vm/drop_caches
	elif [ "$1" = shared ]; then
		"$lab" umount alpha >/dev/null && "$lab" mount alpha >/dev/null
	elif [ "$1" = gluster ]; then
		run umount "$W/m" && mount_gluster
	else
		unmount && "mount_$1"
	fi || fail "$1: mounting again"
}

# count SYSTEM LABEL WORK FOLDER COUNT: measures one cell.
count() {
	cell "$1" "$2" "$(run "$files" "$3" "$4" "$5")"
}

# took COUNT COMMAND...: prints COUNT per second of the command's run time.
took() {
	n=$1 began=$(date +%s%N)
	shift
	"$@" >/dev/null && echo $((n * 1000000000 / ($(date +%s%N) - began)))
}

cell() {
	[ -n "$3" ] || fail "$1: $2"
	echo "$1|$2|$3" | measured "$W/cells"
}

# The tree is a clone already, so only git status itself is tried here.
make_tree() {
	for i in $(seq $((TREE / 100))); do
		mkdir -p "$W/tree/$i" && "$files" create "$W/tree/$i" 100 >/dev/null || exit 1
	done
	(cd "$W/tree" && git init -q && git add . &&
		git -c user.name=bench -c user.email=bench@localhost commit -qm tree) &&
		tar -C "$W" -cf "$W/tree.tar" tree && rm -rf "$W/tree"
}

trees() {
	[ -e "$W/tree.tar" ] || make_tree || fail "no tree"
	cell "$1" untar "$(took "$TREE" run tar -C "$2" -xf "$W/tree.tar")"
	for i in 1 2; do
		run git -C "$2/tree" status >/dev/null
	done
	cell "$1" "git status, third" "$(took "$TREE" run git -C "$2/tree" status)"
	run grep -rl x "$2/tree" >/dev/null
	cell "$1" "grep -r, again" "$(took "$TREE" run grep -rl x "$2/tree")"
	cell "$1" "rm -r" "$(took "$TREE" run rm -r "$2/tree")"
}

works() {
	who=$1 dir=$2
	run mkdir "$dir/d"
	count "$who" create create "$dir/d" "$FILES"
	again "$who"
	# Unlike the next row, ls(1) also asks for extended attributes.
	cell "$who" "/bin/ls -l, first" "$(took "$FILES" run ls -l "$dir/d")"
	again "$who"
	count "$who" "ls -l, first" list "$dir/d" "$FILES"
	[ "$WORKS" = all ] || return 0
	again "$who"
	count "$who" "stat, first" stat "$dir/d" "$FILES"
	count "$who" "stat, again" stat "$dir/d" "$FILES"
	again "$who"
	run "$files" list "$dir/d" "$FILES" >/dev/null
	count "$who" "open, read, close" read "$dir/d" "$FILES"
	count "$who" rename rename "$dir/d" "$FILES"
	count "$who" unlink unlink "$dir/d" "$FILES"
	count "$who" "create, fsync" fsync "$dir/d" $((FILES / 10))
	count "$who" "MiB written, fsync" write-all "$dir" "$LARGE_MB"
	again "$who"
	count "$who" "MiB read, first" read-all "$dir" "$LARGE_MB"
	count "$who" "4 KiB direct read" direct-read "$dir" "$LARGE_MB"
	count "$who" "4 KiB direct write" direct-write "$dir" "$LARGE_MB"
	run rm -r "$dir/d" "$dir/large0"
	trees "$who" "$dir"
}

local_fs() {
	if ! "new_$1" || ! "mount_$1"; then
		fail "$1 does not mount"
	fi
	works "$1" "$W/m"
	unmount
}

lab_up() {
	run() { on alpha "$@"; }
	if ! "$lab" up -n 3 --disk "$loop" >"$W/up" 2>&1 || ! "$lab" wait quorate 60 >>"$W/up" 2>&1; then
		fail "$(cat "$W/up")"
	fi
	mkfs.gfs2 -O -q -p lock_dlm -t demo:data -j 3 -J 32 "$loop" >/dev/null
	for n in alpha beta gamma; do
		"$lab" mount $n >>"$W/up" 2>&1 || fail "$(cat "$W/up")"
	done
}

lab_down() {
	"$lab" down >/dev/null
	run() { "$@"; }
}

shared() {
	lab_up
	works shared /srv/data
	lab_down
}

# The brick keeps its caches when the client mounts again.
mount_gluster() {
	run glusterfs --volfile-server=127.0.0.2 --volfile-id=bench "$W/m"
}

gluster_up() {
	unshare --net --pid --fork --kill-child --mount-proc "$top/regress/lab/confine" \
	    "$top/regress/bench/unpacked" "$out/glusterfs" \
	    sh "$top/regress/bench/gluster.sh" "$loop" "$W" >"$W/up" 2>&1 &
	until [ -e "$W/ready" ]; do
		lives $! || fail "GlusterFS does not start: $(cat "$W/up")"
		sleep 0.1
	done
	rm "$W/ready"
	gluster=$(pgrep -P $!)
	run() { nsenter -t "$gluster" -n -m -p -- "$@"; }
	mount_gluster || fail "gluster does not mount"
}

gluster_down() {
	kill -KILL "$gluster"
	wait 2>/dev/null
	gluster=
	run() { "$@"; }
}

gluster_fs() {
	if "$top/regress/bench/unpacked" -g "$out/glusterfs" glusterfs-server &&
	    PATH=$PATH:$out/glusterfs/usr/sbin command -v glusterd >/dev/null; then
		gluster_up
		works gluster "$W/m"
		gluster_down
	else
		cell gluster create skipped
	fi
}

# each "NODE..." COMMAND: runs in the volume on all at once, with $node set.
each() {
	pids=
	for node in $1; do
		on "$node" env node="$node" files="$files" sh -c "cd /srv/data && $2" &
		pids="$pids $!"
	done
	for pid in $pids; do
		wait "$pid" || return
	done
}

take_turns() {
	on alpha sh -c "$files turns /srv/data $1 3<>$W/ping 4<>$W/pong" &
	on beta sh -c "exec 3<>$W/pong 4<>$W/ping; echo >&4; $files turns /srv/data $1"
	wait $!
}

# The heap of alpha's mount, without the block cache, which uses huge pages.
heap_kb() {
	on alpha sh -c 'awk "/\[heap]/ { h = 1 } h && /^Rss/ { n += \$2; h = 0 } END { print n }" /proc/$(pgrep -x mount.gfs | tail -n 1)/smaps'
}

# First fills the block cache, and uses up the free heap with other inodes.
# shellcheck disable=SC2016 # for the node
inode_bytes() {
	each beta 'for i in 1 2 3; do head -c 30M /dev/zero >fill$i; done'
	"$lab" umount alpha >/dev/null
	on alpha "$O/sbin/mount.gfs" "$loop" /srv/data -o socket=/run/clusterd/control.sock,cache=64 \
	    >"$W/up" 2>&1 || fail "$(cat "$W/up")"
	each alpha 'cat fill?; ls -l one' >/dev/null
	before=$(heap_kb)
	each alpha 'ls -l left' >/dev/null
	cell shared "bytes for an inode" $((($(heap_kb) - before) * 1024 / 10000))
	again shared
}

# shellcheck disable=SC2016 # for the nodes
together() {
	lab_up
	each "alpha beta gamma" 'mkdir $node' && each alpha 'mkdir one same listed left old'
	cell shared "one creates" "$(took "$FILES" each alpha '$files create one '"$FILES")"
	cell shared "two create, apart" "$(took $((2 * FILES)) each "alpha beta" '$files create $node '"$FILES")"
	cell shared "two create, together" "$(took $((2 * FILES)) each "alpha beta" \
	    'FIRST=${#node}0000000 $files create same '"$FILES")"
	mkfifo "$W/ping" "$W/pong"
	cell shared "hand-overs of a file" "$(took 2000 take_turns 1000)"
	rm "$W/ping" "$W/pong"
	each beta '$files create listed 24000' >/dev/null
	each beta 'n=1; until [ -e '"$W/listed"' ]; do FIRST=${n}00000 $files create listed 200; n=$((n + 1)); done' >/dev/null &
	cell shared "ls -l of 24,000, busy" "$(took 24000 each gamma 'ls -l listed')"
	: >"$W/listed"
	wait
	rm "$W/listed"
	each beta '$files create left 10000' >/dev/null
	again shared
	cell shared "ls -l of another's" "$(took 10000 each alpha 'ls -l left')"
	inode_bytes
	each beta 'rm -r left; mkdir left; $files create left 10000' >/dev/null
	cell shared "rm -r of another's" "$(took 10000 each alpha 'rm -r left')"
	# Age the volume: interleaved files of all nodes, with gaps between
	# them.
	each "alpha beta gamma" 'for i in $(seq 300); do head -c $((i * 3000)) /dev/zero >old/$node$i; done'
	each gamma 'rm old/*[13579]'
	cell shared "MiB written by three, aged" "$(took $((3 * LARGE_MB)) each "alpha beta gamma" \
	    '$files write-all $node '"$LARGE_MB")"
	lab_down
}

# The same workloads in a small directory and in a large, uncached one.
many() {
	new_alone && mount_alone && mkdir "$W/m/d" || fail "no volume"
	for size in 10000 "$MANY"; do
		[ "$size" = 10000 ] && which=few || which=many
		FIRST=${size}00 "$files" create "$W/m/d" "$size" >/dev/null
		again alone
		for work in create stat rename unlink; do
			[ $work != stat ] || again alone
			count alone "$work, among $which" $work "$W/m/d" 10000
		done
	done
	unmount
}

raw() {
	count raw "MiB written, fsync" write-all "$loop" "$LARGE_MB"
	echo 3 >/proc/sys/vm/drop_caches
	count raw "MiB read, first" read-all "$loop" "$LARGE_MB"
	count raw "4 KiB direct read" direct-read "$loop" "$LARGE_MB"
	count raw "4 KiB direct write" direct-write "$loop" "$LARGE_MB"
}

case $WORKS in all | listing) ;; *) fail "WORKS: $WORKS is not known" ;; esac
truncate -s 6G "$W/image"
loop=$(losetup -f --show "$W/image") || fail "there is no loop device"
rep=0
while [ $rep -lt "$REPS" ]; do
	rep=$((rep + 1))
	for row in $ROWS; do
		case $row in
		alone) local_fs alone ;;
		shared) shared ;;
		gluster) gluster_fs ;;
		raw) raw ;;
		together) together ;;
		many) many ;;
		fuse2fs)
			if command -v fuse2fs >/dev/null; then
				local_fs fuse2fs
			else
				cell fuse2fs create skipped
			fi
			;;
		memory)
			if [ -n "$MEMFS" ]; then
				local_fs memory
			else
				cell memory create skipped
			fi
			;;
		*) fail "ROWS: $row is not known" ;;
		esac
	done
done

awk -F'|' -f "$top/regress/bench/fs.awk" "$W/cells" | tee "$out/fs.txt"
