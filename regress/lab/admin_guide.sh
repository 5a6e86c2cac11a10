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
    service_package maintenance held_work check_volume stop_all restore
    renew replace reinstall patch new_array grow quotas
    busy_upgrade failed_resume unit_restart frozen_move"
CHECK="check: [/usr/bin/touch, /srv/data/checked], check_interval: 5s, "
THIN=/srv/data/thin.img
USERS="app clusterd-job@batch"
disk=$dir/volume

# write_task_units FOLDER: the root of the machines' files.
write_task_units() {
	cat >"$1/usr/local/bin/single" <<-'EOF'
	name=${1#*.}
	exec 8>>"$2/$name.alive" 9>>"/srv/data/$name"
	flock -n 8 || echo "a second copy of $name has started" >>"$2/twice"
	while echo >&9 && echo >>"$2/$name.served"; do sleep 1; done
	EOF
	service pinned single "[Service]
	    ExecStartPre=-xargs -a $dir/records/start_seconds sleep"
	mkdir "$1/etc/cluster/jobs" "$units/clusterd-job@batch.service.d"
	printf '#!/bin/sh\nexec sh /usr/local/bin/single job %s\n' \
	    "$dir/records" | install /dev/stdin "$1/etc/cluster/jobs/batch"
	printf '[Unit]\nRequiresMountsFor=/srv/data\n' |
	    tee "$units/app.service" \
	    >"$units/clusterd-job@batch.service.d/volume.conf"
	cat >>"$units/app.service" <<-EOF
	[Service]
	ExecStart=$PYTHON/admin_clients.py guest $dir/records/%H.app
	ExecStartPre=sleep 3
	ExecStopPost=sleep 2
	[Install]
	WantedBy=multi-user.target
	EOF
	write_busy_units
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
	    s,/dev/sdb,$disk,g" >"$work/block"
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
	    grep -vE "error (SERVICE_DOWN ($interrupted)|NODE_REMOVED ($left_running))\$"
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
	# A removed node that an earlier step has started sends its mail five minutes later.
	left_running=$(for m in $nodes; do
		has "$members" "$m" || ! on "$m" systemctl -q is-active clusterd || echo "$m"
	done | paste -sd '|')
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

# pinned stops with its node, and may then start slowly.
do_upgrade() {
	begin_task
	displaced=$SERVICES
	install_package
	one 0 40
	echo "${FAULT_SECONDS:-$one}" >"$dir/records/start_seconds"
	one "$first" "$second"
	type_block "Upgrade node by node" 1 "s/^$first#/$one#/"
	rm "$dir/records/start_seconds"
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

# The service that only one node may run is stopped for that node's turn.
do_patch() {
	begin_task
	for patched in $members; do
		names="s/$second/$patched/g"
		[ "$patched" != "$first" ] ||
		    must "$first" clustershell service pinned stop
		type_block "Take a node out for maintenance" 1 "$names"
		reboot_node "$patched" "systemctl stop db && systemctl start db"
		type_block "Take a node out for maintenance" 2 "$names"
		[ "$patched" != "$first" ] ||
		    must "$first" clustershell service pinned start
		within "$patience" is_spare "$patched" ||
		    fail "$patched does not become a spare"
	done
	[ "$shape" != witness ] || must gamma systemctl restart clusterd-witness
	end_task
}

# is_spare NODE: of each service that can move, unless it runs that service.
is_spare() {
	on "$1" clustershell --json service | jq -en --arg n "$1" 'input.data |
	    all(.service == "pinned" or (.node + .spares | contains($n)))' \
	    >/dev/null
}

# install_programs BUILD
install_programs() {
	together "$nodes" sh -c "cd $1 && install bin/clustershell /usr/bin &&
	    cd sbin && install clusterd clusterd-setup mount.gfs \
	    mount.clusterd /usr/sbin"
}

# check_version BUILD: all members run it.
check_version() {
	version=$("$1/sbin/clusterd" --version | cut -d ' ' -f 2)
	on "$first" clustershell --json nodes |
	    jq -en "input.data | all(.version == \"$version\")" >/dev/null ||
	    fail "not all members run $version"
}

# This task needs the build of 0.4.0, so it is not random.  That release mails
# planned outages too.
do_downgrade() {
	begin_task
	displaced=$SERVICES interrupted='.*' previous=$O/old/sixth/build
	install_programs "$previous"
	together "$members" clusterd -n
	for older in $members; do
		type_block "Upgrade node by node" 2 "s/^$second/$older/"
	done
	[ "$shape" != witness ] || must gamma systemctl restart clusterd-witness
	check_version "$previous"
	check_users
	install_programs "$O"
	type_block "Upgrade node by node" 1
	check_version "$O"
	end_task
}

# erase_second: its machine is off, and boots as after an installation.
erase_second() {
	files=$(root "$second")
	rm -r "$files/etc/cluster" "$files/var/lib/clusterd"
	find "$files/etc/systemd/system" -path '*.wants/*' \
	    ! -name login.socket ! -name '*.target' -delete
	power_on "$second"
	booted "$second"
	must "$second" systemctl start login.socket
	must "$second" systemctl enable db clock
}

# equip_second: the end of "Add a node".
equip_second() {
	type_line "$second" "cp -r $dir/image/etc/cluster/jobs /etc/cluster &&
	    systemctl enable early ordered locker &&
	    systemctl enable --now $USERS"
	for tried in $SERVICES; do
		type_line "$first" "clustershell service $tried move $second"
		check_copies "$tried" "$second"
	done
}

# A node is removed and added again.  The only node of pinned must stay.
do_renew() {
	! is_pair || return 0
	begin_task
	displaced=$SERVICES names="s/delta$/$second/; s/clustershell/& --yes/"
	! try "$second" clustershell --yes cluster remove "$first" ||
	    fail "the removal of $first has stopped pinned"
	check_users
	must "$first" cp /etc/cluster/cluster.yaml /run/whole.yaml
	type_line "$second" "systemctl stop app &&
	    systemctl disable $USERS $SERVICES"
	type_block "Remove a node" 1 "$names"
	must "$first" cp /run/whole.yaml /etc/cluster/cluster.yaml
	type_line "$second" "systemctl enable $SERVICES"
	type_block "Add a node" 1 "$names"
	equip_second
	end_task
}

# The death causes an outage and mails, but the replacement must not.
do_replace() {
	begin_task
	displaced=$SERVICES
	kill_nodes "$second"
	await_stable
	[ "$shape" != manual ] ||
	    must "$first" clustershell --yes fence confirm "$second"
	: >"$work/since"
	within "$patience" are_served client pinned job ||
	    fail "no service for:$lacking"
	type_block "Replace a dead node" 1 "s/\$/ | grep $second/"
	(members=$(without "$members" "$second") && forget_alerts) || exit 1
	: >"$work/task"
	erase_second
	type_block "Replace a dead node" 2 \
	    "s/gamma$/$second/; s/clustershell/& --yes/"
	equip_second
	end_task
}

do_reinstall() {
	begin_task
	displaced=$SERVICES touched=$second
	must "$second" systemctl stop app
	type_block "Reinstall a node" 1
	type_line "$second" "systemctl start down.target"
	"$lab" kill "$second"
	erase_second
	type_block "Reinstall a node" 2 "s/clustershell/& --yes/"
	equip_second
	end_task
}

# The old disk shrinks to nothing, so no node can still use it.
do_new_array() {
	begin_task
	displaced=$SERVICES outage=yes former=$disk disk=$dir/volume$steps
	truncate -r "$former.img" "$disk.img"
	loop=$(losetup --find --show "$disk.img") || fail "no free loop device"
	ln -s "$loop" "$disk"
	together "$nodes" sh -c \
	    "[ -e $loop ] || mknod $loop b $(stat -c '0x%t 0x%T' "$loop")"
	type_line "$members" "systemctl stop app"
	type_block "Move a volume to a new array" 1 "s,/dev/disk/,,g
	    s,by-id/OLD,$former,; s,by-id/NEW,$disk,"
	truncate -s 0 "$former.img" && losetup -c "$former"
	type_block "Move a volume to a new array" 2
	type_line "$members" "systemctl start app"
	end_task
}

count_blocks() {
	on "$second" stat -f -c %b /srv/data
}

has_grown() {
	[ "$(count_blocks)" -gt "$blocks" ]
}

do_grow() {
	begin_task
	blocks=$(count_blocks)
	truncate -s +128M "$disk.img" && losetup -c "$disk"
	type_block "Grow a volume" 1
	within "$patience" has_grown || fail "$second has no new space"
	end_task
}

# Later steps run with quotas.
do_quotas() {
	begin_task
	displaced=$SERVICES outage=yes
	on "$first" sed -i 's/auto: true}/auto: true, options: quota=on}/' \
	    /etc/cluster/cluster.yaml
	must "$first" clustershell reload
	type_block "Check a volume" 1
	type_block "Check a volume" 2 "s/fsck.gfs -n/fsck.gfs -y --quota/"
	type_block "Limit the space of users" 1
	type_line "$second" "cd /srv/data && install -o nobody /dev/null big &&
	    setpriv --reuid nobody dd if=/dev/zero of=big bs=1M count=30 \
	    conv=fsync 2>&1 | grep 'quota exceeded' && rm big"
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
