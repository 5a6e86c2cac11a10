#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that "clustershell lock" runs a command under a lock of the cluster, and that no
# process of the command outlives the lock.  Each process of a job has a flock(2) on the
# file "alive", so a successor can tell whether one is left.
# shellcheck disable=SC2016

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/daemons.sh"

CS=$O/bin/clustershell
S1="$CS -s r1/control.sock"
S2="$CS -s r2/control.sock"

# The job closes the connection, ignores SIGTERM, and forks a process of another session.
# With "returns" its first process exits.
write_job() {
	cat >job <<-'END'
		#!/bin/bash
		for fd in {3..30}; do eval "exec $fd>&-"; done
		exec 9>alive
		flock 9
		trap 'echo term >>signals' TERM
		setsid bash -c 'trap "" TERM; echo $$ >stray; while [ ! -e end ]; do sleep 0.05; done' &
		echo $PPID >keeper
		[ "$1" != returns ] || exit 7
		while [ ! -e end ]; do sleep 0.05; done
	END
	chmod 755 job
}

# runs [ARGUMENT]: starts the job on node 1; "shell" is its clustershell.
runs() {
	rm -f stray keeper end signals
	$S1 lock job -- ./job "$@" 2>errors &
	shell=$!
	eventually 30 test -s stray -a -s keeper || atf_fail "the job does not start"
}

# Starts a successor on node 2, which fails if a process of the job is left.
follows() {
	$S2 lock job -- flock -n alive true &
	successor=$!
	eventually 30 waits || atf_fail "the successor does not wait"
}

waits() {
	[ "$(ask 2 locks '.data[].requested')" = EX ]
}

# ends PROCESS STATUS
ends() {
	status=0
	wait "$1" || status=$?
	atf_check_equal "$2" "$status"
}

is_held() {
	atf_check -s exit:75 "$CS" -s r2/control.sock lock --try job -- true
}

# warns NODE CODE PATTERN: health has that condition.
warns() {
	ask "$1" health ".data[] | select(.code == \"$2\") | .text" | grep "$3"
}

# is_silent NODE CODE
is_silent() {
	[ "$(ask "$1" health "all(.data[]; .code != \"$2\" and .code != \"DAEMON_DOWN\")")" = true ]
}

# A failed case may leave the stray process, even stopped.
ended() {
	touch end
	[ ! -s stray ] || flock -n alive true || kill -9 "$(cat stray)"
	stop_all
}

atf_test_case basics cleanup
basics_head() {
	atf_set descr "arguments, exit codes, modes and limits"
	head
}
# shellcheck disable=SC2086
basics_body() {
	setup 2
	atf_check -o inline:'<a  b><><*><;x><--wide><$HOME>' \
	    $S1 lock 'my job' -- printf '<%s>' 'a  b' '' '*' ';x' --wide '$HOME'
	atf_check -o inline:'40\n' $S1 lock many -- sh -c 'echo $#' sh $(seq 40)
	echo input | $S1 lock job -- cat >copy || atf_fail "cat failed"
	atf_check -o inline:'input\n' cat copy
	atf_check -s exit:3 $S1 lock job -- sh -c 'exit 3'
	atf_check -s exit:143 $S1 lock job -- sh -c 'kill $$'
	atf_check -s exit:127 -e match:'nosuch cannot be started: No such file' \
	    $S1 lock --at-least 1h job -- ./nosuch
	atf_check -s exit:126 -e match:'cannot be started: Permission denied' $S1 lock job -- ./c.yaml
	for words in "" job "job --" "-- true" "job true" "--wait" "--wait 1x job -- true" \
	    "--try --wait 1 job -- true" "--wait 99999999999999999999 job -- true" \
	    "--now job -- true" "$(printf %065d 0) -- true"; do
		atf_check -s exit:64 -e match:'usage: lock' $S1 lock $words
	done
	atf_check -s exit:64 -e match:'as the arguments of clustershell' $S1 -c 'lock job -- true'
	atf_check -s exit:69 -e match:'cannot reach' "$CS" -s none lock job -- true
	atf_check -s exit:77 -e match:'not permitted' "$CS" -s r1/observe.sock lock job -- true

	atf_check $S1 lock --shared job -- $S2 lock --shared --try job -- true
	atf_check -s exit:75 $S1 lock --shared job -- $S2 lock --try job -- touch ran
	atf_check -s exit:75 -o match:'E_TRY_AGAIN.*another command holds it' \
	    $S1 lock job -- $S2 --json lock --shared --try job -- touch ran
	atf_check -s exit:75 -e match:'the timeout expired' \
	    $S1 lock job -- $S2 lock --wait 200ms job -- touch ran
	atf_check $S1 lock job -- $S2 lock --try other -- true

	# The lock outlasts a short command, until a signal.
	$S1 lock --at-least 1h job -- sh -c 'echo $$ >short; exit 5' &
	shell=$!
	eventually 30 test -s short || atf_fail "the command does not start"
	gone "$(cat short)"
	is_held
	kill $shell
	ends $shell 5
	atf_check $S2 lock --try --at-least 10ms job -- true

	kill -9 "$(engine 2)" "$(cat pid2)"
	eventually 30 has_no_quorum || atf_fail "node 1 keeps its quorum"
	atf_check -s exit:75 -e match:'no quorum' $S1 lock --wait 200ms job -- touch ran
	atf_check -s exit:75 -e match:'no quorum' $S1 lock --try job -- touch ran
	atf_check test ! -e ran
}
basics_cleanup() { ended; }

has_no_quorum() {
	[ "$(ask 1 status '.data[0].quorate')" = false ]
}

atf_test_case outlives cleanup
outlives_head() {
	atf_set descr "whichever process is killed, the job ends before its lock"
	head
}
outlives_body() {
	setup 3
	write_job

	# A process in the background keeps the lock.
	runs returns
	is_held
	touch end
	ends $shell 7

	# The shell forwards a signal, and its death changes nothing.
	runs
	follows
	kill $shell
	eventually 30 test -s signals || atf_fail "the command got no signal"
	kill -9 $shell
	ends $shell 137
	is_held
	touch end
	ends $successor 0

	runs
	follows
	kill -9 "$(cat keeper)"
	ends $successor 0
	ends $shell 137
	atf_check -o match:'the command was killed' cat errors

	# Both: the command dies, and its child has the connection.
	rm -f stray keeper
	$S1 lock job -- sh -c 'exec 9>alive; flock 9; echo $$ >command; echo $PPID >keeper
	    sh -c "while [ ! -e end ]; do sleep 0.05; done"; :' &
	shell=$!
	eventually 30 has_child || atf_fail "the command does not start"
	follows
	kill -STOP $shell
	kill -9 "$(cat keeper)" $shell
	eventually 30 is_dead "$(cat command)" || atf_fail "the command survives"
	is_held
	touch end
	ends $successor 0

	# The engine dies while all are stopped, so clusterd's time limit is over first.
	runs
	follows
	kill -STOP $shell "$(cat keeper)" "$(cat stray)"
	kill -9 "$(engine 1)"
	ends $successor 0
	kill -CONT $shell 2>/dev/null || :

	members 1 3
	runs
	follows
	kill "$(cat pid1)"
	ends $successor 0

	# All of clusterd dies; the operator confirms only when the shell has ended.
	gone "$(cat pid1)"
	: >log1
	start 1
	members 1 3
	runs
	kill -9 "$(cat pid1)" "$(engine 1)"
	ends $shell 69
	atf_check -o match:'the command was terminated, because its lock ends' cat errors
	atf_check flock -n alive true
}
outlives_cleanup() { ended; }

has_child() {
	[ -s keeper ] && pgrep -P "$(cat command)" -x sh
}

is_dead() {
	! grep -q '^State:.[^Z]' "/proc/$1/status"
}

atf_test_case cut_off cleanup
cut_off_head() {
	atf_set descr "a node that is cut off keeps the lock until its job has ended"
	head
}
cut_off_body() {
	setup 3
	write_job
	runs
	follows
	daemon="$(cat pid1) $(engine 1) $(beat 1)"
	# shellcheck disable=SC2086
	kill -STOP $daemon
	members 2 2
	atf_check -s exit:75 -e match:'fence is pending' \
	    "$CS" -s r2/control.sock lock --wait 200ms job -- true
	atf_check kill -0 $successor
	# The node learns that it was excluded, and returns as a new incarnation.
	# shellcheck disable=SC2086
	kill -CONT $daemon
	ends $successor 0
}
cut_off_cleanup() { ended; }

atf_test_case terminal cleanup
terminal_head() {
	atf_set descr "the command reads the terminal, and job control works"
	head
}
terminal_body() {
	setup 1
	cat >reads <<-'END'
		import os, signal
		signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
		open("command", "w").write(str(os.getpid()))
		print("started")
		print("interrupted by", signal.sigwaitinfo([signal.SIGINT]).si_pid)
		print("got", input(), "and", len(signal.sigpending()), "more")
	END
	PS1='ready> ' TERM=dumb python3 "$SRC/regress/rig/net/terminal.py" 100 \
	    bash --norc --noprofile +o history -i >screen 2>&1 <<-END || { cat screen; atf_fail "see above"; }
		see ready>
		enter $S1 lock job -- python3 reads
		see started
		type ^C
		see interrupted by 0
		type ^Z
		see Stopped
		run timeout 30 sh -c 'until grep -q "^State:.T" /proc/\$(cat command)/status; do sleep 0.02; done'
		enter $S1 lock --try job -- true; echo "status \$?"
		see another command holds it
		see status 75
		enter fg
		see python3 reads
		enter hello
		see got hello and 0 more
		see ready>
		enter for i in 1 2; do $S1 lock job -- sh -c 'echo "ru"ns; exec cat'; echo "ne"xt; done
		see runs
		type ^C
		see ready>
		enter $S1 lock --try job -- true; exit
	END
	atf_check -o not-match:next cat screen
}
terminal_cleanup() { ended; }

atf_test_case rights cleanup
rights_head() {
	atf_set descr "the descriptor that the command inherits has no rights"
	head
}
rights_body() {
	setup 2
	# Sends M_SHOW, M_COMMAND, M_LS_PURGE and a batch, with the keeper stopped.
	cat >asks.py <<-'END'
		import atexit, os, signal, socket, struct, time
		def text(s): return struct.pack(">H", len(s)) + s.encode()
		keeper = os.getppid()
		atexit.register(os.kill, keeper, signal.SIGCONT)
		os.kill(keeper, signal.SIGSTOP)
		while "State:\tT" not in open(f"/proc/{keeper}/status").read(): time.sleep(0.01)
		fd = next(n for n in range(10, 64) if "socket:" in os.path.realpath(f"/proc/self/fd/{n}"))
		s = socket.socket(fileno=fd)
		s.settimeout(60)
		for kind, body in ((1001, text("nodes") + text("")), (1002, text("node-leave") + text("n2")),
		        (1041, bytes(4) + text("clustershell:lock")), (1039, b"")):
		    s.send(struct.pack(">4I", kind, 99, 0, 0) + body)
		    reply = s.recv(65536)
		    print(struct.unpack(">I", reply[:4])[0], struct.unpack(">I", reply[16:20])[0])
	END
	# Each reply is M_RESULT with EPERM.
	atf_check -o inline:'2001 1\n2001 1\n2001 1\n2001 1\n' \
	    "$CS" -s r1/control.sock lock job -- python3 asks.py
	atf_check "$CS" -s r2/control.sock lock --try job -- true
}
rights_cleanup() { ended; }

atf_test_case own_session cleanup
own_session_head() {
	atf_set descr "the end of a command signals no stopped process of a calling script"
	head
}
own_session_body() {
	setup 2
	cat >caller <<-END
		sleep 600 >/dev/null 2>&1 &
		echo \$! >worker
		kill -STOP \$!
		until grep -q '^State:.T' /proc/\$!/status; do sleep 0.02; done
		$S1 lock job -- sh -c 'until [ "\$(ps -o pgid= \$PPID)" -eq \$PPID ]; do sleep 0.02; done' &&
		    grep '^State:' /proc/\$!/status
		kill -9 \$!
	END
	atf_check -o match:stopped -e ignore env --default-signal=HUP setsid -w sh caller
}
own_session_cleanup() {
	[ ! -s worker ] || ! grep -qs '^State:.T' "/proc/$(cat worker)/status" || kill -9 "$(cat worker)"
	ended
}

atf_test_case failed_command cleanup
failed_command_head() {
	atf_set descr "a movable job's descendants are ended if its command fails, before the unlock"
	head
}
failed_command_body() {
	setup 2
	# The child records each SIGTERM, and exits only when the file "end" exists.
	cat >child <<-'END'
		for fd in {3..30}; do eval "exec $fd>&-"; done
		exec 9>alive
		flock 9
		trap 'echo term >>signals' TERM
		trap 'echo usr2 >>signals' USR2
		echo $$ >stray
		while [ ! -e end ]; do sleep 0.05; done
	END
	for options in '' --signal-main; do
		leave_child "--movable --grace 1h $options" setsid
		follows
		kill -9 "$(cat command)"
		eventually 30 test -s signals || atf_fail "the child got no SIGTERM"
		is_held
		touch end
		ends $successor 0
		ends $shell 137
	done

	# A child that does not exit is killed, even while the shell is stopped.
	leave_child '--movable --grace 100ms' setsid
	follows
	kill -STOP $shell
	echo 3 >status
	eventually 30 is_dead "$(cat stray)" || atf_fail "the child survives"
	kill -CONT $shell
	ends $successor 0
	ends $shell 3

	# The group's SIGTERM kills the command, and reaches the child only once.
	leave_child '--movable --grace 1h' ''
	kill -STOP $shell
	kill -TERM -$shell
	eventually 30 test -s signals || atf_fail "the child got no SIGTERM"
	gone "$(cat command)"
	kill -CONT $shell
	pass_usr2 2 'term usr2'
	pass_usr2 3 'term usr2 usr2'
	touch end
	ends $shell 143

	# After status 0, and without --movable, the child runs on.
	for pair in 0:--movable 3:; do
		leave_child "${pair#*:} --grace 0" setsid
		echo "${pair%:*}" >status
		gone "$(cat command)"
		pass_usr2 1 usr2
		is_held
		touch end
		ends $shell "${pair%:*}"
	done
}
failed_command_cleanup() { ended; }

# leave_child OPTIONS PREFIX: the command exits with the number in the file "status".
leave_child() {
	rm -f stray end signals status
	# shellcheck disable=SC2086
	setsid $S1 lock $1 job -- sh -c 'echo $$ >command; $0 bash child &
	    until [ -s status ] || [ -e end ]; do sleep 0.05; done; exit $(cat status)' \
	    "${2:-env}" 2>errors &
	shell=$!
	eventually 30 test -s stray || atf_fail "the job does not start"
}

# pass_usr2 COUNT SIGNALS: SIGUSR2 follows any SIGTERM through the shell and the keeper.
pass_usr2() {
	kill -USR2 $shell
	eventually 30 sh -c "[ \$(wc -l <signals) -ge $1 ]" || atf_fail "the child got no SIGUSR2"
	atf_check -o inline:"$2\n" xargs -a signals
}

atf_test_case names cleanup
names_head() {
	atf_set descr "jobs and why lock tell names apart that have the same short form"
	head
}
names_body() {
	setup 2
	long=$(printf '\303\274%.0s' $(seq 31))
	for name in 'Büro backup' "$long"ä ' ' 'a\x01'; do
		hold 1 "$name"
	done
	for name in Büro:backup "$long"ö : "$(printf 'a\001')"; do
		hold 2 "$name"
	done
	eventually 30 has_locks 1 4 || atf_fail "the jobs of n1 do not start"
	eventually 30 has_locks 2 4 || atf_fail "the jobs of n2 do not start"
	hold 2 'Büro backup'
	eventually 30 has_locks 2 5 || atf_fail "no job waits"
	ask 1 jobs '.data[] | [.job, .node, .waiting] | tojson' >listed
	cat >expected <<-END
		[" ","n1",null]
		[":","n2",null]
		["Büro backup","n1","n2"]
		["Büro:backup","n2",null]
		["a\u0001","n2",null]
		["a\\\\x01","n1",null]
		["${long}ä","n1",null]
		["${long}ö","n2",null]
	END
	atf_check diff expected listed
	atf_check -o match:'^ *a\? +n2' "$CS" -s r1/control.sock jobs
	atf_check_equal 'Büro backup n1' "$(ask 1 'why lock' '.waits[] | "\(.name) \(.holder_node)"')"
	atf_check -o match:'on n1 holds Büro backup of' "$CS" -s r1/control.sock why lock
	atf_check_equal 'B\xc3\xbcro:backup' \
	    "$(ask 1 locks '.data[] | select(.name == "Büro backup") | .resource')"
}
names_cleanup() { ended; }

# hold NODE NAME: a job runs or waits until its daemon stops.
hold() {
	"$CS" -s "r$1/control.sock" lock "$2" -- sleep 600 2>>errors &
}

# has_locks NODE COUNT: that many locks, of which at least four are granted.
has_locks() {
	[ "$(ask "$1" locks '.data | select(map(select(.granted == "EX")) | length >= 4) | length')" = "$2" ]
}

atf_test_case storage_fence cleanup
storage_fence_head() {
	atf_set descr "health warns while a job depends on a storage fence"
	head
}
storage_fence_body() {
	# Only the metadata shows that this agent is a storage fence.
	cat >fence_port <<-'END'
		#!/bin/sh
		grep -qx action=metadata || exit 0
		echo '<resource-agent name="fence_port"><parameters><parameter name="plug"/>
		    </parameters><actions><action name="on" automatic="1" on_target="1"/>
		    <action name="off"/><action name="status"/></actions></resource-agent>'
	END
	chmod 755 fence_port
	conf 2 | sed '/^fencing/d' - >c.yaml
	cat >>c.yaml <<-END
		fencing:
		  test_interval: 0s
		  devices:
		    port: {agent: $PWD/fence_port, targets: {n1: {}, n2: {}}}
		  levels: {n1: [[port]], n2: [[port]]}
	END
	(umask 077; command head -c 32 /dev/urandom >key)
	start 1
	start 2
	members 1 2
	seen 2 'device port has unfenced it'
	is_silent 2 JOB_NO_FAILOVER || atf_fail "health warns without a job"
	$S1 lock --movable job -- sh -c 'until [ -e end ]; do sleep 0.05; done' &
	for node in 1 2; do
		eventually 30 warns $node JOB_NO_FAILOVER '^jobs on n1 will not move' ||
		    atf_fail "n$node does not warn"
	done
	touch end
	eventually 30 is_silent 2 JOB_NO_FAILOVER || atf_fail "the warning outlasts the job"
}
storage_fence_cleanup() { ended; }

atf_test_case failing cleanup
failing_head() {
	atf_set descr "health names a service that fails repeatedly, and no other job"
	head
}
# shellcheck disable=SC2086
failing_body() {
	setup 1
	unset NOTIFY_SOCKET
	unit="env NOTIFY_SOCKET=none"
	for status in 1 2 69; do
		atf_check -s exit:1 $S1 lock --movable cron -- false
		atf_check $unit $S1 lock --movable works -- true
		atf_check -s exit:143 $unit $S1 lock --movable stopped -- \
		    sh -c 'kill $(ps -o ppid= $PPID); exec sleep 600'
		atf_check -s exit:143 $unit setsid -w $S1 lock --movable stopped -- sh -c 'kill 0'
		is_silent 1 JOB_FAILING || atf_fail "health warns before the third failure"
		atf_check -s exit:$status $unit $S1 lock --movable web -- sh -c "exit $status"
	done
	# A slow machine may miss the condition, so the job goes on failing, as under systemd.
	eventually 30 fails_again || atf_fail "health does not name the job"
	atf_check_equal 'job web: failed with status 1
job web: failed with status 2
job web: failed with status 69; further failures are counted only in health' \
	    "$(ask 1 events '.data[].text | select(startswith("job "))')"
}
failing_cleanup() { ended; }

# The report comes through the socket that members of cluster-jobs use, if there is one.
fails_again() {
	socket=r1/jobs.sock
	[ -e $socket ] || socket=r1/control.sock
	$unit "$CS" -s $socket lock --movable web -- sh -c 'kill -9 $$' || :
	warns 1 JOB_FAILING '^job web has failed .* last with status 137$'
}

atf_test_case earlier_daemon cleanup
earlier_daemon_head() {
	atf_set descr "the first release serves locks, and refuses what is new with a reason"
	head 900
}
earlier_daemon_body() {
	# shellcheck source=/dev/null
	. "$SRC/regress/rig/net/old.sh"
	old first
	# shellcheck disable=SC2034
	C=$OLD/sbin/clusterd
	setup 2
	write_job
	runs
	follows
	touch end
	ends $successor 0
	atf_check -s exit:1 -e match:'earlier version' "$CS" -s r1/control.sock --yes purge vg
	atf_check -o inline:'EPROTONOSUPPORT\nok\nEOPNOTSUPP\nEPROTONOSUPPORT\nok\nETIMEDOUT\n' \
	    "$O/regress/rig/net/locker" r1/control.sock open,vg,k open,vg lock,lv,EX,o release,vg \
	    lock,lv,EX lock,lv,EX,,20
}
earlier_daemon_cleanup() { ended; }

atf_init_test_cases() {
	atf_add_test_case basics
	atf_add_test_case outlives
	atf_add_test_case cut_off
	atf_add_test_case terminal
	atf_add_test_case rights
	atf_add_test_case own_session
	atf_add_test_case failed_command
	atf_add_test_case names
	atf_add_test_case storage_fence
	atf_add_test_case failing
	atf_add_test_case earlier_daemon
}
