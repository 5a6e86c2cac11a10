# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: incidents, the actions whose fault lasts.  Each calls judge_meanwhile
# between the fault and its repair.

parted=no

# Faults and repairs.

# part NODE: the node loses its cables, or only the way to the other members.
part() {
	parted=yes touched="$touched $1" crashed="$crashed $1"
	allow_race
	one cables peers
	note "  $1 loses its $one"
	[ "$one" = peers ] || { "$lab" cut "$1"; return; }
	for m in $(without "$members" "$1"); do
		drop_packets "$m" "$1"
		drop_packets "$1" "$m"
	done
}

# drop_packets FROM TO
drop_packets() {
	echo "table ip part { chain in { type filter hook input priority 0;" \
	    "ip saddr { $(list_addresses "$1") } drop; }; }" |
	    ip netns exec "cl-$LAB-$2" nft -f - || fail "nft cannot part $1 and $2"
}

repair_network() {
	[ $parted = yes ] || return 0
	note "  the network works"
	for m in $members; do ip netns exec "cl-$LAB-$m" nft delete table ip part; done 2>/dev/null
	"$lab" switch up
}

break_device() {
	note "  the fence device fails"
	: >"$dir/broken"
}

repair_device() {
	rm "$dir/broken" 2>/dev/null && note "  the fence device works"
}

kill_nodes() {
	note "  power lost: $*"
	touched="$touched $*" crashed="$crashed $*"
	for m; do "$lab" kill "$m"; done
}

install_package() {
	for m in $(list_running); do
		must "$m" sh -c 'cd /usr/sbin && cp clusterd new && echo >>new && mv new clusterd'
	done
	for m in $(list_running); do
		within "$patience" has_condition "$m" RESTART_PENDING || fail "$m ignores the package"
	done
}

# `cluster upgrade` refuses while programs use the volume.
finish_upgrade() {
	touched=$members
	together "$members" systemctl stop early ordered locker guest
	must "${members%% *}" clustershell --yes cluster upgrade
	together "$members" systemctl start early locker
}

# The course of an incident.

begin_incident() {
	[ "$kind" = none ] || check
	forget_alerts
	excuse_starts
	displaced=$SERVICES
	: >"$work/incident"
}

# has_condition NODE EXPRESSION
has_condition() {
	list_conditions "$1" | grep -qE " ($2) "
}

# Each running node has noticed the loss, and has done what it can do alone.
is_stable() {
	for m in $(list_running); do
		conditions=$(list_conditions "$m")
		case $conditions in
		*QUORUM_LOST* | *QUORUM_WAIT_ALL* | *FENCE_MANUAL* | *FENCE_FAILED*) ;;
		*NODE_LOST*) return 1 ;;
		*NODE_FENCED*) ;;
		*) return 1 ;;
		esac
	done
	has_noticed
}

await_stable() {
	within "$patience" is_stable || fail "$m has not come to rest after the fault: $conditions"
}

# judge_meanwhile: the fault lasts, and then operators obey in two rounds.  The
# number of draws depends on the cluster, so the steps' seed is put back.
judge_meanwhile() {
	one 0 0 15 65
	ends=$(($(date +%s) + ${FAULT_SECONDS:-$one})) steps_seed=$seed
	while check_told && [ "$(date +%s)" -lt "$ends" ]; do
		sleep 3
		# Without an outage, there is less to wait for.
		[ "$unserved" -gt 3 ] || ends=$((ends - 3))
	done
	note "  the client has waited for $unserved s"
	for _ in 1 2; do
		read_advice
		one 1 1 2 all
		choose_offers "${OBEY:-$one}"
		obey_chosen
		# Only these responses leave a state that lasts, and may need a further step.
		grep -q ' force ' "$work/chosen" && ! grep -qv ' force ' "$work/chosen" || break
		await_stable
	done
	seed=$steps_seed
}

end_incident() {
	repair_network
	repair_device
	obey_start
	settle
	check_starts_mailed
	rm "$work/incident"
	parted=no
}

judge_loss() {
	await_stable
	judge_meanwhile
	end_incident
}

# Actions.

do_dead() {
	begin_incident
	one 1 $(($(echo "$members" | wc -w) - 1))
	some "$one"
	one works fails
	[ "$one" = works ] || break_device
	# shellcheck disable=SC2086
	kill_nodes $some
	judge_loss
}

do_split() {
	begin_incident
	some 1
	part "$some"
	judge_loss
}

do_broken_split() {
	begin_incident
	break_device
	some 1
	part "$some"
	judge_loss
}

# The fence device is behind the switch.
do_dead_switch() {
	begin_incident
	break_device
	note "  the switch is down"
	parted=yes
	allow_race
	"$lab" switch down
	judge_loss
}

# A node awaits its fence, a second node is cut off, and the first one boots.
do_second_fault() {
	begin_incident
	break_device
	some 2
	kill_nodes "${some% *}"
	await_stable
	part "${some#* }"
	touched=$members
	is_pair || within "$patience" has_condition "${some#* }" QUORUM_LOST
	obey_start
	is_pair || within "$patience" has_condition "${some% *}" 'FENCE_MANUAL|FENCE_FAILED' ||
	    fail "${some% *} does not join the majority"
	judge_loss
}

has_restarted() {
	! cmp -s "$dir/records/db.starts" "$work/db.asked"
}

# judge_failure COMMAND...: the command makes db fail on its node, $faulty.
judge_failure() {
	begin_incident
	faulty=$(list_copies db) touched=$faulty
	must "$faulty" "$@"
	within "$patience" has_restarted || fail "db does not start again"
	judge_meanwhile
	check_starts_mailed
	rm "$work/incident"
	must "$faulty" clustershell service db start
}

# Without the restart, the warning would last for an hour.
do_kill_mount() {
	judge_failure sh -c 'kill -KILL $(clustershell --json fs | sed -n "s/.*\"pid\": *\([0-9]*\).*/\1/p")'
	must "$faulty" systemctl restart clusterd
}

do_kill_service() {
	judge_failure systemctl kill -s KILL db
}

do_package() {
	begin_incident
	install_package
	judge_meanwhile
	excuse_starts
	end_incident
	finish_upgrade
}

do_dead_package() {
	begin_incident
	some 1
	kill_nodes "$some"
	install_package
	judge_loss
	finish_upgrade
}
