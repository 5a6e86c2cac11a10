# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: the services of cluster.yaml, their actions and their checks.
# db has a volume and an address, and clock has neither.  Both units are enabled
# on all nodes, and clock follows the unit spring.  front is only an address.  Two
# copies, two addresses or a wrong order are recorded in records/twice, however
# short their overlap is.

SERVICES="db clock" ADDRESS=10.99.1.50 FRONT=192.0.2.10
# The services that are stopped and held, and those that this step may start again.
stopped='' held='' displaced=$SERVICES
patience=60

print_services() {
	on_stuck="on_stuck: fence, "
	[ "$shape" != manual ] || on_stuck=
	cat <<-EOF
	services:
	  db: {unit: db, volumes: [data], address: $ADDRESS/24}
	  clock: {unit: [spring, clock], ordered: true, ${on_stuck}stop_timeout: 20s}
	  front:
	    address: $FRONT/32
	    interface: eth1
	    ready: [/usr/bin/test, "!", -e, /run/unready]
	    check_interval: 2s
	EOF
}

# write_services FOLDER: the program goes there, and the units to $units.
write_services() {
	cat >"$1/server" <<-'EOF'
	# All processes of a copy share one lock on a file of the host.
	exec 8>>"$2/${1#*.}.alive"
	flock -n 8 || echo "a second copy of ${1#*.} has started on ${1%.*}" >>"$2/twice"
	echo "${1%.*}" >>"$2/${1#*.}.starts"
	if [ "${1#*.}" = db ]; then
		/usr/bin/python3 -IS /usr/local/bin/admin_clients.py server &
		exec sh /usr/local/bin/writer "$@"
	fi
	check_order() {
		[ -e /run/spring/wound ] || echo "clock has $3 without spring on ${1%.*}" >>"$2/twice"
	}
	check_order "$@" started
	# A slow stop gives an early successor the time to overlap.
	trap 'sleep 0.3; check_order "$@" stopped; exit 0' TERM
	while :; do
		echo >>"$2/$1.ticks"
		sleep 0.3
	done
	EOF
	for name in $SERVICES; do service "$name" server ""; done
	printf '%s\n' '[Service]' RuntimeDirectory=spring 'ExecStart=sleep infinity' \
	    'ExecStartPost=sh -c "sleep 0.3; touch /run/spring/wound"' >"$units/spring.service"
}

# track_owners SERVICE ADDRESS: reads events of "ip monitor", and keeps the nodes
# with the address in a file.
track_owners() {
	owners=''
	while read -r event; do
		case $event in *" inet $2/"*) ;; *) continue ;; esac
		id=${event%%]*}
		m=$(sed -n "s/^nsid ${id##* } .*cl-$LAB-\([a-z]*\).*/\1/p" "$work/namespaces")
		owners=$(without "$owners" "$m")
		case $event in *Deleted*) ;; *)
			[ -z "$owners" ] ||
			    echo "$m has got $2 while $owners has it" >>"$dir/records/twice"
			owners="$owners${owners:+ }$m" ;;
		esac
		echo "$owners" >"$work/$1.owners"
	done
}

# watch_address SERVICE ADDRESS: one socket receives the events of all nodes, so
# their order is the kernel's.
watch_address() (
	: >"$work/$1.owners"
	ip -n "cl-$LAB-switch" netns list-id >"$work/namespaces"
	exec >/dev/null 2>&1 8>&-
	{
		ip -n "cl-$LAB-switch" -o -4 monitor address all-nsid &
		tail -s 0.2 --pid=$$ -f /dev/null
		kill $!
	} | track_owners "$@" &
)

# list_copies SERVICE: prints the machines on which the unit has a process.
list_copies() {
	for machine in $nodes; do
		! is_on "$machine" || find "/proc/$p/root/sys/fs/cgroup" -path "*/$1.service/cgroup.events" \
		    -exec grep -q 'populated 1' {} \; -printf "$machine\n" 2>/dev/null
	done | xargs
}

# Actions.

# Sets $chosen to a service, $target to another node for it, and $some to a member.
choose_move() {
	# shellcheck disable=SC2086
	one $SERVICES
	chosen=$one displaced=$one
	some 2
	target=${some% *}
	[ "$target" != "$(list_copies "$chosen")" ] || target=${some#* }
	some 1
}

do_move() {
	choose_move
	must "$some" clustershell -c "service $chosen move $target"
	check_copies "$chosen" "$target"
}

# A stopped service stays stopped through another action.
do_stop() {
	# shellcheck disable=SC2086
	one $SERVICES
	stopped=$one displaced=$one
	some 1
	must "$some" clustershell -c "service $stopped stop"
	check_copies "$stopped" ""
	cp "$dir/records/$stopped.starts" "$work/stopped.starts"
	one nothing kill_runner restart power power_all membership cluster_stop
	note "  meanwhile: $one"
	"do_$one"
	settle
	cmp -s "$dir/records/$stopped.starts" "$work/stopped.starts" ||
	    fail "$stopped was stopped, and has started on $(tail -n 1 "$dir/records/$stopped.starts")"
	some 1
	must "$some" clustershell -c "service $stopped start"
	stopped=''
}

# A held service starts nowhere, whatever happens to its unit or its node.
do_hold() {
	# shellcheck disable=SC2086
	one $SERVICES
	held=$one keeper=$(list_copies "$one")
	some 1
	must "$some" clustershell -c "service $held hold"
	cp "$dir/records/$held.starts" "$work/held.starts"
	one nothing stop kill
	[ "$one" = nothing ] || { displaced=$held && must "$keeper" systemctl "$one" "$held"; }
	one nothing kill_runner restart power power_all cluster_stop client_switch
	note "  meanwhile: $one"
	"do_$one"
	settle
	cmp -s "$dir/records/$held.starts" "$work/held.starts" ||
	    fail "$held was held, and has started on $(tail -n 1 "$dir/records/$held.starts")"
	some 1
	must "$some" clustershell -c "service $held resume"
	held=''
}

do_unready() {
	settle
	unready=$(cat "$work/front.owners")
	must "$unready" touch /run/unready
	deadline=$(($(date +%s) + patience))
	until grep -qvxE "$unready|" "$work/front.owners"; do
		[ "$(date +%s)" -lt "$deadline" ] || fail "front does not leave $unready"
		sleep 0.1
	done
	must "$unready" rm /run/unready
}

# The stop of spring fails, so only a fence frees clock.
do_stuck() {
	settle
	stuck=$(list_copies clock) displaced=clock
	target=$(without "$members" "$stuck")
	target=${target%% *} touched=$stuck crashed=$stuck
	must "$stuck" sh -c 'mkdir -p /run/systemd/system/spring.service.d &&
	    printf "[Service]\nRemainAfterExit=yes\nExecStop=false\n" \
	    >/run/systemd/system/spring.service.d/stuck.conf && systemctl daemon-reload'
	try "$target" clustershell -c "service clock move $target"
	deadline=$(($(date +%s) + 2 * patience))
	while is_on "$stuck"; do
		[ "$(date +%s)" -lt "$deadline" ] || fail "clock is stuck on $stuck, which is not fenced"
		sleep 0.1
	done
	must "$target" clustershell -c "wait service clock 50; service clock start"
}

# A new runner adopts the services of its node, so none may start again.
do_kill_runner() {
	some any
	together "$some" pkill -KILL -f '^clusterd: services'
	for m in $some; do
		on "$m" sh -c 'until pgrep -f "^clusterd: services"; do sleep 0.1; done' >/dev/null ||
		    fail "$m gets no new runner"
	done
}

do_kill_in_move() {
	choose_move
	mover=$some
	note "  $mover# clustershell -c service $chosen move $target"
	on "$mover" clustershell -c "service $chosen move $target" >"$work/moved" 2>&1 </dev/null &
	moving=$!
	one 0 0.05 0.1 0.2 0.4
	sleep "$one"
	do_kill_runner
	wait "$moving" || fail "service $chosen move $target: exit $?: $(cat "$work/moved")"
	check_copies "$chosen" "$target"
}

# The switch of the address reboots, and its ports return one after another.  The
# cluster keeps its other link, and no service has a reason to move.
do_client_switch() {
	note "  the switch of link 1 is down for 12 s"
	for m in $members; do "$lab" cut "$m" 1; done
	sleep 12
	some 4
	for m in $some; do
		"$lab" heal "$m" 1
		sleep 1
	done
}

# Checks.

check_overlaps() {
	[ ! -s "$dir/records/twice" ] || fail "$(head -n 1 "$dir/records/twice")"
}

# check_copies SERVICE NODE: the unit runs only there, or nowhere without a NODE.
check_copies() {
	copies=$(list_copies "$1")
	[ "$copies" = "$2" ] || fail "$1 must run on ${2:-no node}, and runs on ${copies:-no node}"
	check_address "$@"
}

# check_address SERVICE NODE: if the service has an address, only that node has it.
check_address() {
	deadline=$(($(date +%s) + patience))
	until [ ! -e "$work/$1.owners" ] || [ "$(cat "$work/$1.owners")" = "$2" ]; do
		[ "$(date +%s)" -lt "$deadline" ] ||
		    fail "$1 runs on ${2:-no node}, and its address is on: $(cat "$work/$1.owners")"
		sleep 0.1
	done
}

# name_holder SERVICE: prints its node in the last answer of the cluster.
name_holder() {
	jq -rs --arg s "$1" '.[2].data[] | select(.service == $s) | .node' "$work/answers"
}

# check_service SERVICE RECORD: the service works on the one node that the cluster
# names.  It has not started again if the step has left it and its node alone.
check_service() {
	holder=$(name_holder "$1")
	[ -n "$holder" ] || fail "$1 has no node"
	check_copies "$1" "$holder"
	# shellcheck disable=SC3013
	until [ "$dir/records/$holder.$1.$2" -nt "$work/mark" ]; do
		[ "$(date +%s)" -lt "$deadline" ] || fail "$1 gets nothing done on $holder"
		sleep 0.1
	done
	was=$(tail -n 1 "$work/$1.starts" 2>/dev/null)
	has "$displaced" "$1" || has "$touched" "$was" || ! has "$members" "$was" ||
	    cmp -s "$dir/records/$1.starts" "$work/$1.starts" ||
	    fail "$1 was left alone on $was, and has started again on $holder"
	cp "$dir/records/$1.starts" "$work/$1.starts"
}

check_services() {
	check_overlaps
	check_service db synced
	check_service clock ticks
	check_address front "$(name_holder front)"
	displaced=''
}
