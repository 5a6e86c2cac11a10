#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that file locks work while a lost node waits for a manual fence, except
# where that node may hold them; and that the shell and the metrics report what
# runs and what waits.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

# A command fails if it waits for the fence.
ON_SECONDS=30

# gives TEXT NODE COMMAND: the command prints exactly TEXT.
gives() {
	found=$(at "$2" "$3" 2>&1)
	[ "$found" = "$1" ] || atf_fail "not '$1' from '$3' on $2: '$found'"
}

# behind NAME NODE COMMAND: runs in the background, and writes to the file NAME.
behind() {
	"$L" sh "$2" -- setsid -f sh -c "cd /srv/data && exec $3" </dev/null >"$1" 2>&1
}

holds() {
	behind "$@"
	eventually 30 grep -q held "$1" || atf_fail "$1 has no lock: $(cat "$1")"
}

passes() {
	cs "$1" "$2" --json >answer && jq -en "inputs | any((.waits // .data)[]; $3)" answer >/dev/null
}

# has NODE COMMAND FILTER: waits until a row of the answer satisfies FILTER.
has() {
	eventually 30 passes "$@" || atf_fail "not on $1: $3: $(cat answer)"
}

# image DIRECTORY: takes qemu's locks on the image, and writes to it.
image() {
	if command -v qemu-io >/dev/null; then
		echo "qemu-io -f raw -c 'write 0 4k' $1/disk >/dev/null && echo held"
	else
		echo "$locks $1/disk try 100"
	fi
}

reports() {
	keeps="keeps gamma's locks until the fence"
	has alpha fs '.waiting == 1'
	has alpha lockspaces '.state == "waits for fencing" and .waits_for == "gamma" and
	    .early and .waiting_for_lost == 3 and (.activity | test("; 3 requests here wait$"))'
	has beta lockspaces '.activity | test("; no request here waits yet$")'
	atf_check -o match:"here; data $keeps; 3 requests here wait\$" -o not-match:BLOCKED \
	    "$L" sh alpha -- "$CS" status
	atf_check -o match:"activity: $keeps" \
	    "$L" sh alpha -- script -qec "stty cols 80; $CS lockspaces" /dev/null
	atf_check -s not-exit:0 -o match:'^error +FENCE_MANUAL' \
	    -o match:"^error +LOCKSPACE_BLOCKED.*data $keeps; 3 requests" \
	    "$L" sh alpha -- "$CS" health
	has beta "why lock" '.waiter_node == "alpha" and .call == "flock" and .waits_for == "gamma"'
	has alpha "why lock" '.call == "fcntl" and .holder_node == "gamma"'
	atf_check -o match:'gamma is lost, and the request waits for its fence' \
	    "$L" sh alpha -- "$CS" why lock
	atf_check -o match:'^clusterd_lockspace_early.lockspace="data". 1$' \
	    -o match:'^clusterd_lockspace_waiting_for_lost.lockspace="data". 3$' \
	    -o match:'^clusterd_lockspace_blocked.lockspace="data". 1$' \
	    "$L" sh alpha -- "$python" -c 'import urllib.request as r
print(r.build_opener(r.ProxyHandler({})).open("http://127.0.0.1:9745/metrics").read().decode())'
}

atf_test_case pending_fence cleanup
pending_fence_head() { needs 300 mkfs.gfs2 python3 flock script; }
pending_fence_body() {
	python=$(python3 -c 'import sys; print(sys.executable)')
	locks="$python $SRC/regress/rig/net/plocks.py"
	up plock-early -n 3 --fencing manual --no-start
	echo 'metrics: {listen: "127.0.0.1:9745"}' >>"$D/cluster.yaml"
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	for n in alpha beta gamma; do
		atf_check -o ignore -e ignore "$L" mount $n
	done
	gives held alpha "mkdir all vm && touch all/ranges all/alone all/whole all/kept &&
	    truncate -s 1M vm/disk && $locks vm/disk try"
	gives "" gamma "cat all/*"
	for n in alpha beta; do
		gives "" $n "cat all/*"
	done
	holds kept alpha "$locks all/kept hold 0 1"
	holds ours beta "$locks all/ranges hold 50 1"
	holds theirs gamma "$locks all/ranges hold 0 10"
	holds alone gamma "$locks all/alone again"
	holds whole gamma "flock all/whole sh -c 'echo held; exec sleep 600'"
	behind waiter gamma "$locks all/kept hold 0 1"
	has alpha plocks '.node == "gamma" and .waits'
	# gamma publishes the idle file, and keeps the one that it is using.
	has alpha plocks '.node == "gamma" and .call == "flock"'

	atf_check -o ignore "$L" kill gamma
	has alpha lockspaces .early

	# All three kinds work in files that gamma has not used.
	gives held alpha "$(image vm)"
	gives mine alpha "flock -n vm/disk echo mine"
	holds ofd alpha "$locks vm/disk ofd 0 1"
	gives EAGAIN alpha "$locks vm/disk try 0 1"

	# The survivors and gamma keep their ranges; other bytes are free.
	gives held alpha "$locks all/ranges try 10 1"
	gives EAGAIN alpha "$locks all/ranges try 50 1"
	gives EAGAIN alpha "$locks all/ranges try 9 1"
	gives "write 0 10 0" beta "$locks all/ranges test 0 20"
	gives busy beta "flock -n all/whole true || echo busy"
	gives interrupted beta "$locks all/ranges alarm 0 1"
	gives interrupted beta "$locks all/alone alarm 5 1"

	# gamma's waiter has no place in the queue.
	gives EAGAIN beta "$locks all/kept try 0 1"
	behind next beta "$locks all/kept hold 0 1"
	gives "" alpha "pkill -9 -f 'kept [h]old'"
	eventually 30 grep -q held next || atf_fail "beta waits behind gamma's waiter"

	behind w1 alpha "$locks all/ranges hold 0 1"
	behind w2 alpha "$locks all/alone try 5 1"
	behind w3 alpha "flock all/whole echo held"
	reports
	atf_check cat w1 w2 w3

	atf_check -o ignore "$L" sh alpha -- "$CS" --yes fence confirm gamma
	for w in w1 w2 w3; do
		eventually 30 grep -q held $w || atf_fail "$w has no lock after the fence: $(cat $w)"
	done
	has alpha lockspaces '.activity == "running" and (.early | not)'
	gives EAGAIN alpha "$locks all/kept try 0 1"
}
pending_fence_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case pending_fence
}
