# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests whether this node can boot the guest.  The role is holder, spare, or stopped.
#
# guest_ready.1  On the volumes, a spare reads only the XML and the record.  Its lock
#     of an image would stop the guest from the spare's loss until its fence.  The
#     holder examines the other files there, and the spares adopt its result.

# list_domains OPTION...: prints UUID and name.
list_domains() {
	ask list "$@" --uuid --name || fail_libvirt
	printf '%s\n' "$answer"
}

# A reservation does not stop the writes through such a device, nor does a pause.
check_passed() {
	_passed=$(print_fact passed | head -n 1)
	while IFS= read -r _network <&7; do
		[ -n "$_network" ] || continue
		ask net-dumpxml --network "$_network" ||
		    fail "the guest needs the network $_network: $(quote_error); see: virsh net-list --all"
		case $answer in *"<forward mode='hostdev'"*) _passed="network $_network" ;; esac
	done 7<<-EOF
	$(print_fact network)
	EOF
	[ -z "$_passed" ] ||
	    refuse $FLAWED "a reservation cannot stop the guest's passed-through device ($_passed): remove that device, or stop the service and remove the key failover"
}

# check_node XML MOUNT...: these tests also precede each boot.
check_node() {
	command -v virsh >/dev/null ||
	    fail "libvirt is not installed: install it, or name other nodes in the service"
	_domains=$(list_domains --all --persistent) || exit
	grep -qs . /sys/fs/cgroup/cgroup.controllers &&
	    [ "$(systemctl show -P LoadState systemd-machined)" = loaded ] ||
	    fail "libvirt needs systemd-machined and cgroup controllers: install systemd-container"
	has_volumes "$@" || fail "$mount is not mounted; see: why fs" $UNMOUNTED
	case $role in
	spare) read_facts guest-spare "$@" ;;
	*) read_facts guest "$@" ;;
	esac
	check_record "$1"
	check_tpm "$1"
	[ -z "$failover" ] || check_passed
	[ "$verb" != check ] || return 0
	# Otherwise "virsh start" or autostart would run the guest without the lock.
	_defined=$(printf '%s\n' "$_domains" | sed -n \
	    -e "/^$(print_fact uuid) /I{s/ .*//p;q}" -e "s/^\([^ ]*\) $name *\$/\1/p")
	[ -z "$_defined" ] ||
	    fail "libvirt has its own definition here, whose edits do not apply: type virsh undefine --keep-nvram --keep-tpm $_defined, and edit $1"
	# The second look excuses a qemu that has just exited.
	! find_qemu || is_in_slice || ! find_qemu ||
	    fail "$name runs here outside its service: shut it down with virsh shutdown $uuid"
}

# check_uuid NAME: no guest runs here with that UUID, except one of that name.
check_uuid() {
	_domains=$(list_domains) || exit
	_other=$(printf '%s\n' "$_domains" |
	    sed -n "/ ${1:-.none} *\$/d; s/ *\$//; s/^$(print_fact uuid) *//Ip")
	[ -z "$_other" ] ||
	    fail "the guest $_other has the same UUID: give one of the two a new <uuid>, from uuidgen"
}

# is_on_volume PATH XML MOUNT...
is_on_volume() {
	_path=$1
	shift 2
	for _mount; do
		case $_path in "$_mount"/*) return 0 ;; esac
	done
	return 1
}

# is_unreadable PATH: for qemu, which libvirt also gives its user's groups.  The shell's
# test obeys an ACL, and that of uutils does not.  A failure of chroot proves nothing.
is_unreadable() {
	_user=$(print_fact owner)
	_groups=$(id -G -- "$(echo "${_user%%:*}" | tr -d +)" 2>/dev/null | tr ' ' ,)
	# shellcheck disable=SC2016 # a script
	chroot --userspec="$_user" ${_groups:+"--groups=$_groups"} / \
	    sh -c 'test -r "$1" || exit 3' sh "$1" 2>/dev/null
	[ $? = 3 ]
}

# check_path KIND PATH XML MOUNT...
check_path() {
	_kind=$1 _status=1
	shift
	if is_on_volume "$@"; then
		[ "$role" != spare ] || return 0 # guest_ready.1
		_status=$FLAWED
	fi
	_why="the guest's file $1 is missing: restore it, or copy it to this node"
	if [ -e "$1" ]; then
		[ "$_kind" != needs ] && is_unreadable "$1" || return 0
		_why="qemu's user cannot read $1: correct the modes of the file and its directories"
	elif [ "$_kind" = medium ]; then
		doubt="the CD-ROM $1 is missing: put it on a volume, or eject it and remove it from the XML"
		result=$NO_MEDIUM
		return
	fi
	[ "$_kind,$_status" = recorded,1 ] || refuse $_status "$_why"
	doubt=$_why result=$NO_BASE
}

check_interface() {
	[ -e "/sys/class/net/$1" ] || ip link show dev "$1" >/dev/null 2>&1 ||
	    fail "the guest's bridge or interface $1 is missing: create it, or correct the XML"
}

check_network() {
	ask net-info --network "$1" ||
	    fail "the guest needs the network $1: $(quote_error); see: virsh net-list --all"
	printf '%s\n' "$answer" | grep -q '^Active: *yes' ||
	    fail "the guest's network $1 is inactive: start it with virsh net-start and virsh net-autostart"
	_bridge=$(printf '%s\n' "$answer" | sed -n 's/^Bridge: *//p')
	[ -z "$_bridge" ] || check_interface "$_bridge"
}

# check_needs XML MOUNT...: the images of a stopped guest may have got other bases.
check_needs() {
	while IFS= read -r _fact <&7; do
		case $_fact in
		needs=* | reads=* | medium=* | base=* | recorded=*)
			check_path "${_fact%%=*}" "${_fact#*=}" "$@" ;;
		interface=*) check_interface "${_fact#*=}" ;;
		network=*) check_network "${_fact#*=}" ;;
		esac
	done 7<<-EOF
	${facts%%"$NEWLINE$NEWLINE"*}
	$([ "$role" = stopped ] || print_recorded base | sed 's/^/recorded=/')
	EOF
}

# check_values XML: the conversion also fails for some devices with which a guest
# boots.  So only the errors of libvirt's parser bar a node.
check_values() {
	_sum=$(print_xml | cksum)
	[ "$_sum" != "$(cat "$state.parsed" 2>/dev/null)" ] || return 0
	if ask domxml-to-native qemu-argv --xml "$1"; then
		echo "$_sum" >"$state.parsed"
		return
	fi
	case $answer in
	*"error: XML error: "* | *"error: invalid argument: "*)
		fail "libvirt refuses $1: $(quote_error); correct the file" ;;
	*"error: "*) doubt=${doubt:-"libvirt may refuse $1: $(quote_error)"} ;;
	esac
}

# examine_node XML MOUNT...: sets doubt and result.  libvirt's first answer about qemu
# can take long, so a later test makes up for a timeout.
examine_node() {
	doubt='' result=0
	mkdir -p "${state%/*}"
	if [ -z "$(find "$state.owner" -mmin -60 2>/dev/null)" ] &&
	    ask_at qemu:///system 3 capabilities; then
		find_owner
		echo "$owner" >"$state.owner"
		rm -f "$state.parsed"
	fi
	owner=$(cat "$state.owner" 2>/dev/null)
	check_node "$@"
	check_uuid "$name"
	check_needs "$@"
	[ -z "$owner" ] || check_values "$1"
}

# test_node ROLE XML MOUNT...: prints the guest's MiB, and why this node ranks last.
test_node() {
	role=$1
	shift
	examine_node "$@"
	[ -z "$(print_fact transient)" ] ||
	    doubt=${doubt:-"the guest can neither fail over nor migrate with a <transient/> disk: remove that element"}
	printf '%s %s\n' "$(print_fact memory)" "$doubt"
	exit $result
}

# check_file XML: for the administrator, before the guest has an entry.
check_file() {
	role=stopped patience=0
	set -- "$(realpath -sm -- "$1")"
	while IFS= read -r _mount; do
		[ -z "$_mount" ] || set -- "$@" "$_mount"
	done <<-EOF
	$(findmnt -nl -t fuse.gfs,fuseblk.gfs,gfs2 -o TARGET)
	EOF
	is_on_volume "$1" "$@" || fail "$1 is not on a mounted volume: move it there"
	ask capabilities
	examine_node "$@"
	[ -z "$doubt" ] || fail "$doubt"
}
