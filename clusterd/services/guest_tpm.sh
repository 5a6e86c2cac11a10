# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Copies the state of an emulated TPM between the node and XML.tpm.  swtpm keeps that
# state on the node, since one failed write ends a TPM until the next boot.  A migration
# carries it.  clusterd-guest(8) has the format.  In the holder's folder, "tpm" marks a
# guest with a TPM, and "uncopied" tells the runner that the volume lacks its state.
#
# guest_tpm.1  Each boot takes the volume's state.  Only the mark XML.new-tpm, without
#     XML.tpm, permits new keys.  The guest first runs after their copy.
# guest_tpm.2  Only processes of the guest's unit write XML.tpm, and only through the
#     mount on which the guest has started.  So a copy ends with the node's hold, as
#     the writes of qemu do: by the release, or by the fence that ends that mount.
# guest_tpm.3  A copy overwrites two slots in turn, and the other slot is valid and
#     durable meanwhile.  A read error is never taken for an invalid slot.
# guest_tpm.4  The lock of a UUID covers its local folder, from before a boot until
#     the last copy.  A boot deletes only a local state that equals the volume's.
# guest_tpm.5  swtpm's user owns the last folder of the local path, so root follows
#     no link there.  The state is in no argument of a program.
# guest_tpm.6  swtpm ignores a failure to store a state that has arrived.  So the target
#     copies no file that is older than its qemu.  Nor does a node copy a file while
#     another guest has that UUID there.

TPMS=/var/lib/libvirt/swtpm TPM_FILE=tpm2/tpm2-00.permall
SLOT_BYTES=524288 # swtpm's largest state has about 180 KB

# read_local_tpm: sets tpm, in base64.  swtpm replaces the file by a rename, so each
# read is whole.  A failure of dd ends the text with a character that base64 lacks.
read_local_tpm() {
	tpm=$({ { dd if="$TPMS/$uuid/$TPM_FILE" iflag=nofollow,nonblock bs=$SLOT_BYTES count=1 \
	    status=none 2>/dev/null || echo ! >&3; } | base64; } 3>&1) || return
	case $tpm in '' | *!*) return 1 ;; esac
	[ ${#tpm} -lt $((SLOT_BYTES - 100)) ]
}

# read_slot FILE NUMBER: sets slot, which is empty if that slot is invalid.
read_slot() {
	_text=$(dd if="$1" iflag=fullblock bs=$SLOT_BYTES skip="$2" count=1 status=none) &&
	    _text=$(printf '%s\n' "$_text" | sed '/^sum=/q') &&
	    slot=$(printf '%s\n' "$_text" | sed '1d; $d') &&
	    _sealed=$(print_sealed "$slot") || return
	[ "$_text" = "$_sealed" ] || slot=''
}

# read_stored_tpm FILE: sets stored, which is empty if the file is damaged.
read_stored_tpm() {
	read_slot "$1" 0 && { [ -n "$slot" ] || read_slot "$1" 1; } && stored=$slot
}

# has_copy FILE: both slots have the value of tpm.
has_copy() {
	read_slot "$1" 0 && [ "$slot" = "$tpm" ] && read_slot "$1" 1 && [ "$slot" = "$tpm" ]
}

# create_private FILE: a default ACL would override the umask.
create_private() {
	rm -f "$1" && install -m 600 /dev/null "$1"
}

# create_copy FILE: the slots are filled with line breaks, so no backup makes holes in them.
create_copy() {
	_sealed=$(print_sealed "$tpm") && create_private "$1.new" || return
	for _number in 0 1; do
		{ printf %s "$_sealed" && yes ''; } 2>/dev/null | head -c $SLOT_BYTES || return
	done >"$1.new" && has_copy "$1.new" && sync -d "$1.new" && mv -T "$1.new" "$1" &&
	    sync -d "${1%/*}/"
}

# write_copy FILE: guest_tpm.3.  An earlier call may have failed before its sync.
write_copy() {
	if [ ! -e "$1" ] || { _size=$(stat -c %s "$1") && [ "$_size" != $((2 * SLOT_BYTES)) ]; }; then
		create_copy "$1"
		return
	fi
	sync -d "$1" || return
	! has_copy "$1" || return 0
	read_slot "$1" 0 && _sealed=$(print_sealed "$tpm") || return
	for _number in $([ -z "$slot" ] && echo 0 1 || echo 1 0); do
		printf '%s\n' "$_sealed" | dd of="$1" bs=$SLOT_BYTES seek="$_number" \
		    iflag=fullblock oflag=nofollow conv=notrunc,nocreat,fsync status=none || return
	done
	has_copy "$1"
}

# is_missing FILE: another error proves nothing.
is_missing() {
	! _why=$(stat -L -c '' "$1" 2>&1) && [ "${_why%No such file*}" != "$_why" ]
}

# check_tpm XML: guest_tpm.1; sets stored.
check_tpm() {
	stored=''
	[ -n "$(print_fact tpm)" ] || return 0
	command -v swtpm_setup >/dev/null ||
	    fail "the guest's TPM needs swtpm and swtpm_setup: install them, on Debian with swtpm-tools"
	case $(print_fact uuid) in
	????????-????-????-????-????????????) ;;
	*) refuse $FLAWED "a guest with a TPM needs the usual form of a <uuid>: write it as virsh domuuid does" ;;
	esac
	[ "$role" != spare ] || return 0 # guest_ready.1
	[ "$role" != holder ] || [ ! -e "$state/tpm" ] || return 0
	if is_missing "$1.tpm"; then
		[ -e "$1.new-tpm" ] ||
		    refuse $FLAWED "the TPM's state $1.tpm is missing: restore it; for a TPM with new keys, see clusterd-guest(8)"
	elif ! read_stored_tpm "$1.tpm"; then
		fail "the TPM's state $1.tpm cannot be read; see: health"
	elif [ -z "$stored" ]; then
		refuse $FLAWED "the TPM's state $1.tpm is damaged: restore it"
	fi
}

# guest_tpm.4
lock_uuid() {
	mkdir -p "${state%/*}" && exec 6>>"${state%/*}/$uuid.lock" && flock "$@" 6
}

# load_tpm XML: installs the state that check_tpm has read.  libvirt gives it to swtpm's
# user, and makes new keys if the folder is missing.
load_tpm() {
	uuid=$(print_fact uuid | tr A-F a-f)
	lock_uuid -n || fail "another guest on this node has the same UUID: give one of the two a new <uuid>, from uuidgen"
	check_uuid ''
	_folder=$TPMS/$uuid
	if read_local_tpm && [ "$tpm" = "$stored" ]; then
		rm -r "$_folder" || return
	elif [ -e "$_folder" ]; then
		_kept=$(mktemp -d "$_folder.$(date -u +%Y%m%dT%H%M%SZ).XXX") && mv -T "$_folder" "$_kept" || return
		echo "this node's state of the TPM differs from $1.tpm, and is now in $_kept"
	fi
	[ -n "$stored" ] || return 0
	chown 0 "$1.tpm" && chmod 600 "$1.tpm" && install -d -m 711 $TPMS "$_folder" &&
	    mkdir "$_folder/${TPM_FILE%/*}" && printf '%s\n' "$stored" | base64 -d >"$_folder/$TPM_FILE"
}

# end_first_boot XML: guest_tpm.1
end_first_boot() {
	[ -n "$stored" ] || { read_local_tpm && create_copy "$1.tpm"; } || return
	[ ! -e "$1.new-tpm" ] || { sync -d "$1.tpm" "${1%/*}/" && rm "$1.new-tpm" && sync -d "${1%/*}/"; }
}

# report_late_copy XML CAUSE
report_late_copy() {
	printf %s "the TPM's state is not yet in $1.tpm: $2" >"$state/uncopied"
}

# report_lost_copy XML: after a stop.  A local file that copy_tpm has refused may be older.
report_lost_copy() {
	if grep -q ': swtpm' "$state/uncopied"; then
		echo "$1.tpm may lack the TPM's last changes, because swtpm's file was unusable: check this node's disk"
	else
		echo "$1.tpm lacks the TPM's last changes, which are in $TPMS on this node; see clusterd-guest(8)"
	fi
}

# save_tpm XML: for copy_tpm, which has read the local state.
save_tpm() {
	[ -e "$state/uncopied" ] || report_late_copy "$1" "the volume or this node is slow"
	if _why=$(write_copy "./${1##*/}.tpm" 2>&1); then
		rm -f "$state/uncopied"
	else
		report_late_copy "$1" "${_why##*: }"
		return 1
	fi
}

# has_changed: sets stamp.  A look asks for a copy by its report.
has_changed() {
	stamp=$(stat -c '%i %s %z' "$TPMS/$uuid/$TPM_FILE")
	[ "$stamp" != "$seen" ] || [ -e "$state/uncopied" ]
}

# read_own_tpm: guest_tpm.6
read_own_tpm() {
	[ ! -e "$state/launched" ] ||
	    { find "$TPMS/$uuid/$TPM_FILE" -newer "$state/launched" | grep -q . && rm "$state/launched"; } &&
	    read_local_tpm &&
	    ! grep -lis "<uuid>$uuid<" /run/libvirt/qemu/*.xml | grep -qv "/$name\.xml\$"
}

# After a start that has failed, systemd awaits our end before it can end qemu.
is_unit_running() {
	grep -qs . "/proc/$pid/cmdline" && { kill -0 $$ || [ -e "$state/pid" ]; }
}

# copy_tpm XML: runs in the background, in the folder of the XML.  A folder of a mount that
# has ended fails each request.  systemd's SIGTERM ends only the pause.
copy_tpm() {
	seen=''
	while trap '' TERM && is_unit_running; do
		if has_changed; then
			seen=$stamp
			if read_own_tpm; then
				save_tpm "$1"
			else
				report_late_copy "$1" "swtpm has not written its file; check the node's disk"
			fi
		fi
		trap : TERM
		! is_unit_running || sleep 1
	done
	# The target of a migration has the state, and its guest waits for our end.
	has_changed && ! has_move copied, || return 0
	read_own_tpm || { report_late_copy "$1" "swtpm's file cannot be read" && return; }
	until has_move copied, || save_tpm "$1" || ! stat -f .; do
		sleep 1
	done
}

# follow_tpm XML: guest_tpm.2.  A boot has the lock already.  An arrival must not fail here,
# so a look reports a missing process.
follow_tpm() (
	true >"$state/tpm"
	[ -z "$arrived" ] || touch -r "/run/libvirt/qemu/$name.pid" "$state/launched" || exit 0
	cd "${1%/*}" || exit 0
	{ { [ -z "$arrived" ] || lock_uuid; } && copy_tpm "$1"; } >/dev/null 2>&1 &
)

# compare_tpm XML: for a look, which must not write.  Its report asks copy_tpm for a copy.
compare_tpm() {
	[ ! -e "$state/tpm" ] || [ -e "$state/uncopied" ] ||
	    { read_local_tpm && has_copy "$1.tpm" 2>/dev/null; } ||
	    report_late_copy "$1" "if its volume works, move the guest"
}
