#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# soak_planted.sh BUILD: plants one defect after another in the cluster of soak.sh,
# and exits with 1 unless the check for that defect reports it.

set -u

O=$1 minutes=0 seed=1 round=0
here=$(cd "$(dirname "$0")" && pwd)
LAB=${LAB:-planted}
PAGECACHE=none
for part in work advice soak_work soak_steps soak_disk soak_judge; do
	# shellcheck source=/dev/null
	. "$here/$part.sh"
done

# expect PATTERN CHECK...: the check fails after $seconds, and its message matches.
expect() {
	pattern=$1
	shift
	! (patience=${seconds:-0} && "$@") >/dev/null 8>"$work/message" || fail "$1 has missed: $pattern"
	grep -q "$pattern" "$work/message" || fail "not \"$pattern\": $(cat "$work/message")"
	say "found: $(sed 's/.*FAILED: //; q' "$work/message")"
}

# spoil FILE COMMAND PATTERN: beta runs COMMAND on $f, and alpha must notice that.
spoil() {
	on beta sh -ec "f=$1; cp \$f $work/original; $2" || fail "$1 cannot be changed"
	expect "$3" check_histories alpha "$work/checked"
	on beta cp "$work/original" "$1" || fail "$1 cannot be restored"
}

plant_lost_data() {
	file=/srv/more/$(awk '{ last[$2] = $1 } END { for (f in last) if (last[f] == "C") print f }' \
	    "$work/checked"/diary.more.* | head -n 1)
	spoil "$file" 'truncate -s -1 $f' 'another length than was fsynced'
	spoil "$file" 'mv $f $f.old' 'No such file'
	spoil "/srv/data/saved.gamma/$(tail -n 1 "$work/saved.gamma")" 'rm $f' \
	    'gamma: 1 of .* saved files'
	spoil /srv/data/vm.beta/full 'dd if=/dev/zero of=$f bs=1M count=8 status=none' \
	    'must have generation'
	spoil /srv/data/fcntl 'echo 1 >$f' 'counter data.fcntl is "1"'
	case $counters in
	*sqlite*)
		spoil /srv/more/sqlite "sh $work/sql \$f 'delete from turns'" 'more.sqlite is "0"'
		spoil /srv/more/sqlite 'truncate -s 4096 $f' 'sqlite is damaged' ;;
	esac
	check_histories alpha "$work/checked" >/dev/null
}

# Two programs count without a lock, until their turns overlap.
plant_two_holders() {
	until sort "$work"/count.data.flock.* | uniq -d | grep -q .; do
		for node in alpha beta; do
			on $node "$rig/counter" none /srv/data/flock "$work/count.data.flock.$node" 500 1 &
		done
		wait
	done
	expect 'data.flock: two programs wrote' check_counters alpha
}

# wait_for_file FILE
wait_for_file() {
	timeout 60 sh -c "until [ -s $1 ]; do sleep 0.1; done" || fail "$1 stays empty"
}

# The engine keeps a descriptor for each client.  A copy of dd stands in for a
# process of the daemon, and fills its buffer before it writes.
plant_leaks() {
	for client in 1 2 3; do
		"$lab" sh gamma -- "$O/bin/clustershell" watch 100 status >"$work/client.$client" 2>&1 &
		wait_for_file "$work/client.$client"
	done
	expect 'engine has [0-9]* descriptors' check_resources gamma
	cp "$(command -v dd)" "$dir/clusterd"
	"$lab" sh beta -- sh -c "$dir/clusterd if=/dev/zero bs=32M |
	    { head -c 1 >$work/filled; sleep 600; }" 2>/dev/null &
	wait_for_file "$work/filled"
	expect 'clusterd uses [0-9]* kB' check_resources beta
}

plant_damage() {
	block=$(on alpha stat -c %i /srv/more/shared)
	on alpha "$O/sbin/gfs" freeze /srv/more -- cp "$dir/more.img" "$dir/copy" || fail "no copy"
	check_image "$dir/copy"
	dd if=/dev/zero of="$dir/copy" bs=4096 seek="$block" count=1 conv=notrunc status=none
	expect 'fsck.gfs .*copy' check_image "$dir/copy"
}

plant_stuck_lock() {
	"$lab" sh alpha -- flock /srv/more/flock sh -c "echo >$work/held; sleep 600" 2>/dev/null &
	wait_for_file "$work/held"
	seconds=5
	expect 'no progress .*count.more.flock.beta' check_progress 1
	seconds=0
}

plant_crash() {
	pick gamma engine || fail "gamma has no engine"
	on gamma kill -ABRT "$p"
	timeout 60 sh -c "until grep -q 'signal 6' $dir/gamma/log; do sleep 0.1; done"
	expect 'a process has crashed' check_crashes
}

plant_lasting_fault() {
	power kill beta
	expect 'not healthy .* beta: ' settle
}

build_cluster
check_round
plant_lost_data
plant_damage
plant_two_holders
plant_leaks
plant_stuck_lock
plant_crash
plant_lasting_fault
say "all is well"
