#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with systemd that services stop and start with their volume, and that
# units and covers follow the revision in force.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/array.sh"
FILE=/etc/cluster/cluster.yaml

await_boot() {
	soon alpha 'systemctl is-active sysinit.target'
}

# A command in the machine could be stopped by its shutdown, and hang.
is_off() {
	[ ! -e "/proc/$(cat "$D/alpha/pid")/ns/mnt" ]
}

# install_machine NAME [DEVICE OPTION...]
install_machine() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	named "services-$1"
	print_conf 1 "data: {device: ${2:-$D/volume}, mount: /srv/data, auto: true}" >first
	shift $(($# > 1 ? 2 : 1))
	up "$LAB" -n 1 -f first --root / --size 64 "$@"
	atf_check -o ignore make -s -C "$SRC" -o product O="$O" install DESTDIR="$D/root.d" prefix=/usr
	await_boot
	# A directory of the overlay's lower layer may not accept the immutable flag.
	must alpha "{ [ ! -d /srv/data ] || rmdir /srv/data; } && cp -r $D/root.d/usr / &&
	    mkdir -p /etc/cluster && cp -p $D/cluster.yaml $D/key /etc/cluster"
}

# add_service NAME SCRIPT [LINE]: the script has a file of the volume open.
add_service() {
	cat >"$D/$1.service" <<-EOF
	[Unit]
	RequiresMountsFor=/srv/data
	Wants=clusterd.service
	[Service]
	ExecStart=sh -c 'exec >>/srv/data/$1; echo >>/run/$1.starts; $2'
	${3:-}
	EOF
	must alpha "cp $D/$1.service /etc/systemd/system && systemctl daemon-reload &&
	    systemctl start $1"
}

# Both services have started once more, and the stopped one has not.
have_restarted() {
	starts=$((starts + 1))
	for name in steady fragile; do
		soon alpha "wc -l </run/$name.starts | grep -x $starts && systemctl is-active $name"
	done
	must alpha 'wc -l </run/stopped.starts | grep -x 1 && clustershell mount data'
	# This clears systemd's count of starts, which has a limit.
	must alpha 'systemctl reset-failed'
}

are_waiting() {
	soon alpha '! findmnt /srv/data && systemctl list-jobs steady.service fragile.service |
	    grep -c "start *waiting" | grep -x 2'
	must alpha '! touch /srv/data/lost'
}

atf_test_case follow cleanup
follow_head() { needs 600 mkfs.gfs2 make /lib/systemd/systemd; }
follow_body() {
	install_machine follow
	must alpha 'systemctl daemon-reload && systemctl start clusterd'
	add_service steady 'exec sleep 999' "ExecStop=-sh -c 'sleep 0.3; echo stop >>/srv/data/stops'"
	add_service fragile 'while echo; do sleep 0.1; done; exit 1'
	add_service stopped 'exec sleep 999' ExecStopPost=false
	soon alpha 'test -s /run/stopped.starts'
	starts=0
	have_restarted

	# One service exits before the daemon hears of the failure.
	must alpha 'systemctl stop stopped; pkill -STOP -F /run/clusterd/clusterd.pid &&
	    pkill -KILL -n -x mount.gfs
	    timeout 30 sh -c "until systemctl -q is-failed fragile; do sleep 0.1; done"
	    pkill -CONT -F /run/clusterd/clusterd.pid'
	have_restarted
	must alpha 'pkill -KILL -f "^clusterd: engine"'
	have_restarted
	must alpha 'pkill -KILL -F /run/clusterd/clusterd.pid'
	are_waiting
	must alpha 'systemctl start clusterd'
	have_restarted

	# In a planned stop, services can write until they have stopped.
	must alpha ': >/srv/data/stops'
	for pair in 'clustershell node alpha standby --force|clustershell node alpha resume' \
	    'clustershell umount data --force|clustershell mount data' \
	    'clustershell --yes cluster stop|systemctl start clusterd' \
	    'systemctl stop clusterd|systemctl start clusterd'; do
		must alpha "${pair%|*}"
		are_waiting
		must alpha "${pair#*|}"
		have_restarted
	done
	must alpha 'wc -l </srv/data/stops | grep -x 4'
	must alpha 'systemctl --no-block restart steady clusterd'
	soon alpha '! systemctl list-jobs | grep service && systemctl is-active steady &&
	    systemctl is-active fragile && clustershell wait fs data'

	must alpha 'clustershell node alpha standby --force && systemctl stop steady &&
	    clustershell node alpha resume'
	soon alpha 'systemctl is-active fragile'
	must alpha '! systemctl is-active steady'
	reports_nothing alpha

	# A waiting service must not start when its volume is removed.
	must alpha "clustershell umount data --force && sed -i '/^filesystems/,\$d' $FILE &&
	    clustershell reload"
	soon alpha '! systemctl cat srv-data.mount && ! systemctl list-jobs | grep fragile'
	must alpha '! systemctl is-active fragile && rmdir /srv/data'
}
follow_cleanup() { cleanup; }

# add_unit FILE LINE...
add_unit() {
	_file=$D/units/$1
	shift
	mkdir -p "$D/units"
	printf '%s\n' '[Unit]' "$@" >"$_file"
}

# Prints the states of units, and identifiers that change at each start.
IDS="systemctl show -p ActiveState -p InvocationID"
UNITS='slow.service db.service member.service both.service logs.service all.target'

record_units() {
	soon alpha "! $IDS $UNITS | grep State= | grep -v =active && $IDS $UNITS | grep ID= >/run/ids"
}

all_have_returned() {
	soon alpha "! $IDS $UNITS | grep -Ff /run/ids"
	record_units
}

# The service "slow" stays in its stop until finish_stop.
await_stop() {
	soon alpha 'rm /run/stopping'
}

finish_stop() {
	must alpha ': >/run/go'
}

atf_test_case transaction cleanup
transaction_head() { needs 600 mkfs.gfs2 make /lib/systemd/systemd; }
transaction_body() {
	install_machine transaction
	data=RequiresMountsFor=/srv/data run='ExecStart=sleep 999' broken='bro\x2dken.service'
	add_unit slow.service $data '[Service]' "$run" "ExecStop=sh -c ': >/run/stopping; \
	    until rm /run/go 2>/dev/null; do sleep 0.2; done; echo >>/srv/data/saved'"
	add_unit db.service $data 'Wants=member.service clusterd.service' '[Service]' "$run"
	add_unit member.service PartOf=db.service After=db.service '[Service]' "$run"
	add_unit both.service "$data /srv/logs" Requires=base.service '[Service]' "$run"
	add_unit logs.service RequiresMountsFor=/srv/logs '[Service]' "$run"
	add_unit all.target $data
	add_unit tidy.service $data '[Service]' Type=oneshot 'ExecStart=touch /srv/data/tidied'
	add_unit long.service $data '[Service]' Type=oneshot "$run"
	add_unit early.service $data Before=slow.service '[Service]' "$run"
	add_unit "$broken" $data Requires=gone.service '[Service]' "$run"
	add_unit bound.service $data Requires=clusterd.service '[Service]' "$run"
	add_unit base.service '[Service]' "$run"
	add_unit gone.service '[Service]' "$run"
	must alpha "truncate -s 64M $D/logs && mkfs.gfs -qO --alone -J 8 -j 1 -t demo:logs $D/logs &&
	    echo '  logs: {device: $D/logs, mount: /srv/logs, auto: true}' >>$FILE &&
	    cp $D/units/* /etc/systemd/system && systemctl daemon-reload &&
	    systemctl start clusterd $UNITS && systemctl --no-block start long"
	record_units

	# A timer's start does not cancel the stop, which includes a unit that still starts.
	must alpha 'systemctl --no-block restart clusterd'
	await_stop
	must alpha 'systemctl --no-block start tidy'
	soon alpha '! systemctl show -p MainPID long | grep -vx MainPID=0'
	finish_stop
	all_have_returned
	soon alpha 'test -s /srv/data/saved && test -e /srv/data/tidied &&
	    systemctl is-active long | grep activating'

	# The daemon's unit does not wait for the services of a killed daemon.
	must alpha 'systemctl start bound && pkill -KILL -F /run/clusterd/clusterd.pid'
	await_stop
	soon alpha 'systemctl is-failed clusterd'
	must alpha '! journalctl -u clusterd | grep "timed out"'
	finish_stop
	must alpha 'systemctl start clusterd'
	all_have_returned
	soon alpha 'systemctl is-active bound'

	# An operator's stop that waits in the queue stays in force, and so does the daemon's.
	must alpha 'systemctl start early && systemctl --no-block stop slow early'
	await_stop
	must alpha 'pkill -F /run/clusterd/clusterd.pid'
	soon alpha 'journalctl | grep "srv-data.mount/restart is destructive"'
	finish_stop
	soon alpha 'systemctl is-active clusterd | grep -x inactive'
	must alpha '! systemctl list-jobs | grep -E "clusterd.service|early|slow" &&
	    systemctl start clusterd slow'
	all_have_returned
	soon alpha 'systemctl is-active bound'

	# A unit that has lost a requirement stays stopped, and the others return.
	must alpha "systemctl start '$broken' && rm /etc/systemd/system/gone.service &&
	    systemctl daemon-reload && : >/run/go && systemctl restart clusterd"
	all_have_returned
	must alpha "! systemctl is-active '$broken' early && wc -l </srv/data/saved | grep -x 3"
	reports alpha 'FS_UNITS.*again: bro.*ken.service; next'
}
transaction_cleanup() { cleanup; }

# systemd reads the mount table at most five times a second, and then pauses.  Until
# the unit is active, its stop does nothing, and a waiting start would undo an unmount.
mount_with_unit() {
	soon alpha 'clustershell mount data && systemctl is-active srv-data.mount'
}

is_covered_after() {
	must alpha "$1"
	eventually 90 on alpha 'grep "^clusterd-cover /srv/data " /proc/mounts' ||
	    give_up alpha "$1" "no cover, but \"$(on alpha 'findmnt -no FSTYPE /srv/data')\","
	must alpha '! touch /srv/data/lost'
}

atf_test_case revision cleanup
revision_head() { needs 600 mkfs.gfs2 make /lib/systemd/systemd; }
revision_body() {
	install_machine revision
	must alpha 'systemctl enable clusterd-witness && mount.clusterd -c &&
	    test ! -e /srv/data && ! systemctl cat srv-data.mount &&
	    systemctl disable clusterd-witness'

	must alpha 'systemctl start clusterd && clustershell wait fs data'
	must alpha "echo '  logs: {device: /dev/no, mount: /srv/logs, auto: true}' >>$FILE &&
	    systemctl daemon-reload && ! systemctl cat srv-logs.mount && clustershell reload"
	soon alpha 'systemctl cat srv-logs.mount && test -d /srv/logs && ! touch /srv/logs/lost'
	must alpha "systemctl stop clusterd && sed -i /logs:/d $FILE && systemctl start clusterd"
	soon alpha '! systemctl cat srv-logs.mount && touch /srv/logs/local'

	# A folder with a file has a placeholder, which returns after every unmount.
	must alpha 'mkdir /run/bare && mount --bind --make-private /srv /run/bare &&
	    chattr -i /run/bare/data && touch /run/bare/data/old'
	mount_with_unit
	is_covered_after 'umount /srv/data'
	is_covered_after 'umount -l /srv/data'
	mount_with_unit
	is_covered_after 'systemctl stop srv-data.mount'
	must alpha 'rm /run/bare/data/old && umount -l /run/bare'

	must alpha "systemctl stop clusterd && echo 'lgo: typo' >>$FILE"
	lab kill alpha
	lab on alpha
	await_boot
	must alpha 'systemctl cat srv-data.mount && ! touch /srv/data/lost'
	# As after the removal of the node, and of the package.
	must alpha 'rm -r /etc/cluster/* /var/lib/clusterd && mount.clusterd -u &&
	    rmdir /srv/data /etc/cluster'
}
revision_cleanup() { cleanup; }

atf_test_case reboot cleanup
reboot_head() { needs 600 mkfs.gfs2 make /lib/systemd/systemd; }
reboot_body() {
	install_machine reboot
	atf_check "$L" harmless alpha
	must alpha 'mkdir -p /var/log/journal && journalctl --flush &&
	    systemctl -q enable --now clusterd && clustershell wait fs data'

	# A mount inside the volume causes no ordering cycle at a shutdown.
	must alpha 'mkdir /srv/data/inner && mount -t tmpfs inner /srv/data/inner'
	soon alpha 'systemctl is-active srv-data-inner.mount'
	# For the next boot: entries of fstab and a job that need the volume, which is missing.
	printf '%s\n' '/srv/data/www /var/www none bind,_netdev 0 0' \
	    '/srv/data/www /var/local none bind' 'tmp /srv/data/tmp tmpfs' >"$D/fstab"
	printf '%s\n' '#!/bin/sh' 'exec sleep 999' >"$D/job"
	add_unit job.conf RequiresMountsFor=/srv/data
	must alpha "mkdir /srv/data/www && touch /srv/data/www/page && cp $D/fstab /etc &&
	    install -D $D/job /etc/cluster/jobs/db && systemctl -q --no-reload enable clusterd-job@db &&
	    install -Dm 644 -t /etc/systemd/system/clusterd-job@db.service.d $D/units/job.conf &&
	    sed -i s,/volume,/missing, $FILE"
	on alpha 'systemctl --no-block --job-mode=replace-irreversibly start poweroff.target' || :
	eventually 120 is_off || atf_fail "alpha is still on"
	lab kill alpha
	lab on alpha
	await_boot
	must alpha 'journalctl -u srv-data-inner.mount | grep Unmounted &&
	    ! journalctl | grep "ordering cycle"'

	soon alpha 'systemctl is-active multi-user.target && test ! -e /run/nologin'
	must alpha "! findmnt /var/www && ln -s volume $D/missing"
	for step in : 'systemctl restart clusterd'; do
		must alpha "$step"
		soon alpha 'test -e /var/www/page && test -e /var/local/page && findmnt /srv/data/tmp &&
		    clustershell jobs | grep "db .*alpha"'
	done
	must alpha '! systemctl show -p RequiredBy var-www.mount var-local.mount | grep target'
}
reboot_cleanup() { cleanup; }

# The open device keeps 0 bytes, as after the kernel has removed a disk.
remove_disk() {
	atf_check python3 -c 'import fcntl, os, struct, sys
fd, info = os.open(sys.argv[1], os.O_RDWR), bytearray(232)
fcntl.ioctl(fd, 0x4C05, info)  # LOOP_GET_STATUS64
struct.pack_into("=Q", info, 24, 1 << 40)  # lo_offset
fcntl.ioctl(fd, 0x4C04, info)' "$ARRAY/$1"
	array "$1" fail any EIO || atf_fail "the path $1 does not fail"
}

atf_test_case disk cleanup
disk_head() { needs 600 mkfs.gfs2 make losetup /usr/bin/python3 /lib/systemd/systemd; }
disk_body() {
	array_up 64 first second || atf_fail "no array"
	install_machine disk /dev/sdb --udev --disk "$(readlink "$ARRAY/first")"
	atf_check "$L" plug alpha sdb "$ARRAY/first"
	must alpha 'systemctl daemon-reload && systemctl start clusterd'
	add_service steady 'exec sleep 999'
	add_service fragile 'while echo && sync /srv/data/fragile; do sleep 0.1; done; exit 1'
	add_service stopped 'exec sleep 999'
	soon alpha 'test -s /run/stopped.starts'
	starts=0
	have_restarted
	# Samba derives the identity of files from the source, which all nodes must share.
	must alpha 'findmnt -no SOURCE /srv/data | grep -x /dev/sdb && systemctl stop stopped &&
	    mount -o remount,noexec /srv/data && systemctl daemon-reload'

	# systemd hears of the loss before the mount does.
	atf_check "$L" unplug alpha sdb
	remove_disk first
	are_waiting
	reports alpha FS_MISSING
	# A start that waited for the device unit would time out.
	must alpha '! systemctl show -p Requires srv-data.mount | grep device'
	atf_check "$L" plug alpha sdb "$ARRAY/second"
	have_restarted

	for unmount in 'umount -l /srv/data' 'systemctl stop srv-data.mount'; do
		mount_with_unit
		must alpha "systemctl stop steady fragile && $unmount"
		reports alpha FS_UNMOUNTED
		atf_check "$L" unplug alpha sdb
		atf_check "$L" plug alpha sdb "$ARRAY/second"
		must alpha 'clustershell health | grep FS_UNMOUNTED && ! findmnt /srv/data'
	done
}
disk_cleanup() {
	[ ! -d "$ARRAY" ] || array all heal
	cleanup
	status=$?
	array_down
	return $status
}

# fail_show PATTERN [LINE]: systemctl runs the line, and fails, for a matching "show".
fail_show() {
	cat >"$D/systemctl" <<-EOF
	#!/bin/sh
	case \$* in show*$1) ${2:-:}; echo Connection timed out >&2; exit 1 ;; esac
	exec /bin/systemctl "\$@"
	EOF
	must alpha "install $D/systemctl /usr/sbin"
}

has_logged() {
	soon alpha "journalctl -u clusterd | grep 'may need a restart: .*$1'"
}

atf_test_case failures cleanup
failures_head() { needs 600 mkfs.gfs2 make /lib/systemd/systemd; }
failures_body() {
	install_machine failures
	add_unit app.service RequiresMountsFor=/srv/data '[Service]' 'ExecStart=sleep 999'
	add_unit bound.service Requires=clusterd.service '[Service]' 'ExecStart=sleep 999'
	UNITS=app.service
	must alpha "cp $D/units/* /etc/systemd/system && systemctl daemon-reload &&
	    systemctl start clusterd app bound"
	record_units

	# The daemon repeats a failed question, and reports a lasting failure.
	fail_show 'FragmentPath*' 'rm /usr/sbin/systemctl'
	must alpha 'clustershell -c "umount data --force; mount data"'
	all_have_returned
	must alpha '! journalctl -u clusterd | grep "may need a restart"'
	for pattern in 'FragmentPath*srv-data.mount' 'RequiredBy*app.service'; do
		fail_show "$pattern"
		must alpha 'clustershell -c "umount data --force; mount data"'
		has_logged "${pattern#*\*}.*Connection timed out"
	done
	fail_show bound.service
	must alpha 'pkill -F /run/clusterd/clusterd.pid'
	has_logged 'bound.service.*Connection timed out'
	soon alpha 'systemctl is-active clusterd | grep -x inactive'
	must alpha 'rm /usr/sbin/systemctl && systemctl start clusterd app'

	# Without LazyUnmount= a program keeps the volume mounted, as one of the kernel.
	add_unit busy.conf '[Mount]' LazyUnmount=no
	must alpha "install -Dm 644 -t /etc/systemd/system/srv-data.mount.d $D/units/busy.conf &&
	    systemctl daemon-reload && cd /srv/data && setsid -f sleep 999 >/dev/null 2>&1"
	must alpha 'clustershell umount data --force'
	must alpha '! systemctl is-active app && ! systemctl list-jobs | grep app'
	has_logged 'cannot stop srv-data.mount'

	generators=/lib/systemd/system-generators
	must alpha "echo '/srv/data/www /var/www none bind' >/etc/fstab && mkdir /run/units &&
	    ln -sf /bin/false $generators/systemd-fstab-generator &&
	    ! $generators/clusterd* /run/units 2>/run/said && grep 'add nofail' /run/said"
}
failures_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case disk
	atf_add_test_case failures
	atf_add_test_case follow
	atf_add_test_case transaction
	atf_add_test_case revision
	atf_add_test_case reboot
}
