# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For soak.sh: the faults of the mock array, which has the volume "data".  Each
# lasts a few seconds, on the path of one node or on all paths.

array() {
	"$lab" array "$@" || fail "the array refuses: $*"
}

# choose_path NODE: sets $path and $seconds.
choose_path() {
	one_of "$1" all
	path=$chosen
	one_of 1 2 4
	seconds=$chosen
}

# inject FAULT ARGUMENT...: on $path, for $seconds.
inject() {
	say "$path: disk: $* for $seconds s"
	array "$path" "$@"
	sleep "$seconds"
	array "$path" heal "$1"
}

step_delay() {
	choose_path "$1"
	inject delay any 2000 jitter=50000
}

step_stall() {
	choose_path "$1"
	seconds=$((seconds * 4))
	one_of any write flush
	inject stall "$chosen"
}

step_eio() {
	choose_path "$1"
	one_of any any read write flush
	inject fail "$chosen" EIO
}

# The nodes keep reading these inodes, and often the blocks behind them.
step_bad() {
	choose_path "$1"
	one_of shared vm.all/thin vm.alpha/full vm.beta/thin
	block=$(grep " $chosen\$" "$work/inodes")
	one_of 0 64 4096
	inject bad "block=${block% *}-$((${block% *} + chosen))"
}

step_full() {
	choose_path all
	inject full
}

step_readonly() {
	choose_path "$1"
	inject readonly
}

# A write can land only while its machine has power, so the switch waits.
land_late_writes() {
	kill -STOP "$(cat "$dir/power.pid")"
	one_of 1 4 1000
	inject late write,zero,discard "times=$chosen"
	array all land
	kill -CONT "$(cat "$dir/power.pid")"
}

step_late() {
	choose_path "$1"
	with_power_lock land_late_writes
}

# The nodes lose power too.  A node that sent no request during the cut could not
# know that the array has lost its cache.
cut_all_power() {
	# The load flushes so often that the cache would be nearly empty.
	array all reset
	array all stall flush
	sleep 0.5
	one_of 10 50 100
	array all cut "$chosen"
	say "all: power cut, the array loses $(array all count lost) changes"
	for node in $nodes; do
		"$lab" kill "$node"
	done
	for node in $nodes; do
		# shellcheck disable=SC2046
		"$rig/diskload" cut $(target "$node" full) || fail "no diary of $node"
	done
	array all heal
	for node in $nodes; do
		"$lab" start "$node"
	done
}

step_cut() {
	with_power_lock cut_all_power
}
