#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves, with the checks of datapath.py, that stores through mappings are kept or their
# loss is reported; that a direct write has reached the device; that long appends of two
# nodes stay whole; and that strictatime works on a shared volume.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

PY=$SRC/regress/rig/net/datapath.py

# two LAB [OPTIONS OF ALPHA'S MOUNT]
two() {
	up "$1" -n 2 --detect wan --size 200
	quorate alpha beta
	atf_check "$L" sh alpha -- "$O/sbin/mount.gfs" -o "${2:-defaults}" \
	    "$(cat "$D/loop")" /srv/data
	lab mount beta || atf_fail "beta cannot mount"
}

# check NODE CHECK [ARGUMENT...]
check() {
	node=$1 name=$2
	shift 2
	atf_check "$L" sh "$node" -- python3 "$PY" "$name" /srv/data "$@"
}

# view NODE: prints the path of its mount from outside its namespaces.
view() {
	echo "/proc/$(cat "$D/$1/pid")/root/srv/data"
}

atf_test_case alone cleanup
alone_head() { needs 300 python3 mkfs.gfs2; }
alone_body() {
	[ -c /dev/fuse ] || atf_skip "there is no /dev/fuse"
	truncate -s 50M image
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -J 8 image
	mkdir mnt
	"$O/sbin/mount.gfs" -d -o commit=3600 image mnt 2>log &
	eventually 30 grep -q " $PWD/mnt " /proc/mounts || atf_fail "$(cat log)"
	atf_check python3 "$PY" direct mnt image
	for name in flags times beside full; do
		atf_check python3 "$PY" $name mnt
	done
	atf_check -o match:'No space left' grep -i mapp log
	atf_check umount mnt
}
alone_cleanup() { umount -l mnt 2>/dev/null || :; }

atf_test_case shared cleanup
shared_head() { needs 300 python3; }
shared_body() {
	needs_mappings
	two datapath commit=3600,strictatime
	check alpha direct "$D/volume.img"
	for name in flags times beside; do
		check alpha $name
	done
	atf_check sh -c "echo x >$(view beta)/read && touch -a -d @1000 $(view beta)/read"
	atf_check -o inline:'x\n' cat "$(view alpha)/read"
	atf_check -o not-inline:'1000\n' stat -c %X "$(view beta)/read"
	check beta full
	eventually 30 sh -c "$L sh beta -- $CS -c health | grep -q FS_STORES_LOST" ||
	    atf_fail "health: $(cs beta health)"
}
shared_cleanup() { cleanup; }

atf_test_case records cleanup
records_head() { needs 300 python3; }
records_body() {
	two records
	lab sh alpha -- python3 "$PY" append /srv/data a b &
	check beta append b a
	wait $! || atf_fail "alpha cannot append"
	check alpha records
}
records_cleanup() { cleanup; }

call_waits() {
	cs alpha fs --json | jq -en 'inputs | .data[0].waiting > 0'
}

atf_test_case killed_reader cleanup
killed_reader_head() { needs 300 python3 pgrep; }
killed_reader_body() {
	needs_mappings
	two reader
	atf_check truncate -s 1M "$(view alpha)/stored"
	# beta has used all resource groups last.
	cat /dev/zero >"$(view beta)/fill" 2>/dev/null
	atf_check truncate -s 0 "$(view beta)/fill"
	atf_check sync "$(view beta)/fill"
	mkfifo go
	lab sh alpha -- python3 "$PY" killed_reader /srv/data <go >said 2>&1 &
	exec 9>go
	eventually 60 grep -q mapped said || atf_fail "$(cat said)"
	server=$(lab sh beta -- pgrep -n -x mount.gfs)
	lab sh beta -- kill -STOP "$server"
	echo >&9
	# By then the mount has checked several times whether the caller was
	# killed.
	eventually 30 call_waits || atf_fail "the write-back was given up"
	lab sh beta -- kill -CONT "$server"
	wait $! || atf_fail "$(cat said)"
	atf_check -o inline:'1048576\n' sh -c "tr -dc x <$(view beta)/stored | wc -c"
}
killed_reader_cleanup() { cleanup; }

# Only Linux 6.6 to 6.15 delays copies of pages: see make check-kernels.
atf_test_case held_back cleanup
held_back_head() { needs 300 python3; }
held_back_body() {
	needs_mappings
	two held
	atf_check python3 "$PY" held_back "$(view alpha)" "$(view beta)"
	atf_check -s exit:1 grep "after their lock was released" "$D/alpha/log" "$D/beta/log"
}
held_back_cleanup() { cleanup; }

# Four programs compare the file.  True once helper threads have sent 8 MB.
threads_have_replied() {
	atf_check "$L" sh alpha -- sh -c "seq 4 | xargs -P 4 -I{} \
	    sh -c 'dd if=/srv/data/file bs=1000000 status=none | cmp - $PWD/file'"
	# shellcheck disable=SC2016 # for the node's shell
	lab sh alpha -- sh -c 'server=$(pgrep -nx mount.gfs); cd /proc/$server/task &&
	    for task in *; do [ $task = $server ] || cat $task/io; done' |
	    awk '$1 == "wchar:" { n += $2 } END { exit n < 8e6 }'
}

atf_test_case large_replies cleanup
large_replies_head() { needs 300 mkfs.gfs2; }
large_replies_body() {
	[ -e /proc/self/io ] || atf_skip "the kernel does not count writes"
	two data-replies
	seq 3000000 >file
	atf_check "$L" sh beta -- cp "$PWD/file" /srv/data/file
	eventually 100 threads_have_replied || atf_fail "only the loop replies"
}
large_replies_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case large_replies
	atf_add_test_case alone
	atf_add_test_case shared
	atf_add_test_case records
	atf_add_test_case killed_reader
	atf_add_test_case held_back
}
