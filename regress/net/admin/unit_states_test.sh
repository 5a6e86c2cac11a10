#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real systemd what each planned command does to a unit that is
# neither up nor down.  The units are on beta, and the commands run on alpha.
#
#   slow    is starting                    socket  rests behind its socket
#   loop    restarts for ever              timer   rests behind its timer
#   batch   is a timer's oneshot at work   linger  stops slowly
#   mute    is active, but does not answer its check yet
#
# Each is a service.  With "own_", it only requires the volume.  The column
# "restore" is a resume after the operator has stopped the units.  A function
# expect_WORD defines each result.

print_table() {
	cat <<-EOF
	unit       hold resume restore move  stop  standby upgrade remove
	slow       left kept   runs    moves stops moves   serves  awaited
	loop       left fails  undone  moves stops moves   serves  awaited
	batch      left kept   runs    moves stops moves   refused refused
	socket     left runs   runs    moves stops moves   serves  moves
	timer      left kept   runs    moves stops moves   serves  moves
	linger     left kept   runs    moves stops moves   serves  moves
	mute       left kept   runs    moves stops moves   serves  awaited
	own_slow   -    -      -       -     -     -       refused refused
	own_loop   -    -      -       -     -     -       refused refused
	own_batch  -    -      -       -     -     -       refused refused
	own_socket -    -      -       -     -     -       rests   ends
	own_timer  -    -      -       -     -     -       rests   ends
	own_linger -    -      -       -     -     -       returns ends
	own_mute   -    -      -       -     -     -       returns ends
	EOF
}

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/sshd.sh"
ON_SECONDS=600
KINDS='slow loop batch socket timer linger mute'

# add_kind NAME [LINE]: the unit is in its state while /run/gate.NAME exists.
add_kind() {
	name=$1 gate=/run/gate.$1 serve='ExecStart=sleep infinity'
	waits="sh -c 'while [ -e $gate ]; do sleep 1; done'"
	set -- "$name.service" '[Install]' WantedBy=multi-user.target '[Unit]' "${2:-}" \
	    StartLimitIntervalSec=0 '[Service]' TimeoutStartSec=10m
	case ${name#own_} in
	slow) add_unit "$@" "ExecStartPre=$waits" "$serve" ;;
	loop) add_unit "$@" "ExecStart=sh -c '[ ! -e $gate ] && exec sleep infinity'" \
	    Restart=always RestartSec=40 ;;
	linger) add_unit "$@" "$serve" "ExecStop=$waits" ;;
	mute) add_unit "$@" "$serve" ;;
	socket)
		add_unit "$@" "$serve"
		add_unit "$name.socket" '[Socket]' "ListenStream=/run/$name.sock" ;;
	*)
		add_unit "$@" Type=oneshot "ExecStartPre=sh -c 'hostname >>$D/ran.$name'" "ExecStart=$waits"
		add_unit "$name.timer" '[Timer]' OnActiveSec=1d ;;
	esac
}

list_parts() {
	case $1 in
	*socket) echo "$1.socket $1.service" ;;
	*batch | *timer) echo "$1.timer $1.service" ;;
	*) echo "$1.service" ;;
	esac
}

print_entry() {
	check=''
	[ "$1" != mute ] || check=', check: [/usr/bin/test, "!", -e, /run/gate.mute], check_interval: 5m'
	echo "$1: {unit: [$(list_parts "$1" | tr ' ' ,)], volumes: [data], nodes: [beta, alpha]$check}"
}

# start_pair NAME SERVICES
start_pair() {
	up_service_lab "states-$1" -n 2
	grep -q two_node "$D/cluster.yaml" || echo 'quorum: {two_node: true}' >>"$D/cluster.yaml"
	for kind in $KINDS; do
		add_kind "$kind"
		add_kind "own_$kind" RequiresMountsFor=/srv/data
	done
	add_sshd "$D/root.d"
	for kind in $2; do echo "  $(print_entry "$kind")"; done | sed '1i services:' >>"$D/cluster.yaml"
	start_cluster
	start_sshd alpha beta
	must alpha 'sed -i s/^10.0.0/10.99.0/ /etc/hosts'
	must_all 'clustershell wait fs data 120'
}

install_newer() { must_all 'cd /usr/sbin && cp -p clusterd new && echo >>new && mv new clusterd'; }

restart_quickly() {
	must beta "mkdir -p /run/systemd/system/$1.service.d && printf '[Service]\nRestartSec=$2\n' \
	    >/run/systemd/system/$1.service.d/pause.conf && systemctl daemon-reload"
}

# The results.

get_property() { on beta "systemctl show --value -p $2 $1"; }
exits() { [ "$(cat "status.$1")" = "$2" ]; }
is_down() { get_property "$1" ActiveState | grep -Eqx 'inactive|failed'; }
has_same_run() { [ "$(get_property "$1" InvocationID)" = "$(cat "run.$1")" ]; }

# is_shown SERVICE 'STATE NODE'
is_shown() {
	on alpha "clustershell --json service $1" | jq -r '.data[0] | "\(.state) \(.node)\(.killed_on)"' |
	    grep -Eqx "$2"
}

is_untouched() {
	case $1 in
	*loop) ! is_down "$1" ;;
	*) has_same_run "$1" && [ "$(get_property "$1" ActiveState)" = "$(cat "state.$1")" ] ;;
	esac
}

expect_left() { exits "$1" 0 && is_shown "$1" 'held beta' && is_untouched "$1"; }
expect_runs() { exits "$1" 0 && is_shown "$1" 'running beta'; }
expect_kept() { expect_runs "$1" && has_same_run "$1"; }
expect_fails() { exits "$1" 1 && is_shown "$1" 'held beta' && is_untouched "$1"; }
expect_undone() { exits "$1" 1 && is_shown "$1" 'held beta' && is_down "$1"; }
expect_ends() { exits "$1" 0 && is_down "$1"; }
expect_moves() { expect_ends "$1" && is_shown "$1" 'running alpha'; }
expect_stops() { expect_ends "$1" && is_shown "$1" 'stopped '; }
expect_serves() { exits "$1" 0 && is_shown "$1" 'running (alpha|beta)'; }
expect_refused() { exits "$1" 1 && grep -qF " $1.service on beta" said && is_untouched "$1"; }
expect_awaited() { exits "$1" 1 && grep -q 'is down, and may need beta' said && is_untouched "$1"; }
expect_rests() { expect_ends "$1" && on beta "systemctl -q is-active $(list_parts "$1")"; }
expect_returns() { exits "$1" 0 && on beta "systemctl -q is-active $1" && ! has_same_run "$1"; }

# The commands.

list_cells() {
	print_table | awk -v c="$1" 'NR == 1 { while ($++k != c); next } $k != "-" { print $1 ":" $k }'
}

# for_units LINE: runs it on alpha for all units at once, each as $u.
for_units() {
	pids=''
	for u in $units; do
		{ on alpha "u=$u; $1"; echo $? >"status.$u"; } &
		pids="$pids $!"
	done
	for pid in $pids; do wait "$pid" || atf_fail "a status was not recorded"; done
}

for_node() {
	on alpha "clustershell --yes $1" >said 2>&1
	status=$?
	cat said
	for u in $units; do echo $status >"status.$u"; done
}

# Afterwards each service runs on beta, and has a spare.
reset_services() {
	must beta 'rm -f /run/gate.*; systemctl stop own_loop; clustershell node beta resume; :'
	must beta 'clustershell wait fs data 120'
	units=$KINDS
	for_units 'clustershell service $u stop' >/dev/null
	for u in $KINDS; do has_spares alpha "$u" 'alpha, beta'; done
	for_units 'clustershell service $u move beta' >/dev/null
	for u in $KINDS; do expect_runs "$u" || give_up beta "$u" "no start"; done
}

enter_states() {
	for u in $units; do
		case ${u#own_} in
		slow | batch) verb=restart state='start.*' ;;
		loop) verb=restart state=auto-restart ;;
		mute) verb=restart state=running ;;
		linger) verb=start state=running ;;
		*) verb=stop state=dead ;;
		esac
		must beta "systemctl start $(list_parts "$u" | cut -d ' ' -f 1) &&
		    touch /run/gate.$u && systemctl -q --no-block $verb $u"
		soon beta "systemctl show --value -p SubState $u | grep -x '$state'"
		get_property "$u" InvocationID >"run.$u"
		get_property "$u" ActiveState >"state.$u"
	done
}

# open_gates LINE FILES: removes the files, some seconds after the line succeeds.
open_gates() {
	must beta "systemd-run -q sh -c 'until $1; do sleep 1; done; sleep 5; rm -f $2'"
}

# check_cells COMMAND CELLS
check_cells() {
	reset_services
	units=$(echo "$2" | cut -d : -f 1)
	case $1 in resume | restore) for_units 'clustershell service $u hold' ;; esac
	[ "$1" != restore ] || must beta "systemctl -q stop $(for u in $units; do list_parts "$u"; done | xargs) &&
	    touch /run/gate.slow /run/gate.loop /run/gate.mute"
	[ "$1" = restore ] || enter_states
	case $1,$2 in
	hold,* | *:refused | *:awaited) ;;
	res*) open_gates 'clustershell service slow | grep -q starting' '/run/gate.slow /run/gate.mute' ;;
	*) open_gates 'systemctl is-active linger | grep -q deactivating' '/run/gate.*' ;;
	esac
	case $1 in
	restore) for_units 'clustershell service $u resume' ;;
	move) for_units 'clustershell service $u move alpha' ;;
	standby) for_node 'node beta standby' ;;
	upgrade) for_node 'cluster upgrade' ;;
	remove) for_node 'cluster remove beta' ;;
	*) for_units "clustershell service \$u $1" ;;
	esac
	for cell in $2; do
		"expect_${cell#*:}" "${cell%:*}" || wrong="$wrong $1/$cell"
	done
	echo "after $1, the wrong cells are:${wrong:- none}"
}

# One obstacle refuses a command for the whole node, so those cells come first.
check_columns() {
	for column; do
		for result in refused awaited; do
			! cells=$(list_cells "$column" | grep :$result) || check_cells "$column" "$cells"
		done
		check_cells "$column" "$(list_cells "$column" | grep -Ev ':(refused|awaited)')"
	done
	[ -z "$wrong" ] || give_up beta "$wrong" "wrong cells"
}

atf_test_case service cleanup
service_head() { needs 1500 /lib/systemd/systemd; }
service_body() {
	start_pair service "$KINDS"
	check_columns hold move stop standby
	restart_quickly loop 1
	check_columns resume restore
	reports alpha 'SERVICE_DOWN.*loop'
}
service_cleanup() { cleanup; }

atf_test_case node cleanup
node_head() { needs 2400 /lib/systemd/systemd; }
node_body() {
	start_pair node "$KINDS"
	install_newer
	check_columns upgrade remove
	atf_check_equal 'beta beta beta beta' "$(cat "$D"/ran.* | xargs)"
}
node_cleanup() { cleanup; }

# upgrade_ends STATUS PATTERN
upgrade_ends() {
	for_node 'cluster upgrade'
	atf_check_equal "$1" "$status"
	tr -s ' \n' ' ' <said | grep -qE "$2" || atf_fail "not printed: $2"
}

# The server of beta does not return, so that of alpha must run on.
atf_test_case last_copy cleanup
last_copy_head() { needs 1500 /lib/systemd/systemd; }
last_copy_body() {
	start_pair copy ''
	install_newer
	restart_quickly own_loop 1
	must_all 'systemctl start own_loop'
	for node in alpha beta; do
		soon $node 'systemctl status own_loop | grep "PID.*(sleep)" && touch /run/gate.own_loop'
	done
	upgrade_ends 1 'not returned.*own_loop'
	must alpha 'systemctl is-active own_loop'
	must_all 'rm /run/gate.own_loop'
	upgrade_ends 0 'All members run'
}
last_copy_cleanup() { cleanup; }

# A batch begins on alpha in the turn of beta, and then in the wait for a thaw.
atf_test_case late_batch cleanup
late_batch_head() { needs 1500 /lib/systemd/systemd; }
late_batch_body() {
	start_pair batch ''
	install_newer
	must_all 'systemctl start own_linger'
	must beta 'touch /run/gate.own_linger'
	begin='touch /run/gate.own_batch && systemctl --no-block start own_batch'
	{
		within 300 on beta 'systemctl is-active own_linger | grep deactivating' && on alpha "$begin"
		on beta 'rm /run/gate.own_linger'
	} &
	upgrade_ends 1 'Resuming beta.*refused: the unit own_batch.service on alpha'
	must alpha 'systemctl is-active own_batch | grep activating && systemctl stop own_batch'

	on beta "gfs freeze -t 5m /srv/data -- sh -c 'touch /run/frozen
	    while [ -e /run/frozen ]; do sleep 1; done'" &
	soon beta 'test -e /run/frozen'
	{ within 300 grep -q 'is frozen' said && on alpha "$begin" && on beta 'rm /run/frozen'; } &
	upgrade_ends 1 'is frozen.*refused: the unit own_batch.service on alpha'
	atf_check_equal 'alpha alpha' "$(xargs <"$D/ran.own_batch")"

	# A timer's server may stop, and a unit that has returned may end.
	must alpha "systemctl stop own_batch && cd /etc/systemd/system &&
	    cp own_timer.timer own_loop.timer && systemctl start own_loop.timer own_loop &&
	    touch /run/gate.own_linger"
	install_newer
	{
		within 300 on alpha 'systemctl is-active own_linger | grep deactivating' &&
		    on beta 'systemctl stop own_linger'
		on alpha 'rm /run/gate.own_linger'
	} &
	upgrade_ends 0 'All members run'
	must alpha 'systemctl is-active own_loop'
}
late_batch_cleanup() { cleanup; }

atf_test_case warnings cleanup
warnings_head() { needs 600 /lib/systemd/systemd; }
warnings_body() {
	up_service_lab states-warnings -n 2
	for name in cache db web; do add_server $name 'exec sleep infinity' TimeoutStopSec=1h; done
	start_cluster
	must_all 'clustershell wait fs data 120'
	set_services alpha 'cache: {unit: cache}' 'db: {unit: db}' 'web: {unit: web}'
	for_node reload
	tr -s ' \n' ' ' <said >line
	atf_check -o match:'enable cache.service db.service web.service; and 3 more' cat line
}
warnings_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case service
	atf_add_test_case node
	atf_add_test_case last_copy
	atf_add_test_case late_batch
	atf_add_test_case warnings
}
