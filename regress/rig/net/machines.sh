# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests on whole machines, with systemd and the installed product.

# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

give_up() {
	on "$1" 'journalctl -n 60 --no-pager -o cat'
	atf_fail "$3 on $1: $2"
}

# must NODE SCRIPT
must() {
	on "$@" || give_up "$@" failed
}

soon() {
	within 120 on "$@" || on "$@" || give_up "$@" "never succeeded"
}

must_all() {
	for _each in $(lab nodes); do
		must "$_each" "$1"
	done
}

await_boot() {
	soon "$1" 'systemctl is-active basic.target'
}

# up_machines LAB OPTION...
up_machines() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	up "$@" --root /
	[ -e "$D/loop" ] || sed -i '/^filesystems:/,$d' "$D/cluster.yaml"
	atf_check -o ignore make -s -C "$SRC" -o product O="$O" install DESTDIR="$D/root.d" prefix=/usr
}

# A directory of the overlay's lower layer may not accept the immutable flag.
install_product() {
	for _each in $(lab nodes); do
		await_boot "$_each"
	done
	must_all "{ [ ! -d /srv/data ] || rmdir /srv/data; } && cp -r $D/root.d/usr / &&
	    mkdir -p /etc/cluster && cp -p $D/cluster.yaml $D/key /etc/cluster &&
	    systemd-sysusers && systemctl daemon-reload"
}

# get_package NAME: unpacks it into the folder $_dir.
get_package() {
	_dir=$(cd "$O" && pwd -P)/bench/${LAB_MACHINE:+machine-}$1
	mkdir -p "$_dir"
	# Another system's root needs the package of its own release.
	BIND="$SRC/regress/bench $_dir" flock "$_dir" \
	    ${LAB_MACHINE:+sh "$SRC/regress/systems/root.sh" enter "$LAB_MACHINE"} \
	    "$SRC/regress/bench/unpacked" -g "$_dir" "$1" || atf_skip "cannot get $1"
	mkdir -p "$_dir/etc" "$_dir/var"
}

# add_package NAME: the nodes get its files, and the host does not.
add_package() {
	get_package "$1"
	must_all "cp -rsn $_dir/usr / && cp -rn $_dir/etc $_dir/var /"
}

# quote_manual PAGE TEXT: prints the first display with that text, without prompts.
quote_manual() {
	awk -v text="$2" '/^\.Bd/ { block = ""; next }
	    /^\.Ed/ && index(block, text) { printf "%s", block; exit }
	    { sub(/^[a-z]*# /, ""); gsub(/\\e/, "\\"); block = block $0 "\n" }' "$SRC/man/$1"
}

# follow_manual NODE PAGE TEXT: runs the commands of that display.
follow_manual() {
	quote_manual "$2" "$3" | sed "s|/dev/disk/by-id/[^ ]*|$D/volume|" >"$D/commands"
	[ -s "$D/commands" ] || atf_fail "$2 has no display with: $3"
	must "$1" "cd / && sh -ex $D/commands"
}
