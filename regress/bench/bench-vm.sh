#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-vm.sh BUILD: measures the work of virtual machines and databases on a
# real disk.  Each system has its own loop device with direct I/O:
#   ext4     the kernel's ext4
#   minimal  thinfuse.c, the limit of FUSE
#   ours     mount.gfs on one of three lab nodes that all have it mounted
#   base     the same with an earlier version, if BASE is set
# The systems take turns in each repetition, and the median of the turns' ratios
# counts, because a shared host's speed drifts.  The table goes to stdout and
# BUILD/bench/vm.txt, each sample to vm.samples there.
#   ROWS          names from the table below (all)
#   SECONDS_EACH  duration of a sample (1)
#   REPS          repetitions (9)
#   SIZE_MB       size of the large file (1000)
#   DISK          a folder on the disk (/var/tmp)
#   BASE          a build directory; or "second" of regress/release-list, by name or
#                 commit, which is built from git

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=regress/lab/loops.sh
. "$top/regress/lab/loops.sh"
SECONDS_EACH=${SECONDS_EACH:-1}
REPS=${REPS:-9}
SIZE_MB=${SIZE_MB:-1000}
BASE=${BASE:-}
name=${LAB:-vm$$}
out=$O/bench
unpacked=$top/regress/bench/unpacked

# Name, label, files that the row needs, command, and the aims as shares of
# ext4, minimal and base.  The command prints a rate.
table='
read1|4 KiB random read, 1|vm|on_vm randread 4k 1|0.8|0.95|
read32|4 KiB random read, 32|vm|on_vm randread 4k 32|0.7|0.9|
write32|4 KiB random write, 32|vm|on_vm randwrite 4k 32 --end_fsync=1|0.55|0.9|
fdatasync|4 KiB write, fdatasync|vm|on_vm randwrite 4k 1 --fdatasync=1|0.8|0.9|
dsync|4 KiB O_DSYNC write, 32|vm|on_vm randwrite 4k 32 --sync=dsync|0.7|0.9|
read1m|1 MiB read, 4|vm|on_vm read 1M 4|0.6|0.95|
write1m|1 MiB write, 4|vm|on_vm write 1M 4 --end_fsync=1|0.75|0.9|
ten|ten images, 4 KiB, 4 each|images|on_images|||
qcow1|thin qcow2, 64 KiB, 1|nothing|fill_qcow2 1|||0.5
qcow32|thin qcow2, 64 KiB, 32|nothing|fill_qcow2 32|||0.5
pgbench|pgbench, 4 clients|database|transactions|||
fallocate|fallocate, MiB|nothing|allocate|||
beside|4 KiB read beside fallocate|image|read_beside|||
'
known=$(echo "$table" | cut -d '|' -f 1 | xargs)
ROWS=${ROWS:-$known}
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
takes "(3${BASE:+ + 1}) * ($SIZE_MB / 100 + $(echo "$ROWS" | wc -w) * $REPS * ($SECONDS_EACH + 0.6))"

fail() {
	echo "bench-vm: $*" >&2
	exit 1
}

# lab SYSTEM ARGUMENT...
lab() (
	[ "$1" = ours ] || O=$BASE
	export O LAB="$name$1"
	shift
	exec "$top/regress/lab/lab" "$@"
)

cleanup() {
	trap - EXIT
	trap '' INT TERM
	rm -f "$W/allocating"
	[ ! -e "$W/ext4/pg/postmaster.pid" ] ||
	    kill -QUIT "$(head -n 1 "$W/ext4/pg/postmaster.pid")"
	lab ours down
	lab base down
	umount -l "$W/ext4" "$W/minimal" 2>/dev/null
	detach "$W"
	rm -rf "$W"
}

# use SYSTEM: sets $system, and $dir to its mount point.
use() {
	system=$1 dir=/srv/data
	case $1 in ext4 | minimal) dir=$W/$1 ;; esac
}

# run COMMAND...: runs where $dir is mounted.
run() {
	case $system in
	ext4 | minimal) "$@" ;;
	*) lab "$system" sh alpha -- "$@" ;;
	esac </dev/null
}

# The systems.

# Afterwards no sample makes the disk allocate blocks for the image.  The lab's
# own mkfs.gfs2 discards them, so this follows it.
write_image() {
	dd if=/dev/zero of="$device" bs=1M count=$((SIZE_MB + 500)) \
	    oflag=direct conv=fsync status=none
}

start_system() {
	truncate -s $((SIZE_MB + 500))M "$W/$system.img" &&
	    device=$(losetup -f --show --direct-io=on "$W/$system.img") || return
	case $system in
	ext4)
		write_image && mkfs.ext4 -qF -E nodiscard,lazy_itable_init=0 \
		    "$device" && mkdir "$dir" && mount "$device" "$dir" ;;
	minimal)
		write_image && mkdir "$dir" &&
		    "$O/regress/bench/thinfuse" "$device" "$dir" ;;
	*)
		start_cluster ;;
	esac
}

start_cluster() {
	lab "$system" up -n 3 --detect wan --disk "$device" &&
	    lab "$system" wait quorate 60 && write_image &&
	    mkfs.gfs2 -K -O -q -p lock_dlm -t demo:data -j 3 -J 32 "$device" ||
	    return
	for node in alpha beta gamma; do
		lab "$system" mount $node || return
	done
}

# The files of the rows.

fill() {
	run dd if=/dev/zero of="$dir/$1" bs=1M count="$2" conv=fsync status=none
}

make_nothing() { :; }
make_vm() { fill vm "$SIZE_MB"; }
make_image() { fill image0 $((SIZE_MB / 10)); }

make_images() {
	for i in 0 1 2 3 4 5 6 7 8 9; do
		fill image$i $((SIZE_MB / 10)) || return
	done
}

# postgres SCRIPT: see postgres.sh.
postgres() {
	run sh "$top/regress/bench/postgres.sh" "$out/postgresql" "$dir/pg" "$W/socket" "$1"
}

make_database() {
	postgres 'initdb -A trust && serve && pgbench -q -i -s 5'
}

# prepare FILES: replaces the files of the previous row, if they differ.
prepare() {
	[ "$1" != "$prepared" ] || return 0
	prepared=$1
	for each in $systems; do
		use "$each"
		[ "$each" = minimal ] || {
			run sh -c "cd $dir && rm -rf vm image? pg" && "make_$1"
		} >"$W/log" 2>&1 || fail "$each: no $1: $(tail -n 5 "$W/log")"
	done
}

# The rows.

iops() {
	run fio --name=job --direct=1 --ioengine=libaio --time_based \
	    --runtime="$SECONDS_EACH" --randrepeat=0 --group_reporting \
	    --output-format=json "$@" >"$W/fio" &&
	    jq '.jobs[0] | .read.iops + .write.iops | floor' "$W/fio"
}

# on_vm PATTERN SIZE DEPTH [OPTION]
on_vm() {
	iops --filename="$dir/vm" --size="${SIZE_MB}M" --rw="$1" --bs="$2" \
	    --iodepth="$3" ${4:+"$4"}
}

# Each image has its own process.  Of the requests 30 % are writes, and a flush
# follows every 32 of those.
on_images() {
	iops --directory="$dir" --filename_format='image$jobnum' --numjobs=10 \
	    --size=$((SIZE_MB / 10))M --rw=randrw --rwmixread=70 --bs=4k \
	    --iodepth=4 --fdatasync=32
}

# took COUNT COMMAND...: prints COUNT per second of the command's run time.
took() {
	# shellcheck disable=SC2016 # for the new shell
	run sh -c 'began=$(date +%s%N) && "$@" >&2 &&
	    echo $(($0 * 1000000000 / ($(date +%s%N) - began)))' "$@"
}

# The time includes the flush with which qemu closes the image.
fill_qcow2() {
	requests=$((SIZE_MB * 16 / 4))
	run qemu-img create -q -f qcow2 "$dir/thin" 10G &&
	    took $requests qemu-img bench -w -f qcow2 -t none -i native -s 64k \
	        --pattern=165 -d "$1" -c $requests "$dir/thin" &&
	    run rm "$dir/thin" && run sync "$dir"
}

transactions() {
	postgres "serve && pgbench -n -c 4 -j 2 -T $SECONDS_EACH" >"$W/pgbench" &&
	    sed -n 's/^tps = \([0-9]*\).*/\1/p' "$W/pgbench" | tail -n 1
}

# ext4 only marks the blocks as unwritten.  GFS2 has no such mark, so its limit
# is the minimal server, which has the device zero them.
allocate() {
	file=$dir/vm
	took "$SIZE_MB" sh -c "fallocate -l ${SIZE_MB}M $file && sync $file" &&
	    { [ "$system" = minimal ] || run sh -c "rm $file && sync $dir"; }
}

read_beside() {
	: >"$W/allocating"
	run sh -c "while [ -e $W/allocating ]; do
	    fallocate -l $((SIZE_MB * 9 / 10))M $dir/vm && rm $dir/vm || exit; done" &
	iops --filename="$dir/image0" --rw=randread --bs=4k
	status=$?
	rm "$W/allocating"
	wait $! && return $status
}

# measure ROW: the system that is first changes with each repetition.
measure() {
	IFS='|' read -r _ label files command aims <<-EOF
	$(echo "$table" | grep "^$1|")
	EOF
	order=$systems
	case $1 in
	qcow* | pgbench | beside) order="ext4 ${systems#ext4 minimal }" ;;
	esac
	prepare "$files"
	for turn in $(seq "$REPS"); do
		for each in $order; do
			use "$each"
			rate=$($command 2>"$W/log") && [ -n "$rate" ] ||
			    fail "$each: $label: $(tail -n 5 "$W/log")"
			echo "$label|$each|$rate|$aims" >>"$out/vm.samples"
			echo "$label|$each|$rate" | measured
		done
		order="${order#* } ${order%% *}"
		# A sample can slow the next one, so ours and base change places.
		[ -z "$BASE" ] || [ $((turn % 4)) != 0 ] ||
		    order=$(echo "$order" | sed 's/ours/@/; s/base/ours/; s/@/base/')
	done
}

[ "$(id -u)" -eq 0 ] || fail "needs root (mounts)"
confined "$@"
for row in $ROWS; do
	echo "$table" | cut -d '|' -f 1 | grep -qxF -- "$row" ||
	    fail "ROWS: $row is not known; the rows are: $known"
done
for number in "$SECONDS_EACH" "$REPS" "$SIZE_MB"; do
	case $number in 0* | *[!0-9]*)
		fail "SECONDS_EACH, REPS and SIZE_MB are whole numbers above 0, not $number" ;;
	esac
done
mkdir -p "$out"
case $BASE in second | "$(base_commit)")
	BASE=$(build_base) || exit 1 ;;
esac
if [ -n "$BASE" ]; then
	[ -x "$BASE/sbin/mount.gfs" ] ||
	    fail "BASE: $BASE has no sbin/mount.gfs; name a build directory, or second"
	BASE=$(cd "$BASE" && pwd)
fi
case $ROWS in
*pgbench*) "$unpacked" -g "$out/postgresql" postgresql || exit 1 ;;
esac

W=$(mktemp -d "$(realpath "${DISK:-/var/tmp}")/bench-vm.XXXX") || exit 1
trap cleanup EXIT
trap 'exit 130' INT TERM
chmod 755 "$W"
systems="ext4 minimal ours${BASE:+ base}" prepared=
for each in $systems; do
	use "$each"
	start_system >"$W/log" 2>&1 || fail "$each does not start: $(cat "$W/log")"
done
: >"$out/vm.samples"
for row in $known; do
	case " $ROWS " in *" $row "*) measure "$row" ;; esac
done
awk -F'|' -v systems="$systems" -f "$top/regress/bench/vm.awk" \
    "$out/vm.samples" | tee "$out/vm.txt"
