# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For soak.sh: the cluster and its programs.  The volume "data" is on the mock
# array, and "more" is in a file, which can grow.  The programs keep their
# diaries in $work, which survives every fault.

export LC_ALL=C
rig=$O/regress/rig/net
volumes="data more"
counters="flock fcntl ofd job"
if command -v sqlite3 >/dev/null; then
	counters="$counters sqlite"
else
	say "sqlite3 is not installed, so no program uses a database"
fi

# one_of WORD...: sets $chosen.
one_of() {
	draw $#
	shift "$drawn"
	chosen=$1
}

# is_running PID: it is a child of this shell, and has not ended.
is_running() {
	{ read -r _ _ state parent _ <"/proc/$1/stat"; } 2>/dev/null &&
	    [ "$parent" = $$ ] && [ "$state" != Z ]
}

# any_runs PIDS
any_runs() {
	for pid in $1; do
		! is_running "$pid" || return 0
	done
	return 1
}

# end_steps STATUS: returns STATUS, for finish.
end_steps() {
	for pid in $step_pids; do
		! is_running "$pid" || kill "$pid"
	done
	return "$1"
}

step_pids=
trap 'end_steps $?; finish' EXIT

# ask NODE ARGUMENT...: runs clustershell.
ask() {
	n=$1
	shift
	on "$n" "$O/bin/clustershell" "$@"
}

# The cluster.

# While a file broken.* exists, the agent hangs for 3 s and fails.
write_agent() {
	cat >"$dir/fence_faulty" <<-EOF
	#!/bin/sh
	input=\$(cat)
	set -- $dir/broken.*
	case \$input in *action=off*) [ ! -e "\$1" ] || { sleep 3; exit 1; } ;; esac
	echo "\$input" | $dir/fence_lab
	EOF
	chmod 755 "$dir/fence_faulty"
}

configure() {
	write_agent
	quiet='quiet: {driver: disk, timeout: 5s, targets: {alpha: {}, beta: {}, gamma: {}}}'
	sed -i -e 's/^  on_join_delay:.*/  power_on: true\n  tries: 1\n  test_interval: 3600s/' \
	    -e 's/fence_lab$/fence_faulty/' -e "s/^  devices:/&\n    $quiet/" \
	    -e 's/\[\[power\]\]/[[power], [quiet]]/' \
	    -e "s|mount: /srv/data}|&\n  more: {device: $dir/more, mount: /srv/more}|" \
	    -e 's|mount: /srv/[a-z]*|&, auto: true|g' "$dir/cluster.yaml"
	[ "$PAGECACHE" = none ] ||
	    sed -i "s|mount: /srv/[a-z]*|&, options: pagecache=$PAGECACHE|" "$dir/cluster.yaml"
	quorum_disk "" 10s
	slow_fences
}

make_second_volume() {
	truncate -s $((256 + 4 * minutes + ${ROUNDS:-0}))M "$dir/more.img"
	"$O/sbin/mkfs.gfs" --alone --socket "$dir/no-daemon" -O -q -p lock_dlm -t demo:more \
	    -j 3 -J 8 "$dir/more.img" >"$work/said" 2>&1 || fail "mkfs.gfs: $(cat "$work/said")"
	loop=$(losetup --find --show --direct-io=on "$dir/more.img" 2>/dev/null ||
	    losetup --find --show "$dir/more.img") || fail "no free loop device"
	ln -s "$loop" "$dir/more"
}

# The default journal mode commits by removing a file, and SQLite ignores a
# failure to open the directory for the sync that follows.
cat >"$work/sql" <<'EOF'
exec sqlite3 -bail -cmd '.timeout 10000' -cmd '.output /dev/null' \
    -cmd 'pragma journal_mode = truncate' -cmd .output "$@"
EOF

cat >"$work/create" <<EOF
set -e
for node in $nodes all; do mkdir /srv/data/vm.\$node; done
for volume in $volumes; do
	cd /srv/\$volume
	touch $counters
	[ ! -e sqlite ] || sh $work/sql sqlite 'create table turns(n integer primary key, filler)'
	"$O/sbin/gfs" sync .
done
EOF

build_cluster() {
	"$lab" up -n 3 --size 1024 --no-start --array || fail "the lab does not come up"
	array all cache volatile
	make_second_volume
	configure
	for node in $nodes; do
		"$lab" kill "$node"
		cp "$dir/cluster.yaml" "$dir/$node"
		# A separate file system for the state, which can fill up.
		# The histories of events and fences grow to 512 KiB each.
		mount -t tmpfs -o size=4m none "$dir/$node/state" || fail "no disk for $node"
	done
	for node in $nodes; do
		power start "$node"
	done
	settle
	mkdir "$work/checked"
	: >"$work/cluster"
	on alpha sh "$work/create" || fail "the files of the programs cannot be created"
}

# The programs.  They run in one session on each node, and each starts again after
# an error.  The pauses keep the whole soak well under one processor.

cat >"$work/programs" <<EOF
work=$work rig=$rig bin=$O/bin volumes='$volumes' counters='$counters' seed=$TEST_SEED
pagecache=$PAGECACHE watcher=$here/../rig/net/watch_count.py
EOF
cat >>"$work/programs" <<'EOF'
node=$1 part=$2

is_mounted() {
	grep -q " /srv/$1 fuse" /proc/mounts
}

# repeat VOLUME COMMAND...
repeat() {
	volume=$1
	shift
	while :; do
		! is_mounted "$volume" || "$@"
		sleep 1
	done
}

# Each run has its own names and diary.
change_files() {
	echo >>"$work/runs.$volume.$node"
	run=$(wc -l <"$work/runs.$volume.$node")
	"$rig/fsload" run "/srv/$volume" "$node-$run" "$((seed + 3 * run + part))" \
	    "$work/diary.$volume.$node-$run" 200
}

write_blocks() {
	"$rig/diskload" "$2" "/srv/data/$3" "$4" "$work/direct.$node.$1" 500 >>"$work/wrong"
}

count() {
	diary=$work/count.$volume.$1.$node
	if [ "$1" = sqlite ]; then
		number=$(sh "$work/sql" "/srv/$volume/sqlite" 'begin immediate;
		    insert into turns(filler) values(randomblob(500)) returning n; commit') &&
		    echo "$number" >>"$diary"
	elif [ "$1" = job ]; then
		run_service
	else
		"$rig/counter" "$1" "/srv/$volume/$1" "$diary" 300
	fi
}

# The counter of this lock is on no volume, so only the lock protects it.
count_under_cluster_lock() {
	while :; do
		"$bin/clustershell" lock soak -- \
		    "$rig/counter" none "$work/cluster" "$work/count.cluster.$node" 500 1
		sleep 0.5
	done
}

# Standby and stops end this job.  Only its lock protects the counter on the volume.
run_service() {
	"$bin/clustershell" lock --movable "$volume" -- \
	    "$rig/counter" none "/srv/$volume/job" "$diary" 300 1
}

watch_service() {
	python3 "$watcher" "/srv/$volume/job" "$work/watch.$volume.$node" \
	    "$work/count.$volume.job.alpha" "$work/count.$volume.job.beta" \
	    "$work/count.$volume.job.gamma" >>"$work/wrong"
}

# A machine that has just booted has bare mount points.
until is_mounted data; do sleep 0.5; done
sh "$work/saver" "$node" "$work/saved.$node" 1 &
count_under_cluster_lock &
repeat data write_blocks full full "vm.$node/full" 0 &
repeat data write_blocks thin thin "vm.$node/thin" 0 &
repeat data write_blocks common thin vm.all/thin "$part" &
for volume in $volumes; do
	repeat "$volume" change_files &
	[ "$pagecache" = none ] || repeat "$volume" watch_service &
	for counter in $counters; do
		repeat "$volume" count "$counter" &
	done
done
wait
EOF

# list_diaries NODE: one for each program, without the number of its run.
list_diaries() {
	echo "saved.$1"
	echo "count.cluster.$1"
	for writer in $writers; do echo "direct.$1.$writer"; done
	for volume in $volumes; do
		echo "diary.$volume.$1"
		[ "$PAGECACHE" = none ] || echo "watch.$volume.$1"
		for counter in $counters; do echo "count.$volume.$counter.$1"; done
	done
}

cat >"$work/start" <<EOF
[ ! -e /run/programs.pid ] || exit 0
setsid sh $work/programs \$1 \$((\$(grep -nx \$1 $dir/nodes | cut -d: -f1) - 1)) \\
    </dev/null >>$work/load.\$1 2>&1 &
echo \$! >/run/programs.pid
EOF

cat >"$work/stop" <<'EOF'
read -r session </run/programs.pid || exit 0
while pkill -KILL -s "$session"; do sleep 0.1; done
rm /run/programs.pid
EOF

# tend_nodes: starts the programs on each machine that has booted.
tend_nodes() {
	for node in $nodes; do
		! has_power "$node" || [ -e "/proc/$p/root/run/programs.pid" ] ||
		    on "$node" sh "$work/start" "$node" 2>/dev/null
	done
}

stop_programs() {
	for node in $nodes; do
		on "$node" sh "$work/stop" || fail "$node: the programs cannot be killed"
	done
}
