#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that programs which map their files work on three nodes at once
# (maps.py, rrdtool, gdbm, Java); that stores to mappings are as durable as
# writes; and that nothing hangs if a mount is killed, or its machine fails,
# while its pages are being invalidated.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

NODES="alpha beta gamma"

three() {
	needs_mappings
	up "$1" -n 3
	quorate
	for n in $NODES; do
		lab mount "$n" || atf_fail "$n cannot mount"
	done
}

# all TEXT COMMAND: runs on all nodes at once, with $node counted from 0.  Each
# must print TEXT.
all() {
	i=0 pids=
	for n in $NODES; do
		at "$n" "node=$i; $2" >"said.$n" 2>&1 &
		i=$((i + 1)) pids="$pids $!"
	done
	for p in $pids; do
		wait "$p" || atf_fail "a program has failed: $(cat said.*)"
	done
	for n in $NODES; do
		atf_check -o inline:"$1" cat "said.$n"
	done
}

# over NODE...: unmounts, and checks the volume.
over() {
	for n; do
		lab umount "$n" || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
}

has() {
	"$@" >/dev/null 2>&1 || {
		missing="$missing $1"
		false
	}
}

with_gdbm() {
	at alpha "gdbmtool -n gdbm store first 0" || atf_fail "gdbm"
	all '' "for i in \$(seq 10); do flock gdbm.lock gdbmtool gdbm store \$node.\$i \$i; done"
	all 'There are 31 items in the database.\n' "gdbmtool -r gdbm count"
}

with_rrdtool() {
	at alpha "rrdtool create rrd -b 999999999 -s 1 DS:n:GAUGE:9:U:U RRA:LAST:0:1:99" || atf_fail "rrdtool"
	all '' "for i in \$(seq 10); do
		flock rrd.lock sh -c 't=\$((\$(rrdtool last rrd) + 1)); rrdtool update rrd \$t:\$((t % 100))'
	done"
	all '435\n' "rrdtool fetch rrd LAST -s 999999999 -e 1000000028 | awk '{ n += \$2 } END { print n }'"
}

with_java() {
	cat >Count.java <<-'EOF'
	import java.io.RandomAccessFile;
	import java.nio.MappedByteBuffer;
	import java.nio.channels.*;

	public class Count {
	    public static void main(String[] args) throws Exception {
	        FileChannel file = new RandomAccessFile("java", "rw").getChannel();
	        MappedByteBuffer map = file.map(FileChannel.MapMode.READ_WRITE, 0, 4096);
	        for (int i = 0; i < 40; i++) {
	            try (FileLock lock = file.lock()) {
	                map.putInt(0, map.getInt(0) + 1);
	            }
	        }
	        while (map.getInt(0) < 120)
	            Thread.sleep(10);
	        System.out.println(map.getInt(0));
	    }
	}
	EOF
	atf_check javac Count.java
	at alpha "truncate -s 4096 java" || atf_fail "no file"
	all '120\n' "java -XX:-UsePerfData -cp $PWD Count"
}

atf_test_case programs cleanup
programs_head() { needs 600 python3 flock fsck.gfs2; }
programs_body() {
	three maps
	missing=
	maps="python3 $SRC/regress/rig/net/maps.py"
	at alpha "truncate -s 4 count && mkdir lmdb writemap && python3 -c '
import sqlite3
sqlite3.connect(\"db\").executescript(\"pragma journal_mode=wal; create table t (who, n, v)\")'"
	all '120\n' "$maps turns \$node 3"
	all '120\n' "$maps wal \$node 3"
	if python3 -c 'import ctypes; ctypes.CDLL("liblmdb.so.0")' 2>/dev/null; then
		all '120\n' "cd lmdb && $maps lmdb \$node 3"
		all '120\n' "cd writemap && $maps writemap \$node 3"
	else
		missing=" LMDB"
	fi
	! has gdbmtool --version || with_gdbm
	! has rrdtool --version || with_rrdtool
	! has javac -version || with_java
	over alpha beta gamma
	[ -z "$missing" ] || atf_skip "not installed:$missing; the others work"
}
programs_cleanup() { cleanup; }

# stores NODE PLACE: stores into many pages in a loop.  NODE.synced lists the
# values that msync(2) has saved.
stores() {
	at "$1" "exec python3 $PWD/stores.py $2 $PWD/$1.synced" 2>/dev/null &
	grows "$1"
}

# grows NODE: waits until its program makes progress.
grows() {
	want=$(($(cat "$1.synced" 2>/dev/null | wc -l) + 3))
	eventually 60 sh -c "[ \$(wc -l <$1.synced) -ge $want ]" || atf_fail "$1 stands still"
}

# saved NODE PLACE: the file has NODE's last synced value, or a later one.
saved() {
	synced=$(tail -n 1 "$1.synced")
	seen=$(at alpha "od -An -tu4 -j $((40 * 4096 + 4 * $2)) -N 4 f")
	[ "$seen" -ge "$synced" ] || atf_fail "$1 had synced $synced, and there is $seen"
}

no_teller() {
	! lab sh "$1" -- pgrep -x gfs-teller
}

atf_test_case killed cleanup
killed_head() { needs 300 python3 fsck.gfs2; }
killed_body() {
	three maps-killed
	cat >stores.py <<-'EOF'
	import itertools
	import mmap
	import sys

	place: int = 4 * int(sys.argv[1])
	with open("f", "r+b") as f, open(sys.argv[2], "a", buffering=1) as synced:
	    pages = mmap.mmap(f.fileno(), 0)
	    for n in itertools.count(int.from_bytes(pages[place:place + 4], "little") + 1):
	        for off in range(place, len(pages), 4096):
	            pages[off:off + 4] = n.to_bytes(4, "little")
	        if n % 8 == 0:
	            pages.flush()
	            print(n, file=synced)
	EOF
	at alpha "truncate -s 200K f" || atf_fail "no file"
	stores alpha 0
	for _ in 1 2 3; do
		stores beta 1
		lab sh beta -- pkill -KILL -x mount.gfs
		grows alpha
		saved beta 1
		eventually 20 no_teller beta || atf_fail "its teller stays"
		lab sh beta -- pkill -KILL python3
		lab mount beta || atf_fail "beta cannot mount again"
	done
	stores beta 1
	lab sh beta -- pkill -KILL -x gfs-teller
	says beta 'withdrawn: its process gfs-teller has ended'
	grows alpha
	saved beta 1
	stores gamma 2
	lab kill gamma
	grows alpha
	saved gamma 2
	# alpha can go on before the replay, if gamma had no lock that it needs.
	says alpha 'journal 2: replayed in [0-9]* ms .[0-9]* of [0-9]* blocks'
	atf_check -o inline:'1\n' grep -c 'journal 2: replayed' $D/alpha/log
	lab sh alpha -- pkill -KILL python3
	eventually 20 sh -c "! $L sh alpha -- pgrep python3" ||
	    atf_fail "the program does not end"
	over alpha
}
killed_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case programs
	atf_add_test_case killed
}
