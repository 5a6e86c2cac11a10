# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The units, jobs and services of a node that `cluster upgrade` or `remove` puts
# in standby.  The daemons may be of an earlier release.
#
# work.1  A node is surveyed before the plan, and again before its standby.  The
#         standby ends only services, movable jobs, and units that systemd stops
#         before the unmount.  A wait for a thaw or a migration voids the survey.
# work.2  A command that fails ends the standby that it has begun, if a service
#         of that node runs nowhere.
# work.3  Only a unit that is up may stop, and it must be up again afterwards.
#         UNITS in clusterd-services(7) has that rule.

# The host that this run has put in standby, and the services that ran there.
vacated='' displaced='' down=''
WATCH=5 # seconds
SURVEY_AGAIN=108 # a status of `cluster drain`

# read_unit UNIT
read_unit() {
	systemctl show -p RequiredBy,RequisiteOf,BoundBy,ConsistsOf \
	    -p ActiveState,ControlGroup,KillMode,MainPID,FragmentPath \
	    -p InvocationID,NRestarts,TriggeredBy,Job,Slice,SubState,Type,Restart,TimeoutStartUSec \
	    -- "$1" >"$tmp/unit" || die "systemd does not answer about $1"
}

property() { look_up "$tmp/unit" "$1"; }

unquote() { sed 's/"//g; s/\\\\/\\/g'; }
is_active() { grep -Eqx 'ActiveState=(active|reloading)' "$tmp/unit"; }
is_idle() { grep -Eqx 'SubState=(dead|failed|exited)' "$tmp/unit"; }
has_trigger() { property TriggeredBy | grep -Eq "\\.($1)(\"| |\$)"; }

# A timer or path unit may also start a permanent server.
is_batch() {
	has_trigger 'timer|path' &&
	    ! grep -Eqx 'Restart=always|Type=(notify.*|forking|dbus)' "$tmp/unit"
}

# judge_unit UNIT: work.3, for a service that is not idle.
judge_unit() {
	if is_batch || ! is_active; then
		say "busy=$1"
	elif [ "$(property NRestarts)" != 0 ]; then
		say "restarted=$1 $(property InvocationID)"
	fi
	! has_trigger socket || say "rests=$1"
}

# follow_unit UNIT: prints the running units that restart with it, and adds
# their processes to $tmp/ending.  A scope cannot start again.
follow_unit() {
	! grep -qxF -- "$1" "$tmp/seen" || return 0
	say "$1" >>"$tmp/seen"
	read_unit "$1"
	is_idle || case $1,$(property Slice) in
	clusterd-* | *,clusterd-*) ;;
	*.service,*) judge_unit "$1" ;;
	esac
	case $1,$(property ControlGroup) in
	*/clusterd.slice/* | clusterd-*) ;;
	*.service,/*)
		say "unit=$1"
		case $(property KillMode) in
		control-group | mixed)
			_group=$(property ControlGroup)
			say "$top${_group#"$top"}"
			;;
		process) property MainPID ;;
		esac >>"$tmp/ending"
		;;
	esac
	for _unit in $(sed -En '/^Trig/d; s/^[A-Za-z]*(By|Of)=//p' "$tmp/unit" |
	    unquote); do
		follow_unit "$_unit"
	done
}

# systemd may be in another namespace of control groups than this step.
list_units() {
	: >"$tmp/seen"
	: >"$tmp/ending"
	top=$(sed -n 's,^0::\(.*\)/init\.scope$,\1,p' /proc/1/cgroup)
	clustershell cluster facts --work folders >"$tmp/folders" || exit 1
	while IFS= read -r dir; do
		unit=$(systemd-escape -p --suffix=mount "$dir") || continue
		read_unit "$unit"
		case $(property FragmentPath) in
		*/generator.late/*) follow_unit "$unit" ;;
		esac
	done <"$tmp/folders"
	for unit in $(systemctl list-units --plain --no-legend \
	    'clusterd-service-*.target' | cut -d ' ' -f 1); do
		follow_batches "$unit"
	done
}

# follow_batches TARGET: the runner moves the units of a service in any state,
# but no node would finish the work of a timer or path unit.
follow_batches() {
	read_unit "$1"
	for _unit in $(property ConsistsOf | unquote); do
		read_unit "$_unit"
		is_idle || ! is_batch || say "busy=$_unit"
	done
}

# survey_units NODE: a unit in doubt gets a second look.
survey_units() {
	list_units >"$tmp/look.1"
	grep -Eq '^(busy|restarted)=' "$tmp/look.1" || { cat "$tmp/look.1"; return; }
	sleep $WATCH
	list_units >"$tmp/look.2"
	cat "$tmp/look.2"
	for unit in $({ grep ^busy= "$tmp/look.2"
	    grep ^restarted= "$tmp/look.2" | grep -vxFf "$tmp/look.1"
	    } | sed 's/^[a-z]*=//; s/ .*//'); do
		say "refusal=the unit $unit on $1 is starting, stopping or running a" \
		    "batch; wait for that, or type there: systemctl stop '$unit'"
	done
}

# step_survey NODE
step_survey() {
	find /etc/systemd/system -path '*.wants/*' -printf '%f\n' 2>/dev/null |
	    sed -n 's/^clusterd-job@\(.*\)\.service$/job=\1/p
	    s/^gfs-scrub@.*\.timer$/scrub=&/p'
	is_running clusterd || return 0
	touch "$tmp/ending"
	! has_systemd || survey_units "$1"
	timeout 120 clustershell cluster facts --work users "$1" "$tmp/ending" \
	    >"$tmp/users" || die "the users of the volumes cannot be listed"
	cat "$tmp/users"
	grep -oE '\([0-9]+\)' "$tmp/users" | tr -d '()' | while read -r pid; do
		sed -En 's,^0::.*/([^/]*\.(service|scope)).*,owner=\1,p' \
		    "/proc/$pid/cgroup" 2>/dev/null
	done | sort -u
}

# found HOST KEY: prints the values of the host's last survey.
found() { look_up "$tmp/survey.$1" "$2"; }
join_lines() { sed '$!s/$/,/' | paste -sd ' '; }
read_jobs() { clustershell cluster facts --work jobs >"$tmp/jobs" || exit 1; }
list_jobs() { look_up "$tmp/jobs" "job.$1" | grep -vx clusterd-setup; }
service_state() { state "service.$1.state"; }

# may_run SERVICE NODE
may_run() {
	is_listed "$2" "$(setting "services.$1.nodes")" || return
	for _fs in $(setting "services.$1.volumes" | tr , ' '); do
		is_listed "$2" "$(setting "filesystems.$_fs.nodes")" || return
	done
}

# is_bound SERVICE NODE: no other node may run it.
is_bound() {
	for _other in $(without "$2" "$(list_names nodes)"); do
		! may_run "$1" "$_other" || return
	done
}

# sort_guest SERVICE: the plan promises no migration of a paused guest.
sort_guest() {
	say "guest=$1"
	_why=$(state "service.$1.obstacle")
	[ -z "$_why" ] || say "refusal=the guest $1 may not migrate: $_why;" \
	    "repair it, or type \"clustershell service $1 stop\""
}

# sort_services NODE
sort_services() {
	for _s in $(list_names services); do
		[ "$(state "service.$_s.node")" = "$1" ] || continue
		case $(service_state "$_s") in
		halted) continue ;;
		held) _why="an operator holds service $_s" ;;
		stuck | unknown) _why="service $_s cannot move" ;;
		*)
			[ "$(state "service.$_s.wanted")" = true ] || continue
			is_bound "$_s" "$1" && say "bound=$_s" && continue
			say "moving=$_s"
			[ "$(state "service.$_s.migrates")" != true ] || sort_guest "$_s"
			[ -z "$(state "service.$_s.spares")" ] ||
			    [ -n "$(state "service.$_s.waits_for")" ] || continue
			_why="no other node can take over service $_s"
			;;
		esac
		say "refusal=$_why; see \"clustershell why service $_s\""
	done
}

# survey HOST NODE: work.1.  Sets obstacles.
survey() {
	on "$1" survey "$2"
	read_state && read_jobs || exit 1
	{ cat "$tmp/answer.$1" && sort_services "$2"; } >"$tmp/survey.$1"
	_users=$(found "$1" programs) _units=$(found "$1" owner | join_lines)
	# The daemon finds out whether a device belongs to a job, by ending the job.
	[ -n "$(list_jobs "$2")" ] && [ -z "$(found "$1" unit)" ] ||
	    _users=$_users$(found "$1" devices)
	obstacles=$(found "$1" refusal
	    [ -z "$_users" ] || say "programs on $2 use its volumes:" \
	    "$_users${_units:+, in $_units}; stop or move them")
}

# plan_list TEXT: prints a point with the lines of the input, if there are any.
plan_list() {
	_list=$(sort -u | join_lines)
	[ -z "$_list" ] || item "$1: $_list."
}

# list_down SERVICES: prints those that should run, and do not.
list_down() {
	for _s in $1; do
		case $(service_state "$_s") in
		running | migrating | stopped | halted | held) ;;
		*) say "$_s" ;;
		esac
	done
}

are_settled() {
	read_state || return 0
	for _s in $1; do
		case $(service_state "$_s") in
		starting | stopping | waiting) return 1 ;;
		esac
	done
}

# stay_up SERVICES [SECONDS]: sets down to the first that does not.  A unit of
# Type=simple counts as running for a moment in each attempt that fails.
stay_up() {
	down=''
	for _second in ${1:+$(seq 0 "${2:-0}")}; do
		[ "$_second" = 0 ] || sleep 1
		(await are_settled "$1")
		down=$(list_down "$1" | head -n 1)
		[ -z "$down" ] || return
	done
}

# need_services SERVICES [SECONDS]
need_services() {
	stay_up "$@" || die "service $down runs on no other node:" \
	    "$(state "service.$down.error" | grep . || service_state "$down")"
}

drain_node() {
	force=''
	[ -z "$(found "$1" unit)" ] || force=--force
	set -- "$2" --surveyed ${3:+"$3"} $force
	clustershell cluster drain "$@"
}

# vacate HOST NODE [--ignore-quorum]: needs a survey without obstacles.
vacate() {
	moving=$(found "$1" moving)
	displaced="$moving $(found "$1" bound)"
	[ -n "$(state "node.$2.standby")" ] || vacated=$1
	note "$1" node "$2"
	surveys=0
	until drain_node "$@"; do
		_drained=$?
		[ $_drained = $SURVEY_AGAIN ] || return $_drained
		survey "$1" "$2"
		moving="$moving $(found "$1" moving)"
		displaced="$displaced $moving $(found "$1" bound)"
		[ $((surveys += 1)) -lt 5 ] ||
		    obstacles="freezes or guests keep $2 busy; see \"clustershell health\""
		[ -z "$obstacles" ] || { say "refused: $obstacles" >&2; return 107; }
	done
	need_services "$moving" $WATCH
}

owes_service() {
	[ -n "$vacated" ] && { [ -n "$down" ] || ! stay_up "$displaced"; }
}

# give_back: work.2.  Succeeds if it has resumed the node.
give_back() {
	owes_service || return
	name=$(fact "$vacated" node)
	progress "Resuming $name, because a service runs nowhere"
	clustershell node "$name" resume >/dev/null || return
	if is_member "$name" && await stay_up "$displaced" $WATCH; then
		say "The services of $name run again."
	else
		say "A service is still down: see \"clustershell service\"."
	fi
}
