#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that fcntl(2), open file description and flock(2) locks work across the
# nodes that have a volume mounted; and that they are released when their
# process, mount or node dies, and not before.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

# locks NODE FILE ACTION [START [LEN]]
locks() {
	n=$1
	shift
	at "$n" "exec $python $SRC/regress/rig/net/plocks.py $*"
}

# gives TEXT COMMAND...: the command prints exactly TEXT.
gives() {
	want=$1
	shift
	found=$("$@" 2>&1)
	[ "$found" = "$want" ] || atf_fail "not '$want' from '$*': '$found'"
}

# holds NAME NODE FILE ACTION [START [LEN]]: starts a holder, and waits for its
# lock.
holds() {
	name=$1
	shift
	locks "$@" >"$name" 2>&1 &
	eventually 20 grep -q held "$name" || atf_fail "$name: $(cat "$name")"
}

# pid_of NODE PATTERN
pid_of() {
	"$L" sh "$1" -- pgrep -f -- "$2"
}

mounted() {
	# The interpreter itself: python3 may be a wrapper script.
	python=$(python3 -c 'import sys; print(sys.executable)')
	quorate
	for n in $(lab nodes); do
		atf_check -o ignore -e ignore "$L" mount "$n"
	done
}

# waits NODE: a process on NODE waits for a plock, and clusterd knows of it.
waits() {
	cs "$1" plocks --json | jq -en "inputs | .data[] | select(.node == \"$1\" and .waits)"
}

# A thread gets a lock after another thread has closed the file, which releases
# all locks of the process.  The exit must release the late lock too, even if
# the process was killed before the grant.
late() {
	holds "h$1" alpha "$1" hold 0 1
	locks beta "$1" late 0 1 >"l$1" 2>&1 &
	eventually 20 waits beta || atf_fail "does not wait: $(cat "l$1")"
	at beta "touch $1.close"
	eventually 20 grep -q closed "l$1" || atf_fail "late: $(cat "l$1")"
	"end_$1"
	eventually 20 free alpha "$1" || atf_fail "$1: its lock stays"
}

free() {
	[ "$(locks "$1" "$2" try 0 "${3:-1}")" = held ]
}

end_granted() {
	at alpha "pkill -9 -f 'granted [h]old'"
	eventually 20 grep -q held lgranted || atf_fail "late: not granted"
	gives "EAGAIN" locks alpha granted try 0 1
	at beta "pkill -9 -f 'granted [l]ate'"
}

# The mount learns of the grant and of the waiter's death at the same time.
end_killed() {
	"$L" sh beta -- pkill -STOP -x mount.gfs
	"$L" sh beta -- pkill -9 -f 'killed [l]ate'
	# Run outside the volume, where calls that need beta's mount now block.
	"$L" sh alpha -- pkill -9 -f 'killed [h]old'
	eventually 20 sh -c "! $L sh beta -- $CS --json -c plocks | grep -q '\"waits\": *true'" ||
	    atf_fail "late: not granted"
	"$L" sh beta -- pkill -CONT -x mount.gfs
}

atf_test_case programs cleanup
programs_head() { needs 300 mkfs.gfs2 fsck.gfs2 python3 flock; }
programs_body() {
	up plock -n 2
	mounted
	gives "" at alpha "echo 0 >n && sync n"

	# Ranges and their holders.
	holds a alpha f hold 10 5
	gives "EAGAIN" locks beta f try 12 1
	gives "held" locks beta f try 15 1
	gives "write 10 5 0" locks beta f test 0 100
	cs beta plocks --json | jq -en 'inputs | .data[] | select(.node == "alpha") |
	    .start == 10 and .end == 14 and .pid > 1' || atf_fail "not shown"
	gives "write 10 5 $(pid_of alpha 'f hold 10')" locks alpha f test 0 100
	gives "free" locks alpha f test 15 0
	# flock(2) does not conflict with them.
	gives "mine" at beta "flock -n f echo mine"
	# A signal interrupts the wait, and so does SIGKILL.
	gives interrupted locks beta f alarm 10 1
	atf_check -s exit:137 -e ignore "$L" sh beta -- timeout -s KILL 1 \
	    "$python" "$SRC/regress/rig/net/plocks.py" /srv/data/f hold 10 1
	# The holder's death releases them at once.
	gives "" at alpha "pkill -9 -f 'f [h]old 10' && sleep 0.2"
	gives "held" locks beta f try 10 1

	# Open file description locks, and flock(2).
	holds o alpha f ofd 0 1
	gives "EAGAIN" locks beta f try 0 1
	gives "" at alpha "pkill -9 -f 'f [o]fd' && sleep 0.2"
	gives "held" locks beta f try 0 1
	"$L" sh alpha -- flock /srv/data/f sh -c 'echo held; sleep 2' >w &
	eventually 20 grep -q held w || atf_fail "no flock"
	gives busy at beta "flock -n f true || echo busy"
	gives "mine" at beta "flock -w 20 f echo mine"

	# The locks are free on both nodes when the last close has returned.
	for n in alpha beta; do
		root=/proc/$(cat "$D/alpha/pid")/root
		atf_check ln -sf "/proc/$(cat "$D/$n/pid")/root/srv/data/t" \
		    "$root/srv/data/t.other"
		gives "refused: {}" "$python" "$SRC/regress/rig/net/plocks.py" \
		    "$root/srv/data/t" turns 0 40
	done

	late granted
	late killed

	# A deadlock gives EDEADLK.
	holds c alpha d cross
	locks beta d back >b 2>&1
	wait
	atf_check -o inline:"EDEADLK\nboth\nheld\n" sh -c "cat b c | sort"

	# Increments under the lock are not lost.
	for n in alpha beta; do
		locks $n n count &
	done
	wait
	gives "600" at alpha "cat n"
	echo "alone: $(locks alpha alone fast)"
	atf_check -o ignore -e ignore "$L" umount beta

	# With localflocks, locks are local to the node.
	atf_check "$L" sh beta -- "$O/sbin/mount.gfs" "$(cat "$D/loop")" /srv/data \
	    -o socket=/run/clusterd/control.sock,localflocks
	holds l alpha f hold 0 1
	gives "held" locks beta f try 0 1
	holds m beta f hold 5 1
	gives "EAGAIN" locks beta f try 5 1
	gives "" at alpha "pkill -9 -f 'f [h]old 0'"
	gives "" at beta "pkill -9 -f 'f [h]old 5' && sleep 0.2"
	atf_check -o ignore -e ignore "$L" umount beta
	atf_check -o ignore -e ignore "$L" umount alpha
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
}
programs_cleanup() { cleanup; }

# The mount decides the locks of a file that only its node uses (ipc/deleg.h).
atf_test_case delegated cleanup
delegated_head() { needs 300 mkfs.gfs2 python3 strace; }
delegated_body() {
	up plock-delegated -n 2
	mounted

	# Of 1000 calls, about ten in each second reach the engine.
	server=$("$L" sh alpha -- pgrep -n -x mount.gfs)
	"$L" sh alpha -- strace -e trace=sendmsg -p "$server" 2>sent &
	eventually 20 grep -q attached sent || atf_fail "strace: $(cat sent)"
	gives "" locks alpha alone pairs 0 250
	atf_check "$L" sh alpha -- pkill -x strace
	wait
	n=$(grep -c '^sendmsg' sent)
	atf_check test "$n" -gt 0 -a "$n" -lt 450

	# Each time beta comes, alpha has had the file to itself.
	holds b alpha n busy
	for round in 1 2; do
		eventually 60 unknown beta || atf_fail "$round: alpha does not own the file"
		cs alpha plocks --json | jq -en 'inputs | .data[] | select(.start == 2)' ||
		    atf_fail "$round: not shown"
		gives "write 2 1 $(pid_of alpha 'n busy')" locks alpha n test 2 1
		gives "EAGAIN" locks alpha n try 2 1
		gives "EAGAIN" locks beta n try 2 1
		gives "" locks beta n add 0 50
	done
	gives "" at alpha "touch n.stop"
	wait
	gives "$(($(tail -n 1 b) + 100))" at beta "cat n"

	# A killed mount's locks are released.
	holds k alpha k busy
	atf_check "$L" sh alpha -- kill -9 "$server"
	eventually 60 free beta k 3 || atf_fail "the locks of a dead mount stay"
}
delegated_cleanup() { cleanup; }

# unknown NODE: NODE knows no lock, since other nodes own the locked files.
unknown() {
	[ "$(cs "$1" plocks --json | jq '.data | length')" = 0 ]
}

atf_test_case deaths cleanup
deaths_head() { needs 300 mkfs.gfs2 python3; }
deaths_body() {
	up plock-deaths -n 3
	mounted

	# A mount dies: its locks are released after its process has exited.
	holds a gamma f hold 0 1
	locks beta f hold 0 1 >b 2>&1 &
	sleep 1
	atf_check test ! -s b
	atf_check -o ignore "$L" sh gamma -- pkill -9 -f mount.gfs
	eventually 60 grep -q held b || atf_fail "not freed by a dead mount"

	# A node dies: its locks are free after its fence.
	locks alpha f hold 0 1 >c 2>&1 &
	sleep 1
	atf_check test ! -s c
	atf_check -o ignore "$L" kill beta
	eventually 60 grep -q held c || atf_fail "not freed by a dead node"
	says alpha "beta.*fenced"
}
deaths_cleanup() { cleanup; }

# waiters NODE COUNT: true if NODE shows that many waiters.
waiters() {
	[ "$(cs "$1" plocks --json | jq '[.data[] | select(.waits)] | length')" = "$2" ]
}

# The maximum number of waiters, far more than a mount serves at once.  The
# mount must still read the unlock request.
atf_test_case crowd cleanup
crowd_head() { needs 300 mkfs.gfs2 python3; }
crowd_body() {
	up plock-crowd -n 2
	mounted
	holds c alpha f crowd 0 4096
	eventually 120 waiters alpha 4096 || atf_fail "not all 4096 requests are read"
	gives "ENOLCK" at alpha "timeout 20 $python $SRC/regress/rig/net/plocks.py f hold 0 1"
	gives "EAGAIN" locks beta f try 0 1
	gives "held" locks alpha f try 1 1
	gives "" at alpha "touch f.go"
	eventually 120 grep -qx '4096 granted' c || atf_fail "they get: $(cat c)"
	gives "held" locks beta f try 0 1
}
crowd_cleanup() { cleanup; }

# A short-lived child of the daemon has its parent's name, so the oldest process counts.
list_processes() {
	on alpha 'pgrep -ox clusterd && pgrep -x mount.gfs &&
	    for title in log state history fence engine beat; do
		pgrep -of "^clusterd: $title" || exit
	    done'
}

# A program takes all the locks that a file can have.
atf_test_case storm cleanup
storm_head() { needs 300 mkfs.gfs2 python3; }
storm_body() {
	up plock-storm -n 2
	mounted
	list_processes >before || atf_fail "alpha lacks a process: $(xargs <before)"
	locks alpha f storm >s 2>&1 &
	eventually 120 grep -q held s || atf_fail "the storm: $(cat s)"
	atf_check -o inline:'4096 ENOLCK\nENOLCK\nheld\n' cat s
	for n in beta alpha; do
		gives "ENOLCK" locks $n f try 100000 1
		gives "held" locks $n other try 0 1
	done
	gives "write 0 3 0" locks beta f test 1 1
	gives "" at beta "echo written >f && sync f"
	gives "written" at alpha "cat f"
	quorate

	# Its death releases them all, and no process of the node has restarted.
	gives "" at alpha "pkill -9 -f 'f [s]torm'"
	eventually 60 free beta f || atf_fail "the file stays locked"
	gives "free" locks beta f test 0 0
	atf_check_equal "$(xargs <before)" "$(list_processes | xargs)"
}
storm_cleanup() { cleanup; }

none_gets_one() {
	for n in $(lab nodes); do
		gives "ENOTSUP" locks "$n" f hold 5 1
		gives "flock: f: Operation not supported" at "$n" "flock -n f true"
	done
}

gamma_goes() {
	lab umount gamma || atf_fail "gamma cannot unmount"
	atf_check -o ignore "$L" sh gamma -- "$CS" --yes -c "node gamma leave"
	eventually 20 sh -c "! $L sh gamma -- pgrep -x clusterd" ||
	    atf_fail "gamma does not end"
}

# A node of the first release does not support plocks.
atf_test_case mixed cleanup
mixed_head() { needs 480 mkfs.gfs2 python3 flock; }
mixed_body() {
	old
	up plock-mixed -n 3 --no-start
	version gamma old
	for n in $(lab nodes); do
		lab boot "$n"
	done
	mounted
	none_gets_one
	says beta "file locks: refused, because .* upgrade it"

	gamma_goes
	holds a alpha f hold 0 1
	gives "EAGAIN" locks beta f try 0 1
	says beta "file locks: granted again"

	# A holder keeps its lock when the old node returns.
	lab boot gamma
	quorate
	atf_check -o ignore -e ignore "$L" mount gamma
	none_gets_one
	gamma_goes
	version gamma new
	lab boot gamma
	quorate
	atf_check -o ignore -e ignore "$L" mount gamma
	for n in beta gamma; do
		gives "EAGAIN" locks $n f try 0 1
	done
	gives "" at alpha "pkill -9 -f 'f [h]old 0' && sleep 0.2"
	gives "held" locks gamma f try 0 1
}
mixed_cleanup() { cleanup; }

# A script keeps running after its engine has died.  Another node has its lock
# by then, and the script reopens its files with each command.
atf_test_case script cleanup
script_head() { needs 300 mkfs.gfs2 flock; }
script_body() {
	up plock-script -n 3
	mounted
	"$L" sh gamma -- sh -c "exec 9>/srv/data/lock && flock 9
	    while [ ! -e $PWD/closed ]; do
		echo gamma >>/srv/data/log
		sleep 0.05
	    done" 2>/dev/null &
	eventually 20 "$L" sh alpha -- grep -q gamma /srv/data/log ||
	    atf_fail "the script does not run"
	atf_check "$L" sh gamma -- pkill -KILL -f 'clusterd: engine'
	at alpha "flock lock sh -c 'cat log log >/dev/null && echo alpha >>log'" ||
		atf_fail "alpha does not get the lock"
	says gamma "still has a file open that was locked there"
	atf_check -o match:'data is not mounted on /srv/data yet.*locked there' \
		"$L" sh gamma -- "$CS" -c status
	gives alpha at alpha "tail -n 1 log"
	: >closed
	eventually 60 "$L" sh gamma -- timeout 5 touch /srv/data/again ||
		atf_fail "gamma does not mount it again"
	gives alpha at beta "tail -n 1 log"
	wait
}
script_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case programs
	atf_add_test_case delegated
	atf_add_test_case mixed
	atf_add_test_case deaths
	atf_add_test_case script
	atf_add_test_case crowd
	atf_add_test_case storm
}
