#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A service with the key "guest" meets faults of the real libvirt and qemu.  Each
# case begins with the guest on alpha, and counts its boots; the guest itself
# detects a second copy and old memory.  CASES selects among the functions try_*.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"

# drop_input NODE MATCH
drop_input() {
	must "$1" "nft 'add table inet fault
	    add chain inet fault in { type filter hook input priority 0; }
	    add rule inet fault in $2'"
}

# Both qemus are then paused, and libvirt on beta has reported success in vain.
lose_answer() {
	begin_copy
	drop_input alpha 'tcp sport 22 tcp flags psh drop'
	hasten_copy
	soon alpha 'virsh domstate web | grep paused'
	soon beta 'virsh domjobinfo web | grep None && virsh domstate web | grep paused'
}

# A slow link and a long permitted pause leave time for a fault in the switch.
begin_switch() {
	begin_copy
	must alpha 'tc qdisc add dev eth0 root tbf rate 8mbit burst 16k latency 100ms'
	must alpha 'virsh migrate-setmaxdowntime web 600000'
	soon alpha "grep \"^<domstatus state='paused'\" /run/libvirt/qemu/web.xml"
}

# In both directions: the reset from the target's dying qemu would end the source's wait.
drop_stream() {
	drop_input alpha 'tcp sport 49152-49215 drop'
	drop_input beta 'tcp dport 49152-49215 drop'
}

end_switch() {
	must alpha 'tc qdisc del dev eth0 root && virsh migrate-setmaxdowntime web 300'
}

try_move() {
	must gamma 'clustershell service web move beta'
	must beta 'clustershell -c "node beta standby; node beta resume --return"'
	has_booted 0
	[ "$holder" = beta ] || fail "the guest has not returned"
	signal_libvirt beta KILL
	has_booted 0
	clean=$shutdowns
	must gamma 'clustershell service web move gamma --cold'
	has_booted 1
	[ "$shutdowns" = $((clean + 1)) ] || fail "the guest was switched off"
	must gamma '! clustershell health | grep SERVICE_'
}

try_bad_input() {
	must alpha "cp $XML $D/good"
	for fault in "rm $XML|No such file" "echo '<' >>$XML|damaged" \
	    "chown nobody $XML|another user" "sed -i s,/srv/data/web/disk,$D/sector, $XML|outside"; do
		must alpha "${fault%|*}"
		soon gamma "clustershell why service web | grep 'beta.*${fault#*|}'"
		refused gamma 'clustershell service web move beta' "${fault#*|}"
		must alpha "install -m 644 $D/good $XML"
	done
	must beta 'mv /usr/bin/virsh /root'
	soon gamma 'clustershell why service web | grep "not installed"'
	refused gamma 'clustershell service web move beta' 'not installed'
	must beta "mv /root/virsh /usr/bin && virsh define $XML"
	soon gamma 'clustershell why service web | grep undefine'
	must beta 'virsh undefine --keep-nvram --keep-tpm web'
	has_spares web
	must alpha 'virsh suspend web'
	refused gamma 'clustershell service web move beta' paused
	must alpha 'virsh domstate web | grep paused && virsh resume web'
	has_stayed
}

# While the hook of another guest runs, libvirt lists no guests.
try_slow_hook() {
	printf '%s\n' '#!/bin/sh' '[ "$1 $2" = "other prepare" ] || exit 0' \
	    'touch /run/hooked; sleep 20; exit 1' >"$D/hook"
	echo "<domain type='qemu'><name>other</name><memory>16384</memory><os><type>hvm</type></os></domain>" >"$D/other"
	must alpha "install -D $D/hook /etc/libvirt/hooks/qemu && rm -f /run/hooked &&
	    systemctl reset-failed libvirtd && systemctl restart libvirtd &&
	    clustershell service web hold && systemctl stop clusterd-guest@web"
	must alpha "systemd-run -q --collect virsh create $D/other &&
	    until [ -e /run/hooked ]; do sleep 0.1; done && clustershell service web resume"
	has_booted 1
	must alpha 'rm /etc/libvirt/hooks/qemu && systemctl restart libvirtd'
}

try_unreachable() {
	must alpha 'mv /root/.ssh/known_hosts /root'
	refused alpha 'clustershell node alpha standby' 'Host key'
	must alpha 'mv /root/known_hosts /root/.ssh'
	has_stayed
	drop_input beta 'tcp dport 49152-49215 ct state new reject'
	refused gamma 'clustershell service web move beta' refused
	must beta 'nft delete table inet fault'
	has_stayed
}

try_endless_copy() {
	edit_config 's/guest:/migrate_timeout: 10s, &/'
	has_spares web
	must alpha 'virsh migrate-setspeed web 1'
	refused alpha 'clustershell node alpha standby' migrate_timeout
	has_stayed
	edit_config 's/migrate_timeout: 10s, //'
}

try_libvirt_dies() {
	for victim in alpha beta; do
		has_spares web
		begin_copy
		signal_libvirt $victim KILL
		move_ends 1
		has_stayed
	done
}

# In an orderly stop, libvirt drops virsh, but may complete the migration.
try_libvirt_restarts() {
	begin_copy
	must alpha 'virsh migrate-setspeed web 8 && systemctl reset-failed libvirtd && systemctl restart libvirtd'
	wait "$mover" || : # the guest may stay or move
	cat "$D/moved"
	has_booted 0
	must "$holder" 'virsh migrate-setspeed web 10000'
}

try_runners_die() {
	begin_copy
	must "alpha beta" 'pkill -KILL -f "^clusterd: services"'
	hasten_copy
	move_ends 0
	has_booted 0
}

try_target_lost() {
	begin_copy
	cut_power beta
	is_writing alpha web "$booted"
	move_ends 1
	has_stayed
	power_on beta
}

try_libvirt_dies_at_switch() {
	lose_answer
	signal_libvirt alpha KILL
	move_ends 1
	must alpha 'nft delete table inet fault'
	has_stayed
}

try_target_hangs_at_switch() {
	begin_copy
	signal_libvirt beta STOP
	hasten_copy
	soon alpha 'virsh domstate web | grep paused'
	move_ends 1
	has_stayed
	signal_libvirt beta CONT
}

try_stream_dies() {
	begin_switch
	drop_stream
	move_ends 1 'kept the guest paused'
	has_stayed
	must "alpha beta" 'nft delete table inet fault'
	end_switch
}

try_target_qemu_hangs() {
	begin_switch
	must beta 'pkill -STOP qemu-system'
	move_ends 1 'kept the guest paused'
	has_stayed
	end_switch
}

# This ss is that of a kernel which cannot close a socket.
hang_abort() {
	printf '%s\n' '#!/bin/sh' '[ "$1" = -K ] || exec /root/ss "$@"' >"$D/ss"
	must alpha "mv /usr/bin/ss /root && install $D/ss /usr/bin"
	begin_switch
	drop_stream
	reports 'SERVICE_.*repair the first link; or kill the guest with: service web stop'
}

try_stream_stays() {
	hang_abort
	must "alpha beta" 'nft delete table inet fault'
	move_ends 1
	has_stayed
	end_switch
	must alpha 'mv /root/ss /usr/bin'
}

try_stream_stays_stop() {
	hang_abort
	refused gamma 'clustershell service web stop' 'is stopped, but alpha has killed'
	soon "alpha beta" '! pgrep qemu-system'
	move_ends 1
	must "alpha beta" 'nft delete table inet fault'
	must alpha 'tc qdisc del dev eth0 root && mv /root/ss /usr/bin'
	must gamma 'clustershell service web start'
	has_booted 1
}

try_answer_lost() {
	lose_answer
	must beta 'pkill -STOP -f "^clusterd: services"'
	must alpha 'pkill -x ssh'
	is_writing alpha web "$booted"
	cut_power alpha
	# The copy of libvirt 11 locks the image, so it cannot outlast a write of the source.
	[ "$(virsh --version | cut -d . -f 1)" -ge 11 ] || must beta 'pgrep qemu-system'
	must beta 'pkill -CONT -f "^clusterd: services"'
	move_ends 1
	soon gamma 'clustershell service web | grep -E "running +(beta|gamma)"'
	has_booted 1
	power_on alpha
}

try_source_lost_at_switch() {
	lose_answer
	cut_power alpha
	move_ends 1
	has_booted 1
	power_on alpha
}

try_target_lost_at_switch() {
	lose_answer
	cut_power beta
	move_ends 1
	must alpha 'nft delete table inet fault'
	has_stayed
	power_on beta
}

try_freeze_during_copy() {
	begin_copy
	must gamma "gfs freeze -t 2m /srv/data -- sh -c 'until grep frozen $D/moved; do sleep 1; done'"
	move_ends 1 frozen
	has_stayed
}

# The other threads of qemu preempt that of the copy, which provokes the race of cancel_job().
try_freeze_at_switch() {
	begin_copy
	must alpha "taskset -a -p 1 $qemu >/dev/null && chrt -a -r -p 1 $qemu &&
	    chrt -o -p 0 \$(ps -L -o tid=,comm= -p $qemu | awk '/migration|mig.src.main/ { print \$1 }')"
	must alpha 'gfs freeze -t 2m /srv/data -- \
	    sh -c "timeout 5 virsh migrate-setspeed web 10000; sleep 40"'
	wait "$mover" || : # the guest may stay or move
	cat "$D/moved"
	has_booted 0
	[ "$holder" != alpha ] || must alpha "chrt -a -o -p 0 $qemu"
}

try_mount_dies() {
	begin_copy
	must alpha 'pkill -KILL -u _gfs -x mount.gfs'
	move_ends 1
	soon alpha "! kill -0 $qemu"
	has_booted 1
}

try_stop_during_copy() {
	clean=$shutdowns
	begin_copy
	must gamma 'clustershell service web stop'
	move_ends 1
	must gamma 'clustershell service web start'
	has_booted 1
	[ "$shutdowns" = $((clean + 1)) ] || fail "the guest was switched off"
}

try_power_off() {
	must alpha 'virsh shutdown web'
	soon alpha "! kill -0 $qemu"
	has_booted 1
}

# libvirt refuses "shutdown" during a migration, so the disk carries the request.
try_power_off_during_copy() {
	begin_copy
	must alpha "printf %02d $((booted % 100)) | dd of=/srv/data/web/disk seek=2 conv=notrunc status=none"
	soon alpha "! kill -0 $qemu"
	move_ends 1
	has_booted 1
}

# The spare kills the copy.  If that comes too late, the guest boots once.
try_migrate_by_hand() {
	must alpha 'virsh migrate-setspeed web 1'
	refused alpha 'virsh migrate --live --unsafe web qemu+ssh://beta/system' error
	has_stayed
	must beta 'pkill -STOP -f "^clusterd: services"'
	must alpha 'virsh migrate --live --unsafe web qemu+ssh://beta/system'
	stray=$(on beta 'pgrep qemu-system')
	must beta 'pkill -CONT -f "^clusterd: services"'
	soon beta "! kill -0 $stray"
	has_booted 1
}

try_create_on_spare() {
	refused beta "virsh create $XML" lock
	has_stayed
	must gamma 'clustershell service web move gamma'
	has_booted 0
}

# That qemu lies outside the slice, so no node ends it, or starts a second one.
try_create_while_stopped() {
	must beta "clustershell service web stop && virsh create $XML"
	soon gamma 'clustershell health | grep "beta.*outside its service"'
	refused gamma 'clustershell service web start' failed
	is_writing beta web $((booted + 1))
	must beta 'virsh destroy web && clustershell service web start'
	has_booted 2
}

try_reboot() {
	clean=$shutdowns
	must alpha 'systemctl is-active libvirt-guests && systemctl --no-block reboot'
	soon gamma 'clustershell service web | grep -E "running +(beta|gamma)"'
	timeout 120 tail --pid="$(cat "$D/alpha/pid")" -f /dev/null || fail "alpha hangs"
	power_on alpha
	has_booted 1
	[ "$shutdowns" = $((clean + 1)) ] || fail "the guest was switched off"
}

# A control: libvirt alone resumes old memory, and the guest notices that.
try_oracle() {
	make_guest control
	must alpha 'virsh create /srv/data/control/xml'
	is_writing alpha control 1
	must alpha 'virsh save control /root/memory && virsh restore /root/memory'
	is_writing alpha control 1
	must alpha 'virsh destroy control && virsh restore /root/memory'
	soon alpha "$(print_reader control 16) | grep -v ' 0$'"
	must alpha 'virsh destroy control'
}

up_hypervisors
start_cluster
add_guests web
run_cases
