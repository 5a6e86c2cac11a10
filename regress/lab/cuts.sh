#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# cuts.sh BUILD DRIVER [CUTS [SEED]]: three nodes work on one volume while their
# links are cut and healed at random.  A lost node is fenced by a device of
# DRIVER first; the power switch is the second level.  Afterwards every
# acknowledged byte must be on every node, and fsck.gfs2 must find no error.
# Exits with 1 if data was lost, a node did not return, or the device never
# fenced a node.  MINUTES=n stops the cuts after n minutes.  FENCE_SECONDS=n
# delays each fence by n seconds, in which the survivors must keep working.
# With the driver reservation, NODES=2 runs a pair with two_node and no switch.
# With that driver the disk answers in 20 ms.  A third of the faults are new logins
# to the array, and a third are fences beside busy survivors; FAULTS=fences makes
# only those.

set -u

O=$1
driver=$2
cuts=${3:-50}
seed=${4:-$(date +%s)}
here=$(cd "$(dirname "$0")" && pwd)
LAB=${LAB:-cuts-$driver}
slower=1 disk='' quorum='' answers=1s more='' guests='' levels='[first], [power]'
membership='detect: fast'
case $driver:$here in
scsi:/tmp/* | reservation:/tmp/* | watchdog:/tmp/*)
	echo "cuts.sh: guests have a /tmp of their own: move the sources out of it" >&2
	exit 1 ;;
esac
case $driver:${FENCE_SECONDS:-0} in
*:0 | agent:* | disk:*) ;;
*)
	echo "cuts.sh: FENCE_SECONDS needs the driver agent or disk, not $driver" >&2
	exit 64 ;;
esac
if [ "$driver" = scsi ] || [ "$driver" = reservation ]; then
	O=$(cd "$O" && pwd) || exit 1
	# The nodes run in a guest, whose disk supports reservations; it is
	# slow.
	[ -n "${GUEST:-}" ] || {
		mkdir -p "$O/$LAB"
		# Stop cutting early enough to leave time for the checks.
		limit=${UML_TIMEOUT:-7200}
		[ "$driver" = scsi ] || export UML_DELAY=20
		UML_PATHS="a b c" UML_DISK=512 UML_MEM=${UML_MEM:-2G} \
		    UML_TIMEOUT=$limit exec "$here/../interop/scsi" \
		    "export GUEST=yes NODES=${NODES:-3} LAB=$LAB MINUTES=${MINUTES:-$((limit / 80))}
		    FAULTS=${FAULTS:-} sh $here/cuts.sh $O $driver $cuts $seed"
	}
	for m in veth bridge overlay loop; do
		modprobe -d /run $m
	done
	dmesg -n 1
	mount -t hostfs none "$O/$LAB" -o "$O/$LAB"
	slower=4 disk="/dev/sda /dev/sdb /dev/sdc" quorum=/dev/ubdb answers=10s
	membership='heartbeat: 1500ms, failure_timeout: 5s, stall_timeout: 15s'
	more="  test_interval: 0s\\n"
fi
if [ "$driver" = watchdog ]; then
	# Each node is a guest that can be reset.  There is no other fence and
	# no quorum disk.  Short timeouts make the reset certain sooner.
	LABROOT=$(mktemp -d /dev/shm/cuts.XXXXXX) TMPDIR=$LABROOT
	export LABROOT TMPDIR
	more="  test_interval: 0s\\n"
	slower=4 quorum=no guests=--guests levels='[first]'
	membership='heartbeat: 500ms, failure_timeout: 2s, stall_timeout: 4s'
fi
# shellcheck source=regress/lab/work.sh
. "$here/work.sh"
# These faults bring their own load, so the other programs leave the guest more time.
[ "${FAULTS:-}" != fences ] || rest=15 pause=1000
count=3 targets='alpha: {}, beta: {}, gamma: {}'
if [ "$driver:${NODES:-}" = reservation:2 ]; then
	count=2 nodes='alpha beta' targets='alpha: {}, beta: {}'
	disk="/dev/sda /dev/sdb" quorum=no levels='[first]'
fi

# Prints the device's settings for the driver.
device() {
	case $driver in
	agent) echo "agent: $dir/fence_lab, options: {labdir: $dir}" ;;
	disk) echo "driver: disk, timeout: 5s" ;;
	scsi) echo "agent: fence_scsi, options: {devices: /dev/sda}, timeout: 90s" ;;
	reservation) echo "driver: reservation, timeout: 90s" ;;
	watchdog) echo "driver: watchdog, path: /dev/watchdog1, timeout: 9s" ;;
	*) fail "no driver \"$driver\" is known here" ;;
	esac
}

configure() {
	first=$(device) || exit 1
	# Drop the unused device, so that its metadata is not fetched.
	[ "$levels" != '[first]' ] || sed -i '/^    power:/,/^      targets:/d' "$dir/cluster.yaml"
	sed -i -e "s|{detect: fast}|{$membership}|" \
	    -e "s|^  devices:|  tries: 1\n$more&\n    first: {$first, targets: {$targets}}|" \
	    -e "s|\[\[power\]\]|[$levels]|" "$dir/cluster.yaml"
	[ $count = 3 ] || echo 'quorum: {two_node: true}' >>"$dir/cluster.yaml"
	slow_fences
	[ "$quorum" = no ] || quorum_disk "$quorum" "$answers"
	on alpha "$O/sbin/clusterd" -n -f "$dir/cluster.yaml" >"$work/said" 2>&1 ||
	    fail "$(cat "$work/said")"
}

# some_time: up to 4 s, so that a fence may be starting, running or finished.
some_time() {
	draw $((40 * slower))
	time=$((drawn / 10)).$((drawn % 10))
}

# fenced NODE: counts the log lines that report its fence.
fenced() {
	cat "$dir"/*/log | grep -c "$1 is fenced after"
}

# outlast NODE SECONDS [SINCE]: waits until NODE, which was lost now or at the
# time SINCE, is fenced.  SECONDS limits the wait, because two isolated nodes
# cannot fence.
outlast() {
	was=$(fenced "$1")
	since=${3:-$(date +%s)} time=0
	while [ "$(fenced "$1")" = "$was" ] && [ $time -lt "$2" ]; do
		sleep 0.5
		time=$(($(date +%s) - since))
	done
	[ $time -lt "$2" ] && say "$1: fenced after $time s" || say "$1: not fenced for $time s"
}

# Most cuts of a guest last until it is fenced.  In half of them the node hangs,
# and cannot stop its mounts.
cut_guest() {
	draw 8
	case $drawn in
	0 | 1 | 2)
		say "$1: hangs, and is cut"
		on "$1" pkill -STOP -o -x clusterd
		"$lab" cut "$1"
		outlast "$1" 45 ;;
	3)	# It answers until it is reset, so all begins later.
		say "$1: hangs"
		on "$1" pkill -STOP -o -x clusterd
		outlast "$1" 75 ;;
	4)	draw 12
		say "$1: cut for $drawn s"
		"$lab" cut "$1"
		sleep "$drawn" ;;
	*)	say "$1: cut"
		"$lab" cut "$1"
		outlast "$1" 45 ;;
	esac
	"$lab" heal "$1"
}

# The work that needs no lock of a lost node.  The overwrites of the full image
# run all the time; more than one batch of them must finish.
cat >"$work/survivor" <<'EOF'
set -e
writes() { od -An -N8 -tu8 "$diary"; }
diary=$2
before=$(writes)
cd "/srv/data/vm.$1"
dd if=/dev/zero of=new bs=64k count=4 oflag=direct conv=fsync status=none
flock new df . >/dev/null
rm new
until [ $(writes) -gt $((before + 16)) ]; do sleep 0.1; done
EOF

# slow_cut LOST SURVIVOR SURVIVOR: the loss lasts until its fence, and both
# survivors must finish their work before that.
slow_cut() {
	all_work
	before=$(fenced "$1") lost_at=$(date +%s)
	draw 3
	case $drawn in
	0) say "$1: power lost"
	   "$lab" kill "$1" ;;
	*) say "$1: cut until it is fenced"
	   "$lab" cut "$1" ;;
	esac
	sleep $((FENCE_SECONDS / 4))
	for n in "$2" "$3"; do
		on "$n" sh "$work/survivor" "$n" "$work/direct.$n.full" >"$work/said" 2>&1 ||
		    fail "$n: work fails without $1: $(cat "$work/said")"
		[ "$(fenced "$1")" = "$before" ] ||
		    fail "$n: work in its own directory has waited for the fence of $1"
	done
	say "$2, $3: work goes on before the fence"
	outlast "$1" $((FENCE_SECONDS + 30)) "$lost_at"
	"$lab" heal "$1"
}

# change_session NODE: the node gets a new session with the array, under its old
# initiator name.  /dev/sda stays, because all nodes know the disk by that name.
change_session() (
	SRC=$here/../.. label=''
	. "$SRC/regress/rig/net/common.sh"
	. "$SRC/regress/interop/reserve_iscsi"
	old=$(cat "$dir/$1/disk")
	initiator=$(cat "/sys/block/${old##*/}"/device/../../iscsi_session/*/initiatorname)
	log_in new "${initiator##*:}" disk 127.0.0.1
	echo "$new" >"$dir/$1/disk"
	# A mount on top of the old one would vanish with the old device.
	! has_power "$1" || on "$1" sh -c "umount -l /dev/sda && mount --bind $new /dev/sda" ||
	    fail "$1 keeps its old disk"
	[ "$old" = /dev/sda ] || log_out "$old"
)

# holds_key NODE: the array knows the node's key on its present session.  The
# first command after a change of the keys may return only a unit attention.
holds_key() {
	path=$(cat "$dir/$1/disk")
	id=$(sed -n "s/^  $1: {id: \([0-9]*\).*/\1/p" "$dir/cluster.yaml")
	key=$("$O/sbin/clusterd-reserve" probe demo "$id" "$path" | grep -o "[0-9a-f]*000$id\\>" | head -n 1)
	for _ in 1 2 3; do
		! sg_persist -n -o -G -Z -K "$key" -S "$key" "$path" >"$work/said" 2>&1 || return 0
	done
	return 1
}

# log_in_again NODE: after a power loss, or while its daemon runs without a mount.
log_in_again() {
	logins=$((logins + 1))
	draw 3
	if [ "$drawn" = 0 ]; then
		say "$1: power lost, and a new login"
		power kill "$1"
		change_session "$1" || exit 1
		return
	fi
	all_work
	say "$1: unmounts, and logs in again"
	stop_load "$1"
	# A killed program keeps the volume busy until its last call has returned.
	tries=60
	until timeout $((60 * slower)) "$lab" umount "$1" 2>"$work/said"; do
		[ $((tries -= 1)) -gt 0 ] || fail "$1 cannot unmount: $(cat "$work/said")"
		sleep 1
	done
	change_session "$1" || exit 1
	all_work
	holds_key "$1" || fail "$1 has mounted without a key, and cannot fence: $(cat "$work/said")"
}

# Reads and writes 1 MiB at once, until the file $2 exists.
cat >"$work/bulk" <<'EOF'
set -e
cd "/srv/data/vm.$1"
dd if=/dev/zero of=bulk bs=1M count=2 oflag=direct conv=notrunc status=none
until [ -e "$2" ]; do
	dd if=bulk of=bulk bs=1M iflag=direct oflag=direct conv=notrunc status=none
	: >"$2.not.$1"
	sleep 1
done
EOF

# The node's block in the slowest part of the disk; see regress/interop/scsi.
find_block() {
	case $1 in alpha) echo 8 ;; beta) echo 9 ;; gamma) echo 10 ;; esac
}

sum_block() { dd if=/run/disk bs=4k skip="$(find_block "$1")" count=1 status=none | cksum; }

# keep_writing NODE: the array nearly always has a write of the node's session.
keep_writing() {
	set -- "$(cat "$dir/$1/disk")" "$(find_block "$1")"
	until [ -e "$work/enough" ]; do
		dd if=/dev/urandom of="$1" bs=4k seek="$2" count=1 oflag=direct status=none || return
	done
}

# await FAILURE COMMAND...
await() {
	failure=$1 tries=$((45 * slower))
	shift
	until "$@"; do
		[ $((tries -= 1)) -gt 0 ] || fail "$failure"
		sleep 1
	done
}

list_fences() { grep -h 'is fenced after .*(fabric)\|is cut off from the disks' "$dir"/*/log; }
find_victim() {
	victim=$(list_fences | grep -vxFf "$work/known" | sed -n '1s/.* \([a-z]*\) is \(fenced\|cut\).*/\1/p')
	[ -n "$victim" ]
}

# fence_busy NODE: the node is lost until a fence; of a pair, either node may win.
# No survivor may see an error, and no write of the victim may land afterwards.
fence_busy() {
	all_work
	rm -f "$work"/enough* "$work"/ended.*
	dmesg -C
	for node in $nodes; do
		cp "$work/load.$node" "$work/errors.$node"
		{ keep_writing "$node"; echo $? >"$work/ended.raw.$node"; } 2>"$work/raw.$node" &
		{
			on "$node" sh "$work/bulk" "$node" "$work/enough"
			echo $? >"$work/ended.bulk.$node"
		} 2>"$work/bulk.$node" &
	done
	for node in $nodes; do
		await "$node moves no data" test -e "$work/enough.not.$node"
	done
	list_fences >"$work/known"
	draw 2
	if [ "$drawn" = 0 ]; then power kill "$1"; else "$lab" cut "$1"; fi
	await "the fence of $1 hangs" find_victim
	sum=$(sum_block "$victim")
	: >"$work/enough"
	await "a write of $victim hangs" test -s "$work/ended.raw.$victim"
	[ "$sum" = "$(sum_block "$victim")" ] || fail "a write of $victim has landed after its fence"
	for node in $nodes; do
		[ "$node" != "$victim" ] || continue
		for job in raw bulk; do
			await "the survivor $node hangs" test -s "$work/ended.$job.$node"
			grep -qx 0 "$work/ended.$job.$node" || fail "the survivor $node: $(cat "$work/$job.$node")"
		done
		diff "$work/errors.$node" "$work/load.$node" || fail "the survivor $node has errors"
	done
	! dmesg | grep 'conn error' || fail "the array has dropped a connection"
	say "$victim: fenced beside busy survivors"
	[ "$drawn" = 0 ] || "$lab" heal "$1"
	await "a program of $victim hangs" test -s "$work/ended.bulk.$victim"
}

cut_links() {
	draw $count
	# shellcheck disable=SC2086
	set -- $nodes $nodes
	shift "$drawn"
	[ "$driver" != watchdog ] || {
		cut_guest "$1"
		return
	}
	if [ "$driver" = reservation ]; then
		draw 3
		case ${FAULTS:-$drawn} in
		0) log_in_again "$1"; return ;;
		1 | fences) fence_busy "$1"; return ;;
		esac
	fi
	# In the other half of the cuts the links return before a slow fence.
	if [ "$FENCE_SECONDS" -gt 0 ] && draw 2 && [ "$drawn" = 0 ]; then
		slow_cut "$@"
		return
	fi
	some_time
	draw 8
	# The guest's nft cannot do that.
	[ "$drawn${GUEST:-}" != 1yes ] || drawn=7
	case $drawn in
	0) say "$1: one link is cut for $time s"
	   "$lab" cut "$1" 0
	   sleep "$time" ;;
	1) say "$1: it receives nothing for $time s"
	   "$lab" loss "$1" 100
	   sleep "$time"
	   "$lab" loss "$1" 0
	   return ;;
	2) say "$1, $2: cut from all for $time s"
	   "$lab" cut "$1"
	   "$lab" cut "$2"
	   sleep "$time"
	   "$lab" heal "$2" ;;
	*) say "$1: cut for $time s"
	   "$lab" cut "$1"
	   sleep "$time" ;;
	esac
	"$lab" heal "$1"
}

# fences: counts the fences by result and device, from alpha's history.
fences() {
	on alpha "$O/bin/clustershell" --json -c "fence history" | jq -r '
		[.data[] | "\(.result) (\(.device // .evidence))"] | group_by(.)[] |
		"\(length) \(.[0])"' >"$work/fences"
	[ "$logins" = 0 ] || say "$logins new logins"
	say "$((i - logins)) cuts; $(paste -sd, "$work/fences" | sed 's/,/, /g')"
	grep -q '(first)' "$work/fences" || fail "driver $driver has fenced no node"
	[ "$driver" != watchdog ] ||
	    say "$(cat "$dir"/*/init.log | grep -c 'softdog: Initiating') resets by a watchdog"
}

say "driver $driver, seed $seed, $cuts cuts"
"$lab" up -n $count --size 1024 --disk "$disk" --detect fast --no-start $guests || fail "the lab does not come up"
configure
for n in $nodes; do
	"$lab" boot "$n"
done
begin
i=0 logins=0
end=$(($(date +%s) + ${MINUTES:-1440} * 60))
while [ $i -lt "$cuts" ] && [ "$(date +%s)" -lt $end ]; do
	cut_links
	i=$((i + 1))
	draw 4
	# Sometimes the next cut comes before the cluster has recovered.
	[ "$drawn" = 0 ] || [ "${FAULTS:-}" = fences ] || all_work
done
all_work
fences
judge
say "all is well"
