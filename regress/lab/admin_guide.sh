# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: planned work, with the commands of clusterd-admin(7).  During a
# task, db has a check that writes, and the service pinned may run on only one
# node.  A job runs, each node's unit app keeps a file open, and the volume has
# a thin image.  Other steps lack these: an error about pinned would hide a
# missing error about db.
#
# task.1  The client never waits for $error_seconds, and no mail reports an
#         error, a fence or a failover, unless the task stops the service.
# task.2  Afterwards pinned, the job and each app work, and the image is intact.

TASKS="backup freeze freeze scrub upgrade upgrade service_package
    service_package maintenance held_work check_volume stop_all restore"
CHECK="check: [/usr/bin/touch, /srv/data/checked], check_interval: 5s, "
THIN=/srv/data/thin.img

# write_task_units FOLDER: the root of the machines' files.
write_task_units() {
	cat >"$1/usr/local/bin/single" <<-'EOF'
	name=${1#*.}
	exec 8>>"$2/$name.alive" 9>>"/srv/data/$name"
	flock -n 8 || echo "a second copy of $name has started" >>"$2/twice"
	while echo >&9 && echo >>"$2/$name.served"; do sleep 1; done
	EOF
	service pinned single ""
	mkdir "$1/etc/cluster/jobs" "$units/clusterd-job@batch.service.d"
	printf '#!/bin/sh\nexec sh /usr/local/bin/single job %s\n' \
	    "$dir/records" | install /dev/stdin "$1/etc/cluster/jobs/batch"
	printf '[Unit]\nRequiresMountsFor=/srv/data\n' |
	    tee "$units/app.service" \
	    >"$units/clusterd-job@batch.service.d/volume.conf"
	cat >>"$units/app.service" <<-EOF
	[Service]
	ExecStart=$PYTHON/admin_clients.py guest $dir/records/%H.app
	[Install]
	WantedBy=multi-user.target
	EOF
}

# The guide's commands.

# print_block HEADING NUMBER: that literal block, with one command on each line.
print_block() {
	awk -v heading=".Ss $1" -v wanted="$2" '
	/^\.S[hs] / { inside = $0 == heading }
	/^\.Ed/ { on = 0 }
	on { ORS = sub(/\\e$/, "") ? "" : "\n"; print }
	inside && /^\.Bd/ { on = ++n == wanted }' "$src/man/clusterd-admin.7"
}

# task.1
check_client() {
	[ "$outage" = no ] || excuse_outage
	check_told
	check_wait
}

check_wait() {
	longest=$((unserved > longest ? unserved : longest))
	[ "$unserved" -lt "$error_seconds" ] ||
	    fail "planned work has left the client waiting for $unserved s"
}

# type_line NODES LINE: watches the client meanwhile.
type_line() {
	(slower=10 && together "$1" sh -c "$2") &
	typing=$!
	while lives "$typing"; do
		check_client
		sleep 1
	done
	wait "$typing" || exit 1
}

# type_block HEADING NUMBER [SCRIPT]: the guide's alpha is $first, and its beta
# is $second.  The script of sed(1) adapts the example.
type_block() {
	print_block "$1" "$2" | sed "s/beta/@2/g; s/alpha/$first/g
	    s/@2/$second/g; s/^each#/$members#/; ${3:-}
	    s,/dev/sdb,$dir/volume,g" >"$work/block"
	[ -s "$work/block" ] || fail "\"$1\" has no block $2"
	while IFS='#' read -r prompt typed <&3; do
		type_line "$prompt" "${typed# }" 3<&-
	done 3<"$work/block"
}

# The course of a task.

# task.2
check_users() {
	: >"$work/since"
	# shellcheck disable=SC2046,SC2086
	within "$patience" are_served client pinned job \
	    $(printf '%s.app ' $members) || fail "no service for:$lacking"
	check_copies pinned "$first"
}

# check_image NODE FILE
check_image() {
	on "$1" sh -c "[ \$(stat -c %b $2) -lt 2048 ] &&
	    [ \"\$(tail -c +1073741825 $2)\" = 'step $steps' ]" ||
	    fail "$2 on $1 has lost its data or its holes"
}

list_alarms() {
	find "$dir/records/mail" -type f -newer "$work/task" -exec cat {} + |
	    grep -E 'Z  (error|fence|failover|interruption) ' |
	    grep -v "error SERVICE_DOWN $interrupted\$"
}

# task.1
check_quiet() {
	! alarms=$(list_alarms) ||
	    fail "planned work has caused a mail: $alarms"
}

# The guide demands the stop of programs that do not require the volume.
begin_task() {
	[ "$kind" = none ] || check
	some 2
	first=${some% *} second=${some#* } outage=no longest=0 interrupted=''
	on "$first" sed -i -e "s|^  db: {|&$CHECK|" -e "/^services:/a\\
  pinned: {unit: pinned, volumes: [data], nodes: [$first]}" \
	    /etc/cluster/cluster.yaml
	must "$first" clustershell -c "reload; service pinned start"
	together "$members" sh -c 'systemctl stop early ordered locker guest &&
	    systemctl --no-reload enable --now app clusterd-job@batch'
	must "$first" sh -c "echo step $steps |
	    dd of=$THIN bs=1M seek=1024 conv=fsync"
	check_users
	forget_alerts
	: >"$work/task"
}

end_task() {
	check_users
	check_client
	check_image "$second" $THIN
	if [ "$outage" = no ]; then
		check_quiet
		note "  the client has waited for at most $longest s"
	fi
	together "$members" sh -c 'systemctl start early locker &&
	    systemctl --no-reload disable --now app clusterd-job@batch'
	must "$first" clustershell service pinned stop
	on "$first" sed -i '/^  pinned:/d; s/^  db: {.*unit:/  db: {unit:/' \
	    /etc/cluster/cluster.yaml
	reload "$first" reload
}

# Actions.

# tar exits with 1 if a file has changed while it was read.
do_backup() {
	begin_task
	type_block "Back up a volume" 1 's/$/ || [ $? = 1 ]/'
	must "$first" sh -c 'cd /var/backups && tar -xf data.tar ./thin.img &&
	    [ "$(stat -c %a data.tar)" = 600 ] && rm data.tar'
	check_image "$first" /var/backups/thin.img
	end_task
}

# A slow copy outlasts three checks, but no service may start again.
do_freeze() {
	begin_task
	one 0 40 40
	outage=yes slowly="sh -c 'sleep ${FAULT_SECONDS:-$one}; \"\$@\"' sh"
	type_block "Back up a volume" 2 "s/ dd / $slowly&/"
	must "$first" sh -c 'fsck.gfs -n "$0" && rm "$0"' /var/backups/data.img
	check_quiet
	end_task
}

do_scrub() {
	begin_task
	type_block "Scrub a volume in use" 1
	must "$first" systemctl disable --now gfs-scrub@srv-data.timer
	end_task
}

# As the plan says, pinned stops with its node.
do_upgrade() {
	begin_task
	displaced=$SERVICES interrupted=pinned
	install_package
	one "$first" "$second"
	type_block "Upgrade node by node" 1 "s/^$first#/$one#/"
	for m in $members; do
		! has_condition "$m" RESTART_PENDING ||
		    fail "the upgrade has left out a node, says $m"
	done
	end_task
}

reboot_node() {
	touched="$touched $1" displaced=$SERVICES
	type_line "$1" "${2:+$2 && }systemctl start down.target"
	"$lab" kill "$1"
	power_on "$1"
	booted "$1"
	within "$patience" has_quorum "$1" || fail "$1 does not return"
}

# Each node upgrades the package of db, and its holder may reboot at once.
do_service_package() {
	begin_task
	displaced=db outage=yes keeper=$(list_copies db)
	type_line "$members" "systemctl stop db"
	one 0 3 6
	sleep "$one"
	type_line "$(without "$members" "$keeper")" "systemctl start db"
	one type_line reboot_node reboot_node
	$one "$keeper" "systemctl start db"
	end_task
}

# The only node of pinned must refuse, and must leave everything running.
do_maintenance() {
	begin_task
	must "$first" systemctl stop app
	! try "$second" clustershell node "$first" standby ||
	    fail "the standby of $first has stopped pinned"
	must "$first" systemctl start app
	check_users
	type_block "Take a node out for maintenance" 1
	reboot_node "$second"
	type_block "Take a node out for maintenance" 2
	end_task
}

do_held_work() {
	begin_task
	displaced=db keeper=$(list_copies db)
	type_block "Restore or upgrade the data of a service" 1 "
	    s/^$first#/$keeper#/; s/cache\|redis-server/db/
	    s,install .*,cd /srv/data; cp number new; mv new number,"
	check_copies db "$keeper"
	end_task
}

do_check_volume() {
	begin_task
	displaced=$SERVICES outage=yes
	type_block "Check a volume" 1
	type_block "Check a volume" 2
	end_task
}

do_stop_all() {
	begin_task
	displaced=$SERVICES outage=yes
	type_block "Stop and start the whole cluster" 1
	type_line "$members" \
	    'while systemctl -q is-active clusterd; do sleep 0.1; done'
	type_block "Stop and start the whole cluster" 2
	end_task
}

# All hosts lose their configuration and state, and keep their enabled units.
do_restore() {
	begin_task
	displaced=$SERVICES outage=yes
	names="s,/var/backups/cluster,$dir/cluster,; s,/dev/disk/.*,/dev/sdb,"
	type_block Restore 1 "$names; /data.tar/d"
	type_block "Stop and start the whole cluster" 1
	type_line "$nodes" 'systemctl disable --now clusterd clusterd-witness &&
	    rm -rf /var/lib/clusterd/*'
	type_line "$members" 'systemctl stop clusterd-job@batch &&
	    mount.clusterd -u && rm -r /etc/cluster && systemctl daemon-reload'
	type_block Restore 2 "$names"
	type_block Restore 3 "$names"
	[ "$shape" != witness ] ||
	    type_block Restore 4 "$names; s/^delta/gamma/"
	type_block Restore 5
	type_line "$members" "systemctl start app clusterd-job@batch"
	end_task
}

# Like the actions of admin_planted.sh, this one proves the checks.
do_plant_task() {
	begin_task
	must "$first" dd if=/dev/zero of=$THIN bs=1M count=2 conv=notrunc,fsync
	expect "has lost its data or its holes" check_image "$second" $THIN
	must "$first" fallocate -p -l 2M $THIN
	must "$second" systemctl stop app
	expect "no service for:.* $second.app" check_users_briefly
	must "$second" systemctl start app
	displaced=db
	must "$(list_copies db)" systemctl kill -s KILL db
	within "$patience" list_alarms
	expect "has caused a mail: .* db" check_quiet
	must "$first" clustershell service db stop
	within "$patience" has_waited
	error_seconds=2
	expect "has left the client waiting" check_wait
	error_seconds=30 outage=yes
	must "$first" clustershell service db start
	end_task
}

check_users_briefly() {
	patience=3
	check_users
}
