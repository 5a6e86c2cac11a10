#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves where services run: after commands, failures, a standby, a power loss
# and a full stop.  Also proves their guards, and the refusals of a reload.
# shellcheck disable=SC2016,SC2154 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"

has_neighbour() {
	from_client ip neighbour show "$1" dev br1 | grep -qF "$2"
}

# The client sends nothing, so only an announcement can change its entries.
is_announced() {
	mac=$(on "$1" 'cat /sys/class/net/eth1/address')
	for address in $V4 $V6; do
		has_address "$1" "$address"
		eventually 60 has_neighbour "$address" "$mac" ||
		    atf_fail "the client has not learnt that $1 has $address"
	done
}

stop_cluster() {
	must "$1" 'clustershell --yes cluster stop'
	for node; do
		soon "$node" '! systemctl is-active clusterd'
	done
}

atf_test_case moves cleanup
moves_head() { needs 900 make systemctl; }
moves_body() {
	up_service_lab moves -n 3
	# Without extern_learn, the kernel drops unused entries once all labs
	# together have 128, and an announcement creates none.
	for address in $V4 $V6; do
		atf_check ip -n "cl-$LAB-switch" neighbour add "$address" \
		    dev br1 lladdr 2:0:0:0:0:1 nud stale extern_learn
	done
	add_server db 'exec >>/srv/data/db; exec sleep 999' "ExecStop=sh -c 'hostname >>/srv/data/stops'"
	start_cluster "db: {unit: db, volumes: [data], address: [$V4/24, $V6/64], nodes: [gamma, beta, alpha]}"
	must_all 'systemctl enable db'
	runs_on gamma db
	is_announced gamma
	has_spares alpha db 'alpha, beta'
	must alpha 'clustershell status | grep -i services'
	# health warns until the daemon has tested the fence device.
	soon alpha 'clustershell health'

	# An operator's start elsewhere is skipped; a stop here moves nothing.
	must alpha 'systemctl start db && ! systemctl is-active db'
	# systemctl returns before the server has recorded its start.
	soon gamma "grep -c . $D/starts.db | grep -x 1"
	must gamma 'systemctl restart db'
	soon gamma "grep -c . $D/starts.db | grep -x 2"
	must gamma 'systemctl stop db'
	shows alpha db '.state == "halted" and .node == "gamma"'
	reports alpha SERVICE_DOWN
	must alpha 'clustershell service db start'
	runs_on gamma db
	must gamma "ip address del $V4/24 dev eth1"
	soon gamma "ip address | grep -F $V4/"

	must alpha 'clustershell node gamma standby | grep "db.*beta"'
	is_announced beta
	must beta 'tail -n 1 /srv/data/stops | grep -x gamma'
	must alpha 'clustershell service db move gamma 2>&1 | grep standby'
	# A package's restart does not wait for the volume.
	must gamma 'systemctl restart db && clustershell node gamma resume'
	has_spares alpha db 'alpha, gamma'
	must gamma 'clustershell service db move alpha'
	is_announced alpha

	# The cluster has another link, so only the clients lose the node.
	atf_check "$L" cut alpha 1
	runs_on gamma db
	must beta 'clustershell why service db | grep "no carrier"'
	atf_check "$L" heal alpha 1
	atf_check ip -n "cl-$LAB-alpha" address replace fd00:1::1/64 dev eth1 nodad
	has_spares beta db 'alpha, beta'
	atf_check "$L" kill gamma
	runs_on alpha db
	is_announced alpha
	has_started db 'gamma gamma gamma beta alpha gamma alpha'

	# The preferred node misses a stop, boots first, and has a broken file meanwhile.
	must beta 'clustershell service db stop'
	has_address '' $V4
	stop_cluster alpha beta
	boot gamma
	soon gamma 'systemctl is-active clusterd multi-user.target'
	must gamma "systemctl stop clusterd && cp $FILE /run/good && echo '[' >>$FILE &&
	    systemctl daemon-reload && systemctl start db && ! systemctl is-active db && cp /run/good $FILE"
	for node in gamma beta alpha; do
		must $node 'systemctl start clusterd'
	done
	shows gamma db '.state == "stopped" and .silent == "" and .spares == "alpha, beta, gamma"'
	must gamma 'clustershell service db move beta'
	stop_cluster alpha beta gamma
	must_all 'systemctl start clusterd'
	runs_on beta db

	# A shutdown stops the unit while it has its volume.
	must beta 'rm /srv/data/stops && systemctl --no-block poweroff'
	runs_on gamma db
	must gamma 'grep -x beta /srv/data/stops'
	has_started db 'gamma gamma gamma beta alpha gamma alpha beta beta gamma'
}
moves_cleanup() { cleanup; }

atf_test_case container cleanup
container_head() { needs 900 make systemctl; }
container_body() {
	up_service_lab container -n 3
	add_server db 'mkdir -p /srv/data/db
	    exec unshare -m sh -c "mount --bind /srv/data/db /mnt && : >/run/bound && exec sleep 999"'
	# A check that is on the volume just then is no obstacle.
	echo 'cd /srv/data; [ ! -e /run/slow ] || exec sleep 98' >"$D/check"
	keys="check: [/bin/sh, $D/check], check_interval: 100s"
	start_cluster "db: {unit: db, volumes: [data], nodes: [alpha, beta], $keys}"
	runs_on alpha db
	has_spares alpha db beta
	must alpha 'touch /run/slow'
	signal alpha KILL services
	soon alpha 'pgrep -fx "sleep 98"'

	# The service's mount ends with it, unless another program shares its namespace.
	soon alpha 'test -e /run/bound'
	must alpha 'systemd-run -u visit -p Type=exec \
	    nsenter -m -t $(systemctl show -P MainPID db) tail -f /dev/null'
	soon alpha 'pgrep -x tail'
	must beta 'clustershell node alpha standby 2>&1 | grep "/mnt in the container of tail"'
	must alpha 'systemctl stop visit && clustershell node alpha standby'
	runs_on beta db
}
container_cleanup() { cleanup; }

atf_test_case unreadable cleanup
unreadable_head() { needs 900 make systemctl; }
unreadable_body() {
	up_service_lab unreadable -n 2
	add_server db 'exec sleep 999'
	start_cluster 'db: {unit: db}'
	runs_on alpha db
	wish=/var/lib/clusterd/service.db

	# A running service shows which command is in force, so the file is replaced.
	must beta "systemctl stop clusterd && echo damaged >$wish && systemctl start clusterd"
	soon beta "grep -x '1 0 0 0' $wish"
	has_spares alpha db beta

	# alpha has missed a stop, and beta cannot read it.
	must beta 'clustershell service db stop'
	stop_cluster alpha beta
	must alpha "rm $wish"
	must beta "mv $wish /run/wish && ln -s / $wish"
	must_all 'systemctl start clusterd'
	soon alpha 'clustershell why service db | grep "service.db .*cannot be read: Is a directory"'
	shows alpha db '.state == "waiting" and .silent == "beta" and .spares == "alpha"'
	reports alpha 'SERVICE_DOWN.*beta'
	must beta "ln -sfT /run/wish $wish"
	shows alpha db '.state == "stopped" and .silent == ""'
	has_started db alpha
}
unreadable_cleanup() { cleanup; }

atf_test_case failures cleanup
failures_head() { needs 900 make systemctl; }
failures_body() {
	up_service_lab failures -n 3 --fencing manual
	add_server crash 'exec sleep 999'
	add_server quits 'exec sleep 999'
	add_server loops '[ "$(hostname)" != alpha ] || exit 1; exec sleep 999' Restart=always RestartSec=1 \
	    '[Unit]' StartLimitIntervalSec=0
	add_server hangs 'exec sleep 999' Type=notify TimeoutStartSec=infinity
	add_server sick 'exec sleep 999'
	add_server slow 'exec sleep 999' 'ExecStop=sleep 999' TimeoutStopSec=infinity
	add_server recovers 'while sleep 0.05; do :; done'
	echo "echo >>$D/replays; false" >"$D/replay"
	echo "echo >>$D/checks; [ ! -e $D/sick.\$(hostname) ] || { echo no answer; exit 3; }" >"$D/check"
	start_cluster 'crash: {unit: crash}' 'quits: {unit: quits}' 'loops: {unit: loops}' \
	    'slow: {unit: slow, stop_timeout: 1s}' \
	    "recovers: {unit: recovers, check: [/bin/sh, $D/replay], check_interval: 1s}" \
	    "hangs: {unit: hangs, address: $V4/24, start_timeout: 6s}" \
	    "sick: {unit: sick, volumes: [data], nodes: [alpha, beta], check: [/bin/sh, $D/check], check_interval: 1s}"
	for name in crash quits sick slow; do
		runs_on alpha $name
	done
	must alpha 'systemctl kill -s KILL crash && systemctl kill quits && systemctl --no-block restart slow'
	: >"$D/sick.alpha"
	for name in crash quits loops sick slow; do
		runs_on beta $name
	done
	shows gamma sick '.failed_on == "alpha" and (.error | test("status 3: no answer"))'

	soon alpha "[ \$(wc -l <$D/replays) -gt 4 ]"
	has_started recovers alpha
	must alpha 'clustershell service recovers stop'

	# Each node has one try, until an operator's command.
	shows gamma hangs '.state == "failed" and (.error | test("start_timeout"))'
	reports gamma 'SERVICE_FAILED.*hangs'
	has_address '' $V4
	has_started hangs 'alpha beta gamma'
	must_all 'sed -i /Type=/d /etc/systemd/system/hangs.service && systemctl daemon-reload'
	must gamma 'clustershell service hangs start'
	runs_on alpha hangs

	# Checks do not count while the volume waits for a fence.
	atf_check "$L" kill gamma
	soon beta 'clustershell nodes | grep "gamma.*lost"'
	: >"$D/sick.beta"
	: >"$D/checks"
	soon beta "[ \$(wc -l <$D/checks) -gt 4 ]"
	runs_on beta sick
	# The lost node had no service, so the others still move.
	must alpha 'clustershell service crash move alpha'
	must alpha 'clustershell --yes fence confirm gamma'
	shows alpha sick '.failed_on | test("beta")'
}
failures_cleanup() { cleanup; }

is_stored_as_halted() {
	soon beta "sed -n 2p /var/lib/clusterd/service.$1 | grep '^1 '"
	shows beta "$1" '.state == "halted"'
}

# systemd's own evidence; unit/services/runner_test has the orders of events.
atf_test_case operators cleanup
operators_head() { needs 900 make systemctl; }
operators_body() {
	up_service_lab operators -n 3 --no-fs
	atf_check "$L" harmless alpha
	add_server db 'trap "exit 143" TERM; sleep 999 & wait' KillMode=mixed ProtectSystem=full
	add_server app 'exec sleep 999' '[Unit]' Requires=db.service After=db.service
	add_server loop 'exec sleep 999' '[Unit]' Requires=bound.service After=bound.service
	add_server bound 'exec sleep 999' '[Unit]' BindsTo=loop.service
	for name in second first; do
		add_unit $name.service '[Service]' Type=oneshot RemainAfterExit=yes \
		    "ExecStart=sh -c '[ $name = second ] || sleep 0.5; echo $name >>$D/order'" \
		    "ExecStop=sh -c '[ $name = first ] || sleep 0.5; echo $name >>$D/order'"
	done
	start_cluster 'db: {unit: db, nodes: [alpha, beta]}' 'app: {unit: app}' \
	    'list: {unit: [first, second], ordered: true}' 'loop: {unit: [loop, bound]}'
	runs_on alpha db
	runs_on alpha app
	shows alpha list '.state == "running"'

	# After a crash, the bound unit passes a stop job back; that is no halt.
	soon alpha 'clustershell service loop move alpha'
	must alpha 'systemctl kill -s KILL loop'
	shows alpha loop '.state == "running" and .node != "alpha"'

	# The unit of app follows that of db, and returns without an operator.
	must alpha 'systemctl stop db'
	is_stored_as_halted db
	must alpha 'systemctl start db'
	runs_on alpha db
	runs_on alpha app
	must beta 'clustershell service db move beta'
	runs_on alpha app
	must beta 'clustershell service app stop && clustershell service db move alpha'

	must beta 'clustershell service db hold | grep -x "service db is held on alpha"'
	must alpha 'systemctl kill -s KILL db'
	soon alpha 'clustershell why service db | grep "alpha: halted"'
	must beta 'clustershell node alpha standby 2>&1 | grep "service db resume"'
	must beta 'clustershell service db resume | grep "running on alpha"'

	# The guards of the old order do not forbid a new one.
	for units in 'second, first' 'first, second'; do
		must alpha "clustershell service list stop && systemctl --runtime add-wants basic.target first second &&
		    sed -i '/list:/s/\[.*\]/[$units]/' /etc/cluster/cluster.yaml && clustershell reload"
	done
	must alpha 'systemctl --runtime disable first second && clustershell service list start'

	must alpha 'systemctl stop db && clustershell node alpha standby'
	is_stored_as_halted db
	must beta 'clustershell node alpha resume'
	soon beta 'clustershell service db move alpha && clustershell service list move alpha'

	# A reboot stops the units too, but is no halt.
	: >"$D/order"
	must alpha 'systemctl --no-block reboot'
	runs_on beta db
	shows beta list '.state == "running" and .node == "beta"'
	atf_check_equal 'second first first second' "$(xargs <"$D/order")"
}
operators_cleanup() { cleanup; }

# refuses PATTERN ENTRY...
refuses() {
	pattern=$1
	shift
	set_services alpha "$@"
	must alpha "! clustershell reload $CONFIRM >/run/said 2>&1 && cat /run/said &&
	    grep -E '$pattern' /run/said"
}

atf_test_case reloads cleanup
reloads_head() { needs 900 make systemctl; }
reloads_body() {
	up_service_lab reloads -n 3
	add_server db 'exec sleep 999'
	add_server web 'exec sleep 999'
	add_unit web.socket '[Socket]' ListenStream=/run/web.sock '[Install]' WantedBy=sockets.target
	add_unit never.timer '[Unit]' ConditionPathExists=/none '[Timer]' OnActiveSec=1d Unit=tidy.service
	add_unit tidy.timer '[Timer]' OnActiveSec=1d
	add_unit tidy.service '[Service]' Type=oneshot "ExecStart=touch $D/tidied"
	add_unit all.service '[Unit]' Wants=part.service '[Service]' ExecStart=true
	add_unit part.service '[Unit]' PartOf=all.service '[Service]' ExecStart=true
	add_unit early.service '[Unit]' Before=db.service '[Service]' ExecStart=true
	start_cluster
	must_all 'systemctl enable db web.socket && clustershell wait fs data'
	db="db: {unit: db, volumes: [data], address: $V4/24}"
	CONFIRM=

	refuses 'nothing.service does not exist: install' 'db: {unit: nothing}'
	refuses 'all.service controls part.service' 'db: {unit: all}'
	refuses 'web.socket and web.service belong together' 'web: {unit: web.socket}'
	refuses 'starts early.service before db.service' 'db: {unit: [db, early], ordered: true}'
	refuses 'no interface .* subnet of 10.98.0.5/24' 'db: {unit: db, address: 10.98.0.5/24}'
	refuses 'already has fd00:1::2' 'db: {unit: db, address: "fd00:1::2/64"}'
	refuses 'check /none cannot run' 'db: {unit: db, check: [/none]}'
	CONFIRM='--confirm 60s' refuses 'without --confirm' "$db"
	must gamma 'systemctl start db'
	refuses 'gamma.*db.service is active' "$db"
	must alpha '! clustershell lockspaces | grep services'

	# gamma misses the reload, and boots with the unit enabled.
	atf_check "$L" kill gamma
	set_services alpha 'db: {unit: db, volumes: [data], nodes: [gamma]}' \
	    'web: {unit: [web, web.socket, tidy.timer, never.timer, tidy]}'
	soon alpha 'clustershell reload'
	runs_on alpha web
	must alpha "systemctl is-active tidy.timer web.socket && [ ! -e $D/tidied ]"
	must beta 'systemctl start web.socket && ! systemctl is-active web.socket'
	atf_check "$L" on gamma
	shows alpha db '.state == "running"'
	must gamma 'systemctl show -p ControlGroup db | grep clusterd-db.slice &&
	    ! systemctl is-active web.socket &&
	    journalctl -o cat | grep -E "service db: released$|fs data: mounted on" |
	    tail -n 2 | head -n 1 | grep released'
	runs_on gamma db

	must alpha 'clustershell service web hold && systemctl stop tidy.timer'
	refuses 'first type  *service web resume' 'db: {unit: db, volumes: [data], nodes: [gamma]}' \
	    'web: {unit: [web, web.socket, tidy.timer, never.timer, tidy], nodes: [beta]}'
	must alpha 'clustershell service web resume && systemctl is-active tidy.timer'
	set_services alpha 'db: {unit: db, volumes: [data], nodes: [gamma, alpha]}' \
	    'web: {unit: [web, web.socket, tidy.timer, never.timer, tidy]}'
	must alpha 'systemctl disable db && clustershell reload | grep "systemctl enable db"'

	refuses 'service db stop' "$db"
	refuses 'service db stop'
	must alpha 'clustershell service db stop && clustershell service web stop'
	refuses 'would start at each boot'
	must_all 'systemctl disable db web.socket'
	must alpha 'clustershell reload'
	for node in alpha beta gamma; do
		soon $node '! systemctl cat db | grep zz-clusterd && [ ! -e /etc/cluster/.services ]'
	done
	must beta 'systemctl start db && systemctl is-active db && clustershell health'
}
reloads_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case moves
	atf_add_test_case container
	atf_add_test_case unreadable
	atf_add_test_case failures
	atf_add_test_case operators
	atf_add_test_case reloads
}
