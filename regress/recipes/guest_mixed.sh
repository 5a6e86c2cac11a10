#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest migrates in each direction between this version and 0.5.0, which runs on
# beta, whichever has booted it.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

FORMAT=qcow2

atf_skip() { skip "$1"; }
atf_fail() { fail "$1"; }

try_both_directions() {
	for first in beta alpha; do
		must gamma "clustershell service web move $first --cold"
		booted=$((booted + 1))
		[ $first = alpha ] || move_to alpha
		move_to beta
	done
	move_to alpha
	is_healthy
}

try_old_spare() {
	take_snapshot
	reports 'SERVICE_UNPROVEN.*beta runs 0.5.0'
	commit_snapshot
	is_healthy
}

up_hypervisors
(cd "$D" && old seventh) || exit
env -u MAKEFLAGS make -s -C "$(of seventh)/.." -o product O=build install \
    DESTDIR="$D/old" prefix=/usr || fail "0.5.0 cannot be installed"
start_cluster
must beta "systemctl stop clusterd && cp -r --remove-destination $D/old/usr / &&
    systemctl daemon-reload && systemctl start clusterd && clustershell wait fs data 120"
must alpha 'clustershell nodes | grep "beta.*0\.5\.0"'
add_guests web
run_cases
