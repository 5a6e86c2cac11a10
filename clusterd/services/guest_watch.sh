# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The holder's look at its running guest; see runner_watch.c.

RESUME_BYTES=4194304 # of free space

# A request to a qemu that hangs keeps a thread of libvirt, so none follows another.
check_monitor() {
	ask domcontrol "$uuid" || fail_libvirt
	case $answer in
	"occupied ("?.*) return 0 ;;
	occupied* | error*monitor*) ;;
	*)
		ask domblkerror "$uuid"
		[ $? = 137 ] && ask domcontrol "$uuid" || return 0
		case $answer in "occupied ("[0-4].* | ok* | background*) return 0 ;; esac
		;;
	esac
	fail "the guest's qemu (process $pid) does not answer; if its volumes work, type: service $name move NODE --cold" $DOWN
}

check_ports() {
	while read -r _port _bridge; do
		[ -n "$_port" ] && [ -e "/sys/class/net/$_port" ] || continue
		[ -e "/sys/class/net/$_port/master" ] ||
		    fail "the guest's port has left its bridge: type there  ip link set $_port master $_bridge" $DOWN
	done <<-EOF
	$(print_fact port)
	EOF
}

# watch_guest XML MOUNT...: volumes is "free", "blocked", or "shared" in a migration.
watch_guest() {
	[ -e "$state/pid" ] && find_qemu && is_in_slice || return 0
	! grep -qs 1 "$(print_scope)/cgroup.freeze" || # service_freeze.2
	    fail "the guest is paused until its node is known not to be fenced; see: why fence" $DOWN
	[ "$volumes" != free ] || compare_tpm "$1"
	if record_change "$1" && [ "$volumes" = free ] && write_record "$1"; then
		[ "$(print_recorded boot | sort -u)" = "$(print_recorded live)" ] || return_files "$@"
	fi
	[ "$volumes" != shared ] || return 0
	ask domstate --reason "$uuid" || fail_libvirt
	case $answer in
	running* | "in shutdown"* | "shut off"* | "paused (shutting down)") ;;
	"paused (I/O error)")
		fail "the guest is paused by an I/O error, and resumes when its volumes work and have space; if a backup's scratch file has filled a disk, type there  virsh domjobabort $name" $IO_ERROR ;;
	paused*) fail "the guest is $answer: to continue it, type there  virsh resume $uuid" $DOWN ;;
	pmsuspended*) fail "the guest has suspended itself: type there  virsh dompmwakeup $uuid" $DOWN ;;
	*) fail "the guest is $answer: stop and start its service" $DOWN ;;
	esac
	check_monitor
	check_ports
}

# resume_guest XML MOUNT...: runner_watch.2.  The files of an earlier mount fail each
# request.  qemu repeats the failed request, and pauses again if the error lasts.
resume_guest() {
	find_qemu && is_in_slice && has_volumes "$@" &&
	    stat -fL "/proc/$pid/fd/"* >/dev/null || exit 1
	shift
	for mount; do
		[ $(($(stat -f -c '%a * %S' -- "$mount"))) -ge $RESUME_BYTES ] ||
		    ! grep -qF "live=$mount/" "$state/disks" || exit 1
	done
	ask domstate --reason "$uuid" && [ "$answer" = "paused (I/O error)" ] &&
	    [ -e "$SERVICES/$name.permit" ] && ask resume "$uuid"
}
