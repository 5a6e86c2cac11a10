# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Keeps the record XML.disks, so that no node boots from a disk that the guest has
# left.  clusterd-guest(8) has the format.  The holder's folder has the current
# record in "disks".  "changed" exists until the volume has its writable disks, and
# "unwritten" tells the runner why the volume lacks the record.
#
# guest_disks.1  No node boots an XML that lacks a disk which the guest has got since
#     its boot, or names one that it has left.  Other edits block nothing.
# guest_disks.2  Only a boot starts a new record.  A record that cannot be read
#     bars the boot.
# guest_disks.3  The record is replaced in place.  That needs no free space, and no
#     lock of a directory for which other programs would wait.
# guest_disks.4  Only a change of the writable disks delays a stop or a migration.
# guest_disks.5  No node boots a <backingStore> that omits the base of an image, or that
#     gives a base to a new disk whose image has none.

LEFT_MAX=32 # each backup by a snapshot leaves one overlay

print_recorded() {
	printf '%s\n' "$record" | sed -n "s/^$1=//p"
}

print_first_record() {
	print_fact disk | sed 's/^/boot=/'
	print_fact disk | sort -u | sed 's/^/live=/'
}

# print_sealed TEXT
print_sealed() {
	_sum=$(printf '%s\n' "$1" | cksum) && printf 'format=1\n%s\nsum=%s\n' "$1" "$_sum"
}

# read_record XML SECONDS: sets record, or fails and sets why.
read_record() {
	record='' why="it is damaged"
	if ! _text=$(timeout --foreground -s KILL "$2" sed '/^sum=/q' "$1.disks" 2>&1); then
		why=${_text##*: }
		why=${why:-the volume does not answer}
		[ "$why" = "No such file or directory" ] && [ -e "$1" ]
		return
	fi
	record=$(printf '%s\n' "$_text" | sed '1d; $d')
	[ "$_text" = "$(print_sealed "$record")" ]
}

refuse_chain() {
	refuse $OUTDATED "remove each <backingStore> from the guest's XML, because it differs from the base of $_disk; see clusterd-guest(8)"
}

# check_record XML: guest_disks.1, against the facts of that file.  A report cuts long
# texts, so no path follows "remove".
check_record() {
	_disk=$(print_fact skipping | head -n 1) # guest_disks.5
	[ -z "$_disk" ] || refuse_chain
	_disk=$(print_fact unread | head -n 1)
	[ -z "$_disk" ] || fail "the header of an image of $_disk cannot be read: check its storage"
	{ [ "$role" = holder ] && record=$(cat "$state/disks" 2>/dev/null); } ||
	    read_record "$1" 0 || fail "$1.disks cannot be read: $why; if the XML names the guest's current disks, remove that file"
	[ -n "$record" ] || return 0
	_disk=$(print_recorded live | grep -m 1 -vxF -e "$(print_recorded boot; print_fact disk)")
	[ -z "$_disk" ] ||
	    refuse $OUTDATED "the guest has written to $_disk: name that and its format, without <backingStore>, in $1; to give it up, stop the service and remove the .disks file beside the XML"
	_disk=$(print_recorded live | grep -vxF -e "$(print_recorded boot)" |
	    grep -m 1 -xF -e "$(print_fact extended)")
	[ -z "$_disk" ] || refuse_chain
	_disk=$(print_recorded left | grep -m 1 -xF -e "$(print_fact disk)")
	[ -z "$_disk" ] ||
	    refuse $OUTDATED "the guest has left $_disk: correct $1; to return to that disk, stop the service and remove the .disks file beside the XML"
}

# load_record XML: the target of a migration continues the record of the source.
# A source of 0.5.0 has none.
load_record() {
	! record=$(cat "$state/disks" 2>/dev/null) || return 0
	if ! read_record "$1" 5; then
		printf %s "$1.disks cannot be read: $why" >"$state/unwritten"
		return 1
	fi
	[ -n "$record" ] || record=$(
		[ ! -e "$state/arrived" ] || read_facts guest-live "$state/arrived"
		print_first_record
	)
}

# note_disks XML: sets the facts of the running guest, and updates the local record.
note_disks() {
	flock 8
	dump_guest "$state/live" || fail_libvirt
	read_facts guest-live "$state/live"
	load_record "$1" || return
	_live=$(print_fact disk | sort -u)
	if [ "$_live" != "$(print_recorded live)" ]; then
		: >"$state/changed"
		printf %s "$1.disks waits for the volume" >"$state/unwritten"
	fi
	record=$(
		print_recorded boot | sed 's/^/boot=/'
		printf '%s\n' "$_live" | sed -n 's/^./live=&/p'
		{ print_recorded left && print_recorded live; } | grep -vxF -e "$_live" |
		    tail -n $LEFT_MAX | sed 's/^/left=/'
		print_fact base | sed 's/^/base=/'
	)
	printf '%s\n' "$record" >"$state/disks.new" || return
	cmp -s "$state/disks.new" "$state/disks" || mv "$state/disks.new" "$state/disks"
} 8<"$state"

# write_record XML: guest_disks.3.  The XML of this boot must be as durable as the
# record.  Readers ignore the remains of a longer record until the truncation.
# With uutils, a sync without -d waits for every file system of the host, and timeout
# cannot send SIGKILL to a process group.
write_record() {
	flock 7 && record=$(cat "$state/disks") && print_sealed "$record" >"$state/sealed" || return
	# shellcheck disable=SC2016 # a script
	_why=$(timeout 5 sh -ec '
	    [ -e "$2/changed" ] || ! cmp -s "$2/sealed" "$1.disks" || exit 0
	    [ ! -e "$1" ] || sync -d "$1"
	    if [ -f "$1.disks" ]; then
		dd if="$2/sealed" of="$1.disks" bs=1M oflag=nofollow conv=notrunc,fsync status=none
		dd if=/dev/null of="$1.disks" bs=1 oflag=nofollow seek="$(wc -c <"$2/sealed")" status=none
	    else
		rm -f "$1.disks.new"
		dd if="$2/sealed" of="$1.disks.new" conv=excl,fsync status=none
		mv -T "$1.disks.new" "$1.disks"
	    fi
	    sync -d "${1%/*}/"' sh "$1" "$state" 2>&1) || {
		case $? in
		124 | 137) ;; # a timeout
		*) printf %s "$1.disks cannot be written: ${_why##*: }" >"$state/unwritten" ;;
		esac
		return 1
	}
	flock 8 && [ "$record" = "$(cat "$state/disks")" ] && rm -f "$state/changed" "$state/unwritten"
} 7>>"$state/sealed" 8<"$state"

# record_change XML: guest_disks.4
record_change() {
	note_disks "$1" && { [ ! -e "$state/changed" ] || write_record "$1"; }
}

# await_record XML MOUNT...: after the end of qemu, until systemd's timeout.  The target
# of a migration finds the change itself.
await_record() {
	[ ! -e "$state/uncopied" ] || has_move copied, || report_lost_copy "$1"
	[ ! -e "$state/changed" ] ||
	    printf 'the record lacks these disks of the guest:\n%s\n' "$(grep ^live= "$state/disks")"
	while [ -e "$state/changed" ] && ! has_move copied, && has_volumes "$@"; do
		write_record "$1" || sleep 1
	done
}
