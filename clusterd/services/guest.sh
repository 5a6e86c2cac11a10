#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# clusterd-guest(8): the calls of libvirt for a service with the key "guest".
# The runner decides; see runner_move.c.  The last line of output is the message.
#
# guest.1  Each qemu begins paused, and is resumed only inside the service's slice.
#     So a request that libvirt completes after a release runs no guest.
# guest.2  A start resumes an existing qemu only if the held file says "arrived",
#     and tries that once: another qemu that has the image may change the disk.
# guest.3  A migration begins at most once, and never after its abort.  Its process
#     holds the lock of the migration's folder, whose files record its progress.
# guest.4  After a migration has succeeded, the source is never resumed.

set -u
PATH=${PATH:-/usr/bin:/bin}:${0%/*}/../bin
LC_ALL=C
export PATH LC_ALL
umask 077

# These are enum guest_status.
ABORTED=10 COPYING=11 UNMOUNTED=12 NO_MEDIUM=13 FLAWED=14 OUTDATED=15 DOWN=16 IO_ERROR=17
NO_BASE=18 REFUSED=19
ASK_SECONDS=10
SERVICES=/run/clusterd/services QEMU_LOGS=/var/log/libvirt/qemu
USAGE='usage: clusterd-guest check NAME XML
       clusterd-guest adopt NAME FOLDER'
NEWLINE='
'

fail() {
	[ "${verb:-}" != start ] || printf %s "$1" >"$state/error"
	printf '%s\n' "$1" >&2
	exit "${2:-1}"
}

# --- libvirt -----------------------------------------------------------------

# ask_at URI SECONDS WORD...: runs virsh, and sets answer.  0 means no timeout.
# Returns 137 after a timeout, for which uutils and GNU's before 9.1 have 124.
ask_at() {
	_uri=$1 _seconds=$2
	shift 2
	answer=$(timeout --foreground -s KILL "$_seconds" virsh -q -c "$_uri" "$@" 2>&1) ||
	    return $(($? == 124 ? 137 : $?))
}

ask() {
	ask_at qemu:///system "$patience" "$@"
}

# Prints libvirt's words in the answer as one line.
quote_error() {
	printf '%s\n' "$answer" | tr -s '\r\n' '  ' |
	    sed '/error: /!s/.*/virsh has not answered/; s/.*error: //; s/ $//'
}

# Call it directly after a failure of ask.
fail_libvirt() {
	[ $? != 137 ] || fail "libvirt has not answered in $_seconds seconds"
	fail "libvirt does not answer: start its daemon ($(quote_error))"
}

# Sets owner to the user and group of qemu, from the answer to "capabilities".
find_owner() {
	owner=$(printf '%s\n' "$answer" |
	    sed -n '/<baselabel.*>+[0-9]*:+[0-9]*</{s/[^>]*>//; s/<.*//p; q}')
}

# Sets pid and uuid, also without libvirt's daemon.  virsh gets the UUID, because
# it takes a name such as 100 for the number of another guest.
find_qemu() {
	pid=''
	{ read -r pid <"/run/libvirt/qemu/$name.pid"; } 2>/dev/null
	uuid=$(sed -zn "/^guest=$name,/,\${/^-uuid\$/{n;p;q}}" \
	    "/proc/${pid:-none}/cmdline" 2>/dev/null | tr -d '\0')
	[ -n "$uuid" ]
}

print_slice() {
	printf 'clusterd-%s.slice\n' "$(printf %s "$name" | sed 's/-/\\x2d/g')"
}

is_in_slice() {
	grep -s ^0:: "/proc/$pid/cgroup" | grep -qF "/clusterd.slice/$(print_slice)/"
}

# Prints the control group of qemu.
print_scope() {
	sed -n 's,^0::\(.*\.scope\).*,/sys/fs/cgroup\1,p' "/proc/$pid/cgroup"
}

# qemu's own announcement to the switches came while the guest was paused.
announce_guest() {
	ask qemu-monitor-command "$uuid" --hmp announce_self || :
}

# --- the definition ----------------------------------------------------------

# has_move PATTERN: compares "PHASE,PEER,SERIAL," of the held file.
has_move() {
	grep -qs " move=$1" "$SERVICES/$name.held"
}

# with_entry FUNCTION: calls it with the XML and the mount points of the service.
with_entry() {
	[ -s "$SERVICES/$name.guest" ] ||
	    fail "$name is no guest of this node; see: clustershell service"
	while IFS= read -r _path; do
		set -- "$@" "$_path"
	done <"$SERVICES/$name.guest"
	"$@"
}

# has_volumes XML MOUNT...: a dead mount fails each request.
has_volumes() {
	shift
	for mount; do
		mountpoint -q -- "$mount" && stat -f -- "$mount" >/dev/null 2>&1 || return
	done
}

# read_facts MODE XML MOUNT...: sets facts; see facts_guest.c.
read_facts() {
	_mode=$1 _file=$2
	shift 2
	facts=$(clustershell cluster facts "--$_mode" "$name" "$_file" "${owner:-none}" "$@" 2>&1) ||
	    refuse $FLAWED "$(printf '%s\n' "$facts" | sed -n 's/.*clustershell: //p')"
}

# refuse STATUS MESSAGE: only the periodic test has these statuses.
refuse() {
	[ "$verb" = test ] || fail "$2"
	fail "$2" "$1"
}

# dump_guest FILE: writes the XML of the running guest.
dump_guest() {
	ask dumpxml "$uuid" && printf '%s\n' "$answer" >"$1.$$" && mv "$1.$$" "$1"
}

print_fact() {
	printf '%s\n' "$facts" | sed -n "/^\$/q; s/^$1=//p"
}

print_xml() {
	printf '%s\n' "${facts#*"$NEWLINE$NEWLINE"}"
}

# return_files XML MOUNT...: when either qemu of a migration ends, libvirt gives root
# each disk that has been added since the boot (facts_guest.3).
return_files() (
	shift
	read_facts guest "$state/live" "$@"
	print_fact file | xargs -r -d '\n' chown -h --from=0 -- "$(print_fact owner)"
)

# --- the unit ----------------------------------------------------------------

# create_guest XML MOUNT...
create_guest() {
	ask capabilities || fail_libvirt
	find_owner
	check_node "$@"
	! find_qemu || fail "a qemu of $name exists already, and its memory may be out of date"
	print_fact file | xargs -r -d '\n' chown -h -- "$(print_fact owner)" || exit 1
	print_xml >"$state/xml" && print_first_record >"$state/disks" || exit 1
	[ -z "$(print_fact tpm)" ] || load_tpm "$1" ||
	    fail "the TPM's state cannot be written to $TPMS; see: journalctl -u clusterd-guest@$name"
	ask create --paused "$state/xml" || fail "libvirt cannot start $name: $(quote_error)"
}

# Sets answer.  A restart of libvirt's daemon must not cost the only copy.
await_state() {
	while find_qemu; do
		! ask domstate "$uuid" || return 0
		sleep 0.2
	done
	fail "the qemu of $name has exited; see $QEMU_LOGS/$name.log"
}

# service_freeze.3.  After the daemon's death, its own unit first waits for the mounts.
follow_daemon() {
	_scope=$(print_scope)
	_daemon=$(cat /run/clusterd/clusterd.pid) || fail "clusterd does not run"
	{ tail --pid="$_daemon" -f /dev/null && echo 1 >"$_scope/cgroup.kill"; } >/dev/null 2>&1 &
}

# start_tpm XML MOUNT...: before the guest runs.
start_tpm() {
	if [ -n "$arrived" ]; then
		grep -q "<backend type='emulator'" "$state/arrived" || return 0
	else
		[ -n "$(print_fact tpm)" ] || return 0
		end_first_boot "$1" ||
		    fail "the TPM's state cannot be written to $1.tpm: check the volume's free space"
	fi
	follow_tpm "$1"
}

# libvirt may examine a new qemu, run a hook, or wait for the volume in the start of
# another guest.  So only start_timeout limits the calls, until the guest runs.
start_guest() {
	patience=0 arrived=''
	! has_move arrived, || arrived=yes
	! grep -qs " failover=" "$SERVICES/$name.held" || failover=yes
	rm -rf "$state" && mkdir -p "$state" || exit 1
	[ -n "$arrived" ] || with_entry create_guest # guest.2
	await_state
	if [ -n "$arrived" ]; then
		until (dump_guest "$state/live"); do
			sleep 0.2
			await_state
		done
		cp "$state/live" "$state/arrived"
		with_entry return_files
	fi
	if ! is_in_slice; then # guest.1
		ask destroy "$uuid"
		fail "libvirt has started $name outside its slice; see: systemctl status systemd-machined"
	fi
	with_entry start_tpm
	[ -e "$SERVICES/$name.permit" ] || fail "this node no longer has the service $name"
	[ -z "$failover" ] || follow_daemon
	if [ "$answer" != running ] && ! ask resume "$uuid"; then
		_why=$(quote_error)
		await_state
		[ "$answer" = running ] || fail "libvirt cannot resume $name: $_why"
	fi
	patience=$ASK_SECONDS
	[ -z "$arrived" ] || announce_guest
	echo "$pid" >"$state/pid"
}

# A guest that is booting misses the request, so the request is repeated.  systemd
# ends qemu when this function returns, or at the timeout.
stop_guest() {
	while find_qemu && [ "$pid" = "${MAINPID:-}" ] && ! has_move copied, &&
	    (with_entry has_volumes); do
		_migrates=''
		(with_entry record_change)
		mkdir -p "$state/$(sed -n 's/.* move=[a-z]*,[0-9]*,\([0-9]*\),.*/\1/p' \
		    "$SERVICES/$name.held")" # guest.3: it may not have begun yet
		for job in "$state"/*/; do
			[ ! -d "$job" ] || end_migration || _migrates=yes
			[ ! -e "$job/copied" ] || return 0 # guest.4
		done
		if [ -z "$_migrates" ] && ask domstate "$uuid"; then
			[ "$answer" != paused ] || ask resume "$uuid"
			ask shutdown "$uuid"
		fi
		timeout 2 tail -s 0.1 --pid="$pid" -f /dev/null
	done
	return 0
}

usage() {
	fail "$USAGE" 64
}

main() {
	case ${1:-} in
	--version) echo "clusterd-guest @VERSION@" && exit ;;
	--help) echo "$USAGE" && exit ;;
	esac
	[ $# -ge 2 ] || usage
	verb=$1 name=$2 state=/run/clusterd/guests/$2 owner='' role='' failover=''
	patience=$ASK_SECONDS
	shift 2
	[ "$verb" != test-failover ] || verb=test failover=yes
	case $name in '' | -* | *[!A-Za-z0-9_-]*)
		fail "$USAGE${NEWLINE}NAME has only letters, digits, - and _; virsh domrename renames a guest" 64 ;;
	esac
	case $verb,$# in
	send,3 | copy,3 | abort,1)
		case $1 in '' | *[!0-9]*) usage ;; esac
		job=$state/$1 tag=clusterd=$name.$1.migration
		[ -d "$job" ] || mkdir -p "$job" || exit 1
		;;
	esac
	case $verb,$# in
	ready,[1-9]*) check_node "$@" ;;
	check,1) check_file "$1" ;;
	adopt,1) adopt_guest "$1" ;;
	test,1 | test,2) usage ;;
	test,[1-9]*) test_node "$@" ;;
	watch,1) volumes=$1 && with_entry watch_guest ;;
	resume,0) with_entry resume_guest ;;
	flush,0) with_entry await_record ;;
	start,0) start_guest ;;
	stop,0) stop_guest ;;
	send,3) send_guest "$@" ;;
	copy,3) copy_guest "$@" ;;
	recover,1) resume_source "$1" ;;
	abort,1) abort_migration ;;
	*) usage ;;
	esac
}
