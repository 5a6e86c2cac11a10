#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves planned maintenance with real daemons and mounts: standby and resume,
# stopping the cluster, and the output of `nodes` and `health` during an
# upgrade.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/rig/net/terminal.sh
. "$SRC/regress/rig/net/terminal.sh"

# three LAB: starts three nodes with automatic mounts and a power switch.
three() {
	named "$1"
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.99.0.1, 10.99.1.1]}
	  beta: {id: 2, links: [10.99.0.2, 10.99.1.2]}
	  gamma: {id: 3, links: [10.99.0.3, 10.99.1.3]}
	membership: {failure_timeout: 2s}
	quorum: {wait_for_all: false}
	fencing:
	  on_join_delay: 1s
	  devices:
	    power:
	      agent: $D/fence_lab
	      options: {labdir: $D}
	      targets: {alpha: {}, beta: {}, gamma: {}}
	  levels: {alpha: [[power]], beta: [[power]], gamma: [[power]]}
	filesystems:
	  data: {device: $D/volume, mount: /srv/data, auto: true}
	EOF
	up "$1" -n 3 -f cluster.yaml
	mounted alpha beta gamma
}

fail() {
	tail -n 25 "$D"/*/log
	atf_fail "$1"
}

mounted() {
	for node; do
		eventually 60 "$L" sh "$node" -- timeout 20 sh -c \
		    "grep -q ' /srv/data fuse.gfs ' /proc/mounts && touch /srv/data/$node" ||
		    fail "$node has not mounted the volume"
	done
}

ended() {
	for node; do
		eventually 60 "$L" sh "$node" -- test ! -e /run/clusterd/clusterd.pid ||
		    fail "clusterd on $node does not end"
	done
}

term() {
	atf_check "$L" sh "$1" -- pkill -F /run/clusterd/clusterd.pid
	ended "$1"
}

healthy() { await_json "$1" health '. == []'; }

# mapper NODE FILE: stores into a mapping of a sparse file that it has closed.
mapper() {
	lab sh "$1" -- python3 -c '
import ctypes, os, sys, time
libc = ctypes.CDLL(None)
libc.mmap.restype = ctypes.c_void_p
libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t] + 3 * [ctypes.c_int] + [ctypes.c_long]
libc.prctl(15, b"map\033per", 0, 0, 0)
fd = os.open("/srv/data/" + sys.argv[1], os.O_RDWR | os.O_CREAT)
os.ftruncate(fd, 1 << 20)
at = libc.mmap(None, 1 << 20, 3, 1, fd, 0)
os.close(fd)
ctypes.memset(at, ord("M"), 1 << 20)
open(sys.argv[2], "w").close()
time.sleep(300)' "$2" "$PWD/$2" >/dev/null 2>&1 &
	eventually 60 test -e "$2" || fail "no mapping on $1"
}

stored() {
	atf_check -o inline:'1048576\n' "$L" sh "$1" -- sh -c "tr -cd M </srv/data/$2 | wc -c"
}

atf_test_case standby cleanup
standby_head() { needs 300 mkfs.gfs2 python3; }
standby_body() {
	needs_mappings
	three standby
	mapper beta table
	lab sh beta -- sh -c "cd /srv/data && : >$PWD/sits && exec sleep 300" >/dev/null 2>&1 &
	eventually 60 test -e sits || fail "no program on beta"
	atf_check -s exit:107 -o match:'^quorum survives if beta goes down' \
	    -o match:'map\?per \([0-9]+\), (sleep|sh) \([0-9]+\)$' -e match:'node beta standby --force' \
	    "$L" sh alpha -- "$CS" --yes -c 'node beta standby'
	atf_check "$L" sh beta -- touch /srv/data/still
	atf_check -o match:'beta is in standby' "$L" sh alpha -- "$CS" -c 'node beta standby --force'
	atf_check -s exit:1 -e ignore "$L" sh beta -- touch /srv/data/no
	atf_check -s not-exit:0 -e match:'in standby' "$L" sh beta -- \
	    "$O/sbin/mount.gfs" "$D/volume" /srv/data
	stored alpha table
	healthy beta
	atf_check -s exit:107 -o match:'quorum is lost' -e ignore \
	    "$L" sh gamma -- "$CS" -c 'node gamma standby'

	# Beta is off, so the restarted nodes know of its standby from their
	# state only.
	term beta
	lab kill beta
	healthy alpha
	atf_check -o match:'all mounts have ended' "$L" sh gamma -- "$CS" --yes -c 'cluster stop'
	ended alpha gamma
	lab boot alpha
	lab boot gamma
	mounted alpha gamma
	await_json gamma 'node beta' '.[0] | .state == "standby" and .standby == "away"'
	healthy gamma

	lab start beta
	await_json alpha 'node beta' '.[0].standby == "member"'
	healthy beta
	await_json beta fs '. == []'
	atf_check -o match:'has left standby' "$L" sh gamma -- "$CS" -c 'node beta resume'
	mounted beta

	mapper beta second
	atf_check -o match:'programs on beta .*map\?per' -o match:'was asked to leave' \
	    "$L" sh alpha -- "$CS" --yes -c 'node beta leave'
	ended beta
}
standby_cleanup() { cleanup; }

# strace holds the search for programs at its first process.
atf_test_case slow_search cleanup
slow_search_head() { needs 300 mkfs.gfs2 strace; }
slow_search_body() {
	[ "$(nice -n -40 nice 2>/dev/null)" = -20 ] || atf_skip "this machine grants no priority"
	three slow_search
	parent=$(lab sh beta -- cat /run/clusterd/clusterd.pid)
	lab sh beta -- strace -fqq -o /dev/null -P /proc/1/fd -e inject=openat:delay_enter=600s \
	    -p "$parent" &
	eventually 60 "$L" sh beta -- grep -q '^TracerPid:.[1-9]' "/proc/$parent/status" ||
	    fail "strace has not attached"
	atf_check -s exit:107 -o ignore -e match:'cannot be listed: the node may be overloaded' \
	    -e match:'; repeat the command when' -e not-match:'stop the programs' \
	    "$L" sh alpha -- "$CS" -c 'node beta standby'
	mounted beta
	lab sh beta -- ps -o ni= --ppid "$parent" >priorities
	grep -qx -- -15 priorities || fail "no search has a raised priority: $(xargs <priorities)"
	for command in 'node beta leave' 'cluster stop'; do
		atf_check -s exit:107 -o match:'the programs on beta cannot be listed' -e match:'needs --yes' \
		    "$L" sh alpha -- "$CS" -c "$command"
	done
	# cluster upgrade and cluster remove stop at a refusal in this survey.
	atf_check -o match:'^refusal=the programs on beta cannot be listed' \
	    "$L" sh beta -- "$CS" cluster facts --work users beta /dev/null
	atf_check "$L" sh beta -- pkill -KILL -x strace
	atf_check -o match:'beta is in standby' "$L" sh alpha -- "$CS" -c 'node beta standby'
}
slow_search_cleanup() { cleanup; }

atf_test_case unsaved cleanup
unsaved_head() { needs 300 mkfs.gfs2; }
unsaved_body() {
	three unsaved
	# No file can replace a directory.
	for change in standby resume; do
		rm -f "$D/beta/state/standby"
		atf_check mkdir "$D/beta/state/standby"
		atf_check -s not-exit:0 -o ignore -e match:'cannot record it.*standby: Is a directory' \
		    "$L" sh alpha -- "$CS" -c "node beta $change"
		await_json gamma health 'any(.[]; .code == "STANDBY_UNSAVED" and .subject == "beta")'
		await_json beta status '.[0].next | test("cannot record standby")'
		atf_check rmdir "$D/beta/state/standby"
		healthy alpha
		atf_check test -s "$D/beta/state/standby"
	done
	mounted beta
}
unsaved_cleanup() { cleanup; }

atf_test_case stop cleanup
stop_head() { needs 300 mkfs.gfs2 python3; }
stop_body() {
	needs_mappings
	three stopall
	atf_check -s exit:107 -e match:'needs --yes' "$L" sh alpha -- "$CS" -c 'cluster stop'
	mapper gamma table
	# At the prompt, the programs are listed before the question.
	EXIT_STATUS=107 at_terminal 80x24 "$L" sh alpha -- "$CS" <<-'EOF'
	see Q> 
	enter cluster stop
	see map?per
	see Type stop to go on
	enter no
	see Q> 
	type ^D
	EOF
	# The resource group goes to alpha, and gamma's mount is the last one by far.
	atf_check "$L" sh alpha -- sh -c 'echo other >/srv/data/other'
	pid=$(cs gamma fs --json | jq '.data[0].pid')
	atf_check "$L" sh gamma -- kill -STOP "$pid"
	cs alpha 'cluster stop' --yes >said 2>&1 &
	stop=$!
	await_json beta status '.[0] | .quorate and (.next | test("waits for the mounts of .*gamma"))'
	atf_check "$L" sh gamma -- kill -CONT "$pid"
	wait $stop || fail "cluster stop: $(cat said)"
	ended alpha beta gamma
	atf_check -s exit:1 -e ignore "$L" sh gamma -- kill -0 "$pid"
	for n in alpha beta gamma; do
		eventually 30 grep -q 'engine: ended: left the cluster' "$D/$n/log" ||
		    fail "$n has not left"
		lab kill $n
	done
	lab start alpha
	lab start beta
	mounted alpha
	stored alpha table
	await_json alpha fence '. == []'

	# The mount of gamma waits for quorum, and gamma joins during a stop.
	: >"$D/gamma/log"
	lab on gamma
	lab cut gamma
	lab boot gamma
	mounted beta
	await_json gamma fs '.[0].pid > 0'
	pid=$(cs beta fs --json | jq '.data[0].pid')
	atf_check "$L" sh beta -- kill -STOP "$pid"
	cs alpha 'cluster stop' --yes >said 2>&1 &
	await_json beta status '.[0].next | test("waits for the mounts of .*beta")'
	lab heal gamma
	eventually 30 grep -q 'stopping the mount .*: the cluster stops' "$D/gamma/log" ||
	    fail "gamma keeps its mount during the stop"
	await_json gamma fs '. == []'
	atf_check "$L" sh beta -- kill -CONT "$pid"
	ended alpha beta
	await_json gamma fs '.[0].pid > 0'
}
stop_cleanup() { cleanup; }

# replace PROGRAM [BYTES]: replaces it by a rename, as a package manager does.
replace() {
	{ cat "own/sbin/$1" && printf %s "${2:-}"; } >own/new || atf_fail "no copy of $1"
	chmod 755 own/new
	mv own/new "own/sbin/$1"
}

atf_test_case upgrade cleanup
upgrade_head() { needs 300 mkfs.gfs2; }
upgrade_body() {
	mkdir -p own/sbin
	cp "$O"/sbin/clusterd "$O"/sbin/mount.gfs own/sbin
	cp "$(ldd own/sbin/clusterd | awk '/libsodium/ { print $3 }')" own/sbin
	library=$(cd own/sbin && echo libsodium*)
	export LD_LIBRARY_PATH="$PWD/own/sbin"
	up upgrades -n 2 --no-start
	echo "$PWD/own" >"$D/beta/build"
	lab boot alpha
	lab boot beta
	quorate alpha beta
	await_json alpha nodes "all(.[]; .version == \"$("$O/sbin/clusterd" --version | cut -d' ' -f2)\")"
	atf_check "$L" sh beta -- "$PWD/own/sbin/mount.gfs" "$D/volume" /srv/data
	replace clusterd
	replace "$library"
	replace mount.gfs more
	await_json alpha 'node beta' '.[0].restart == "the mount of data"'
	replace clusterd more
	await_json alpha health 'any(.[]; .code == "RESTART_PENDING" and .subject == "beta" and (.text | endswith(": clusterd, the mount of data")))'
	term beta
	lab boot beta
	await_json alpha 'node beta' '.[0] | .state == "up" and .restart == null'
	replace "$library" more
	await_json alpha 'node beta' '.[0].restart == "clusterd"'
}
upgrade_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case standby
	atf_add_test_case slow_search
	atf_add_test_case unsaved
	atf_add_test_case stop
	atf_add_test_case upgrade
}
