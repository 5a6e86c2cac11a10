#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that its environment neither blocks nor confuses a node: an unread log,
# an unresponsive disk, closed standard descriptors, descriptors sent by a
# client, and a deleted run directory.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh

# answers NODE: waits until its engine answers.
answers() {
	eventually 20 ask $1 status '.data[0].nodes_up' >/dev/null ||
	    atf_fail "node $1 does not answer"
}

atf_test_case closed cleanup
closed_head() {
	head
	atf_set descr "with closed standard descriptors, no output lands in our files"
}
closed_body() {
	conf 1 >c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	mkdir s1 r1
	$C -d -f c.yaml -k key -N n1 -S s1 -R r1 <&- >&- 2>&- &
	echo $! >pid1
	answers 1
	for p in $(cat pid1) $(pgrep -P $(cat pid1)); do
		for fd in 0 1 2; do
			atf_check -o inline:"/dev/null\n" readlink /proc/$p/fd/$fd
		done
	done
}
closed_cleanup() { stop_all; }

atf_test_case cleaned cleanup
cleaned_head() {
	head
	atf_set descr "a deleted run directory is recreated, and no second daemon starts"
}
cleaned_body() {
	setup 1
	e=$(engine 1)
	kept=$(stat -c %i r1/writes r1/programs)
	# The parent is paused, so that it cannot create the pid file again yet.
	kill -STOP "$(cat pid1)"
	rm -r r1
	# The pid file is deleted, but the state file is still locked.
	atf_check -s exit:75 -e match:"already running \(pid $(cat pid1), .*/state\)" \
	    $C -d -f c.yaml -k key -N n1 -S s1 -R r1
	kill -CONT "$(cat pid1)"
	seen 1 "deleted while clusterd was running, and created again"
	answers 1
	atf_check_equal "$e" "$(engine 1)"
	# Processes that have these files mapped must share them with later
	# ones.
	atf_check_equal "$kept" "$(stat -c %i r1/writes r1/programs)"
	atf_check -o inline:"$(cat pid1)" cat r1/clusterd.pid
	atf_check -s exit:75 -e match:"already running \(pid $(cat pid1), .*/clusterd.pid\)" \
	    $C -d -f c.yaml -k key -N n1 -S s2 -R r1
	# The next engine uses the recreated directory too.
	rm -r r1
	lines=$(wc -l <log1)
	kill -9 $e
	seen 1 "engine: in service" $lines
	answers 1
}
cleaned_cleanup() { stop_all; }

atf_test_case unread cleanup
unread_head() {
	head
	atf_set descr "a log that is not read blocks no process"
}
unread_body() {
	conf 1 >c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	mkdir s1 r1
	mkfifo unread
	exec 9<>unread
	$C -d -f c.yaml -k key -N n1 -S s1 -R r1 >unread 2>&1 9<&- &
	echo $! >pid1
	answers 1
	# Fill the pipe completely.
	dd if=/dev/zero of=unread bs=4096 oflag=nonblock status=none 2>/dev/null
	dd if=/dev/zero of=unread bs=1 oflag=nonblock status=none 2>/dev/null
	# The parent and the engine each log a line.
	kill -HUP $(cat pid1)
	for i in 1 2 3; do
		ask 1 status . >/dev/null || atf_fail "the engine does not answer"
	done
	kill -TERM $(cat pid1)
	gone $(cat pid1)
}
unread_cleanup() { stop_all; }

atf_test_case descriptor cleanup
descriptor_head() {
	head
	atf_set descr "a client cannot block the engine with a descriptor that is slow to close"
}
descriptor_body() {
	setup 1
	cat >send.py <<-X
		import array, signal, socket, struct
		srv = socket.socket(); srv.bind(("127.0.0.1", 0)); srv.listen(1)
		a = socket.create_connection(srv.getsockname()); b, _ = srv.accept()
		a.setblocking(False)
		try:
		    while True: a.send(b"x" * 65536)
		except BlockingIOError: pass
		a.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 100))
		u = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET); u.connect("r1/observe.sock")
		fds = array.array("i", [a.fileno()])
		try: u.sendmsg([b"\0" * 16], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, fds)])
		except PermissionError: pass
		print("sent", flush=True); a.close(); signal.pause()
	X
	python3 send.py >sent &
	echo $! >mnt1
	eventually 20 grep -q sent sent || atf_fail "nothing was sent"
	atf_check -o match:'1/1 up' timeout 10 $O/bin/clustershell -s r1/control.sock -c status
}
descriptor_cleanup() { stop_all; }

atf_test_case parent cleanup
parent_head() {
	head
	atf_set descr "a stopped parent does not keep its node from a new view"
}
parent_body() {
	setup 3
	kill -STOP $(cat pid3)
	kill -TERM $(cat pid2)
	gone $(cat pid2)
	rm pid2
	# These two of three nodes have quorum only if n3 can still store a
	# promise.
	members 1 2
	members 3 2
	start 2
	members 1 3
	atf_check -s exit:1 grep "n3: lost" log1
}
parent_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case closed
	atf_add_test_case cleaned
	atf_add_test_case unread
	atf_add_test_case descriptor
	atf_add_test_case parent
}
