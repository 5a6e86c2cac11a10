#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Random moves, backups and faults meet two guests for MINUTES (30), by SEED.  After
# each step, no counter has fallen, and only the victim of a crash has booted.
# web counts in its TPM, which loses writes only with its node, and never a copied one.
# qemu-img checks each backup, and the images at the end.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "${0%/*}/tpm_counter.sh"

FORMAT=qcow2
: "${SEED:=${TEST_SEED:-$(date +%s)}}"
random=$SEED

# draw WORD...: sets drawn.
draw() {
	random=$(((random * 1103515245 + 12345) % 2147483648))
	shift $((random / 65536 % $#))
	drawn=$1
}

# A refusal must leave the guest running, which judge() shows.
do_move() {
	on gamma "clustershell service web move $other" || refusals=$((refusals + 1))
}

do_standby() {
	on gamma "clustershell node $holder standby" || refusals=$((refusals + 1))
	must gamma "clustershell node $holder resume"
}

do_backup() {
	back_up /var/tmp/copy
}

# The XML follows at once, or only after the next crash.
do_snapshot() {
	if [ "$IMAGE" = disk ]; then take_snapshot; else commit_snapshot; fi
	draw now later
	[ "$drawn" = later ] || correct_xml
}

correct_xml() {
	named=$IMAGE
	name_image "$IMAGE"
}

await_failover() {
	web_boots=$((web_boots + 1))
	soon gamma "! clustershell service web | grep -E 'running +$holder'"
	[ "$named" != "$IMAGE" ] || return 0
	reports 'SERVICE_(DOWN|FAILED).*the guest has'
	correct_xml
	soon gamma 'clustershell service web start'
}

do_crash() {
	must "$holder" 'kill -KILL $(cat /run/libvirt/qemu/web.pid)'
	await_failover
}

# gamma observes, so it stays on.
do_power_loss() {
	draw alpha beta
	cut_power "$drawn"
	[ "$drawn" != "$db_holder" ] || db_boots=$((db_boots + 1))
	[ "$drawn" != "$holder" ] || { await_failover && has_lost_node=yes; }
	soon gamma "clustershell nodes | grep '$drawn.*fenced'"
	power_on "$drawn"
}

do_disturbed_move() {
	draw 'systemctl reset-failed libvirtd && systemctl restart libvirtd' \
	    'pkill -KILL -f "^clusterd: services"' 'gfs freeze /srv/data -- sleep 3'
	must "$holder" 'virsh migrate-setspeed web 8'
	rm -f "$D/moved"
	{ do_move && touch "$D/moved"; } &
	soon "$holder" "test -e $D/moved || virsh domjobinfo web | grep '^Memory processed'"
	echo "$drawn"
	must "$holder" "$drawn"
	wait $!
}

judge() {
	must "$NODES" 'clustershell wait fs data 120 >/dev/null'
	image=$IMAGE IMAGE=disk
	find_holder db
	is_writing gamma db "$db_boots"
	[ "$ticks" -gt "$db_ticks" ] || fail "the counter of db has fallen"
	db_ticks=$ticks db_holder=$holder IMAGE=$image
	find_holder web
	is_writing gamma web "$web_boots"
	[ "$ticks" -gt "$web_ticks" ] || fail "the counter of web has fallen"
	web_ticks=$ticks
	[ -z "$has_lost_node" ] || accept_loss
	has_lost_node=''
	has_tpm
	await_copy
	must gamma 'clustershell service web start >/dev/null'
	has_spares db
	[ "$named" != "$IMAGE" ] || has_spares web
}

up_hypervisors
start_cluster 15s
add_guests db
add_tpm_guest
has_lost_node=''
IMAGE=disk named=disk web_boots=1 db_boots=1 web_ticks=0 db_ticks=0 steps=0 refusals=0
end=$(($(date +%s) + 60 * ${MINUTES:-30}))
while judge; [ "$(date +%s)" -lt $end ]; do
	draw $(echo "$NODES" | sed "s/$holder//")
	other=$drawn
	draw move move standby backup snapshot snapshot crash power_loss disturbed_move disturbed_move
	step "SEED=$SEED, step $((steps += 1)): $drawn, with web on $holder"
	"do_$drawn"
done
must gamma "clustershell -c 'service web stop; service db stop' &&
    qemu-img check $G/$IMAGE && qemu-img check /srv/data/db/disk"
echo "$steps steps with SEED=$SEED; $refusals refusals; $((web_boots + db_boots - 2)) boots after crashes;" \
    "$known_lost of $stored writes to the TPM lost with nodes"
