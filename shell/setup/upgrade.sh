# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster upgrade`, on a member.  main.sh, members.sh and work.sh have more
# invariants.
#
# upgrade.1  A running daemon restarts only in standby, and only if its file is in
#            force.  A stopped one takes the members' file when it joins.
# upgrade.2  From before its standby until it works again, a node has the file
#            UPGRADING, with its record: the facts "had", "known", "unit",
#            "rests", "guest" and "parked".
#            A second run finishes that node first, and judges it by that record,
#            unless the installed version has changed since.

UPGRADING=$ETC/upgrading
START_LIMIT=900 # seconds for the start of a unit that has no timeout

# runs_installed PIDFILE
runs_installed() {
	is_running "$1" && cmp -s "/proc/$(cat "/run/clusterd/$1.pid")/exe" "$(command -v clusterd)"
}

# These functions run on a node, after read_node.
read_node() { read_state && own=$(state self) || die "clusterd does not answer: see its log"; }
is_current() { runs_installed clusterd && [ -z "$(state "node.$own.restart")" ]; }
list_errors() { state health | sed -n 's/^error //p; s/^unknown //p'; }

# The next node's standby relies on all of these.
list_abilities() {
	[ "$(state quorum.quorate)" != true ] || say "quorum"
	[ "$(state quorum.device_voting)" != true ] || say "the vote of the quorum device"
	state "node.$own.mounted" | tr , '\n' | sed -n 's/./the volume &/p'
	sed -En "s/^service\\.([^=]*)\\.(node|spares)=(.*[ ,])?$own([ ,].*)?\$/the ability to run \\1/p" "$tmp/state"
	sed -En 's/^service\.(.*)\.state=(running|stopped|halted|held)$/\1/p
	    s/^service\.(.*)\.state=migrating$/\1/p' \
	    "$tmp/state" | sed 's/^/the service /'
}

need_no_drift() {
	[ "$(state drift)" = false ] ||
	    die "CONFIG_DRIFT: a restart would bring the edits of $(state file) into force: see \"clustershell config diff\", and reload or undo them"
}

# Prints the node's record, and whether the node needs a restart.
step_inspect() {
	begun=$(grep -sxF "begun=@VERSION@" $UPGRADING)
	[ -z "$begun" ] || cat $UPGRADING
	is_running clusterd || { say "stopped=yes" && return; }
	read_node
	grep -q "^node\.$own\.mounted=" "$tmp/state" || die "clusterd does not list its volumes: see \"clustershell fs\""
	need_no_drift
	is_current || say "outdated=$(state "node.$own.version" | grep . || say "an earlier version")"
	clusterd -n -f "$(state file)" >"$tmp/said" 2>&1 || die "the installed version refuses the configuration:
$(cat "$tmp/said")"
	[ -z "$begun" ] || return 0
	say "parked=$(state "node.$own.standby" | grep -vx leaving)"
	list_abilities | sed 's/^/had=/'
	list_errors | sed 's/^/known=/; s/: .*//'
}

step_inspect_witness() {
	runs_installed witness && ! grep -q '\.so.* (deleted)$' \
	    "/proc/$(cat /run/clusterd/witness.pid)/maps" || say "outdated=yes"
}

list_losses() {
	list_abilities >"$tmp/has"
	look_up "$tmp/record" had | grep -vxFf "$tmp/has"
}

# Prints each unit of the record, with its run, "rests", "starts" or "down".
list_runs() {
	for unit in $(look_up "$tmp/record" unit | sort -u); do
		read_unit "$unit"
		run=down
		! is_active || run=$(property InvocationID)
		case $(property ActiveState),$(property NRestarts),$(property Job) in
		activating,0,?*)
			[ "$(property TimeoutStartUSec)" = infinity ] &&
			    [ "$(date +%s)" -ge "$starts_end" ] || run=starts ;;
		inactive,*,) ! may_rest "$unit" || run=rests ;;
		esac
		say "$unit $run"
	done
}

# may_rest UNIT: the instance for one connection no longer names its socket.
may_rest() {
	grep -qxF "rests=$1" "$tmp/record" || return
	! has_trigger socket ||
	    systemctl -q is-active -- $(property TriggeredBy | unquote)
}

# work.3
list_failed_units() {
	grep -q ^unit= "$tmp/record" || return
	list_runs >"$tmp/runs"
	sed -n 's/ starts$//p' "$tmp/runs" | while IFS= read -r unit; do
		grep -qsxF -- "$unit" "$tmp/named" && continue
		say "$unit" >>"$tmp/named"
		say "${who}waiting for the start of $unit..." >&2
	done
	grep -Ev ' (down|starts)$' "$tmp/runs" >"$tmp/up"
	sleep $WATCH
	list_runs >"$tmp/runs"
	grep -vxFf "$tmp/up" "$tmp/runs" | cut -d ' ' -f 1 | grep .
}

list_new_errors() {
	look_up "$tmp/record" known | sed 's/$/: /' >"$tmp/known"
	list_errors | grep -vFf "$tmp/known"
}

# await_none FUNCTION SECONDS TEXT: exits unless the function's list becomes empty.
# The start of a service has its own limit, and so has the first of a unit.
await_none() {
	_end=$(($(date +%s) + $2))
	while read_node && "$1" >"$tmp/list"; do
		! grep -qs ' starts$' "$tmp/runs" ||
		    [ $_end -gt $(($(date +%s) + 4 * WATCH)) ] || _end=$(($(date +%s) + 4 * WATCH))
		[ "$(date +%s)" -lt $_end ] ||
		    grep -qx 'service\.[^=]*\.state=starting' "$tmp/state" ||
		    die "$3
$(sed 's/^/    /' "$tmp/list")"
		sleep 0.5
	done
}

# step_settle RECORD
step_settle() {
	exec 9>&-
	decode "$1" >"$tmp/record"
	await_none list_losses 120 "this node no longer has, for the reason that \"clustershell health\" gives:"
	_skip=''
	[ ! -e $UPGRADING ] || _skip=", or delete their lines in $UPGRADING to go on without them"
	starts_end=$(($(date +%s) + START_LIMIT))
	await_none list_failed_units 120 "these units have not returned; see \"systemctl status\"$_skip:"
	await_none list_new_errors 10 "health has new errors:"
}

change_forget() { rm -f $UPGRADING && sync -d $ETC; }

# change_restart [-w]: upgrade.1
change_restart() {
	! has_systemd || systemctl daemon-reload || return
	[ $# = 0 ] || { change_launch -w; return; }
	if is_running clusterd; then
		read_node
		! is_current || return 0
		need_no_drift
		[ "$(state "node.$own.standby")" = member ] || die "this node is not in standby any more"
		# systemd also starts the units again that stop with the daemon.
		if has_systemd; then systemctl try-restart clusterd; else change_stop; fi
	fi
	change_launch
	clustershell wait quorum 120 >/dev/null && read_node || exit 1
	is_current || die "the restarted daemon is not the installed version: see \"clustershell nodes\""
}

# Sets pending to the hosts that need work: upgrade.2, and this node last.
list_pending() {
	for name in $absent; do
		list_member "$name" 2>/dev/null && ask $count inspect && has $count begun || continue
		nodes="$nodes $count" absent=$(without "$name" "$absent" | xargs)
	done
	check_versions "$nodes $witness"
	begun='' parked='' pending=''
	for h in $(without "$me" "$nodes") $me; do
		on "$h" inspect
		{ say "begun=@VERSION@" && grep -E '^(parked|had|known|unit|rests|guest)=' "$tmp/answer.$h"; } >"$tmp/record.$h"
		if has "$h" begun; then
			begun="$h $begun"
		elif has "$h" stopped; then
			die "clusterd has stopped on $(fact "$h" node)"
		elif has "$h" outdated && has "$h" parked; then
			parked="$parked $h"
		elif has "$h" outdated; then
			pending="$pending $h"
		fi
	done
	pending=$begun$parked$pending
	each "$witness" inspect_witness
	[ -z "$witness" ] || has "$witness" outdated || witness=''
}

# The daemon's count of the votes leaves out all nodes in standby.  A node that
# is in standby already only needs the other members to have quorum.
survey_node() {
	name=$(fact "$1" node)
	survey "$1" "$name"
	votes=$(($(state quorum.votes) - $(state "node.$name.votes")))
	[ -n "$(state "node.$name.standby")" ] &&
	    [ -z "$(state quorum.device_why)" ] &&
	    [ $votes -ge "$(state quorum.needed)" ] ||
	    obstacles=$({ say "$obstacles" && found "$1" quorum |
	    sed 's/$/; first start or resume the other nodes/'; } | grep .)
}

# Nodes in standby come first, and their turn may remove the others' obstacles.
check_obstacles() {
	: >"$tmp/obstacles"
	for h in $pending; do
		survey_node "$h"
		[ -z "$obstacles" ] || say "$obstacles" >>"$tmp/obstacles"
	done
	[ ! -s "$tmp/obstacles" ] || [ -n "$begun$parked" ] ||
	    die "$(sed 's/^/refused: /' "$tmp/obstacles")
Remove these obstacles, and run the command again.  For programs that you move
by hand, see \"Upgrade node by node\" in clusterd-admin(7)."
}

plan_work() {
	name=$(fact "$1" node)
	found "$1" moving | plan_list "These services move from $name"
	found "$1" guest | plan_list "These of them migrate, and return"
	found "$1" bound | plan_list \
	    "Warning: only $name may run these services, so they stop and return"
	found "$1" unit | plan_list "These units on $name stop and return"
	list_jobs "$name" | plan_list "These jobs on $name end, or move"
}

plan_upgrade() {
	say "The plan, for the cluster $(setting cluster) and the installed version @VERSION@:"
	for h in $pending; do
		text="Put $(fact "$h" node) in standby, restart its clusterd, resume it, and wait for its volumes."
		! has "$h" parked || text="Restart clusterd on $(fact "$h" node), which stays in standby."
		! has "$h" outdated || text="$text  It runs $value."
		! has "$h" begun || text="$text  An earlier run has begun that."
		item "$text"
		plan_work "$h"
	done
	while IFS= read -r text; do
		item "Warning: the command stops if this obstacle remains: $text."
	done <"$tmp/obstacles"
	[ -z "$witness" ] || item "Restart the witness."
	[ -z "$pending" ] || item "Jobs without --movable end with their daemon."
	for h in $pending; do
		look_up "$tmp/record.$h" known
	done | sort -u | while IFS= read -r error; do
		item "Warning: go on despite this error of health: $error."
	done
}

# move_lock HOST: takes the cluster lock elsewhere, since it ends with the daemon.
move_lock() {
	[ "$locker" = "$1" ] || return 0
	read_state || exit 1
	for other in $(without "$1" "$nodes"); do
		is_member "$(fact "$other" node)" && lock_nodes "$other" && return
	done
	die "$name is the only member, so its restart would stop the cluster: see \"clustershell health\""
}

record_work() { grep -E '^(unit|rests|guest)=' "$tmp/survey.$1" >>"$tmp/record.$1" || :; }
put_record() { on "$1" put $UPGRADING 644 "$(encode "$tmp/record.$1")" replace; }
# After its return, a clean end of a unit is not this command's work.
let_units_rest() { sed -i '/^unit=/{p; s/^unit/rests/;}' "$tmp/record.$1"; }
has_guests() { grep -q ^guest= "$tmp/record.$1"; }

enter_standby() {
	[ "$(state "node.$name.standby")" != member ] || return 0
	progress "Putting $name in standby"
	vacate "$1" "$name"
	case $? in
	0) [ "$surveys" = 0 ] || { record_work "$1" && put_record "$1"; }; return ;;
	75 | 107) ;;
	*) exit 1 ;;
	esac
	# A refusal has changed nothing, unless guests have migrated before it.
	has "$1" begun || has_guests "$1" ||
	    { on "$1" forget && unfinished=$continues; }
	exit 1
}

# settle_nodes HOST: a new version can also harm the other nodes.
settle_nodes() {
	for h in $1 $(without "$1" "$nodes"); do
		[ "$h" != "$1" ] && has "$h" begun || on "$h" settle "$(encode "$tmp/record.$h")"
	done
}

# check_turn HOST: the node may have changed since the plan.
check_turn() {
	survey_node "$1"
	[ -z "$obstacles" ] || die "refused: $obstacles"
	has "$1" begun || [ "$(fact "$1" parked | wc -l)" = \
	    "$(state "node.$name.standby" | grep -cvx -e '' -e leaving)" ] ||
	    die "an operator has changed the standby of $name since the plan"
	[ -n "$(state "node.$name.standby")" ] || sed -i '/^unit=/d' "$tmp/record.$1"
	record_work "$1"
}

# A node that works with its old daemon again needs no record.
end_upgrade() {
	if give_back && [ -z "$restarted" ] && ! has_guests "$vacated" &&
	    ask "$vacated" forget; then
		unfinished=$continues
	fi >&2
	unlock_nodes
}

# return_guests HOST
return_guests() {
	for guest in $(look_up "$tmp/record.$1" guest | sort -u); do
		! is_set "services.$guest.guest" ||
		    clustershell cluster drain --return "$guest" "$name" || exit 1
	done
}

upgrade_node() {
	name=$(fact "$1" node)
	need_lock
	! has "$1" outdated || check_turn "$1"
	restarted=''
	move_lock "$1"
	unfinished="$name may be in standby.  $continues
To leave $name as it is instead, remove $UPGRADING there."
	put_record "$1"
	! has "$1" outdated || enter_standby "$1"
	progress "Restarting clusterd on $name"
	restarted=yes
	on "$1" restart
	if ! has "$1" parked; then
		progress "Resuming $name, and waiting for its volumes"
		clustershell node "$name" resume >/dev/null || exit 1
	fi
	vacated=''
	settle_nodes "$1"
	let_units_rest "$1"
	return_guests "$1"
	on "$1" forget
	note "$1" begun ''
	unfinished=$continues
}

upgrade_witness() {
	need_lock
	read_state || exit 1
	for name in $(list_names nodes); do
		is_member "$name" || [ "$(state quorum.device_voting)" != true ] ||
		    die "the witness is not restarted, because quorum may depend on its vote: first start $name"
	done
	progress "Restarting the witness"
	on "$witness" restart -w
	each "$nodes" witnessed
}

upgrade_main() {
	[ $# = 0 ] || misuse "this command takes no host"
	continues="The upgrade is unfinished.  Remove the cause, and run the command again: it continues."
	unfinished=$continues
	begin_change
	[ "$(setting serve)" != corosync ] ||
	    die "this command does not move pacemaker's resources, and the cluster has serve: corosync: restart the nodes by hand, as clusterd-pacemaker(7) says"
	list_members
	list_pending
	[ -z "$pending" ] || [ "$(setting survives)" != 0 ] ||
	    die "the cluster would lose quorum during a restart: follow \"Stop and start the whole cluster\" in clusterd-admin(7), or first add a witness"
	if [ -n "$pending$witness" ]; then
		check_obstacles
		plan_upgrade
		at_exit=end_upgrade
		consent "$(setting cluster)" "$pending $witness"
		for next in $pending; do
			upgrade_node "$next"
		done
		[ -z "$witness" ] || upgrade_witness
	fi
	say "All members run clusterd @VERSION@."
	[ -z "$absent" ] || say "These nodes are absent, and get their installed version when they start: $absent."
	[ -z "$lost_witness" ] || say "The witness $lost_witness does not answer: run the command again when it does."
}
