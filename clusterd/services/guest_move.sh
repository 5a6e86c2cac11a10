# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The source's part of a migration; see guest.3 and guest.4.
#
# guest_move.1  Without virsh's success, only libvirt's log proves a migration.  Since
#     our call it must show one beginning, and the end of qemu as "migrated".
#     libvirt writes that after the target's success, within the job that has
#     paused the guest.  That job admits no resume.
# guest_move.2  If the job has ended and the source's qemu lives, the migration has
#     failed, even if the guest cannot resume yet.  With libvirt 11 the paused copy
#     locks the image, and the target kills it only after that report.

SWITCH_SECONDS=10

# check_live XML MOUNT...: a disk may have been attached since the boot.
check_live() {
	ask domstate "$uuid" || fail "libvirt does not answer on the source: $(quote_error)"
	[ "$answer" = running ] ||
	    fail "the guest is $answer: follow the step of health, or boot it elsewhere with: service $name move $target --cold"
	check_monitor
	record_change "$1" || fail "$(cat "$state/unwritten"); see: health"
	cp "$state/live" "$job/xml"
	shift
	read_facts guest "$job/xml" "$@"
	_exposed=$(print_fact exposed | head -n 1)
	[ -z "$_exposed" ] || ! grep -q "model='dac' relabel='yes'" "$job/xml" ||
	    fail "another user can replace $_exposed, which libvirt would give to qemu: detach it, or let only root write there"
}

# Our abort would end that job.
check_job() {
	ask domjobinfo "$uuid" || fail "libvirt does not answer on the source: $(quote_error)"
	printf '%s\n' "$answer" | grep -q '^Job type: *None' ||
	    fail "a backup or another job of libvirt is running: repeat the command after it, or end it with: virsh domjobabort $name"
}

# check_link ERROR
check_link() {
	case $1 in
	*"No route to host"* | *"Network is unreachable"* | *"Connection timed out"*)
		fail "the copy needs the first link, which does not reach $address: repair that link, or open its firewall; a bond prevents this" ;;
	esac
}

# reach_target NODE HOST: sets uri.
reach_target() {
	_why=''
	for _host; do
		uri="qemu+ssh://$_host/system?no_tty=1&$tag"
		! ask_at "$uri" 15 hostname || return 0
		_why=${_why:-$(quote_error)}
	done
	check_link "$_why"
	fail "root cannot reach libvirt on $1 by ssh, with a key that has no passphrase: $_why"
}

# libvirt 9 replaces the cause with the end of its own connection to the target.  Its
# log may have the cause, or an error of another client.  Those entries have no identifier.
find_cause() {
	_closed='^End of file while reading data'
	! quote_error | grep -v "$_closed" || return 0
	: >"$job/vague"
	timeout 5 journalctl --sync >/dev/null 2>&1
	_logged=$(journalctl -q -o cat -p err _UID=0 _COMM=libvirtd _COMM=virtqemud \
	    --since "@$(stat -c %.6Y "$job/xml")" 2>/dev/null |
	    grep -m 1 -v -e "$_closed" -e 'successfully aborted')
	printf '%s\n' "a connection has ended${_logged:+, after: $_logged}; see its log on both nodes"
}

# copy_guest SERIAL NODE ADDRESS: the process of the transient unit.
copy_guest() {
	exec 8<"$job"
	flock 8 && [ ! -e "$job/log" ] && [ ! -e "$job/aborted" ] &&
	    has_move "sending,[0-9]*,$1," || exit 0 # guest.3
	exec >"$job/log" 2>&1
	target=$2
	case $3 in
	*:*) address=[$3] ;;
	*) address=$3 ;;
	esac
	echo "$address" >"$job/address"
	find_qemu || fail "the guest does not run"
	with_entry check_live
	reach_target "$2" "$address"
	check_job
	stat -c '%i %s' "$QEMU_LOGS/$name.log" >"$job/offset" 2>/dev/null
	[ ! -e "$job/aborted" ] || fail "the migration was aborted"
	# libvirt does not know that the volumes are shared, so it needs --unsafe.
	if ! virsh -q -c qemu:///system migrate --live --p2p --suspend --auto-converge \
	    --abort-on-error --unsafe --verbose --migrateuri "tcp://$address" \
	    "$uuid" "$uri" >"$job/virsh" 2>&1; then
		answer=$(cat "$job/virsh")
		_why=$(find_cause)
		check_link "$_why"
		fail "libvirt: $_why"
	fi
	! find_qemu || { ask domstate "$uuid" && [ "$answer" = paused ]; } || ! find_qemu ||
	    fail "the guest may have run on the source after the copy"
	: >"$job/copied"
}

# libvirt saves the guest's state in that file, so this look cannot hang.
check_switch() {
	grep -qs "^<domstatus state='paused' reason='migrat" "/run/libvirt/qemu/$name.xml" || return 0
	IFS=. read -r _now _ </proc/uptime
	[ -s "$job/paused" ] || echo "$_now" >"$job/paused"
	[ $((_now - $(cat "$job/paused"))) -lt $SWITCH_SECONDS ] ||
	    fail "the switch to the target has kept the guest paused for $SWITCH_SECONDS seconds; see: health"
}

# send_guest SERIAL NODE ADDRESS
send_guest() {
	[ ! -e "$job/aborted" ] || [ -e "$job/log" ] || fail "the migration was aborted"
	if [ ! -e "$job/log" ]; then
		# This fails if the call of an earlier runner has just started the unit.
		_why=$(systemd-run -q --collect --slice="$(print_slice)" \
		    --unit="clusterd-migration-$name-$1" -- "$0" copy "$name" "$@" 2>&1)
		_tries=0
		until [ -e "$job/log" ]; do
			[ $((_tries += 1)) -le 200 ] ||
			    fail "systemd has not started the migration: ${_why:-see its journal}"
			sleep 0.05
		done
	fi
	if ! flock -w 1 "$job" true; then
		check_switch
		_percent=$(sed -n 's/.*: \[ *\([0-9][0-9]*\)[.0-9]* %.*/\1/p' "$job/virsh" 2>/dev/null)
		echo "${_percent:-0}"
		exit $COPYING
	fi
	[ ! -e "$job/vague" ] || fail "$(tail -n 1 "$job/log")" $REFUSED
	[ -e "$job/copied" ] ||
	    fail "$(tail -n 1 "$job/log" | grep . || echo "the migration's process was killed")"
}

# guest_move.1
has_migrated() {
	read -r _inode _size <"$job/offset" &&
	    [ "$(stat -c %i "$QEMU_LOGS/$name.log")" = "$_inode" ] &&
	    [ "$(tail -c +$((_size + 1)) "$QEMU_LOGS/$name.log" | sed -En \
	    's/^[-0-9]+ [-+0-9:.]+: (initiating migration|starting up|shutting down)/\1/p')" = \
	    "initiating migration${NEWLINE}shutting down, reason=migrated" ]
} 2>/dev/null

is_paused_by_job() {
	case $answer in
	"paused (user)" | "paused (I/O error)") false ;;
	paused*) ;;
	*) false ;;
	esac
}

# If the abort arrives just as the switch begins, qemu 7.2 waits for ever for the order
# to continue.  qemu accepts ours only for a cancelled copy, which can only fail.
cancel_job() {
	ask domjobabort "$uuid"
	[ $? = 137 ] || ask qemu-monitor-command "$uuid" \
	    '{"execute": "migrate-continue", "arguments": {"state": "cancelling"}}'
}

# libvirt's job outlives virsh.  It may complete, or leave the guest paused.
recover_source() {
	[ -e "$job/virsh" ] && [ ! -e "$job/copied" ] || return 0
	if ! find_qemu; then
		has_migrated || return 0
		# libvirt removes that file after it has changed the owners.
		for _try in $(seq 20); do
			[ ! -e "/run/libvirt/qemu/$name.xml" ] || sleep 0.1
		done
		: >"$job/copied"
		return
	fi
	cancel_job
	ask domjobinfo "$uuid" && printf '%s\n' "$answer" | grep -q '^Job type: *None' &&
	    ask domstate --reason "$uuid" || return
	case $answer in "shut off"*) return 1 ;; esac
	! is_paused_by_job || ask resume "$uuid" ||
	    systemd-run -q --collect --slice="$(print_slice)" -- "$0" recover "$name" "$pid" || return
	announce_guest
}

# resume_source PID: guest_move.2.  The pause of a later migration is not ours.
resume_source() {
	while sleep 0.5 && find_qemu && [ "$pid" = "$1" ] && ! has_move copied,; do
		ask domstate --reason "$uuid" || continue
		is_paused_by_job || break
		! has_move sending, && ! has_move aborting, || continue
		with_entry return_files
		! ask resume "$uuid" || { announce_guest && break; }
	done
}

# One attempt to end the migration in $job, which may have succeeded.
end_migration() {
	[ ! -e "$job/ended" ] || return 0
	: >"$job/aborted"
	if ! flock -n "$job" true; then
		[ ! -e "$job/virsh" ] || ! find_qemu || cancel_job
	fi
	{
		flock -w 1 8 && { [ -e "$job/ended" ] || recover_source; } && : >"$job/ended"
	} 8<"$job"
}

# libvirt waits for a target that hangs, perhaps with the guest paused.  The tag in
# the URI marks the ssh of this migration.
cut_connection() {
	kill $(grep -lsz "virt-ssh-[h]elper .*$tag" /proc/[0-9]*/cmdline |
	    cut -d / -f 3) 2>/dev/null
}

# Prints both ends of each connection of qemu to the target's ports for migrations.
list_streams() {
	find_qemu && read -r _address <"$job/address" &&
	    ss -Htnp "dst $_address and dport >= :49152 and dport <= :49215" |
	    awk -v process=",pid=$pid," 'index($0, process) { print $4, $5 }'
} 2>/dev/null

# qemu waits in a send on a dead link, and its monitor with it.  ss may be missing, and
# skips a socket in silence if the kernel cannot close it.
cut_streams() {
	list_streams | while read -r _source _target; do
		ss -K "src $_source and dst $_target" >/dev/null 2>&1
	done
}

abort_migration() {
	_began=$(date +%s)
	until end_migration; do
		_seconds=$(($(date +%s) - _began))
		[ $_seconds -lt 3 ] || { cut_connection; cut_streams; }
		if [ $_seconds -ge 6 ]; then
			[ -z "$(list_streams)" ] ||
			    fail "qemu waits for the target, and this kernel cannot close that connection: repair the first link"
			fail "libvirt has not ended the migration; see: virsh domjobinfo $name"
		fi
		sleep 0.2
	done
	[ -e "$job/copied" ] || exit $ABORTED
}
