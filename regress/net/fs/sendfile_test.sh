#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that sendfile(2) sends no zeroes from past the end of a file that
# another node has shortened, although the kernel ignores the end of its first
# read, and gfs-prober cannot reach the mount.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

# shorten FROM TO [CALL]: CALL, send or fault, runs outside the mount's PID namespace.
shorten() {
	up "sendfile-$1${3:-}" -n 2 --detect wan --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	cat >send.py <<-'END'
	import ctypes, mmap, os, signal, socket, sys, time
	def start(call):
	    pid = os.fork()
	    if pid == 0:
	        call()
	        os._exit(0)
	    while "State:\tR" in open(f"/proc/{pid}/status").read():
	        time.sleep(0.01)
	    return pid
	def send():
	    out, back = socket.socketpair()
	    sent = os.sendfile(out.fileno(), fd, 0, 65536)
	    data = back.recv(sent, socket.MSG_WAITALL) if sent else b""
	    print(len(data), data.count(0), flush=True)
	def fault():
	    print(len(view[:].rstrip(b"\0")), 0, flush=True)
	fd = os.open(sys.argv[2] + "/root/srv/data/page", os.O_RDWR | os.O_CREAT)
	os.write(fd, b"x" * int(sys.argv[1]))
	if sys.argv[3] == "fault":
	    view = mmap.mmap(fd, 0, mmap.MAP_PRIVATE)
	    view.madvise(mmap.MADV_RANDOM)
	print("open", flush=True)
	sys.stdin.readline()
	sender = start(globals()[sys.argv[3]])
	assert ctypes.CDLL(None).setns(os.open(sys.argv[2] + "/ns/pid", os.O_RDONLY), 0) == 0
	# After even a failed write, the kernel distrusts the sizes of earlier requests.
	writer = start(lambda: os.pwrite(fd, b"x", 1 << 20))
	os.kill(writer, signal.SIGKILL)
	while "FDSize:\t0" not in open(f"/proc/{writer}/status").read():
	    time.sleep(0.01)
	print("crossed", flush=True)
	os.waitpid(sender, 0)
	END
	mkfifo go
	if [ $# -eq 3 ]; then
		python3 send.py "$1" "/proc/$(cat "$D/alpha/pid")" "$3" <go >said &
	else
		lab sh alpha -- python3 "$PWD/send.py" "$1" /proc/self send <go >said &
	fi
	exec 9>go
	eventually 30 grep -q open said || atf_fail "the program does not start"
	atf_check "$L" sh alpha -- mount -t tmpfs cover /srv/data
	atf_check "$L" sh beta -- truncate -s "$2" /srv/data/page
	server=$(lab sh beta -- pgrep -n -x mount.gfs)
	lab sh beta -- kill -STOP "$server"
	echo >&9
	eventually 30 grep -q crossed said || atf_fail "the writer does not exit"
	lab sh beta -- kill -CONT "$server"
	wait $! || atf_fail "$(cat said)"
	atf_check -o inline:"$2 0\n" tail -n 1 said
	atf_check "$L" sh alpha -- umount -i /srv/data
}

atf_test_case pages cleanup
pages_head() { needs 120 python3 pgrep; }
pages_body() { shorten 60000 10000; }
pages_cleanup() { cleanup; }

# Read-ahead of one page looks like a read that must not fail.
atf_test_case one_page cleanup
one_page_head() { needs 120 python3 pgrep; }
one_page_body() { shorten 4000 100; }
one_page_cleanup() { cleanup; }

atf_test_case hidden cleanup
hidden_head() { needs 120 python3 pgrep; }
hidden_body() { shorten 4000 100 send; }
hidden_cleanup() { cleanup; }

# The mount refuses this fill too, although it is no read-ahead.
atf_test_case hidden_fault cleanup
hidden_fault_head() { needs 120 python3 pgrep; }
hidden_fault_body() { shorten 4000 100 fault; }
hidden_fault_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case pages
	atf_add_test_case one_page
	atf_add_test_case hidden
	atf_add_test_case hidden_fault
}
