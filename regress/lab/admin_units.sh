# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: tasks, as in admin_guide.sh, beside units that are neither up
# nor down.

write_busy_units() {
	for name in billing looping starting ondemand; do
		printf '%s\n' '[Unit]' RequiresMountsFor=/srv/data '[Service]' \
		    TimeoutStartSec=1h 'ExecStart=sleep infinity' >"$units/$name.service"
	done
	echo Type=oneshot >>"$units/billing.service"
	printf '%s\n' '[Timer]' OnActiveSec=0 AccuracySec=1ms >"$units/billing.timer"
	printf '%s\n' ExecStartPre=false Restart=always RestartSec=3 >>"$units/looping.service"
	echo 'ExecStartPre=sleep infinity' >>"$units/starting.service"
	printf '%s\n' '[Socket]' ListenStream=/run/ondemand >"$units/ondemand.socket"
}

is_activating() { [ "$(on "$1" systemctl is-active "$2")" = activating ]; }

# change_db NODE LINE...: the lines replace those of the last call.
change_db() {
	changed=$1
	shift
	must "$changed" sh -c 'mkdir -p "$0" && printf "%s\n" "$@" >"$0/task.conf" &&
	    systemctl daemon-reload' /run/systemd/system/db.service.d '[Service]' "$@"
}

do_busy_upgrade() {
	begin_task
	install_package
	one billing.timer looping.service starting.service
	busy=$one
	must "$second" systemctl --no-block start "$busy" ondemand.socket ondemand
	within "$patience" is_activating "$second" "${busy%.*}" || fail "$busy does not start"
	! try "$first" clustershell --yes cluster upgrade &&
	    grep -q "unit ${busy%.*}.service on $second" "$work/said.$first" &&
	    is_activating "$second" "${busy%.*}" || fail "the upgrade has not spared $busy"
	must "$second" systemctl stop "$busy" "${busy%.*}"
	displaced=$SERVICES
	type_block "Upgrade node by node" 1
	must "$second" systemctl stop ondemand.socket ondemand
	end_task
}

do_failed_resume() {
	begin_task
	displaced=db outage=yes keeper=$(list_copies db)
	type_line "$keeper" "clustershell service db hold && systemctl stop db"
	change_db "$keeper" 'ExecStartPre=sleep 3' ExecStartPre=false Restart=always
	type_line "$first" "! clustershell service db resume"
	! is_activating "$keeper" db || fail "db restarts after a failed resume"
	has_condition "$first" SERVICE_DOWN || fail "a failed resume is no error"
	change_db "$keeper"
	type_line "$first" "clustershell service db resume"
	check_copies db "$keeper"
	end_task
}

# The unit is active, but its check fails until the server has worked for a while.
do_unit_restart() {
	usual=$CHECK CHECK='check: [/usr/bin/test, "!", -e, /run/warming], check_interval: 3s, '
	begin_task
	CHECK=$usual displaced=db outage=yes keeper=$(list_copies db)
	change_db "$keeper" "ExecStartPost=setsid -f sh -c 'for i in \`seq 50\`; do \
	    head -c 10M /dev/zero | md5sum; sleep 0.3; done; rm /run/warming'" \
	    ExecStartPre='touch /run/warming' StandardOutput=null
	type_line "$keeper" "systemctl restart db"
	within "$patience" on "$keeper" test ! -e /run/warming || fail "the restart of db was ended"
	change_db "$keeper"
	check_copies db "$keeper"
	end_task
}

do_frozen_move() {
	begin_task
	displaced=db outage=yes target=$first
	[ "$(list_copies db)" != "$first" ] || target=$second
	type_line "$first" "gfs freeze -t 2m /srv/data -- sh -c 'touch /run/frozen; sleep 20' &
	    until rm /run/frozen; do sleep 0.1; done; clustershell service db move $target"
	check_copies db "$target"
	end_task
}
