#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Six writing guests go through "cluster upgrade" and "cluster remove" without a
# boot.  In between a node loses power, and its guests boot once elsewhere.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"

# virsh would take the name 1 for the number of another guest.
GUESTS='web web-2 db mail_in dns 1'

# check_guests FILE: writes their nodes to the file.  Those of $lost have booted twice.
check_guests() {
	: >"$D/$1"
	for guest in $GUESTS; do
		find_holder "$guest"
		echo "$guest $holder" | tee -a "$D/$1"
		is_writing "$holder" "$guest" $((1 + $(grep -cx "$guest $lost" "$D/before")))
	done
}

up_hypervisors
start_cluster
# shellcheck disable=SC2086
add_guests $GUESTS
lost=none
check_guests before
[ "$(cut -d ' ' -f 2 "$D/before" | sort -u | xargs)" = "$NODES" ] || fail "a node has no guest"

step "cluster upgrade"
await_last_mail
must "$NODES" "cp -r --remove-destination $D/new/usr / && echo >>/usr/sbin/clusterd"
"$L" sh alpha -- clustershell --yes cluster upgrade </dev/null || fail "the upgrade has failed"
must "$NODES" "cmp /usr/sbin/clusterd /proc/\$(systemctl show -P MainPID clusterd)/exe"
check_guests after
cmp "$D/before" "$D/after" || fail "a guest has not returned"
! grep SERVICE_ "$D/mail" || fail "a migration has sent a mail"

step "alpha loses power"
lost=alpha
cut_power alpha
soon gamma "clustershell --json service | jq -en 'inputs | all(.data[]; .node != \"alpha\")'"
check_guests after
soon gamma "grep 'has failed over from alpha' $D/mail"
power_on alpha

step "cluster remove"
for guest in $GUESTS; do
	has_spares "$guest"
done
must gamma 'clustershell --yes cluster remove beta'
check_guests after
must beta '! pgrep qemu-system'
echo "only the $(grep -c alpha "$D/before") guests of the lost node have booted again"
