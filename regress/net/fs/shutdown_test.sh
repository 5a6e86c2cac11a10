#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a cluster shutdown loses no stores to mappings silently, that the
# last mount exits by itself, and that killed mounts leave no program waiting.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

MAP="python3 $SRC/regress/rig/net/ending.py"

mounts() {
	for n; do
		lab mount "$n" || atf_fail "$n cannot mount"
	done
}

# start LAB NODES [MIB]: a volume with several resource groups.
start() {
	needs_mappings
	up "$1" -n "$2" --detect wan --size "${3:-128}"
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_dlm -t demo:data -j "$2" -J 8 -r 32 \
	    "$(cat "$D/loop")"
	quorate
}

# maps NODE FILE MIB: a program maps the file, and waits for stores().
maps() {
	on "$1" "setsid -f $MAP /srv/data/$2 $3 $PWD/go.$2 $PWD/done.$2 2>/dev/null"
	eventually 30 on "$1" "grep -qs /srv/data/$2 /proc/[0-9]*/maps" || atf_fail "no mapping"
}

stores() {
	touch "go.$1"
	eventually 30 test -e "done.$1" || atf_fail "no stores into $1"
}

terms() {
	for n; do
		on "$n" 'kill "$(cat /run/clusterd/clusterd.pid)"'
	done
}

stopped() {
	for n; do
		eventually 60 on "$n" '! pgrep -x clusterd' || atf_fail "$n does not stop"
		atf_check -o not-match:'killing the mount' cat "$D/$n/log"
	done
}

stops() {
	terms "$@"
	stopped "$@"
}

# fills NODE: NODE takes every resource group.
fills() {
	on "$1" 'cd /srv/data; i=0; while fallocate -l 4M fill$i 2>/dev/null; do i=$((i + 1)); done
	    rm fill*; until [ "$(stat -f -c %f .)" -gt 20000 ]; do sleep 0.05; done'
}

# whole FILE MIB...: after the shutdown each FILE has all its stores.
whole() {
	for n in $(lab nodes); do
		lab kill "$n"
	done
	lab on alpha
	on alpha "mount.gfs -o lockproto=lock_nolock $(cat "$D/loop") /srv/data" ||
	    atf_fail "it cannot be mounted"
	while [ $# -gt 0 ]; do
		atf_check -o inline:"$(($2 << 20))\n" "$L" sh alpha -- \
		    sh -c "tr -cd M </srv/data/$1 | wc -c"
		shift 2
	done
}

# The kernel may hold up the program until pages are written.
stored_or_waits() {
	[ -e "done.$1" ] || cs gamma fs --json | jq -en 'inputs | .data[0].waiting > 0'
}

# Without quorum gamma still has a statfs change and a removed file to deal with.
atf_test_case in_turn cleanup
in_turn_head() { needs 300 mkfs.gfs2 losetup python3 fallocate; }
in_turn_body() {
	start ending-in-turn 3
	mounts alpha beta gamma
	maps gamma early 8
	maps gamma late 64
	on gamma "cd /srv/data; echo x >gone; exec 3<gone; rm gone; setsid -f sleep 600"
	fills alpha
	stores early
	stops alpha
	late=$(on gamma 'touch /srv/data/late; stat -c %i /srv/data/late')
	stops beta
	# gamma does not hold enough resource groups for these.
	touch go.late
	eventually 30 stored_or_waits late || atf_fail "no stores"
	stops gamma
	whole early 8
	atf_check -o match:"inode $late: writes to a mapping were lost: .*grants no locks" \
	    -o match:'without quorum: .*writes to mappings were lost' \
	    -o not-match:'all data is on the disk' cat "$D/gamma/log"
}
in_turn_cleanup() { cleanup; }

# The node waits for GLN_MAPPED or another lock of gamma, or has stopped.
waits_or_gone() {
	on "$1" '! pgrep -x clusterd' || cs "$1" locks --json |
	    jq -en 'inputs | any(.data[]; .requested != "-")'
}

# gamma is the slowest.
atf_test_case at_once cleanup
at_once_head() { needs 300 mkfs.gfs2 losetup python3 fallocate; }
at_once_body() {
	start ending-at-once 3
	mounts alpha beta gamma
	maps gamma file 8
	fills alpha
	stores file
	worker=$(cs gamma fs --json | jq '.data[0].pid')
	on gamma "kill -STOP $worker"
	terms alpha beta gamma
	for n in alpha beta; do
		eventually 60 waits_or_gone $n || atf_fail "$n does not get on"
	done
	on gamma "kill -CONT $worker"
	stopped alpha beta gamma
	whole file 8
}
at_once_cleanup() { cleanup; }

rgrps_held() {
	cs gamma locks --json | jq -en 'inputs | [.data[] |
	    select(.granted == "EX" and (.resource | startswith("3:")))] | length >= 3'
}

# The other nodes have no mount that could announce their leaving.
atf_test_case voters cleanup
voters_head() { needs 300 mkfs.gfs2 losetup python3; }
voters_body() {
	start ending-voters 3 256
	mounts gamma
	maps gamma file 64
	stores file
	eventually 30 rgrps_held || atf_fail "no room is kept"
	stops alpha beta
	stops gamma
	whole file 64
	atf_check -o match:'without quorum: all data is on the disk' cat "$D/gamma/log"
}
voters_cleanup() { cleanup; }

# kill_waiting NAMES [clusterd]: kills the worker on alpha, and the processes with these names, while
# gfs-teller waits for a request that is not read.  clusterd: its parent is stopped first.
kill_waiting() {
	on alpha "setsid -f $MAP /srv/data/file 4 2>/dev/null"
	worker=$(cs alpha fs --json | jq '.data[0].pid')
	on alpha "teller=\$(pgrep -x gfs-teller) more=\$(pgrep -x '$1')
	    for i in \$(seq 600); do
		kill -STOP $worker
		sleep 0.1
		ps -Lo stat= -p \$teller | grep -q D &&
		    { [ -z '$2' ] || kill -STOP \$(cat /run/clusterd/clusterd.pid); } &&
		    kill -9 \$more $worker && exit
		kill -CONT $worker
		sleep 0.02
	    done; false" || atf_fail "gfs-teller never waits"
	on alpha 'pkill -KILL -x python3'
	eventually 20 on alpha '! pgrep -x "gfs-teller|python3|mount.gfs"' && return
	on alpha ps -eLo stat,wchan:25,comm
	# They would outlive the lab.
	on alpha 'mkdir /run/fuse && mount -t fusectl none /run/fuse &&
	    for n in $(awk "/ fuse.gfs / { print \$3 }" /proc/self/mountinfo); do
		echo 1 >/run/fuse/${n#*:}/abort
	    done'
	atf_fail "killed processes do not end"
}

atf_test_case killed cleanup
killed_head() { needs 300 mkfs.gfs2 losetup python3; }
killed_body() {
	start ending-killed 2
	mounts alpha beta
	on beta "head -c 4M /dev/zero >/srv/data/file; setsid -f $MAP /srv/data/file 4 2>/dev/null"
	kill_waiting gfs-teller
	mounts alpha
	kill_waiting 'gfs-teller|mount.gfs'
	# With no daemon to abort the connection, gfs-teller must read the requests itself.
	mounts alpha
	kill_waiting mount.gfs clusterd
}
killed_cleanup() { cleanup; }

atf_test_case oom cleanup
oom_head() {
	atf_set require.user root
	atf_set require.progs "mkfs.gfs2 strace"
}
oom_body() {
	truncate -s 64M image
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 image
	mkdir dir
	# The leak check of a sanitizer does not work under strace.
	atf_check env ASAN_OPTIONS=detect_leaks=0 \
	    strace -y -e trace=write -o trace "$O/sbin/mount.gfs" image "$PWD/dir"
	atf_check -o match:'oom_score_adj>, "-1000"' cat trace
	# Without CAP_SYS_RESOURCE, as in containers, the kernel refuses it.
	if sh -c 'echo -1000 >/proc/self/oom_score_adj' 2>/dev/null; then
		for pid in $(pgrep -f "mount.gfs image $PWD/dir"); do
			cat "/proc/$pid/oom_score_adj"
		done >scores
		atf_check -o inline:'-1000\n' sort -u scores
	fi
	atf_check "$O/sbin/umount.gfs" "$PWD/dir"
}
oom_cleanup() { umount dir 2>/dev/null || true; }

atf_init_test_cases() {
	atf_add_test_case in_turn
	atf_add_test_case at_once
	atf_add_test_case voters
	atf_add_test_case killed
	atf_add_test_case oom
}
