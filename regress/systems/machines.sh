#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Runs tests of whole machines on Debian 13's systemd, with this machine's build.
# CASES names them, as for kyua.  The root stays for later runs, in LAB_MACHINE
# or else in the build folder.

set -u

here=$(cd "$(dirname "$0")" && pwd)
src=${here%/regress/systems}
O=${O:-$src/build}
# The dependency files of make name the objects as the first build did.
build=${O#"$src"/}
work=$O/systems/machines
root=${LAB_MACHINE:-$work/root}
cases=${CASES:-net/admin/services_test}

inside() {
	sh "$here/root.sh" enter "$root" "$@"
}

make_root() {
	[ -e "$root/usr/sbin/policy-rc.d" ] || sh "$here/root.sh" new "$root" trixie || return
	inside env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
	    dbus e2fsprogs iproute2 iputils-arping jq libndp-tools procps psmisc python3 \
	    systemd systemd-sysv && inside apt-get clean && : >"$root/etc/lab-machine"
}

# The root gets the users of the build, and the libraries that it lacks.
add_requirements() {
	inside systemd-sysusers - <"$src/conf/clusterd.sysusers" || return
	ldd "$O"/bin/* "$O"/sbin/* 2>/dev/null | awk '$3 ~ /^\/(usr\/)?lib/ { print $3 }' |
	    sort -u | while read -r library; do
		[ -e "$root$library" ] || cp "$library" "$root$library" || exit
	done
}

set --
for name in $cases; do
	set -- "$@" "$build/regress/${name%%:*}"
done
mkdir -p "$work" || exit 1
{
	{ [ -e "$root/etc/lab-machine" ] || make_root; } &&
	    make -C "$src" O="$build" product "$build/regress/rig/net/array" "$@" &&
	    add_requirements
} >"$work/log" 2>&1 || {
	status=$?
	tail -n 20 "$work/log"
	exit $status
}
rm -f "$work/results"
# shellcheck disable=SC2086 # several names
LAB_MACHINE=$root kyua test -r "$work/results" -k "$O/regress/Kyuafile" $cases |
    sed -En 's/^(.*)  ->  (passed|skipped)/\2 machines: \1/p; s/^(.*)  ->  /failed  machines: \1: /p' |
    tee "$work/cases"
! grep -q ^failed "$work/cases"
