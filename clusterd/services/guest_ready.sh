# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests whether this node can boot the guest.

# check_node XML MOUNT...
check_node() {
	command -v virsh >/dev/null ||
	    fail "libvirt is not installed: install it, or name other nodes in the service"
	ask list --all --persistent --uuid --name ||
	    fail "libvirt does not answer: start its daemon ($(quote_error))"
	grep -qs . /sys/fs/cgroup/cgroup.controllers &&
	    [ "$(systemctl show -P LoadState systemd-machined)" = loaded ] ||
	    fail "libvirt needs systemd-machined and cgroup controllers: install systemd-container"
	has_volumes "$@" || fail "$mount is not mounted; see: why fs" $UNMOUNTED
	_xml=$1
	shift
	read_facts "$_xml" "${owner:-none}" "$@"
	# Otherwise "virsh start" or autostart would run the guest without the lock.
	_defined=$(printf '%s\n' "$answer" | sed -n \
	    -e "/^$(print_fact uuid) /I{s/ .*//p;q}" -e "s/^\([^ ]*\) $name *\$/\1/p")
	[ -z "$_defined" ] ||
	    fail "libvirt has its own definition of $name here: type virsh undefine --keep-nvram $_defined"
	# The second look excuses a qemu that has just exited.
	! find_qemu || is_in_slice || ! find_qemu ||
	    fail "$name runs here outside its service: shut it down with virsh shutdown $uuid"
}
