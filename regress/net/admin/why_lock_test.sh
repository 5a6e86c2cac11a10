#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that "why lock" names waiter, holder, path and time on every node, that observers
# get no names from other nodes, and that a lost node is shown as unknown; and that
# "locks --waiting" shows the same, and a mount that waits for another.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

# behind NODE COMMAND...: runs the command on NODE in the background.
behind() {
	n=$1
	shift
	"$L" sh "$n" -- setsid -f "$@" </dev/null >>programs 2>&1
}

# has NODE COMMAND FILTER: waits until a row of the answer satisfies FILTER.
has() {
	eventually 30 passes "$@" || atf_fail "not on $1: $3: $(cat answer programs)"
}

passes() {
	cs "$1" "$2" --json >answer && jq -en "inputs | any((.waits // .data)[]; $3)" answer >/dev/null
}

# holds NODE COUNT: true if NODE shows that many plocks.
holds() {
	[ "$(cs "$1" plocks --json | jq '.data | length')" = "$2" ]
}

# Observers have their own rights in /proc, and no more.
observer() {
	"$L" sh "$1" -- "$CS" -s /run/clusterd/observe.sock -c "why lock"
}

atf_test_case named cleanup
named_head() {
	needs 240 python3 flock mkfs.gfs2
}
named_body() {
	up "whylock$$" -n 3 --fencing manual
	quorate
	for n in alpha beta; do
		atf_check -o ignore -e ignore "$L" mount $n
	done
	atf_check -o match:'no program waits' "$L" sh gamma -- "$CS" why lock
	dir=/srv/data/deep/down
	atf_check "$L" sh beta -- sh -c "mkdir -p $dir && touch $dir/whole $dir/bytes $dir/heir"
	ranges="$(python3 -c 'import sys; print(sys.executable)') $SRC/regress/rig/net/plocks.py $dir/bytes"
	works="$O/regress/rig/net/works /run/clusterd/control.sock $PWD/work deaf"

	behind beta flock $dir/whole sleep 600
	behind beta sh -c "exec $ranges hold 0 10"
	behind beta sh -c "exec 9<$dir/heir && flock 9 && exec sleep 600"
	behind beta sh -c "exec $works"
	eventually 30 holds beta 3 || atf_fail "beta holds no three locks: $(cat programs)"
	has beta "locks works" '.granted == "EX"'
	behind alpha sh -c "exec $ranges hold 20 10"
	has alpha plocks '.node == "alpha"'
	behind alpha flock -s $dir/whole true
	behind alpha sh -c "exec $ranges hold 5 1"
	behind alpha flock $dir/heir true
	behind gamma sh -c "exec $works"

	# gamma has not mounted the volume.
	both='.holder_node == "beta" and .waiter_pid > 0 and .holder_pid > 0 and
	    .waiter_since_us > 0 and .holder_since_us > .waiter_since_us'
	for n in alpha beta gamma; do
		has $n "why lock" "$both and .path == \"$dir/whole\" and .waiter_node == \"alpha\" and
		    .waiter_command == \"flock\" and .holder_command == \"flock\" and .waiter_mode == \"read\""
		has $n "why lock" "$both and .path == \"$dir/bytes\" and (.holder_command | test(\"python\"))"
		has $n "why lock" "$both and .path == \"$dir/heir\" and (.open_in | test(\"^sleep\"))"
		has $n "why lock" "$both and .resource == \"work\" and .waiter_node == \"gamma\" and
		    .waiter_command == \"works\" and .holder_command == \"works\""
		atf_check -o inline:'4\n' jq '.waits | length' answer
	done
	atf_check -o match:"^flock .pid [0-9]+. on alpha waits for $dir/whole .flock, read., for [0-9]" \
	    -o match:"^  flock .pid [0-9]+. on beta holds $dir/whole .flock, write., for [0-9]" \
	    -o not-match:'lockspace data: runs' "$L" sh gamma -- "$CS" why lock

	atf_check -o inline:'4\n' sh -c \
	    "$L sh gamma -- $CS --json locks --waiting | jq '.data | length'"

	# A stopped mount keeps the lock of a file that it has written.
	atf_check "$L" sh alpha -- touch /srv/data/stuck
	behind beta sh -c "exec 8>>/srv/data/stuck && echo x >&8 && touch $PWD/written && exec sleep 600"
	eventually 30 test -e written || atf_fail "beta does not write: $(cat programs)"
	mount=$(cs beta fs --json | jq '.data[0].pid')
	atf_check "$L" sh beta -- kill -STOP "$mount"
	behind alpha cat /srv/data/stuck
	has gamma "locks --waiting data" ".path == \"/srv/data/stuck\" and .inode > 0 and
	    .waiter_node == \"alpha\" and .waiter_command == \"mount.gfs\" and
	    .holder_pid == $mount and .holder_mode == \"EX\" and (.open_in | test(\"^sleep\"))"
	atf_check -o match:'^mount.gfs .pid [0-9]+. on alpha waits for /srv/data/stuck ' \
	    -o match:'^    on beta the file is open in: sleep' -o not-match:works \
	    "$L" sh gamma -- "$CS" locks --waiting data
	atf_check -o not-match:stuck "$L" sh gamma -- "$CS" why lock
	atf_check "$L" sh beta -- kill -CONT "$mount"

	# A long path loses its beginning.
	long=$dir/$(printf '%0200d/%0100d' 1 2)
	atf_check "$L" sh alpha -- mkdir "${long%/*}"
	behind alpha flock "$long" flock "$long" true
	has alpha "why lock" '.path // "" | test("^[.]{3}0+1/0+2$") and length == 255'

	# An observer's shell finds the names of local programs by itself.
	ln -s "$(command -v flock)" "one, two"
	behind alpha "$PWD/one, two" $dir/whole true
	has alpha "why lock" '.waiter_command == "one, two"'
	observer alpha >seen
	atf_check -o match:'^one, two .pid [0-9]+. on alpha waits' cat seen

	observer gamma >seen
	atf_check -o match:'pid [0-9]+ on beta holds inode [0-9]+ of data' \
	    -o match:'client [0-9]+ on beta holds work' -o match:'only administrators' \
	    -o not-match:'/srv/data|\(pid' cat seen

	atf_check -o ignore "$L" kill beta
	has alpha lockspaces '.state == "waits for fencing"'
	has alpha "why lock" ".path == \"$dir/whole\" and .waits_for == \"beta\" and .waiter_since_us > 0"
	has alpha "why lock" '.resource == "work" and .holder_node == null and .waits_for == "beta"'
	atf_check -o match:'^unknown on beta: ' -o match:'beta is lost, and the request waits' \
	    -o match:'fence confirm beta' "$L" sh alpha -- "$CS" why lock
	atf_check -o inline:'"beta"\n' sh -c \
	    "$L sh alpha -- $CS --json locks --waiting | jq '.unknown[].node'"
}
named_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case named
}
