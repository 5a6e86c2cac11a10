#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest that counts in its TPM is adopted, and meets moves and faults with the real
# libvirt and swtpm.  The guest itself detects new keys and a TPM that has gone back.
# CASES selects among the functions try_*.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "${0%/*}/tpm_counter.sh"

XML=$G/web.xml

has_counted() {
	has_booted "$1"
	has_tpm
}

# use_tpm GUEST: libvirt alone runs the guest on beta.
use_tpm() {
	make_tpm_guest "$1"
	must beta "virsh define /srv/data/$1/xml && rm /srv/data/$1/xml && virsh start $1"
	is_writing beta "$1" 1
	refused beta "clusterd-guest adopt $1 /srv/data/$1" 'shut it down'
	must beta "virsh shutdown $1"
	soon beta "virsh domstate $1 | grep 'shut off'"
}

# adopt_guest GUEST: with the entry as printed, it first boots on another node.
adopt_guest() {
	must beta "clusterd-guest adopt $1 /srv/data/$1 >$D/entry && ! virsh dominfo $1 &&
	    clusterd-guest adopt $1 /srv/data/$1 | cmp - $D/entry && clustershell node beta standby"
	cat "$D/entry"
	edit_config "\$r $D/entry"
	find_holder "$1"
	must gamma 'clustershell node beta resume'
}

# set_idle 0|1: an idle guest only reads its TPM.
set_idle() {
	must "$holder" "printf '\\$1' | dd of=$G/disk bs=1 seek=1026 conv=notrunc,fsync status=none"
	has_counted $((boots - booted))
}

# The node keeps its last report until its fence.
lose_holder() {
	victim=$holder
	cut_power "$victim"
	soon gamma "clustershell service web | grep -E 'running +' | grep -vE 'running +$victim'"
	has_booted 1
	power_on "$victim"
}

is_copied() {
	soon "$holder" "test ! -e /run/clusterd/guests/web/uncopied &&
	    grep -m 1 ^sum= $XML.tpm | grep -x \"sum=\$(base64 $STATE | cksum)\""
}

# is_refused PATTERN: no node boots the stopped guest.
is_refused() {
	refused gamma 'clustershell service web start' "$1"
	must "$NODES" '! pgrep qemu-system'
	must gamma 'clustershell service web stop'
}

try_moves() {
	for target in beta alpha gamma alpha; do
		move_to $target
		has_tpm
		await_copy
	done
	is_healthy
}

try_target_killed() {
	begin_copy
	must beta 'kill -KILL $(cat /run/libvirt/qemu/web.pid)'
	move_ends 1
	has_stayed
	await_copy
	must gamma 'clustershell service web move beta --cold'
	has_counted 1
}

try_stop_and_start() {
	must gamma 'clustershell -c "service web stop; service web start"'
	has_counted 1
	has_spares web
	must gamma 'clustershell service web move gamma --cold'
	has_counted 2
}

try_qemu_killed() {
	must alpha "kill -KILL $qemu"
	soon alpha "! kill -0 $qemu"
	has_counted 1
}

try_power_loss() {
	await_copy
	lose_holder
	accept_loss
	has_tpm
}

try_target_lost_after_move() {
	await_copy
	must gamma 'clustershell service web move beta'
	holder=beta
	lose_holder
	accept_loss
	has_tpm
}

try_idle_move() {
	set_idle 1
	must beta "rm -rf $TPMS/$UUID"
	move_to beta
	is_copied
	is_healthy
	lose_holder
	has_tpm
	set_idle 0
}

try_missing_and_damaged() {
	must alpha "rm $XML.tpm"
	soon alpha "test -e $XML.tpm"
	must alpha "clustershell service web stop && mv $XML.tpm $G/good"
	is_refused 'is missing'
	must alpha "sed '2s/^/A/; /^format=/{n; s/^/A/}' $G/good >$XML.tpm && touch $XML.new-tpm"
	is_refused 'is damaged'
	must alpha "sed '2s/^./!/' $G/good >$XML.tpm && rm $G/good"
	soon gamma 'clustershell service web start' # the nodes test the file periodically
	has_counted 1
	must alpha "test ! -e $XML.new-tpm && stat -c %a,%u $XML.tpm | grep -x 600,0"
}

# The manual's commands then bring the first keys back, from the folder that a boot has renamed.
try_new_keys() {
	must alpha "clustershell service web stop && rm -rf $TPMS/$UUID.* && cp $STATE /root/state &&
	    rm $XML.tpm && touch $XML.new-tpm"
	read_tpm
	last=$stored known_keys=$((known_keys + 1)) known_lost=$((known_lost + stored))
	must gamma 'clustershell service web start'
	has_counted 1
	[ "$holder" = alpha ] || fail "the guest has left its preferred node"
	must alpha "test ! -e $XML.new-tpm && clustershell service web stop"
	kept=$(on alpha "cd $TPMS && cmp /root/state $UUID.*/tpm2/*.permall && echo $UUID.*") ||
	    fail "the boot has not kept the first keys"
	blocks "A TPM" clusterd-guest.8
	take import
	must alpha "$(sed "s,UUID,$kept,; s,/srv/data/web.xml,$XML," "$D/import")"
	must gamma 'clustershell service web start'
	has_booted 2
	read_tpm
	[ "$found" = "$last" ] || fail "the imported TPM has $found, and not $last"
	known_lost=$lost
	has_tpm
	await_copy
}

# health reports no copy for three times its limit.
stays_timely() {
	must gamma 'for _ in $(seq 9); do ! clustershell health | grep SERVICE_UNPROVEN || exit; sleep 1; done'
}

freeze_volume() {
	rm -f "$D/frozen"
	on gamma "gfs freeze -t 2m /srv/data -- sh -c 'touch $D/frozen; while [ -e $D/frozen ]; do sleep 1; done'" &
	freezer=$!
	soon gamma "test -e $D/frozen"
}

thaw_volume() {
	rm "$D/frozen"
	wait "$freezer" || fail "the freeze has failed"
}

# The guest waits for its disk too.  The pause of the copying process leaves it a change.
try_freeze() {
	copier=$(on alpha 'pgrep -o -f "clusterd-guest [s]tart web"') || fail "no process copies the TPM"
	must alpha "kill -STOP $copier"
	has_counted 0
	freeze_volume
	must alpha "kill -CONT $copier"
	reports 'SERVICE_UNPROVEN.*old TPM state'
	thaw_volume
	is_healthy
	set_idle 1
	is_copied
	freeze_volume
	stays_timely
	thaw_volume
	set_idle 0
}

try_full_volume() {
	must alpha 'cd /srv/data; for n in 65536 4096 256 16 4; do
	    while fallocate -o $(stat -c %s filler || echo 0) -l ${n}K filler; do :; done; done'
	await_copy
	must gamma '! clustershell health | grep "TPM.*No space"'
	has_counted 0
	must alpha "rm $XML.tpm && { fallocate -l 512K /srv/data/rest || :; }"
	reports 'SERVICE_UNPROVEN.*old TPM state.*No space'
	must alpha 'rm /srv/data/filler /srv/data/rest'
	is_healthy
	await_copy
	has_counted 0
}

try_stopped_libvirt() {
	signal_libvirt alpha STOP
	await_copy
	must alpha "kill -KILL $qemu"
	soon alpha "! grep -s . /proc/$qemu/cmdline"
	is_copied
	signal_libvirt alpha CONT
	has_counted 1
}

try_report() {
	set_idle 1
	is_copied
	must alpha "rm -rf /root/report && mkdir /root/report && cd /root/report && clustershell report &&
	    tar xf ./*.tar* && grep -rlq $XML . && base64 $STATE | grep -v AAAA | grep -E '^.{76}' >../lines &&
	    ! grep -rlFf ../lines . && ! find . -name '*.permall' -o -name '*.tpm' | grep ."
	set_idle 0
}

# clone_guest NAME COMMAND: as the guide says; the command provides the TPM.
clone_guest() {
	must alpha "mkdir /srv/data/$1 && cp $G/disk /srv/data/$1 &&
	    sed 's,>web<,>$1<,; s,$G/,/srv/data/$1/,; s,$UUID,$(cat /proc/sys/kernel/random/uuid),' $XML \
	    >/srv/data/$1/$1.xml && $2"
	edit_config "\$a \\  $1: {guest: /srv/data/$1/$1.xml, volumes: [data]}"
	is_writing gamma "$1" $((booted + 1))
}

# delete_guest NAME FOLDER
delete_guest() {
	_uuid=$(on alpha "sed -n 's,.*<uuid>\(.*\)</uuid>.*,\1,p' /srv/data/$2/$1.xml | grep .") ||
	    fail "$1 has no UUID"
	must gamma "clustershell service $1 stop"
	edit_config "/^  $1:/d"
	must alpha "rm /srv/data/$2/disk /srv/data/$2/$1.xml /srv/data/$2/$1.xml.* && rmdir /srv/data/$2"
	must "$NODES" "rm -rf $TPMS/$_uuid*"
}

# The guide's tasks clone, rename and delete.
try_clones() {
	must gamma 'clustershell service web stop'
	read_tpm
	clone_guest fresh 'touch /srv/data/fresh/fresh.xml.new-tpm'
	(known_keys=$((keys + 1)) known_lost=$((lost + stored)) && has_tpm fresh) || exit
	delete_guest fresh fresh

	clone_guest twin "cp -p $XML.tpm /srv/data/twin/twin.xml.tpm"
	has_tpm twin
	# The record follows a boot, and a stop does not wait for it.
	soon gamma 'test -s /srv/data/twin/twin.xml.disks'
	must gamma 'clustershell service twin stop && cd /srv/data/twin && sed -i "s,>twin<,>pair<," twin.xml &&
	    for end in xml xml.tpm xml.disks; do mv twin.$end pair.$end || exit; done'
	edit_config 's/^  twin:/  pair:/; s/twin.xml/pair.xml/'
	is_writing gamma twin $((booted + 2))
	has_tpm twin
	delete_guest pair twin
	must gamma 'clustershell service web start'
	has_counted 1
}

# time_guest GUEST: appends its pause in a migration, and the time from the end of its qemu
# to the end of the stop, to the files $D/GUEST.pause and $D/GUEST.stop.
time_guest() {
	has_spares "$1"
	find_holder "$1"
	[ "$holder" = alpha ] && target=beta || target=alpha
	: >"$D/events"
	must gamma "clustershell service $1 move $target"
	soon gamma "grep \"'$1': Resumed\" $D/events"
	print_span "'$1': Suspended" "'$1': Resumed" >>"$D/$1.pause"
	: >"$D/events"
	must gamma "clustershell service $1 stop && date -u '+%F %T.%3N done' >>$D/events"
	soon gamma "grep \"'$1': Stopped\" $D/events"
	print_span "'$1': Stopped" 'done' >>"$D/$1.stop"
	must gamma "clustershell service $1 start"
}

# print_span PATTERN PATTERN: the seconds between the first lines of $D/events that match.
print_span() {
	sort "$D/events" | awk -v from="$1" -v to="$2" '
	{ split($2, t, /[:+]/); now = t[1] * 3600 + t[2] * 60 + t[3] }
	$0 ~ from && began == "" { began = now }
	$0 ~ to && ended == "" { ended = now }
	END { printf "%.2f\n", ended - began }'
}

# This case prints figures, and asserts none.
try_delays() {
	make_guest www
	edit_config '$a \  www: {guest: /srv/data/www/xml, volumes: [data]}'
	is_writing gamma www 1
	must "$NODES" "systemd-run -q --unit=events -p StandardOutput=append:$D/events \
	    stdbuf -oL virsh event --event lifecycle --loop --timestamp"
	for round in 1 2 3; do
		time_guest web
		has_counted $round
		time_guest www
		is_writing gamma www $((round + 1))
	done
	must "$NODES" 'systemctl stop events'
	must gamma 'clustershell service www stop'
	for kind in pause stop; do
		echo "$kind: $(xargs <"$D/web.$kind") s with a TPM, $(xargs <"$D/www.$kind") s without"
	done
}

# The boot sector needs a BIOS, so the guest counts before and after its time with UEFI.
try_uefi() {
	efi=/srv/data/efi/efi.xml
	use_tpm efi
	must beta "virsh dumpxml efi >/root/bios.xml &&
	    sed \"s/<os>/<os firmware='efi'>/; s/>65536</>131072</; /<qemu:arg/d\" /root/bios.xml |
	    virsh define /dev/stdin && virsh start efi"
	soon beta '! cmp -s /var/lib/libvirt/qemu/nvram/efi_VARS.fd $(virsh dumpxml efi |
	    sed -n "s/.*<nvram template=.\([^ >]*\).[ >].*/\1/p")'
	must beta 'virsh destroy efi'
	adopt_guest efi
	must "$holder" "pgrep -af 'guest=[e]fi,' | grep -qF $efi.nvram"
	has_spares efi
	must gamma 'clustershell service efi move beta'
	must beta "virsh destroy efi && clustershell service efi stop && cp /root/bios.xml $efi &&
	    clustershell service efi start"
	is_writing gamma efi 2
	(known_keys=1 known_lost=0 && has_tpm efi) || exit
	must gamma 'clustershell service efi stop'
}

up_hypervisors
start_cluster 20s
step adopt
use_tpm web
UUID=$(on beta 'virsh -q domuuid web')
STATE=$TPMS/$UUID/tpm2/tpm2-00.permall
edit_config '$a services:'
adopt_guest web
is_writing gamma web 2
has_tpm
run_cases
