#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `top', `why fs' and the metrics tell a slow disk from a contended
# file, that only administrators see paths, and that a node without figures is
# shown as such.  Each state lasts until it has been seen.  The only bounds on
# times are lower ones, which follow from the array's delay.

# shellcheck disable=SC1091,SC2016
SRC=@SRC@
O=@O@
. "$SRC/regress/rig/net/labs.sh"
. "$SRC/regress/rig/net/old.sh"

SCRAPE=$SRC/regress/rig/net/scrape.py

# prepare LAB NODES
prepare() {
	up "$1" -n "$2" --array --own-mkfs --no-start --detect 'wan, stall_timeout: 5m'
}

begin() {
	for node; do
		atf_check -o ignore "$L" boot "$node"
	done
	quorate "$@"
	for node; do
		lab mount "$node" || atf_fail "$node cannot mount"
	done
}

# holds COMMAND FILTER [OPTION...]: alpha's JSON answer satisfies the filter.
holds() {
	command=$1 filter=$2
	shift 2
	cs alpha "$command" --json "$@" >said &&
	    jq -en "def on(n): .data[] | select(.node == n); inputs | $filter" said
}

await_figures() {
	eventually 50 holds "$@" || atf_fail "$1 never has $2: $(cat said)"
}

printed() {
	cs alpha "$1" >said && grep -E "$2" said
}

# prints COMMAND PATTERN
prints() {
	eventually 50 printed "$@" || atf_fail "$1 never prints $2: $(cat said)"
	cat said
	[ "$1" != top ] || [ "$(LC_ALL=C.UTF-8 wc -L <said)" -lt 80 ] ||
	    atf_fail "a line is too wide"
}

# writer NODE PATH SYNC: opens the file once, and writes until "over" exists.
writer() {
	lab sh "$1" -- python3 -c 'if True:
	    import os, sys, time
	    over, path, sync = sys.argv[1:]
	    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
	    while not os.path.exists(over):
	        os.write(fd, b"line\n")
	        if sync == "yes":
	            os.fsync(fd)
	        time.sleep(0.005)' "$PWD/over" "$2" "$3" &
}

# metric SERIES: its value in the file "page".
metric() {
	awk -v s="clusterd_fs_$1" '$1 == s { print $2 }' page
}

atf_test_case slow_disk cleanup
slow_disk_head() { needs 300 python3; }
slow_disk_body() {
	prepare top-disk 2
	echo 'metrics: {listen: "127.0.0.1:9745"}' >>"$D/cluster.yaml"
	begin alpha beta
	atf_check "$L" sh beta -- sh -c \
	    'head -c 12345 /dev/zero >/srv/data/own && cat /srv/data/own >/dev/null'
	atf_check -o match:'^clusterd_fs_written_bytes_total.fs="data". 12345$' \
	    "$L" sh beta -- python3 "$SCRAPE" until 127.0.0.1:9745 \
	    'clusterd_fs_read_bytes_total{fs="data"}' 12345

	# Two writers also wait for each other, but only because of the disk.
	atf_check "$L" array beta delay any 60000
	atf_check "$L" sh beta -- sh -c 'echo >>/srv/data/own && sync /srv/data/own'
	writer beta /srv/data/own yes
	writer beta /srv/data/own2 yes
	await_figures top '.files == [] and on("alpha").waits_for == null and (on("beta") |
	    .waits_for == "slow disk" and .disk_us > 10 * .lock_us and
	    .latency_us >= .disk_us + .lock_us and .request_us >= 30000 and
	    .calls_per_s > 0 and .written_bytes_per_s > 0)'
	await_figures 'why fs' '[.slow[] | .cause, .nodes] == ["slow disk", "beta"]'
	prints 'why fs' '^data: slow disk /.* on beta: a request takes'
	prints top '^beta .* slow disk$'
	prints 'top other' '^no node reports a mount of other$'

	# No call finishes any more, and the mount still does not look idle.
	atf_check "$L" array beta stall any
	await_figures top 'on("beta") | .calls_per_s == 0 and .waiting > 0 and
	    .waits_for == "slow disk"'
	prints top ' still waiting, for up to '
	atf_check -o save:page "$L" sh beta -- python3 "$SCRAPE" get 127.0.0.1:9745 open
	atf_check python3 "$SCRAPE" check open <page
	calls=$(metric 'call_seconds_count{fs="data"}')
	atf_check_equal "$calls" "$(metric 'call_lock_seconds_bucket{fs="data",le="+Inf"}')"
	atf_check test "$(metric 'call_disk_seconds_bucket{fs="data",le="0.03"}')" -lt "$calls"
	atf_check test "$(metric 'blocked_calls{fs="data"}')" -gt 0
	atf_check test "$(metric 'free_bytes{fs="data"}')" -gt 0
	atf_check "$L" array beta heal
	touch over
	wait
}
slow_disk_cleanup() { cleanup; }

atf_test_case contended_file cleanup
contended_file_head() { needs 300 python3 script; }
contended_file_body() {
	prepare top-file 3
	begin alpha beta gamma
	dir=/srv/data/var/log/app
	atf_check "$L" sh beta -- sh -c "mkdir -p $dir && touch $dir/log"
	atf_check "$L" array all delay write 2000
	writer beta $dir/log no
	writer gamma $dir/log no
	# alpha, which is asked, has never seen the file.
	await_figures top '(.files[0] | .path == "'$dir'/log" and .nodes == "beta gamma") and
	    any(on("beta", "gamma"); .waits_for == "locks") and on("alpha").waits_for == null'
	prints 'why fs' "^data: contended file $dir/log on beta gamma: "
	prints top " $dir/log +beta gamma$"

	# An observer gets no path, from another node or from its own.
	await_figures top '.files[0] | .nodes == "beta gamma" and .path == null' \
	    -s /run/clusterd/observe.sock
	atf_check -o not-match:var/log "$L" sh beta -- "$CS" \
	    -s /run/clusterd/observe.sock -c 'top; why fs'

	# Only gamma learns the new name: long, wide, and partly not text.
	name=$(printf '\346\227\245%.0s' $(seq 80); printf '\033[2J\n\377\342\200\256.1')
	atf_check "$L" sh gamma -- mv $dir/log "$dir/$name"
	await_figures top '.files[0].path | startswith("...") and endswith("\u001b[2J\n\ufffd\u202e.1")'
	prints top ' \.\.\.[^?]+\?\[2J\?\?\?\.1 +beta gamma$'
	prints 'why fs' '\?\[2J\?\?\?\.1 on beta gamma: '
	touch over
	wait

	# On a terminal the screen is drawn again and again, until Ctrl-C.
	{
		eventually 50 awk '/WAITS FOR/ { n++ } END { exit n < 2 }' screen || :
		printf '\003'
	} | TERM=xterm lab sh alpha -- script -qefc \
	    "stty rows 24 cols 80; exec $CS top" /dev/null >>screen ||
	    atf_fail "top fails on a terminal"
	atf_check test "$(grep -c 'WAITS FOR' screen)" -ge 2
}
contended_file_cleanup() { cleanup; }

atf_test_case no_figures cleanup
no_figures_head() { needs 300 pkill; }
no_figures_body() {
	prepare top-none 3
	begin alpha beta gamma
	atf_check "$L" umount gamma
	atf_check -o ignore "$L" sh gamma -- pkill -o -x clusterd
	prints top '^gamma +no figures: absent$'
	atf_check "$L" sh beta -- pkill -STOP -x mount.gfs
	prints top '^beta +no figures: mount.gfs does not respond$'
	prints 'why fs' '^data: no figures on beta: mount.gfs does not respond'
	atf_check "$L" sh beta -- pkill -CONT -x mount.gfs
	atf_check "$L" sh beta -- pkill -STOP -f 'clusterd: engine'
	await_figures top 'on("alpha").state == "ok" and
	    (.unknown[0] | .node == "beta" and (.state | test("silent|stalled")))'
	atf_check "$L" sh beta -- pkill -CONT -f 'clusterd: engine'
	await_figures top 'on("beta").state == "ok"'
}
no_figures_cleanup() { cleanup; }

# beta has an earlier daemon and our mount.gfs; gamma has the opposite.
atf_test_case earlier cleanup
earlier_head() { needs 1200; }
earlier_body() {
	old third
	prepare top-old 3
	version beta third
	atf_check -o ignore "$L" boot beta
	atf_check -o ignore "$L" boot gamma
	begin alpha
	quorate
	version beta new
	version gamma third
	atf_check "$L" mount beta
	atf_check "$L" mount gamma
	await_figures top '.unknown == [{node: "beta", state: "earlier"}] and
	    [.data[].state] == ["ok", "earlier"]'
	atf_check -o match:'^beta +no figures: runs an earlier release' \
	    "$L" sh beta -- "$CS" top
}
earlier_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case slow_disk
	atf_add_test_case contended_file
	atf_add_test_case no_figures
	atf_add_test_case earlier
}
