# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: the services of cluster.yaml, their actions and their checks.
# db has a volume and an address, and clock has neither.  Both units are enabled
# on all nodes.  Two copies or two addresses are recorded in records/twice,
# however short their overlap is.

SERVICES="db clock" ADDRESS=10.99.1.50
# The service that is stopped, and those that this step may start again.
stopped='' displaced=$SERVICES
patience=60

print_services() {
	cat <<-EOF
	services:
	  db: {unit: db, volumes: [data], address: $ADDRESS/24}
	  clock: {unit: clock}
	EOF
}

# write_services FOLDER: the program goes there, and the units to $units.
write_services() {
	cat >"$1/server" <<-'EOF'
	# All processes of a copy share one lock on a file of the host.
	exec 8>>"$2/${1#*.}.alive"
	flock -n 8 || echo "a second copy of ${1#*.} has started on ${1%.*}" >>"$2/twice"
	echo "${1%.*}" >>"$2/${1#*.}.starts"
	[ "${1#*.}" = clock ] || exec sh /usr/local/bin/writer "$@"
	# A slow stop gives an early successor the time to overlap.
	trap 'sleep 0.3; exit 0' TERM
	while :; do
		echo >>"$2/$1.ticks"
		sleep 0.3
	done
	EOF
	for name in $SERVICES; do service "$name" server ""; done
}

# Reads events of "ip monitor", and keeps the nodes with the address in a file.
track_owners() {
	owners=''
	while read -r event; do
		case $event in *" inet $ADDRESS/"*) ;; *) continue ;; esac
		id=${event%%]*}
		m=$(sed -n "s/^nsid ${id##* } .*cl-$LAB-\([a-z]*\).*/\1/p" "$work/namespaces")
		owners=$(without "$owners" "$m")
		case $event in *Deleted*) ;; *)
			[ -z "$owners" ] ||
			    echo "$m has got $ADDRESS while $owners has it" >>"$dir/records/twice"
			owners="$owners${owners:+ }$m" ;;
		esac
		echo "$owners" >"$work/owners"
	done
}

# One socket receives the events of all nodes, so their order is the kernel's.
watch_address() (
	: >"$work/owners"
	ip -n "cl-$LAB-switch" netns list-id >"$work/namespaces"
	exec >/dev/null 2>&1 8>&-
	{
		ip -n "cl-$LAB-switch" -o -4 monitor address all-nsid &
		tail -s 0.2 --pid=$$ -f /dev/null
		kill $!
	} | track_owners &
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
	deadline=$(($(date +%s) + patience))
	until [ "$1" != db ] || [ "$(cat "$work/owners")" = "$2" ]; do
		[ "$(date +%s)" -lt "$deadline" ] ||
		    fail "db runs on ${2:-no node}, and its address is on: $(cat "$work/owners")"
		sleep 0.1
	done
}

# check_service SERVICE RECORD: the service works on the one node that the cluster
# names.  It has not started again if the step has left it and its node alone.
check_service() {
	holder=$(jq -rs --arg s "$1" '.[2].data[] | select(.service == $s) | .node' "$work/answers")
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
	displaced=''
}
