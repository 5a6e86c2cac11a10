#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves how jobs under "clustershell lock" meet a stop, a standby, a pending fence,
# signals, ordinary users and the limits of the daemon.
# shellcheck disable=SC2016 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"

# begin NAME [OPTION...]
begin() {
	name=$1
	shift
	up "jobs-$name" -n 3 --fencing manual --detect wan "$@"
	for node in alpha beta gamma; do
		soon $node 'clustershell --json status | jq -en "inputs | .data[0] | .quorate and .nodes_up == 3"'
	done
}

# start NODE WORDS: the job's exit status goes to D/status.NODE.
start() {
	must "$1" "(clustershell lock $2; echo \$? >>$D/status.$1) >>$D/said 2>&1 </dev/null &"
}

# is_listed JOB NODE [WAITING]
is_listed() {
	soon beta "clustershell --json jobs | jq -en 'inputs | .data[] | select(.job == \"$1\") |
	    (.node // \"\") == \"$2\" and (.waiting // \"\") == \"${3:-}\"'"
}

# A script wraps the server, which saves its state only when D/go exists.
write_server() {
	cat >"$D/server" <<-EOF
	exec >>/srv/data/state
	trap 'touch $D/term' TERM
	touch $D/runs
	until [ -e $D/term ] && [ -e $D/go ]; do sleep 0.05; done
	rm $D/term $D/runs
	echo saved
	EOF
	SERVER="sh -c 'sh $D/server; echo finished'"
	atf_check -o ignore "$L" mount alpha
	atf_check -o ignore "$L" mount beta
}

atf_test_case stop cleanup
stop_head() { needs 300 python3 setpriv; }
stop_body() {
	begin stop
	write_server
	start alpha "--grace 1h server -- $SERVER"
	soon alpha "test -e $D/runs"
	start alpha "--grace 2s deaf -- sh -c 'trap \"\" TERM; touch $D/deaf; exec sleep 600'"
	soon alpha "test -e $D/deaf"
	must alpha 'kill $(cat /run/clusterd/clusterd.pid)'
	soon alpha "test -e $D/term && grep 'deaf: the job was killed.* 2000 ms' $D/said"
	must alpha 'clustershell lock new -- true; [ $? = 69 ]'
	is_listed server alpha
	touch "$D/go"
	soon alpha "test ! -e /run/clusterd/clusterd.pid && xargs <$D/status.alpha | grep -x '69 69'"
	must beta 'grep -x saved /srv/data/state'

	start beta "--grace 1h server -- $SERVER"
	soon beta "test -e $D/runs"
	must gamma 'clustershell --yes cluster stop'
	atf_check test ! -e "$D/runs"
}
stop_cleanup() { cleanup; }

atf_test_case standby cleanup
standby_head() { needs 300 python3 setpriv; }
standby_body() {
	begin standby
	write_server
	touch "$D/go"
	start alpha "--movable --grace 1h server -- $SERVER"
	soon alpha "test -e $D/runs"
	start beta "--movable server -- $SERVER"
	start alpha 'report -- sleep 600'
	is_listed server alpha beta
	is_listed report alpha
	must beta 'clustershell jobs | grep -E "server +alpha +[0-9.]+ [a-z]+ +beta"'
	must beta 'clustershell node alpha standby | grep "stay on alpha: report$"'
	is_listed server beta
	must beta 'grep -x saved /srv/data/state'
	must alpha 'clustershell --json lock --movable --try cron -- true | grep "in standby.*exit.:75"'
	must alpha 'clustershell lock --try cron -- true'
	start alpha '--movable later -- sleep 600'
	must beta 'clustershell node alpha resume'
	is_listed later alpha
}
standby_cleanup() { cleanup; }

atf_test_case stop_command cleanup
stop_command_head() { needs 300; }
stop_command_body() {
	begin command
	write_server
	start alpha "--grace 1h server -- $SERVER"
	soon alpha "test -e $D/runs"
	start beta 'server -- sleep 600'
	is_listed server alpha beta
	must alpha "(clustershell jobs stop && touch $D/stopped) >>$D/said 2>&1 </dev/null &"
	soon alpha "test -e $D/term"
	is_listed server alpha beta
	atf_check test ! -e "$D/stopped"
	touch "$D/go"
	soon alpha "test -e $D/stopped"
	must alpha 'grep -x saved /srv/data/state'
	is_listed server beta
	must alpha '! clustershell lock cron -- true 2>/run/said && grep "type: jobs start" /run/said'
	must alpha 'clustershell jobs start && clustershell lock cron -- true'
}
stop_command_cleanup() { cleanup; }

atf_test_case pending_fence cleanup
pending_fence_head() { needs 300 python3 setpriv; }
pending_fence_body() {
	begin fence
	for node in gamma alpha beta; do
		start $node "own-$node -- sh -c 'until [ -e $D/end ]; do sleep 0.1; done'"
		is_listed own-$node $node
	done
	atf_check -o ignore "$L" mount alpha
	atf_check -o ignore "$L" mount gamma
	must gamma 'mkdir /srv/data/d && echo one >/srv/data/d/file'
	must alpha 'ls /srv/data'
	must gamma 'echo two >/srv/data/d/new'
	lab kill gamma
	says alpha 'clustershell:lock: waits, because gamma'
	says beta 'clustershell:lock: waits, because gamma'
	must alpha 'cat /srv/data/d/new >/dev/null 2>&1 &'
	# The end of a node's last job blocks no later job.
	touch "$D/end"
	soon alpha "cat $D/status.alpha $D/status.beta"
	must alpha 'for i in $(seq 12); do clustershell lock --wait 1m job$i -- true || exit; done'
	start beta "own-gamma -- touch $D/moved"
	is_listed own-gamma '' beta
	must beta 'clustershell jobs | grep "jobs of gamma are unknown"'
	soon alpha 'clustershell locks --waiting data | xargs -0 | tr "\n" " " |
	    grep "cat (pid .* waits for /srv/data.* gamma is lost"'
	atf_check test ! -e "$D/moved"
	must alpha 'clustershell --yes fence confirm gamma'
	soon alpha "test -e $D/moved && ! clustershell lockspaces | grep clustershell:lock"
}
pending_fence_cleanup() { cleanup; }

atf_test_case signals cleanup
signals_head() { needs 300 python3 setpriv; }
signals_body() {
	begin signals --no-fs
	# SIGUSR2 follows any second SIGTERM through the shell.
	cat >"$D/count.py" <<-'EOF'
	import os, signal, sys
	wanted = [signal.SIGTERM, signal.SIGUSR2]
	signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
	shell = int(open(f"/proc/{os.getppid()}/stat").read().split()[3])
	if sys.argv[1] == "apart":
	    os.setsid()
	os.kill(shell if sys.argv[1] == "shell" else -shell, signal.SIGTERM)
	if sys.argv[1] == "unit":
	    os.kill(os.getppid(), signal.SIGTERM)
	signal.sigwait(wanted[:1])
	for _ in range(2):
	    os.kill(shell, signal.SIGUSR2)
	    signal.sigwait(wanted[1:])
	sys.exit(len(signal.sigpending()))
	EOF
	for target in group unit shell apart; do
		for options in '' '--movable --grace 1h'; do
			must alpha "setsid -w clustershell lock $options job -- python3 $D/count.py $target"
		done
	done
	# With --signal-main the command ends its child by another signal.
	must alpha 'clustershell lock --movable --signal-main --grace 1h job -- sh -c "
	    sleep 600 & trap \"kill -USR1 \$!\" TERM
	    kill \$(ps -o ppid= \$PPID); while kill -0 \$!; do wait \$!; done; wait \$!"; [ $? = 138 ]'
	must alpha '! clustershell events | grep clustershell:lock'
}
signals_cleanup() { cleanup; }

atf_test_case users cleanup
users_head() { needs 300 python3 setpriv; }
users_body() {
	gid=$(getent group cluster-jobs | cut -d : -f 3)
	[ -n "$gid" ] || atf_skip "make deps creates the group cluster-jobs"
	begin users --no-fs
	user='setpriv --reuid 65534 --regid 65534' socket=/run/clusterd/jobs.sock
	must alpha "$user --clear-groups clustershell --json lock job -- true | grep 'cluster-jobs.*exit.:77'"
	must alpha "$user --groups $gid clustershell lock job -- true"
	must alpha "$user --groups $gid clustershell -s $socket --yes node beta leave; [ \$? = 77 ]"
	for step in open,data open,clustershell:lock,,600; do
		must alpha "$user --groups $gid $O/regress/rig/net/locker $socket $step | grep -x EPERM"
	done
}
users_cleanup() { cleanup; }

atf_test_case limits cleanup
limits_head() { needs 300 python3 setpriv; }
limits_body() {
	begin limits
	locker="$O/regress/rig/net/locker /run/clusterd/control.sock"
	must alpha "for i in \$(seq 64); do $locker open,space\$i,k; done | uniq -c | xargs |
	    grep -x '63 ok 1 ENOSPC'"
	reports beta 'LIMIT_NEAR.*64 of 64 lockspaces'
	atf_check -o ignore "$L" mount beta
	cat >"$D/crowd.py" <<-'EOF'
	import socket, subprocess, sys
	crowd = [socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in range(512)]
	for s in crowd:
	    s.connect("/run/clusterd/control.sock")
	subprocess.run(sys.argv[1], shell=True, check=True)
	EOF
	must gamma "python3 $D/crowd.py 'clustershell health | grep \"of 512 connections\" &&
	    $locker open,space1,k | grep -x EUSERS'"
}
limits_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case stop
	atf_add_test_case standby
	atf_add_test_case stop_command
	atf_add_test_case pending_fence
	atf_add_test_case signals
	atf_add_test_case users
	atf_add_test_case limits
}
