# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# "adopt" moves libvirt's definition of a guest to a volume, with its UEFI variables and
# its TPM's state.  The mark XML.adopt has the host's name and libvirt's definition meanwhile.
#
# guest_adopt.1  The mark is durable before the other files exist, and they are durable
#     and checked before libvirt loses its definition.
# guest_adopt.2  Files are replaced only under this host's mark for that UUID, and only
#     if no service has used them.
# guest_adopt.3  If the guest has run since the copy, libvirt gets its definition back,
#     unless libvirt has deleted the TPM.  Then only our copy has its keys, and stays.

NVRAMS=/var/lib/libvirt/qemu/nvram

# read_definition FILE: sets uuid, and nvram to a file that is on no volume.
read_definition() {
	read_facts guest-live "$1"
	uuid=$(print_fact uuid) nvram=$(print_fact nvram)
	[ "$nvram" != default ] || nvram=$NVRAMS/${name}_VARS.fd
	[ -z "$(name_volumes "$nvram")" ] || nvram=''
}

# name_volumes PATHS: prints the volumes that have these files, a line each.
name_volumes() {
	printf '%s\n' "$volumes" | while IFS= read -r _volume; do
		case $NEWLINE$1 in
		*"$NEWLINE$(realpath -m -- "${_volume#*=}")"/*) echo "${_volume%%=*}" ;;
		esac
	done
}

has_entry() {
	grep -qsF "unit=clusterd-guest@$name.service" /etc/cluster/.services
}

# guest_adopt.2.  A service's first look writes the record of disks.
is_unfinished() {
	[ -e "$mark" ] && [ ! -e "$xml.disks" ] && ! has_entry
}

is_repeated() {
	is_unfinished && grep -q "<uuid>$uuid<" "$mark"
}

remove_files() {
	rm -f "$xml" "$xml.nvram" "$xml.nvram.new" "$xml.tpm" "$xml.tpm.new" && sync -d "${xml%/*}/"
}

# libvirt writes <nvram> on one line, or omits it.
print_adopted_xml() {
	NVRAM=$(printf '%s.nvram' "$xml" | sed 's/&/\&amp;/g; s/</\&lt;/g; s/>/\&gt;/g') awk '
	NR == 1 { next }
	/^    <nvram[ >\/].*(<\/nvram>|\/>)$/ {
		sub(/\/?>.*/, "")
		$0 = $0 ">" ENVIRON["NVRAM"] "</nvram>"
	}
	/^    <nvram/ { found = 1 }
	/^  <\/os>/ && !found { print "    <nvram>" ENVIRON["NVRAM"] "</nvram>" }
	{ print }' "$mark"
}

# write_mark: only one host's link succeeds.
write_mark() {
	create_private "$mark.$host" && cat "$state.definition" >"$mark.$host" && sync -d "$mark.$host" &&
	    if is_unfinished; then mv -T "$mark.$host" "$mark"; else ln -T "$mark.$host" "$mark"; fi
}

copy_nvram() {
	create_private "$xml.nvram.new" && cat "$nvram" >"$xml.nvram.new" && sync -d "$xml.nvram.new" &&
	    mv -T "$xml.nvram.new" "$xml.nvram" && sync -d "${xml%/*}/"
}

# guest_adopt.1
write_files() {
	remove_files && create_private "$xml" || return
	if [ -n "$nvram" ]; then
		copy_nvram && print_adopted_xml
	else
		sed 1d "$mark"
	fi >"$xml" || return
	[ -z "$tpm" ] || create_copy "$xml.tpm" || return
	(verb=check && check_file "$xml" && print_fact file | xargs -r -d '\n' sync -d --) &&
	    sync -d "$xml" "${xml%/*}/"
}

# Reads the definition and the TPM's state, and changes nothing on the volume.
examine_guest() {
	ask dumpxml --inactive --security-info "$uuid" || fail_libvirt
	printf '<!-- %s -->\n%s\n' "$host" "$answer" >"$state.definition" || exit 1
	read_definition "$state.definition"
	ask domstate --reason "$uuid" || fail_libvirt
	case $answer in
	"shut off (saved)") fail "$name has a saved memory: start it with virsh, and shut it down" ;;
	"shut off"*) ;;
	*) fail "$name is $answer: shut it down first" ;;
	esac
	_remedy="adopt the guest on the node where it last ran; if it has never run, start it once with virsh"
	[ -z "$nvram" ] || [ -s "$nvram" ] || fail "the guest's UEFI variables $nvram are missing: $_remedy"
	tpm=''
	! is_repeated || [ ! -e "$xml.tpm" ] ||
	    _remedy="$xml.tpm has the only keys, so do not start the guest: type virsh undefine --keep-nvram --keep-tpm $uuid, and repeat the command"
	[ "$(print_fact tpm)" != 2.0 ] || read_local_tpm ||
	    fail "the TPM's state $TPMS/$uuid/$TPM_FILE is missing: $_remedy"
	! is_repeated || return 0
	for _file in "$xml" "$xml.nvram" "$xml.tpm" "$xml.disks"; do
		[ ! -e "$_file" ] && [ ! -L "$_file" ] ||
		    fail "$_file exists, and a service may use it: choose another folder, or move it away"
	done
	! has_entry || fail "the cluster already has a guest $name: give this one another name with virsh domrename"
}

# Prints the UUID of libvirt's definition, if it has one.
find_defined() {
	_domains=$(list_domains --all --persistent) || return
	printf '%s\n' "$_domains" | sed -n "s/^\([^ ]*\) $name *\$/\1/p"
}

undefine_guest() {
	lock_uuid -n || fail "another command or guest uses the UUID of $name: wait for its end"
	examine_guest
	write_mark || fail "$mark cannot be written, so $name stays defined in libvirt"
	if (write_files); then
		! ask undefine --keep-nvram ${tpm:+--keep-tpm} "$uuid" || return 0
		echo "libvirt: $(quote_error)" >&2
		_uuid=$(find_defined) && [ -n "$_uuid" ] || fail "repeat the command"
	fi
	remove_files && rm "$mark"
	fail "$name is not adopted, and stays defined in libvirt"
}

# guest_adopt.3.  libvirt deletes the TPM when a guest without a definition ends.
has_run() {
	_domains=$(list_domains) || exit
	! printf '%s\n' "$_domains" | grep -q "^$uuid " || return 0
	if [ "$(print_fact tpm)" = 2.0 ]; then
		if is_missing "$TPMS/$uuid/$TPM_FILE"; then
			[ ! -s "$nvram" ] || copy_nvram ||
			    fail "$xml.nvram cannot be written: check the volume, and repeat the command"
			echo "warning: $name has run meanwhile, and libvirt has deleted its TPM; $xml.tpm has the state from before that run" >&2
			return 1
		fi
		read_local_tpm ||
		    fail "$TPMS/$uuid/$TPM_FILE cannot be read: check this node's disk, and repeat the command"
		has_copy "$xml.tpm" || return 0
	fi
	[ -n "$nvram" ] && ! cmp -s "$nvram" "$xml.nvram"
}

print_entry() {
	read_facts guest-live "$xml"
	_paths=$({ printf '%s\n' "$xml" && print_fact storage && print_fact base; } |
	    xargs -d '\n' realpath -m --)
	case $xml in
	*[!A-Za-z0-9_./-]*) _xml="'$(printf %s "$xml" | sed "s/'/''/g")'" ;;
	*) _xml=$xml ;;
	esac
	echo "$name is adopted.  Add this under \"services:\" in cluster.yaml, and type: clustershell reload" >&2
	printf '  %s\n' "$name:" "  guest: $_xml" \
	    "  volumes: [$(name_volumes "$_paths" | paste -s -d , - | sed 's/,/, /g')]" \
	    "  # failover: reservation  # unless the guest has storage or a device of its own"
}

# adopt_guest FOLDER
adopt_guest() {
	patience=0
	xml=$(realpath -e -- "$1") && [ -d "$xml" ] || fail "$1 is no folder: create it on a volume"
	case $xml in *"$NEWLINE"*) fail "the folder's name has a line break: rename it" ;; esac
	xml=$xml/$name.xml
	mark=$xml.adopt host=$(uname -n | tr -cs 'A-Za-z0-9.\n' -)
	volumes=$(clustershell cluster facts --work volumes) || exit 1
	[ -n "$(name_volumes "$xml")" ] || fail "$1 is not on a mounted volume: choose a folder there"
	trap 'rm -f "$state.definition" "$mark.$host"' EXIT
	! is_unfinished || [ "$(head -n 1 "$mark")" = "<!-- $host -->" ] ||
	    fail "another node has begun to adopt $name: repeat the command there; the first line of $mark names it"
	uuid=$(find_defined) || exit
	[ -z "$uuid" ] || undefine_guest
	if is_unfinished && [ -e "$xml" ]; then
		read_definition "$mark"
		if has_run; then
			ask define "$mark" || fail "libvirt has lost its definition: $(quote_error); repeat the command"
			fail "$name has run meanwhile, and stays defined in libvirt: shut it down, and repeat the command"
		fi
	fi
	[ -e "$xml" ] || fail "libvirt has no guest $name on this node; see: virsh list --all"
	rm -f "$mark" && print_entry
}
