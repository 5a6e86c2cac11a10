#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves for each value of the option pagecache which calls need no request, and that the
# kernel's pages are right after another node's change and after the end of the mount.
#   ROUNDS  the length of the races (60, less with EVERY; 2000 with preempted readers)

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

# mount_alpha MODE [OPTION]: its server counts the requests.  The default is not named.
mount_alpha() {
	mode=$1 option=pagecache=$1
	[ "$mode" != none ] || option=defaults
	atf_check -e ignore "$L" sh alpha -- env FUSE_COUNT="$D/count" \
	    LD_PRELOAD="$O/regress/rig/net/count_requests.so" \
	    ASAN_OPTIONS="${ASAN_OPTIONS:-}:verify_asan_link_order=0" \
	    "$O/sbin/mount.gfs" "$(cat "$D/loop")" /srv/data -o "nopoll,$option${2:+,$2}"
}

# two LAB MODE
two() {
	up "pagecache-$1" -n 2 --detect wan --size 128
	quorate
	mount_alpha "$2"
	lab mount beta "nopoll,pagecache=$2" || atf_fail "beta cannot mount"
}

# check CHECK...: runs pagecache.py on alpha; beta is the other node.
check() {
	FUSE_COUNT=$D/count GFS=$O/sbin/gfs nsenter -t "$(cat "$D/alpha/pid")" -m -p -n -- \
	    python3 "$SRC/regress/rig/net/pagecache.py" "$mode" /srv/data /proc/self/fd/7 \
	    "$(on alpha pgrep -nx mount.gfs)" "$@" 7<"/proc/$(cat "$D/beta/pid")/root/srv/data" ||
		atf_fail "pagecache=$mode: see the output of: $*"
}

# remount_alpha MODE [OPTION]
remount_alpha() {
	lab umount alpha || atf_fail "alpha cannot unmount"
	mount_alpha "$@"
}

# end_mount CHECK: the check ends the mount.
end_mount() {
	check "$1"
	eventually 60 on alpha '! pgrep -x mount.gfs' || atf_fail "the mount stays after $1"
	mount_alpha "$mode"
}

atf_test_case modes cleanup
modes_head() { needs 900 python3 pgrep; }
modes_body() {
	export ROUNDS="${ROUNDS:-$((8 + 52 / ${EVERY:-1}))}"
	two modes all
	check kept synced mixed reopen shrink counters busy frozen frozen_log truncated
	# These count a writer's requests, and other tests call sync(2).
	remount_alpha all syncfs=off
	check reads writes killed_writer
	remount_alpha read
	check kept reads reopen shrink counters
	remount_alpha none
	check kept reads reopen
	none_says gfs-prober
}
modes_cleanup() { cleanup; }

atf_test_case ends cleanup
ends_head() { needs 900 python3 pgrep; }
ends_body() {
	two ends read
	for way in killed teller_killed killed_with_teller terminated; do
		end_mount $way
	done
	atf_check -s exit:1 grep 'not unmounted cleanly' "$D/alpha/log"
}
ends_cleanup() { cleanup; }

atf_test_case preempted cleanup
preempted_head() { needs 3000 python3 pgrep; }
preempted_body() {
	export ROUNDS="${ROUNDS:-2000}"
	two preempted none
	for value in none read all; do
		remount_alpha $value
		check preempted
		[ $value = none ] || for _ in 1 2 3 4 5; do
			end_mount killed
		done
	done
}
preempted_cleanup() { cleanup; }

# The releases know nothing of the option, and recall the pages like any other node.
atf_test_case releases cleanup
releases_head() { needs 900 python3 pgrep; }
releases_body() {
	export ROUNDS="${ROUNDS:-40}"
	for release in $(releases); do
		old "$release"
		up pagecache-releases -n 2 --detect wan --size 128 --no-start
		version beta "$release"
		lab boot alpha && lab boot beta || atf_fail "$release does not start"
		quorate
		mount_alpha all
		lab mount beta || atf_fail "$release cannot mount"
		check reopen counters busy
		remount_alpha read
		check reopen counters
		cleanup || atf_fail "the lab with $release has failed"
	done
}
releases_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case modes
	atf_add_test_case ends
	atf_add_test_case preempted
	atf_add_test_case releases
}
