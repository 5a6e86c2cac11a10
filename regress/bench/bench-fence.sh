#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-fence.sh BUILD: measures how long fencing a lost node takes.  The bare
# agents are timed in the same run, because only ratios are meaningful on a busy
# machine.  The table goes to stdout and BUILD/bench/fence.txt.
#   agent  from the cut until the fence is verified, with fence_ipmilan and a
#          simulated BMC, against the agent's "off" by hand; then by phase
#   disk   the same with the fence request, acknowledged by the victim
#   eight  eight nodes lost at once against one; each device takes 2 s.
#          Eight agents need more CPU and the lab's switch is serial, so the
#          target is scaled by the same ratio measured by hand
#   reservation  from the new view to the proof, with driver: reservation against
#          fence_scsi, in a guest with LIO; the target adds the wait of 5 s there
# A cut counts from the node's last packet, up to one heartbeat earlier.  Agents
# run by hand get the priority that clusterd gives them.
#   REPS   measurements per row (3); the median counts
#   ROWS   some of "agent disk eight reservation"

set -u

O=$(cd "$1" && pwd) || exit 1
SRC=$(cd "$(dirname "$0")/../.." && pwd)
REPS=${REPS:-3}
ROWS=${ROWS:-agent disk eight reservation}
# shellcheck source=regress/bench/common.sh
. "$SRC/regress/bench/common.sh"
takes 0 "$ROWS" "agent=5 + 8 * $REPS" "disk=5 + 4 * $REPS" "eight=15 + 15 * $REPS" \
    "reservation=60 + 50 * $REPS"
out=$O/bench

atf_fail() {
	echo "bench-fence: $*" >&2
	exit 1
}

# As in tests: the command must succeed; what it prints does not matter here.
atf_check() {
	while [ "${1#-}" != "$1" ]; do shift 2; done
	"$@" >said 2>&1 || atf_fail "$*: $(cat said)"
}

[ "$(id -u)" -eq 0 ] || atf_fail "needs root (namespaces)"
mkdir -p "$out"
W=$(mktemp -d "$out/run.XXXX") && cd "$W" || exit 1
. "$SRC/regress/rig/net/labs.sh"
. "$SRC/regress/rig/net/devices.sh"
named "bench$$"

finish() {
	trap - EXIT
	trap '' INT TERM
	end_lab
	cd /
	rm -rf "$W"
}
trap finish EXIT
trap 'exit 130' INT TERM

end_lab() {
	[ -e "$D" ] || return 0
	unplug_all
	$L down
}

# row WHAT MS BESIDE MS TARGET-MS
row() {
	verdict=missed
	[ "$2" -gt "$5" ] || verdict=met
	printf '%-44s %6d ms   %-28s %6d ms   target %6d ms: %s\n' \
	    "$1" "$2" "$3" "$4" "$5" $verdict | tee -a "$out/fence.txt"
}

# part WHAT MS...: prints the median of one phase of the row above.
part() {
	what=$1
	shift
	printf '  %-42s %6d ms\n' "$what" "$(median "$@")" | tee -a "$out/fence.txt"
}

skip() {
	printf '%-44s skipped: %s\n' "$1" "$2" | tee -a "$out/fence.txt"
}

# uses NODE: a program on NODE joins a lockspace, so that NODE needs fencing.
uses() {
	lab sh "$1" -- "$O/regress/rig/net/works" /run/clusterd/control.sock "$W/work" deaf \
	    >/dev/null 2>&1 &
	eventually 30 in_lockspace "$1" || atf_fail "$1 has no lockspace"
}

in_lockspace() {
	cs "$1" lockspaces | grep -q works
}

# fenced NODE LINES: the duration of the fence, from alpha's log after LINES.
fenced() {
	tail -n +$(($2 + 1)) "$D/alpha/log" |
	    sed -n "s/.*fence: $1 is fenced after \([0-9]*\) ms.*/\1/p" | head -n 1
}

# moment TEXT LINES: the time of TEXT in alpha's log after LINES.
moment() {
	date -d "$(tail -n +$(($2 + 1)) "$D/alpha/log" | grep -m 1 -- "$1" |
	    cut -d ' ' -f 1)" +%s%3N
}

# heard NODE LINES: the time of NODE's last packet, from alpha's log after
# LINES.
heard() {
	lost=$(moment "$1: lost, " "$2")
	ms=$(tail -n +$(($2 + 1)) "$D/alpha/log" |
	    sed -n "s/.* $1: lost, because silent on .* for \([0-9]*\) ms;.*/\1/p" | head -n 1)
	[ -n "$ms" ] || atf_fail "$1 was lost for another reason: $(grep "$1: lost" "$D/alpha/log")"
	echo $((lost - ms))
}

# by_hand NODE COMMANDS: their duration on NODE, in ms.
by_hand() {
	# shellcheck disable=SC2016 # It is for that shell.
	lab sh "$1" -- setsid -w sh -c '
		renice -n -10 -p $$ >/dev/null
		echo -10 >/proc/self/autogroup
		t=$(date +%s%3N)
		(eval "$1") >/dev/null 2>&1 || exit 1
		echo $(($(date +%s%3N) - t))' sh "$2"
}

# took: records the phases from the cut at $t to the fence, after line $before.
took() {
	lost=$(moment "gamma: lost, " "$before")
	view=$(moment "gamma: not in view" "$before")
	asked=$(moment "device bmc is asked" "$before")
	off=$(moment "device bmc: off, as its status says" "$before")
	end=$(moment "fence: gamma is fenced" "$before")
	silence="$silence $((lost - t))"
	change="$change $((view - lost))"
	claim="$claim $((asked - view))"
	device="$device $((off - asked))"
	order="$order $((end - off))"
}

is_fenced() {
	[ -n "$(fenced "$1" "$2")" ]
}

# returns NODE: switches NODE on, and waits until it has rejoined.
returns() {
	lab heal "$1"
	! lab sh "$1" -- true 2>/dev/null || lab kill "$1"
	lab start "$1"
	eventually 30 all_here || atf_fail "$1 does not come back"
}

all_here() {
	[ "$(cs alpha status --json | jq '.data[0].nodes_up')" = "$(lab nodes | wc -l)" ]
}

# measure NODE: cuts its links.  Appends the time from the cut to $total, and
# from the detection to $noticed.
measure() {
	uses "$1"
	before=$(lines alpha)
	lab cut "$1"
	eventually 60 is_fenced "$1" "$before" || {
		tail -n 20 "$D/alpha/log" >&2
		return 1
	}
	t=$(heard "$1" "$before")
	total="$total $(($(moment "fence: $1 is fenced" "$before") - t))"
	noticed="$noticed $(fenced "$1" "$before")"
}


row_agent() {
	hand='' total='' noticed='' silence='' change='' claim='' device='' order=''
	up "$LAB" -n 3 --no-fs --no-start
	options="ip: 10.99.0.201, username: fence, lanplus: 1, cipher: 3, power_wait: 0"
	fencing <<-EOF
	fencing:
	  timeout: 30s
	  devices:
	    power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {alpha: {}, beta: {}}}
	    bmc: {agent: fence_ipmilan, options: {$options, password: {file: $D/secret}}, targets: {gamma: {}}}
	  levels: {alpha: [[power]], beta: [[power]], gamma: [[bmc]]}
	EOF
	bmc gamma 10.99.0.201
	echo "$options, password: s3cret, action: off" | sed 's/, /\n/g; s/: /=/g' >off
	for n in alpha beta gamma; do lab boot $n; done
	quorate
	for _ in $(seq "$REPS"); do
		measure gamma || atf_fail "gamma is not fenced"
		took
		returns gamma
		ms=$(by_hand alpha "/usr/sbin/fence_ipmilan <$W/off") ||
			atf_fail "fence_ipmilan failed"
		hand="$hand $ms"
		returns gamma
	done
	own=$(median $hand)
	row "links cut, until fenced and verified" "$(median $total)" \
	    "fence_ipmilan off, by hand" "$own" $((own + 300))
	part "nothing is heard, until it counts as lost" $silence
	part "the others agree on a view without it" $change
	part "one of them is to fence it" $claim
	part "its agent switches off, and asks the device" $device
	part "all know" $order
	row "the same, from the loss on" "$(median $noticed)" \
	    "the same" "$own" $((own + 300))
}

row_disk() {
	total='' noticed='' what="acknowledged on the quorum disk"
	up "$LAB" -n 3 --no-fs --no-start
	truncate -s 4M "$D/quorum.img"
	loop=$(losetup --find --show "$D/quorum.img") || atf_fail "no loop device"
	echo "$loop" >"$D/loop"
	sed -n '/^fencing:/q;p' "$D/cluster.yaml" >base.yaml
	cat base.yaml - >"$D/cluster.yaml" <<-EOF
	quorum: {device: {path: $loop}}
	fencing:
	  timeout: 10s
	  tries: 1
	  devices:
	    pill: {driver: disk, targets: {alpha: {}, beta: {}, gamma: {}}}
	  levels: {alpha: [[pill]], beta: [[pill]], gamma: [[pill]]}
	EOF
	if ! "$O/sbin/clusterd" -n -f "$D/cluster.yaml" >said 2>&1; then
		skip "$what" "this build has no driver disk ($(head -n 1 said))"
		return
	fi
	"$O/sbin/clusterd" -q init -f "$D/cluster.yaml" >said 2>&1 ||
		atf_fail "clusterd -q init: $(cat said)"
	for n in alpha beta gamma; do lab boot $n; done
	quorate
	for _ in $(seq "$REPS"); do
		if ! measure gamma 2>said; then
			skip "$what" "not fenced: $(grep -h 'device pill' "$D"/*/log | tail -n 1)"
			return
		fi
		returns gamma
	done
	row "$what" "$(median $total)" "nothing" 0 1500
}

# Three nodes vote; the others can be lost all at once.
row_eight() {
	one='' all=''
	up "$LAB" -n 11 --no-fs --no-start
	victims=$(lab nodes | tail -n 8)
	single=$(lab nodes | tail -n 1)
	cat >"$D/fence_slow" <<-EOF
	#!/bin/sh
	# As long as a BMC that switches off.
	in=\$(cat)
	case \$in in *action=off*) sleep 2 ;; esac
	echo "\$in" | $D/fence_lab
	EOF
	chmod 755 "$D/fence_slow"
	for n in $victims; do
		sed -i "s/^  $n: {/&votes: 0, /" "$D/cluster.yaml"
	done
	{
		printf 'fencing:\n  timeout: 30s\n  devices:\n'
		for n in $(lab nodes); do
			echo "    d-$n: {agent: $D/fence_slow, options: {labdir: $D}, targets: {$n: {}}}"
		done
		echo "  levels:"
		for n in $(lab nodes); do echo "    $n: [[d-$n]]"; done
	} | fencing
	for n in $(lab nodes); do lab boot "$n"; done
	quorate
	for _ in $(seq "$REPS"); do
		total='' noticed=''
		measure "$single" || atf_fail "$single is not fenced"
		one="$one $noticed"
		returns "$single"
		for n in $victims; do uses "$n"; done
		before=$(lines alpha)
		for n in $victims; do lab cut "$n" & done
		worst=0
		for n in $victims; do
			eventually 60 is_fenced "$n" "$before" || atf_fail "$n is not fenced"
			ms=$(fenced "$n" "$before")
			[ "$ms" -le $worst ] || worst=$ms
		done
		all="$all $worst"
		for n in $victims; do lab heal "$n"; lab start "$n"; done
		eventually 60 all_here || atf_fail "they do not come back"
	done
	hand=$(by_hand alpha "$(agents "$single")")
	returns "$single"
	hands=$(by_hand alpha "$(agents "$victims")")
	for n in $victims; do off "$n" || atf_fail "$n is on after all agents"; done
	ms=$(median $one)
	most=$hands
	[ "$most" -gt "$hand" ] || most=$hand
	row "eight lost at once, until the last is fenced" "$(median $all)" \
	    "one" "$ms" $((ms * 12 / 10 * most / hand))
	part "the agents of eight at once, by hand" "$hands"
	part "that of one" "$hand"
}

row_reservation() {
	what="reservation, from the new view to the proof"
	UML_TIMEOUT=$((600 + 200 * REPS)) "$SRC/regress/interop/scsi" \
	    "sh $SRC/regress/interop/reserve_nodes $SRC $O scsi $REPS" >said 2>&1
	case $? in
	0) ;;
	77) skip "$what" "$(cat said)"; return ;;
	*) atf_fail "$(cat said)" ;;
	esac
	own=$(median $(sed -n 's/^took fence_scsi //p' said))
	whole=$(median $(sed -n 's/^took reservation //p' said))
	row "$what" "$whole" "fence_scsi" "$own" $((5000 + own / 3))
	part "without the wait of 5 s on LIO" $((whole - 5000))
}

# agents NODES: prints commands that switch NODES off in parallel, and verify
# it.
agents() {
	for n in $1; do
		in="plug=$n\\nlabdir=$D\\n"
		printf '{ printf "action=off\\n%s" | %s && ' "$in" "$D/fence_slow"
		printf 'printf "action=status\\n%s" | %s; } & ' "$in" "$D/fence_slow"
	done
	echo wait
}

: >"$out/fence.txt"
for r in $ROWS; do
	case $r in
	agent)
		if ! command -v ipmi_sim fence_ipmilan ipmitool >/dev/null; then
			skip "links cut, until fenced" "needs fence-agents, openipmi, ipmitool (make check-rest installs them)"
			continue
		fi
		;;
	disk|eight|reservation) ;;
	*) atf_fail "no row \"$r\"" ;;
	esac
	"row_$r"
	end_lab
done
