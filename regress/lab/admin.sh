#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# admin.sh BUILD [MINUTES [SEED [STEP...]]]: a random administrator works on
# two to four machines with systemd, while programs on them write and take a
# lock, and the cluster runs three services.  In each step the administrator may
# edit cluster.yaml, performs one action, and follows the advice of `status`.
# After each step admin_judge.sh checks the cluster.  During an incident
# (admin_incidents.sh), admin_told.sh and admin_obey.sh judge what operators read.
# admin_guide.sh adds the tasks of the guide, and admin_units.sh more tasks.
#
#   SHAPE=name       three (the default), manual, two_node or witness
#   FAULT_SECONDS=n  each incident lasts up to n seconds before the operators come
#   OBEY=n           they obey n steps; "all": every dangerous step that is offered
#
# A STEP is EDIT:ACTION, from the lists below; given steps replace the
# random ones.  The seed decides the steps, but not their timing.  Exits with 1
# if a check fails.

set -u

EDITS="none none comment timeout timeout quorum port"
ACTIONS="nothing reload reload_all restart restart stop_start reboot power power_all switch
    standby cluster_stop move move stop kill_runner kill_in_move client_switch hold hold unready"
INCIDENTS="dead dead split broken_split dead_switch second_fault kill_mount kill_service package
    dead_package"

shape=${SHAPE:-three}
case $shape in
three) ACTIONS="$ACTIONS membership membership stuck" ;;
manual) ACTIONS="$ACTIONS membership membership" EDITS="none none comment mail mail quorum port" ;;
two_node | witness) ACTIONS="$ACTIONS stuck" ;;
*)
	echo "SHAPE is three, manual, two_node or witness, not $shape" >&2
	exit 64 ;;
esac

O=$1
minutes=${2:-10}
seed=${3:-$(date +%s)}
shift $(($# < 3 ? $# : 3))
here=$(cd "$(dirname "$0")" && pwd)
src=${SRC:-$here/../..}
LAB=${LAB:-soakadmin}
export LC_ALL=C
for part in work advice admin_machine admin_judge admin_services admin_told admin_obey \
    admin_incidents admin_planted admin_guide admin_units admin_migration; do
	# shellcheck source=/dev/null
	. "$here/$part.sh"
done

# The machines, the cluster's nodes, and the shape's keys in the section quorum.
case $shape in
two_node) nodes="alpha beta" members=$nodes votes=", two_node: true" ;;
witness) nodes="alpha beta gamma" members="alpha beta" votes=", device: {witness: $WITNESS}" ;;
*) nodes="alpha beta gamma delta" members="alpha beta gamma" votes='' ;;
esac
again="SHAPE=$shape${FAULT_SECONDS:+ FAULT_SECONDS=$FAULT_SECONDS}${OBEY:+ OBEY=$OBEY}"
again="$again sh $0 $O $minutes $seed $*"
steps=0 edits=0 fences=0 advised=0
# In this step: the nodes whose programs may fail, and those that may be fenced.
touched=$members crashed=
: >"$work/edits"
: >"$work/steps"

note() {
	say "$*" | tee -a "$work/steps"
}

fail() {
	for m in $nodes; do
		echo "--- $m"
		tail -n 25 "$dir/$m/log"
		on "$m" clustershell -c "status; service"
	done 2>&1
	cp -pr "$dir/records" "$work"
	echo "--- the last steps"
	tail -n 30 "$work/steps"
	say "FAILED in step $steps of seed $TEST_SEED: $*"
	exit 1
}

# try NODE COMMAND...: logs and runs an administrator's command.
try() {
	at=$1
	shift
	note "  $at# $*"
	(
		# That command restarts one node after the other.
		case $* in *"cluster upgrade") slower=5 ;; esac
		on "$at" "$@"
	) >"$work/said.$at" 2>&1 </dev/null
}

must() {
	try "$@" || fail "$*: exit $?: $(cat "$work/said.$1")"
}

has() {
	case " $1 " in *" $2 "*) return 0 ;; esac
	return 1
}

is_pair() {
	has "two_node witness" "$shape"
}

without() {
	echo " $1 " | sed "s/ $2 / /; s/^ *//; s/ *\$//"
}

# one ITEM...: sets $one to a random ITEM.
one() {
	draw $#
	shift "$drawn"
	one=$1
}

# some COUNT: sets $some to COUNT members in random order; "any": at least one.
some() {
	left=$members some='' wanted=$1
	if [ "$1" = any ]; then
		draw "$(echo "$members" | wc -w)"
		wanted=$((drawn + 1))
	fi
	while [ -n "$left" ] && [ $((wanted -= 1)) -ge 0 ]; do
		# shellcheck disable=SC2086
		one $left
		some="$some${some:+ }$one" left=$(without "$left" "$one")
	done
}

pause() {
	one 0 0 0.3 1 "$1"
	sleep "$one"
}

# together NODES COMMAND...: like must, on all NODES in parallel.
together() {
	where=$1 jobs=
	shift
	for m in $where; do
		try "$m" "$@" &
		jobs="$jobs $m:$!"
	done
	for job in $jobs; do
		wait "${job#*:}" || fail "${job%:*} $*: exit $?: $(cat "$work/said.${job%:*}")"
	done
}

# Edits.

# change NODE SCRIPT TEXT: edits the file with sed(1), and records its unique
# TEXT.
change() {
	on "$1" sed -i "$2" /etc/cluster/cluster.yaml || fail "$1: the file cannot be edited"
	echo "$1 $3" >>"$work/edits"
}

# edit KIND: edits some or all nodes; sometimes each gets a different edit.
edit() {
	edited='' alike=yes
	[ "$1" != none ] || return 0
	one any any 4 4
	some "$one"
	edited=$some
	one yes yes yes no
	alike=$one
	one true false
	[ "$shape" != two_node ] || one=true
	for m in $edited; do
		[ "$m" != "${edited%% *}" ] && [ $alike = yes ] || edits=$((edits + 1))
		case $1 in
		comment) text="# note $edits." script="1i $text" ;;
		timeout) text="timeout: $((20000 + edits))ms" script="s/^  timeout: .*/  $text/" ;;
		quorum) text="{wait_for_all: $one$votes} # $edits." script="s/^quorum: .*/quorum: $text/" ;;
		mail) text="mail: ops$edits," script="s/mail: ops[0-9]*,/$text/" ;;
		port) text="{port: $((6000 + edits))}" script="s/^transport: .*/transport: $text/" ;;
		*) fail "no such edit: $1" ;;
		esac
		note "  $m: edit: $text"
		change "$m" "$script" "$text"
	done
}

# Actions.

do_nothing() {
	:
}

# A new port needs confirmation.
reload_command() {
	command=reload
	[ "$kind" != port ] || command="reload --confirm 60s"
}

do_reload() {
	# shellcheck disable=SC2086
	one ${edited:-$members}
	reload_command
	reload "$one" "$command"
}

# As a configuration manager does.  Of different files one wins, and the others are refused.
do_reload_all() {
	if [ $alike = yes ] && [ "$kind" != port ]; then
		together "${edited:-$members}" systemctl reload clusterd
		return
	fi
	reload_command
	for m in $edited; do try "$m" clustershell -c "$command" & done
	wait
}

do_restart() {
	some any
	touched=$some
	one together quickly patiently
	if [ "$one" = together ]; then
		together "$touched" systemctl restart clusterd
		return
	fi
	how=$one
	for m in $touched; do
		must "$m" systemctl restart clusterd
		[ "$how" = quickly ] || must "$m" clustershell -c "wait quorum 50"
	done
}

start_all() {
	excuse_outage
	some 4
	for m in $some; do
		must "$m" systemctl start clusterd
		pause 4
	done
}

do_stop_start() {
	one any 4
	some "$one"
	touched=$some
	for m in $touched; do must "$m" systemctl stop clusterd; done
	start_all
}

boot_again() {
	some 4
	for m in $some; do
		pause 6
		check_fences
		! is_on "$m" || continue
		note "  $m: power on"
		power_on "$m"
	done
}

do_reboot() {
	some any
	touched=$some
	together "$touched" systemctl start down.target
	for m in $touched; do "$lab" kill "$m"; done
	boot_again
}

# cut_power COUNT
cut_power() {
	some "$1"
	touched=$some crashed=$some
	note "  power lost: $crashed"
	for m in $crashed; do "$lab" kill "$m" & done
	wait
	boot_again
}

do_power() {
	one 1 1 2
	cut_power "$one"
}

do_power_all() {
	cut_power 4
}

# has_pending_file NODE: also switches NODE on after a fence.
has_pending_file() {
	is_on "$1" || power_on "$1"
	list_conditions "$1" | grep -q ' CONFIG_DRIFT '
}

# No random step takes this action.  A node with an edited file loses power until the
# others hold it back.  They then know of the edit, but that node has no quorum.
do_flap() {
	some 2
	touched=${some% *} other=${some#* } text="timeout: $((20000 + (edits += 1)))ms"
	note "  $touched: edit: $text"
	change "$touched" "s/^  timeout: .*/  $text/" "$text"
	for _ in $(seq 8); do
		check_fences
		note "  power lost: $touched"
		crashed=$touched
		"$lab" kill "$touched"
		within 60 has_pending_file "$touched" || fail "$touched does not report its edit"
		! grep -q "$touched: held back for 20000 ms" "$dir/$other/log" || return 0
	done
	fail "$other does not hold $touched back"
}

# One node of a split pair gets quorum and fences the other: with two_node at once, and
# with a witness if that answers before the other node does.
allow_race() {
	! is_pair || touched=$members crashed=$members
}

do_switch() {
	one 1 3 5 10
	note "  the switch is down for $one s"
	allow_race
	"$lab" switch down
	sleep "$one"
	"$lab" switch up
}

# add NODE: one edit and one reload, then the files go to the new machine.
add() {
	some 1
	note "  $some: edit: add $1"
	change "$some" "/^nodes:/a\\$(node_line "$1")
	    /^      targets:/a\\        $1: {}
	    /^  levels:/a\\    $1: [[power]]" "$(node_line "$1")"
	reload "$some" reload
	copy_file "$some" "$1"
	members="$members $1" touched=$1
	must "$1" systemctl daemon-reload
	must "$1" systemctl enable clusterd early ordered locker db clock
	must "$1" systemctl restart clusterd
	must "$1" systemctl start --no-block early locker login.socket
}

# remove NODE: sometimes NODE starts once more, with a file that still lists it.
remove() {
	must "$1" systemctl disable --now early ordered locker guest clusterd
	members=$(without "$members" "$1")
	some 1
	note "  $some: edit: remove $1"
	on "$some" sed -i "/^ *$1:/d" /etc/cluster/cluster.yaml
	reload "$some" reload
	one stays starts
	[ "$one" = stays ] || must "$1" systemctl start clusterd
}

do_membership() {
	! is_pair || return 0
	# Nodes cannot be added or removed together with a port change.
	[ "$kind" != port ] || settle
	for spare in $nodes; do
		has "$members" "$spare" && continue
		add "$spare"
		return
	done
	some 1
	remove "$some"
}

do_standby() {
	some 2
	touched=${some% *} other=${some#* }
	must "$other" clustershell -c "node $touched standby --force"
	for name in $SERVICES; do
		! has "$(list_copies "$name")" "$touched" || fail "$name runs on $touched, in standby"
	done
	one stays restarts reboots
	case $one in
	restarts) must "$touched" systemctl restart clusterd ;;
	reboots)
		must "$touched" systemctl start down.target
		"$lab" kill "$touched"
		power_on "$touched" ;;
	esac
	pause 6
	must "$other" clustershell -c "node $touched resume"
}

do_cluster_stop() {
	some 1
	touched=$members
	must "$some" clustershell --yes -c "cluster stop"
	for m in $members; do
		on "$m" sh -c 'while systemctl -q is-active clusterd; do sleep 0.1; done' ||
		    fail "clusterd on $m does not end"
	done
	one start boot
	if [ "$one" = start ]; then
		start_all
	else
		for m in $members; do "$lab" kill "$m"; done
		boot_again
	fi
}

# step EDIT:ACTION
step() {
	steps=$((steps + 1)) kind=${1%:*}
	note "step $steps: $1"
	for m in $nodes; do echo "--- step $steps: $1" >>"$dir/$m/log"; done
	edit "$kind"
	"do_${1#*:}"
	check
}

say "seed $seed, shape $shape"
machines
check
if [ $# -gt 0 ]; then
	for given; do step "$given"; done
else
	while [ "$(date +%s)" -lt $((began + minutes * 60)) ]; do
		# shellcheck disable=SC2086
		one $EDITS && kind=$one &&
		    one "$ACTIONS" "$INCIDENTS" "$TASKS" && one $one
		step "$kind:$one"
	done
fi
say "all is well: $steps steps, $advised commands on advice, $(wc -l <"$work/synced") synced lines," \
    "$(uniq "$work/diary" | wc -l) turns with the lock," \
    "$(cat "$dir"/records/*.starts | wc -l) starts of services," \
    "$(wc -l <"$dir/records/client.served") answers to the client," \
    "$(find "$dir/records/mail" -type f | wc -l) mails"
