#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# recipes.sh [NAME...]: runs the recipes of clusterd-recipes(7) with the real
# programs; regress/recipes has the cases.  The programs are installed in an
# overlay in the build folder, O, and run on the nodes of a lab only.
# recipes.sh -l: prints the names.

set -u
cd "$(dirname "$0")/../.." || exit 1
: "${O:=build}"
all='libvirt guest_guide guest_upgrade guests guest_disks guest_health guest_soak
    guest_mixed guest_eighth guest_failover guest_pairs guest_outages guest_lio
    guest_tpm guest_linux proxmox kubernetes samba containers servers
    guest_slice nfs nfs_service failover lun'
[ "${1:-}" != -l ] || exec echo "$all"
# shellcheck disable=SC2086 # several names
[ $# -gt 0 ] || set -- $all
with_tools=regress/recipes/with-tools

skip() {
	echo "skipped recipes: $1"
	exit 77
}

[ "$(id -u)" -eq 0 ] || skip "the lab needs root"
command -v apt-get >/dev/null || skip "the tools are installed with apt-get"
export O
dir=$O/recipes
# Built outside the overlay, which may not show the compiler.
sh regress/deps.sh && rm -rf "$dir/product" && mkdir -p "$dir/product" &&
    make -s O="$O" "$O/regress/rig/net/array" "$O/regress/rig/net/reservations.so" &&
    make -s O="$O" install DESTDIR="$(realpath "$dir/product")" prefix=/usr ||
    exit 1

# The overlay has its own package database, which must include the machine's.
if ! cmp -s /var/lib/dpkg/status "$dir/packages"; then
	flock "$dir" rm -rf "$dir/tools"
	cp /var/lib/dpkg/status "$dir/packages"
fi
why=$($with_tools true 2>&1) || skip "no overlay of / in $dir: $why"
$with_tools sh regress/deps.sh recipes || exit 1

status=77
for name; do
	log=$dir/$name.log
	$with_tools sh "regress/recipes/$name.sh" >"$log" 2>&1 </dev/null
	case $? in
	0) result="passed " status=$((status == 1)) ;;
	77) result=skipped ;;
	*) result="failed " status=1 ;;
	esac
	echo "$result recipes $name: $(tail -n 1 "$log")"
	[ "$result" != "failed " ] || echo "        see $log"
done
exit $status
