# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: checks that the operator is told.
#
# told.1  When the outside client has had no service for $error_seconds, a running
#         node has an error, and no member is healthy.  An operator's stop is excused.
# told.2  In an incident, the mail of an error follows within $mail_seconds more,
#         unless all running daemons are in the grace after their start.
# told.3  In an incident, a mail names each service that has started unasked.

error_seconds=30 mail_seconds=30

# list_running: prints the members whose machines are on.
list_running() {
	for machine in $members; do
		! is_on "$machine" || echo "$machine"
	done
}

# list_conditions NODE: prints "SEVERITY CODE SUBJECT" for those that count.
list_conditions() {
	on "$1" clustershell --json health 2>/dev/null </dev/null |
	    jq -r '.data[]? | select(.accepted | not) | "\(.severity) \(.code) \(.subject)"'
}

# is_newer FILE OTHER
is_newer() {
	# shellcheck disable=SC3013
	[ "$1" -nt "$2" ]
}

# within SECONDS COMMAND...: polls until the command succeeds.
within() {
	expiry=$(($(date +%s) + $1))
	shift
	until "$@"; do
		[ "$(date +%s)" -lt "$expiry" ] || return 1
		sleep 0.5
	done
}

has_polled() {
	on "$1" sh -c 'tr -d "\0" </run/clusterd/alerts | grep -qa .' 2>/dev/null
}

# The mails are limited by rate, and a condition that returns is not mailed again at
# once.  Real incidents are days apart, so the senders forget the earlier steps.  Their
# first poll must see the cluster before the fault.
forget_alerts() {
	for m in $members; do
		on "$m" sh -c 'rm /run/clusterd/alerts && pkill -KILL -of "^clusterd.*alerts"' ||
		    fail "$m has no process for alerts"
	done
	for m in $members; do
		within "$patience" has_polled "$m" || fail "the alerts of $m do not start"
	done
}

# is_mailed EXPRESSION: a mail of this incident has such a line, or none can be sent.
is_mailed() {
	! find "$dir/records/mail" -type f -newer "$work/incident" -exec grep -lE "$1" {} + |
	    grep -q . || return 0
	for machine in $members; do
		! is_on "$machine" ||
		    ! is_newer "$work/incident" "/proc/$p/root/run/clusterd/clusterd.pid" ||
		    [ ! -e "/proc/$p/root/run/clusterd/clusterd.pid" ] || return 1
	done
}

# The outage counts from now.
excuse_outage() {
	: >"$work/excused"
}

# fail_if_unserved TEXT: the service may just have returned.
fail_if_unserved() {
	within $((patience / 6)) is_newer "$dir/records/client.served" "$work/judged" ||
	    fail "the client has had no service for $unserved s, and $1"
}

# told.1 and told.2.  Sets $unserved to the seconds without service.
check_told() {
	! has "$stopped $held" db || excuse_outage
	: >"$work/judged"
	unserved=$(stat -c %Y "$dir/records/client.served" "$work/excused" | sort -n | tail -n 1)
	unserved=$(($(date +%s) - unserved))
	[ "$unserved" -ge "$error_seconds" ] || return 0
	found=
	for asked in $(list_running); do
		conditions=$(list_conditions "$asked") found="$found $conditions"
		[ -n "$conditions" ] || ! is_on "$asked" || fail_if_unserved "$asked is healthy"
	done
	case $found in
	'' | *error\ * | *DAEMON_DOWN*) ;;
	*) fail_if_unserved "no node has an error" ;;
	esac
	[ ! -e "$work/incident" ] || [ "$unserved" -lt $((error_seconds + mail_seconds)) ] ||
	    check_error_mailed
}

check_error_mailed() {
	is_mailed '  error [A-Z_]+' || fail_if_unserved "no error was mailed"
}

# Later starts of services count as unasked.
excuse_starts() {
	for name in $SERVICES; do cp "$dir/records/$name.starts" "$work/$name.asked"; done
}

# told.3
check_starts_mailed() {
	for name in $SERVICES; do
		cmp -s "$dir/records/$name.starts" "$work/$name.asked" ||
		    within "$mail_seconds" is_mailed "service $name " ||
		    fail "$name has started unasked on $(tail -n 1 "$dir/records/$name.starts")," \
			"and no mail says so"
	done
}
