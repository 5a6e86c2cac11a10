# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The parts that `cluster add`, `remove` and `upgrade` share.  They run on a
# member, the host $me.  $tmp/old is the configuration in force, and $tmp/file
# this node's file.  main.sh has the other invariants.
#
# members.1  A command reads the configuration, and changes it, only under the
#            cluster lock.  The lock ends with the command, however that ends.
# members.2  The text before a reload stays beside the file until the outcome is
#            known.  Its name has the checksum of the new text, so it never
#            replaces a text that somebody else has written.
# members.3  No step changes the view while the witness restarts.

locker='' absent='' lost_witness=''

read_state() { clustershell cluster facts --running >"$tmp/state"; }

# look_up FILE KEY: prints each value.
look_up() { print_values "$2" <"$1"; }
state() { look_up "$tmp/state" "$1"; }
is_member() { [ -n "$(state "node.$1.incarnation")" ]; }

# list_changes OLD NEW
list_changes() { clustershell cluster facts --changes "$1" "$2" | print_values change; }

# await COMMAND...: polls for two minutes.
await() {
	_end=$(($(date +%s) + 120))
	until "$@"; do
		[ "$(date +%s)" -lt $_end ] || return
		sleep 0.5
	done
}

has_state() { read_state && [ "$(state "$1")" = "$2" ]; }

# await_state KEY VALUE
await_state() { await has_state "$@"; }

# step_hold: holds the lock until nobody has its output open.  SIGPIPE may be
# ignored, as below a systemd unit.
step_hold() {
	exec 9>&-
	clustershell lock --wait 10 clusterd-setup -- sh -c 'echo held; while sleep 0.3; do echo || exit; done'
}

# lock_nodes HOST: members.1.  Only tail keeps the pipe open, since a daemon that
# a step starts would inherit our descriptor.
lock_nodes() {
	unlock_nodes
	rm -f "$tmp/lock" && mkfifo "$tmp/lock" || exit 1
	{
		stream "$1" hold >"$tmp/lock" 2>"$tmp/lock.said"
		rm -f "$tmp/lock"
	} </dev/null >/dev/null 2>&1 &
	{
		grep -q 'held$' || {
			cat "$tmp/lock.said" >&2
			die "the cluster lock clusterd-setup is not free: another change of nodes runs, or a lost node is not proven off; see \"clustershell jobs\", and try again later"
		}
		tail --pid=$$ -s 0.3 -f /dev/null >/dev/null 2>&1 &
	} <"$tmp/lock" 8<&0
	locker=$1 keeper=$!
}

unlock_nodes() {
	[ -n "$locker" ] || return 0
	locker='' _left=100
	kill "$keeper" 2>/dev/null
	while [ -p "$tmp/lock" ] && [ $((_left -= 1)) -gt 0 ]; do sleep 0.1; done
}

need_lock() {
	[ -p "$tmp/lock" ] || die "the cluster lock is lost, because clusterd has stopped or ssh has failed"
}

# restore_file: members.2.  Needs read_state.
restore_file() {
	_before=$conf.before-$(checksum "$conf")
	[ -e "$_before" ] || return 0
	[ "$(state drift)" = true ] || { rm "$_before"; return; }
	mv "$_before" "$conf" && sync -d "${conf%/*}" && read_state
}

# read_texts: needs read_state.  A file that differs only in comments counts as
# the text in force, so that its comments stay.
read_texts() {
	cp "$conf" "$tmp/file" && if [ "$(state drift)" = true ]; then
		tail -n +2 "$(state in_force)"
	else
		cat "$tmp/file"
	fi >"$tmp/old" && read_conf "$tmp/old" || die "the configuration cannot be read: see clusterd -n"
}

begin_change() {
	[ "$(id -u)" = 0 ] || die "this command reads the cluster's secrets: run it as root, or with sudo"
	clustershell wait quorum 5 >/dev/null || die "run this command on a node that has quorum"
	list_host "$hostname"
	me=$count
	note $me local yes
	at_exit=unlock_nodes
	progress "Taking the cluster lock"
	lock_nodes $me
	# This step waits for the reload of a killed run.
	on $me facts
	read_state && conf=$(readlink -f "$(state file)") && restore_file || exit 1
	read_texts
	own=$(state self)
	keyfile=$(setting secret | head -n 1)
	note $me node "$own"
	note $me links "$(setting "nodes.$own.links")"
}

# is_node HOST NAME: a name may lead to another machine, even of another cluster.
is_node() {
	if is_member "$2"; then
		[ "$(fact "$1" is.incarnation)" = "$(state "node.$2.incarnation")" ]
	else
		[ "$(fact "$1" is.node)" = "$2" ] &&
		    [ "$(fact "$1" is.key)" = "$(checksum "$keyfile")" ]
	fi
}

# reach_member NAME HOST
reach_member() {
	list_host "$2=$(setting "nodes.$1.links")"
	note $count node "$1"
	note $count name "$1"
	ask $count facts || return
	ask $count identify || { (check_versions $count); return 1; }
	is_node $count "$1" ||
	    (die "$2 is not the machine that runs $1: check where ssh leads")
}

# list_member NAME: reaches the node by its name, or else by its first address.
list_member() {
	reach_member "$1" "$1" 2>/dev/null ||
	    reach_member "$1" "$(address $count 1)"
}

print_witness() { grep -E '^(cluster|quorum\.device\.(witness|port)|transport\.key)=' "$1"; }

list_witness() {
	is_set quorum.device.witness || return 0
	list_host "$(setting quorum.device.witness)"
	if [ "$(state quorum.device_voting),$(state quorum.device_why)" = true, ]; then
		on $count facts
	elif ! ask $count facts; then
		lost_witness=$(setting quorum.device.witness)
		return
	fi
	witness=$count
	decode "$(fact $witness text)" >"$tmp/witness"
	clustershell cluster facts "$tmp/witness" >"$tmp/witness.conf" 2>/dev/null
	[ "$(print_witness "$tmp/witness.conf")" = "$(print_witness "$tmp/conf")" ] ||
	    die "$CONF on the witness $(setting quorum.device.witness) is not this cluster's: change the nodes by hand, as clusterd-admin(7) says"
}

# list_members [NAME]: lists the other members than NAME, and the witness.
list_members() {
	for _member in $(without "${1:-}" "$(list_names nodes)"); do
		if [ "$_member" = "$own" ]; then
			nodes="$nodes $me"
		elif is_member "$_member"; then
			list_member "$_member" || die "$(explain $count facts $?)"
			nodes="$nodes $count"
		else
			absent="${absent:+$absent }$_member"
		fi
	done
	list_witness
}

# check_edits [PATTERN]: without a question, only pending edits of these keys pass.
check_edits() {
	clustershell cluster facts "$tmp/file" >/dev/null || die "$conf has errors: correct them, or undo the edit"
	_edits=$(state change | grep -vE "^(${1:-:})([.:[]|\$)")
	[ -z "$yes" ] || [ -z "$_edits" ] || die "$conf has edits that are not in force:
$(say "$_edits" | sed 's/^/    /')
Reload them, undo them, or leave out --yes to see them in the plan."
	[ "$(state drift)" = false ] || clustershell reload --check >"$tmp/said" 2>&1 ||
	    die "$(cat "$tmp/said")
A reload would refuse the edits of $conf."
}

# plan_change NEW: leaves the facts of the configuration in force.
plan_change() {
	read_conf "$1" || exit 1
	survives=$(setting survives)
	item "Reload $conf on all nodes, with these changes:"
	list_changes "$tmp/old" "$1" | { grep . || say "(none)"; } | sed 's/^/      /'
	[ "$(state drift)" = false ] || item "These changes include the edits of that file that were not reloaded."
	[ -z "$witness" ] || item "Copy that file and the key to the witness, and restart the witness."
	[ -z "$lost_witness" ] ||
	    item "Warning: the witness $lost_witness does not answer.  When it is back, copy that file to it, and restart it."
	[ -z "$absent" ] || item "Skip the absent nodes, which get the file when they return: $absent."
	plan_warnings
	read_conf "$tmp/old" || exit 1
	survived=$(setting survives)
	item "Failures of nodes that the cluster survives${absent:+, when no node is absent}: $survived before, $survives after."
	[ "$survives" -ge "$survived" ] || item "Warning: this change lowers the tolerance for failures."
	[ "$(state quorum.set_by_operator)" != true ] ||
	    item "Warning: these numbers are the file's.  Commands have overridden votes or options: see \"quorum options\"."
}

# change_reload PATH CHECKSUM TEXT: members.2.  The file keeps its attributes.
change_reload() {
	conf=$1
	[ "$(checksum "$conf")" = "$2" ] || die "$conf has changed meanwhile"
	decode "$3" >"$tmp/new" && cp -a "$conf" "$conf.part" && cp -a "$conf" "$conf.before-$(checksum "$tmp/new")" &&
	    cat "$tmp/new" >"$conf.part" && sync -f "$conf.part" && mv "$conf.part" "$conf" ||
	    die "$conf cannot be written"
	for _ in $(seq 20); do
		clustershell reload >/dev/null 2>"$tmp/said"
		[ $? = 75 ] || break
		sleep 1
	done
	cat "$tmp/said" >&2
	# If the view has changed meanwhile, the next one with quorum decides.
	clustershell wait quorum >/dev/null && read_state ||
	    die "the outcome of the reload is unknown: the next run finds it out, and restores $conf if need be"
	_drift=$(state drift)
	restore_file || exit 1
	[ "$_drift" = false ] || die "the reload has failed, and $conf is as before"
}

# reload_text NEW
reload_text() {
	cmp -s "$1" "$tmp/old" && cmp -s "$1" "$tmp/file" && return
	need_lock
	ask "$me" reload "$conf" "$(checksum "$tmp/file")" "$(encode "$1")" && read_state || exit 1
	read_texts
	[ -z "$(list_changes "$tmp/old" "$1")" ] || die "another reload has replaced $conf meanwhile"
}

# change_stop: stops the node, also for the next boot.
change_stop() {
	if has_systemd; then
		systemctl -q disable --now clusterd || return
	fi
	is_running clusterd || return 0
	pid=$(cat /run/clusterd/clusterd.pid)
	kill "$pid" && timeout 300 tail --pid="$pid" -s 0.1 -f /dev/null ||
	    die "clusterd does not stop: see \"clustershell health\""
}

read_uptime() { cut -d . -f 1 /proc/uptime; }

# has_answered SINCE: the view keeps the device's votes while the device is down,
# so only a later answer proves that the next view gets them too.
has_answered() {
	_limit=$((($(read_uptime) - $1) * 1000000))
	has_state quorum.device_why '' && [ "$(state quorum.device_answered_us)" -lt $_limit ]
}

step_witnessed() {
	await has_answered $(($(read_uptime) + 1)) ||
	    die "the witness does not vote again: $(state quorum.device_why)"
}

# update_witness TEXT: members.3
update_witness() {
	[ -n "$witness" ] || return 0
	need_lock
	progress "Restarting the witness with the new file"
	_mode=$(stat -c %a "$conf") && _secret=$(encode "$keyfile") || exit 1
	on "$witness" put "$keyfile" 600 "$_secret" replace
	on "$witness" put $CONF "$_mode" "$(encode "$1")" replace
	ask "$witness" start -w
	case $? in
	0) ;;
	255) die "the witness: ssh has failed, so it may be stopped: see \"clustershell quorum\"" ;;
	*)
		on "$witness" put $CONF "$_mode" "$(fact "$witness" text)" replace
		on "$witness" start -w
		die "the witness has not started with the new file, and runs with its old one"
		;;
	esac
	[ "$(state quorum.device_voting)" != true ] || each "${nodes:-$me}" witnessed
}
