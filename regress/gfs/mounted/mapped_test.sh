#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests the kernel's caches on a single-node volume, as gfs(5) describes
# them: mappings are coherent with each other and with read(2) and write(2), and
# are as durable; databases that need mappings work; repeated lookups are served
# from the kernel's cache; and no cached data is stale.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"
# shellcheck source=regress/lab/array.sh
. "$SRC/regress/lab/array.sh"
# shellcheck source=regress/rig/net/common.sh
. "$SRC/regress/rig/net/common.sh"

# The process that serves the volume; the command and the parent do not have
# the image open.
worker() {
	holders | tail -n 1
}

atf_test_case shared cleanup
shared_head() { needs python3; }
shared_body() {
	start
	cat >shared.py <<-'EOF'
	import ctypes
	import mmap
	import os

	SIZE: int = 1 << 20
	fd: int = os.open("mnt/f", os.O_RDWR | os.O_CREAT)
	os.ftruncate(fd, SIZE)
	m: mmap.mmap = mmap.mmap(fd, SIZE)
	if os.fork() == 0:
	    other: mmap.mmap = mmap.mmap(os.open("mnt/f", os.O_RDWR), SIZE)
	    other[70000:70004] = b"from"
	    os._exit(0)
	os.wait()
	assert m[70000:70004] == b"from"

	# With every other way to the same bytes.
	assert os.pread(fd, 4, 70000) == b"from"
	os.pwrite(fd, b"WRIT", 70002)
	assert m[70000:70006] == b"frWRIT"
	direct: int = os.open("mnt/f", os.O_RDWR | os.O_DIRECT)
	block: mmap.mmap = mmap.mmap(-1, 4096)
	m[8192:8196] = b"here"
	os.preadv(direct, [block], 8192)
	assert block[:4] == b"here"
	block[:4] = b"disk"
	os.pwritev(direct, [block], 8192)
	assert m[8192:8196] == b"disk"

	# A hole that holds something is none, though nobody has saved it yet.
	m[500000] = 1
	assert os.lseek(fd, 200000, os.SEEK_DATA) == 500000 // 4096 * 4096
	m[500000] = 2
	assert os.copy_file_range(fd, os.open("mnt/g", os.O_RDWR | os.O_CREAT), 4096, 499712) == 4096
	with open("mnt/g", "rb") as g:
	    assert g.read()[288] == 2

	# What takes bytes away takes them from the mapping.
	libc: ctypes.CDLL = ctypes.CDLL(None, use_errno=True)
	off: ctypes.c_int64 = ctypes.c_int64(499712)
	assert libc.fallocate(fd, 3, off, ctypes.c_int64(4096)) == 0
	assert m[500000] == 0
	m[600000] = 3
	os.ftruncate(fd, 600000)
	os.ftruncate(fd, SIZE)
	assert m[600000] == 0

	appender: int = os.open("mnt/f", os.O_WRONLY | os.O_APPEND)
	os.write(appender, b"end")
	assert os.fstat(fd).st_size == SIZE + 3
	assert os.pread(fd, 10, SIZE) == b"end"
	EOF
	atf_check python3 shared.py
	stop
}
shared_cleanup() { leave "$PWD"; }

atf_test_case saved cleanup
saved_head() { needs python3; }
saved_body() {
	start
	cat >saved.py <<-'EOF'
	import mmap
	import os
	import signal
	import sys
	import time

	# Synced by msync(2), by fsync(2), and not at all.
	maps: list[mmap.mmap] = []
	for name in "msync", "fsync", "open":
	    fd: int = os.open("mnt/" + name, os.O_RDWR | os.O_CREAT)
	    os.ftruncate(fd, 300000)
	    maps.append(mmap.mmap(fd, 300000))
	    maps[-1][0:4] = maps[-1][250000:250004] = sys.argv[1].encode()
	    if name == "msync":
	        maps[-1].flush()
	    if name == "fsync":
	        os.fsync(fd)
	# The kernel has no time to save this by itself.
	if len(sys.argv) > 2:
	    maps[-1][0:4] = maps[-1][250000:250004] = b"last"
	    os.kill(int(sys.argv[2]), signal.SIGTERM)
	os.close(os.open("ready", os.O_CREAT))
	time.sleep(600)
	EOF
	check_saved() {
		for f in "$@"; do
			atf_check -o inline:"$what$what" sh -c "head -c 4 mnt/$f; tail -c +250001 mnt/$f | head -c 4"
		done
	}
	begin() {
		what=$1
		rm -f ready
		python3 saved.py "$@" &
		pid=$!
		while [ ! -e ready ]; do
			kill -0 $pid || atf_fail "the program has ended"
			sleep 0.05
		done
	}
	# The mount's process is killed: synced data survives.
	begin kill
	kill -KILL "$(worker)"
	wait_free
	kill $pid
	wait $pid || :
	atf_check "$O/sbin/mount.gfs" image mnt
	check_saved msync fsync
	# SIGTERM while all three files are mapped: all data survives.
	begin term "$(worker)"
	wait_free
	kill $pid
	wait $pid || :
	check_clean
	atf_check "$O/sbin/mount.gfs" image mnt
	check_saved msync fsync
	what=last
	check_saved open
	# The program exits, and the volume is unmounted at once.
	begin exit
	kill $pid
	wait $pid || :
	stop
	atf_check "$O/sbin/mount.gfs" image mnt
	check_saved msync fsync open
	stop
}
saved_cleanup() { leave "$PWD"; }

# Before Linux 6.16 the kernel does not wait for the copies of pages that it has sent.
atf_test_case many cleanup
many_head() { needs python3; }
many_body() {
	start 200M
	cat >many.py <<-'EOF'
	import ctypes
	import mmap
	import os
	import signal
	import sys
	import time

	fds: list[int] = []
	maps: list[mmap.mmap] = []
	for size in [4 << 20] + [65536] * 40:
	    fds.append(os.open(f"mnt/{len(fds)}", os.O_RDWR | os.O_CREAT))
	    os.ftruncate(fds[-1], size)
	    maps.append(mmap.mmap(fds[-1], size))


	def store(m: mmap.mmap, value: int) -> None:
	    """Into every other page, so that each page needs a request."""
	    for at in range(0, len(m), 8192):
	        m[at] = value


	def send(fd: int) -> None:
	    """Starts write-back, and does not wait for it."""
	    zero = ctypes.c_int64(0)
	    assert ctypes.CDLL(None).sync_file_range(fd, zero, zero, 2) == 0


	store(maps[0], 1)
	send(fds[0])
	os.utime(fds[0], (1000, 1000))
	os.fsync(fds[0])
	os.fchmod(fds[0], 0o600)
	assert os.fstat(fds[0]).st_mtime == 1000
	for m in maps:
	    store(m, ord("M"))
	send(fds[0])
	os.kill(int(sys.argv[1]), signal.SIGTERM)
	os.close(os.open("ready", os.O_CREAT))
	time.sleep(600)
	EOF
	python3 many.py "$(worker)" &
	while [ ! -e ready ]; do
		kill -0 $! || atf_fail "the program has ended"
		sleep 0.05
	done
	wait_free
	kill $!
	wait $! || :
	atf_check "$O/sbin/mount.gfs" image mnt
	atf_check -o inline:"$((512 + 40 * 8))\n" sh -c 'cat mnt/* | tr -cd M | wc -c'
	stop
}
many_cleanup() { leave "$PWD"; }

atf_test_case sqlite cleanup
sqlite_head() { needs python3; }
sqlite_body() {
	python3 -c 'import sqlite3' 2>/dev/null || atf_skip "there is no SQLite"
	start
	cat >wal.py <<-'EOF'
	import os
	import sqlite3

	c: sqlite3.Connection = sqlite3.connect("mnt/db", timeout=60)
	assert c.execute("pragma journal_mode=wal").fetchone() == ("wal",)
	c.execute("create table t (who, n)")
	c.close()
	for who in range(3):
	    if os.fork() == 0:
	        c = sqlite3.connect("mnt/db", timeout=60)
	        for n in range(40):
	            c.execute("insert into t values (?, ?)", (who, n))
	            c.commit()
	        c.close()
	        os._exit(0)
	for who in range(3):
	    assert os.wait()[1] == 0
	c = sqlite3.connect("mnt/db")
	print(*c.execute("select count(*), sum(n) from t").fetchone(), *c.execute("pragma integrity_check").fetchone())
	EOF
	atf_check -o inline:'120 2340 ok\n' python3 wal.py
	stop
}
sqlite_cleanup() { leave "$PWD"; }

atf_test_case lmdb cleanup
lmdb_head() { needs python3; }
lmdb_body() {
	python3 -c 'import ctypes; ctypes.CDLL("liblmdb.so.0")' 2>/dev/null || atf_skip "there is no LMDB"
	start
	cat >lmdb.py <<-'EOF'
	import ctypes
	import os
	import sys

	lib: ctypes.CDLL = ctypes.CDLL("liblmdb.so.0")


	class Val(ctypes.Structure):
	    _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.c_char_p)]


	def val(text: bytes) -> Val:
	    return Val(len(text), text)


	def check(rc: int) -> None:
	    if rc != 0:
	        sys.exit(f"LMDB: {rc}")


	def work(flags: int, who: int) -> None:
	    env, txn, dbi = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint()
	    check(lib.mdb_env_create(ctypes.byref(env)))
	    check(lib.mdb_env_set_mapsize(env, ctypes.c_size_t(8 << 20)))
	    check(lib.mdb_env_open(env, b"mnt/lmdb", flags, 0o644))
	    for n in range(50):
	        check(lib.mdb_txn_begin(env, None, 0, ctypes.byref(txn)))
	        check(lib.mdb_dbi_open(txn, None, 0, ctypes.byref(dbi)))
	        key, data = val(b"%d-%d" % (who, n)), val(b"value %d" % n)
	        check(lib.mdb_put(txn, dbi, ctypes.byref(key), ctypes.byref(data), 0))
	        check(lib.mdb_txn_commit(txn))
	    check(lib.mdb_txn_begin(env, None, 0x20000, ctypes.byref(txn)))
	    for n in range(50):
	        key, data = val(b"%d-%d" % (who, n)), Val()
	        check(lib.mdb_get(txn, dbi, ctypes.byref(key), ctypes.byref(data)))
	        assert ctypes.string_at(data.data, data.size) == b"value %d" % n
	    lib.mdb_txn_abort(txn)
	    lib.mdb_env_close(env)


	os.mkdir("mnt/lmdb")
	# Written by write(2), and through the mapping (MDB_WRITEMAP).
	for flags in 0, 0x80000:
	    for who in range(2):
	        if os.fork() == 0:
	            work(flags, who + flags)
	            os._exit(0)
	    for who in range(2):
	        assert os.wait()[1] == 0
	EOF
	atf_check python3 lmdb.py
	stop
}
lmdb_cleanup() { leave "$PWD"; }

atf_test_case cached_lookups cleanup
cached_lookups_head() {
	needs timeout
	atf_set descr "the kernel caches names and attributes until they change"
}
cached_lookups_body() {
	start
	mkdir mnt/d
	echo x >mnt/d/f
	cd mnt/d || atf_fail "cd"
	stat f none >/dev/null 2>&1
	pid=$(cd ../.. && worker)
	# With the mount stopped, only the kernel's cache can answer.
	kill -STOP "$pid"
	timeout 20 stat -c %s f >../../known 2>&1
	timeout 20 stat none >../../unknown 2>&1
	kill -CONT "$pid"
	cd ../.. || atf_fail "cd"
	atf_check -o inline:'2\n' cat known
	atf_check -o match:'No such file' cat unknown
	atf_check sh -c 'echo now >mnt/d/none; cat mnt/d/none >/dev/null'
	atf_check sh -c 'ln mnt/d/f mnt/d/g; chmod 600 mnt/d/g; echo more >>mnt/d/g'
	atf_check -o inline:'2 600 7\n' stat -c '%h %a %s' mnt/d/f
	atf_check sh -c 'mv mnt/d/g mnt/h; rm mnt/d/f'
	atf_check -o inline:'1\n' stat -c %h mnt/h
	atf_check -o inline:'none\n' ls mnt/d
	# A read updates the access time, even if a write had cached the data.
	head -c 8192 /dev/zero >mnt/h
	touch -d '2001-02-03' mnt/h
	cat mnt/h >/dev/null
	atf_check -o not-match:'^2001' stat -c %x mnt/h
	# The mount dies, and every path fails.
	kill -KILL "$(worker)"
	wait_free
	atf_check -s not-exit:0 -e match:'not connected|connection abort' stat mnt/h
	atf_check -s not-exit:0 -e match:'not connected|connection abort' stat mnt
	atf_check "$O/sbin/mount.gfs" image mnt
	stop
}
cached_lookups_cleanup() { leave "$PWD"; }

atf_test_case parent_killed cleanup
parent_killed_head() {
	needs
	atf_set descr "every path soon fails when a mount dies with its parent process"
}
parent_killed_body() {
	start 40M
	echo x >mnt/f
	atf_check -o ignore stat mnt mnt/f
	pid=$(worker)
	parent=$(status_of "$pid" PPid)
	atf_check -o inline:'mount.gfs\n' cat "/proc/$parent/comm"
	kill -KILL "$parent" "$pid"
	eventually 10 sh -c '! stat mnt/f' || atf_fail "it is still known"
	atf_check -s not-exit:0 -e match:'not connected|connection abort' stat mnt/f
}
parent_killed_cleanup() { leave "$PWD"; }

atf_test_case withdrawn cleanup
withdrawn_head() {
	needs losetup
	atf_set descr "the kernel serves nothing from its cache after a withdraw"
}
withdrawn_body() {
	array_up 64 || atf_fail "the array does not start"
	atf_check "$O/sbin/mkfs.gfs" -Oq -p lock_nolock -J 8 "$dev"
	mkdir mnt
	atf_check "$O/sbin/mount.gfs" "$dev" mnt
	mkdir mnt/e
	echo x >mnt/e/x
	atf_check -o inline:'x\n' cat mnt/e/x
	top=$PWD
	cd mnt/e || atf_fail "cd"
	exec 3<x
	stat x >/dev/null
	array all fail write EIO || atf_fail "the array takes no fault"
	! { mkdir ../d && sync ../d; } || atf_fail "the mount has not withdrawn"
	# The kernel is notified at once, but after that reply.
	i=0
	while stat x >/dev/null 2>&1 || cat <&3 >/dev/null 2>&1; do
		i=$((i + 1))
		[ $i -lt 100 ] || atf_fail "it is still known"
		sleep 0.05
	done
	stat x >"$top/said" 2>&1
	exec 3<&-
	cd "$top" || atf_fail "cd"
	atf_check -o match:'Input/output error' cat said
	atf_check umount -i mnt
}
withdrawn_cleanup() {
	leave "$PWD"
	array_down
}

atf_init_test_cases() {
	atf_add_test_case shared
	atf_add_test_case saved
	atf_add_test_case many
	atf_add_test_case sqlite
	atf_add_test_case lmdb
	atf_add_test_case cached_lookups
	atf_add_test_case parent_killed
	atf_add_test_case withdrawn
}
