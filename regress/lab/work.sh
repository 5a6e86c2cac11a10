# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A workload for three lab nodes that share a volume during faults, and the
# check of their data afterwards.  Set O (the build), LAB, here (this directory)
# and seed before sourcing it.  slower=n multiplies the timeouts for a slow
# machine.

FENCE_SECONDS=${FENCE_SECONDS:-0}
case $FENCE_SECONDS in
0?* | *[!0-9]*)
	echo "FENCE_SECONDS is a whole number of seconds, not $FENCE_SECONDS" >&2
	exit 64 ;;
esac
O=$(cd "$O" && pwd) || exit 1
export O LAB TEST_SEED="$seed"
# shellcheck source=regress/lab/lives.sh
. "$here/lives.sh"
lab=$here/lab
dir=${LABROOT:-/tmp/clusterd-lab}/$LAB
work=$(mktemp -d) || exit 1
began=$(date +%s)
nodes="alpha beta gamma"
slower=${slower:-1}
# On a slow machine the load leaves time for other processes; pause is in ms.
gently='' rest=0.1 pause=0 poll=0.1
[ "$slower" = 1 ] || gently="nice -n 19" rest=$slower pause=$((100 * slower)) poll=1

say() {
	printf '%4d s  %s\n' $(($(date +%s) - began)) "$*"
}

# A check may fail while its output is redirected.
exec 8>&1

finish() {
	rc=$?
	exec >&8
	trap - EXIT
	trap '' INT TERM
	# A disk fault may be in progress.
	[ ! -d "$dir/array" ] || { "$lab" array all heal; kill -CONT "$(cat "$dir/power.pid")"; }
	if [ $rc -ne 0 ]; then
		mkdir -p "$O/$LAB"
		rm -rf "${O:?}/$LAB"/*
		for n in $nodes; do
			cp "$dir/$n/log" "$O/$LAB/$n.log"
			on "$n" "$O/bin/clustershell" -c "status; fence; health" >"$O/$LAB/$n.status" 2>&1
		done
		cp "$dir/power.log" "$O/$LAB"
		cp -r "$work" "$O/$LAB/work"
		echo "seed $TEST_SEED; logs and diaries: $O/$LAB"
		[ -z "${again:-}" ] || echo "to repeat the steps: $again"
	fi
	for n in $nodes; do
		umount -l "$dir/$n/state" 2>/dev/null
	done
	"$lab" down
	rm -rf "$work"
	rmdir "${dir%/*}" 2>/dev/null
	exit $rc
}

fail() {
	say "FAILED: $*" >&8
	exit 1
}

# on NODE COMMAND...: runs with a timeout.
on() {
	n=$1
	shift
	timeout -s KILL $((60 * slower)) "$lab" sh "$n" -- "$@"
}

# draw COUNT: sets $drawn to a number below COUNT, determined by the seed.
draw() {
	seed=$(((seed * 1103515245 + 12345) % 2147483648))
	drawn=$((seed / 65536 % $1))
}

# The load.

# load NODE: starts fsload, with a new diary for each run.  A subshell starts
# it, so that this shell does not report its death.
load() {
	run_no=$(($(cat "$work/run_no.$1" 2>/dev/null || echo 0) + 1))
	echo $run_no >"$work/run_no.$1"
	# shellcheck disable=SC2016,SC2086
	("$lab" sh "$1" -- sh -c 'echo $$ >/run/fsload.pid; exec "$@"' sh \
	    $gently "$O/regress/rig/net/fsload" run /srv/data "$1-$run_no" \
	    "$(echo "$TEST_SEED $1 $run_no" | cksum | cut -d ' ' -f 1)" \
	    "$work/diary.$1-$run_no" $pause 2>>"$work/load.$1" &)
}

# A program that ignores faults: it keeps saving files, creates its directory if
# that is missing, and records the files that sync has acknowledged.  It counts
# by appending, so that no kill makes it use a name again.
cat >"$work/saver" <<'EOF'
echo $$ >/run/saver.pid
i=$(cat $2.at 2>/dev/null | wc -l)
while :; do
	i=$((i + 1))
	echo >>$2.at || exit
	d=/srv/data/saved.$1
	{ { [ -d $d ] || mkdir -p $d; } && echo $i >$d/$i && sync $d/$i $d && echo $i >>$2; } 2>/dev/null
	sleep $3
done
EOF

saver() {
	# shellcheck disable=SC2086
	("$lab" sh "$1" -- $gently sh "$work/saver" "$1" "$work/saved.$1" "$rest" 2>/dev/null &)
}

# Each node has three direct writers: a full and a thin image in a directory of
# its own, and its part of a thin image that all nodes write.
writers="full thin common"

# target NODE WRITER: prints the arguments IMAGE PART DIARY of diskload.
target() {
	case $2:$1 in
	common:alpha) echo /srv/data/vm.all/thin 0 ;;
	common:beta) echo /srv/data/vm.all/thin 1 ;;
	common:gamma) echo /srv/data/vm.all/thin 2 ;;
	*) echo "/srv/data/vm.$1/$2 0" ;;
	esac
	echo "$work/direct.$1.$2"
}

# direct NODE WRITER: starts the writer, which continues its diary.
direct() {
	[ "$2" = full ] && kind=full || kind=thin
	# shellcheck disable=SC2016,SC2086
	("$lab" sh "$1" -- sh -c 'echo $$ >/run/$0.pid; exec "$@"' "$2" \
	    $gently "$O/regress/rig/net/diskload" $kind $(target "$1" "$2") \
	    $((pause * 2 + 20)) >>"$work/wrong" 2>>"$work/load.$1" &)
}

# Recovery of a node.

# Prints what a node lacks, or nothing while the whole load runs.  It is one
# script inside the node, because starting processes is slow in a guest.  stat
# has a timeout and writes to a file: a process that waits for a volume without
# quorum cannot be killed, and would keep a pipe open.
cat >"$work/look" <<EOF
runs() {
	{ read -r p <"/run/\$1.pid" && read -r name <"/proc/\$p/comm"; } 2>/dev/null &&
	    [ "\$name" = "\$2" ]
}
stopped=\$(for w in $writers; do runs \$w diskload || echo \$w; done)
runs saver sh && runs fsload fsload && [ -z "\$stopped" ] && exit
# That file does not end in a new line.
{ read -r p </run/clusterd/clusterd.pid; kill -0 "\$p"; } 2>/dev/null || { echo daemon; exit; }
"$O/bin/clustershell" -c "wait quorum 1" >/dev/null 2>&1 || { echo quorum; exit; }
timeout -s KILL $((3 * slower)) stat -f -c %T /srv/data >"$work/type.\$1" 2>/dev/null
{ read -r type <"$work/type.\$1"; } 2>/dev/null
case \$type in
*fuse*)	pgrep -x mount.gfs >/dev/null ;;
*)	false ;;
esac || { echo mount; exit; }
runs saver sh || echo saver
runs fsload fsload || echo load
echo "\$stopped"
EOF

look() {
	on "$1" sh "$work/look" "$1" >"$work/lacks.$1"
}

# lacks NODE ITEM: NODE lacked ITEM at the last check.
lacks() {
	grep -qx "$2" "$work/lacks.$1"
}

has_power() {
	{ read -r p <"$dir/$1/pid" && lives "$p"; } 2>/dev/null
}

# power start|kill NODE: waits if the power switch is starting a node.
power() {
	flock -o "$dir/power" "$lab" "$@"
}

# back NODE: takes the next step that an administrator would take to repair
# NODE.
back() {
	if ! has_power "$1"; then
		power start "$1"
		return
	fi
	look "$1"
	if lacks "$1" daemon; then
		"$lab" boot "$1"
	elif lacks "$1" mount; then
		timeout -s KILL $((30 * slower)) "$lab" mount "$1" >>"$work/mount.$1" 2>&1
		look "$1"
	fi
	start_writers "$1"
}

# start_writers NODE: those that the last look has missed.  A look misses them only
# after the mount, since a freshly booted machine has a bare mount point.
start_writers() {
	! lacks "$1" saver || saver "$1"
	! lacks "$1" load || load "$1"
	for writer in $writers; do
		! lacks "$1" "$writer" || direct "$1" "$writer"
	done
}

# goes_on NODE: its programs have written into their diaries since the mark.
goes_on() {
	{ read -r run_no <"$work/run_no.$1"; } 2>/dev/null || return
	for diary in "diary.$1-$run_no" "direct.$1.full" "direct.$1.thin" "direct.$1.common"; do
		# shellcheck disable=SC3013
		[ "$work/$diary" -nt "$work/mark.$1" ] || return
	done
}

# mark: every node must make progress from now on.
mark() {
	for n in $nodes; do
		: >"$work/mark.$n"
	done
	waits=$nodes
}

# all_work: waits until each node has recovered and makes progress, and repairs
# the others.  Of two lines in a diary, one was written after fsync returned.
all_work() {
	timeout=$((120 * slower + 3 * FENCE_SECONDS))
	limit=$(($(date +%s) + timeout)) round=0
	for line in 1 2; do
		mark
		while [ -n "$waits" ]; do
			sleep $poll
			[ ! -s "$work/wrong" ] || fail "$(cat "$work/wrong")"
			round=$((round + 1))
			# A node that made progress may have failed since, and
			# block the others.
			[ $((round % 60)) != 0 ] || mark
			all=$waits waits=
			for node in $all; do
				goes_on "$node" && continue
				waits="$waits $node"
				[ $((round % slower)) != 0 ] || back "$node"
			done
			[ "$(date +%s)" -lt "$limit" ] ||
			    fail "nothing gets done for $timeout s on$waits"
		done
	done
}

# quorum_disk [PATH [TIMEOUT]]: adds a quorum disk to the lab's cluster.yaml.
quorum_disk() {
	[ -n "${1:-}" ] || truncate -s 2M "$dir/quorum.img"
	echo "quorum: {device: {path: ${1:-$dir/quorum.img}, timeout: ${2:-1s}}}" \
	    >>"$dir/cluster.yaml"
	"$O/sbin/clusterd" -q init -f "$dir/cluster.yaml" >"$work/init" 2>&1 ||
	    fail "no quorum disk: $(cat "$work/init")"
}

# slow_fences: with FENCE_SECONDS, gives each node a first fencing level whose
# agent fails after that time, like an agent whose BMC is unreachable.
slow_fences() {
	[ "$FENCE_SECONDS" -gt 0 ] || return 0
	cat >"$dir/fence_slow" <<-EOF
	#!/bin/sh
	input=\$(cat)
	case \$input in *action=off*) sleep $FENCE_SECONDS; exit 1 ;; esac
	echo "\$input" | $dir/fence_lab
	EOF
	chmod 755 "$dir/fence_slow"
	slow="agent: $dir/fence_slow, options: {labdir: $dir}, at_once: 3"
	slow="$slow, timeout: $((FENCE_SECONDS + 10))s, targets: {alpha: {}, beta: {}, gamma: {}}"
	sed -i -e "s|^  devices:|&\n    slow: {$slow}|" -e 's|: \[\[|: [[slow], [|' "$dir/cluster.yaml"
}

# begin: waits for quorum, mounts, and starts the load on all nodes.
begin() {
	for n in $nodes; do
		on "$n" "$O/bin/clustershell" -c "wait quorum $((30 * slower))" >"$work/said" ||
		    fail "$n has no quorum"
	done
	for n in $nodes; do
		if grep -q 'auto: true' "$dir/cluster.yaml"; then
			on "$n" "$O/bin/clustershell" -c "wait fs data 50" >"$work/said"
		else
			"$lab" mount "$n"
		fi || fail "$n cannot mount"
		on "$n" mkdir -p "/srv/data/vm.$n" /srv/data/vm.all || fail "$n cannot create directories"
	done
	all_work
}

# The final check.

# check_saved NODE [COUNT]: it reads the last COUNT files of each node, or all.
check_saved() {
	for n in $nodes; do
		[ -s "$work/saved.$n" ] || fail "$n saved nothing at all"
		tail -n "${2:-+1}" "$work/saved.$n" | sort -u >"$work/wanted"
		on "$1" sh -c "cd /srv/data/saved.$n && xargs grep -H . <$work/wanted" 2>/dev/null |
		    awk -F: '$1 == $2 { print $1 }' | sort | comm -23 "$work/wanted" - >"$work/lost.$n"
		[ ! -s "$work/lost.$n" ] ||
		    fail "$n: $(wc -l <"$work/lost.$n") of $(wc -l <"$work/wanted") saved files are not on the volume"
		say "$n: all $(wc -l <"$work/wanted") saved files are there"
	done
}

# check_direct NODE: it reads the images of all nodes.
check_direct() {
	total=0
	for owner in $nodes; do
		for writer in $writers; do
			said=$(on "$1" "$O/regress/rig/net/diskload" verify $(target "$owner" "$writer") 2>&1) ||
			    fail "$1: writer $writer of $owner: $said"
			total=$((total + ${said% writes}))
		done
	done
	say "$1: none of $total direct writes is lost"
}

# stop_load NODE
stop_load() {
	on "$1" pkill -KILL -f "$work/saver"
	on "$1" pkill -KILL -x 'fsload|diskload'
}

# judge: every acknowledged byte is on every node, and nothing else.
judge() {
	for n in $nodes; do
		stop_load "$n"
	done
	[ ! -s "$work/wrong" ] || fail "$(cat "$work/wrong")"
	check_saved alpha
	for n in $nodes; do
		timeout $((600 * slower)) "$lab" sh "$n" -- "$O/regress/rig/net/fsload" verify /srv/data \
		    "$work"/diary.* >"$work/verdict" 2>&1 ||
		    fail "$n: $(head -n 5 "$work/verdict"; tail -n 1 "$work/verdict")"
		say "$n: $(tail -n 1 "$work/verdict")"
		check_direct "$n"
	done
	check_volume
}

# check_volume: unmounts it on all nodes, and runs fsck.gfs2.
check_volume() {
	for n in $nodes; do
		timeout $((60 * slower)) "$lab" umount "$n" || fail "$n cannot unmount"
		[ -z "$(on "$n" ls /srv/data)" ] || fail "$n: files lie beside the volume: $(on "$n" ls /srv/data)"
	done
	fsck.gfs2 -n "$(cat "$dir/loop")" >"$work/fsck" 2>&1 ||
	    fail "fsck.gfs2: $(grep -v passed "$work/fsck" | head -n 20)"
	say "fsck.gfs2 -n: clean"
}

trap finish EXIT
trap 'exit 130' INT TERM
