#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real mounts that an append under announce=background does not wait
# for a reader, that fsync, close and unlock do, and that a mount of a release
# without that option counts as a writer.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

# start VERSION: of beta, which finds the option in cluster.yaml if it knows it.
start() {
	up "announce-$1" -n 2 --detect wan --size 128 --no-start
	version beta "$1"
	[ "$1" = third ] || [ "$1" = fourth ] ||
	    sed -i 's|/srv/data}|/srv/data, options: announce=background}|' "$D/cluster.yaml"
	for n in alpha beta; do
		lab boot $n
	done
	quorate
	on alpha "$O/sbin/mount.gfs $D/volume /srv/data \
	    -o announce=background,socket=/run/clusterd/control.sock" ||
	    atf_fail "alpha cannot mount"
}

# run MODE: on alpha, where /dev/fd/5 is the mount of beta.
run() {
	on alpha "cd $PWD && python3 $SRC/regress/rig/net/announce.py $1 /srv/data /dev/fd/5 \
	    5<&0 </dev/null && touch passed" <"/proc/$(cat "$D/beta/pid")/root/srv/data" |
	    while read -r signal; do
		on beta "pkill -$signal -x mount.gfs" </dev/null && touch "$signal"
	done
	[ -e passed ] || atf_fail "announce.py failed"
}

# read_on VERSION: of beta.
read_on() {
	start "$1"
	atf_check -o ignore "$L" sh beta -- "$CS" -c "mount data"
	run readers
}

atf_test_case readers cleanup
readers_head() { needs 300 python3; }
readers_body() { read_on new; }
readers_cleanup() { cleanup; }

atf_test_case fifth cleanup
fifth_head() { needs 480 python3; }
fifth_body() {
	old fifth
	read_on fifth
}
fifth_cleanup() { cleanup; }

atf_test_case sixth cleanup
sixth_head() { needs 480 python3; }
sixth_body() {
	old sixth
	read_on sixth
}
sixth_cleanup() { cleanup; }

atf_test_case seventh cleanup
seventh_head() { needs 480 python3; }
seventh_body() {
	old seventh
	read_on seventh
}
seventh_cleanup() { cleanup; }

atf_test_case eighth cleanup
eighth_head() { needs 480 python3; }
eighth_body() {
	old eighth
	read_on eighth
}
eighth_cleanup() { cleanup; }

beside() {
	needs_mappings
	old "$1"
	start "$1"
	lab mount beta || atf_fail "beta cannot mount"
	run earlier
}

atf_test_case third cleanup
third_head() { needs 480 python3; }
third_body() { beside third; }
third_cleanup() { cleanup; }

atf_test_case fourth cleanup
fourth_head() { needs 480 python3; }
fourth_body() { beside fourth; }
fourth_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case readers
	atf_add_test_case third
	atf_add_test_case fourth
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
	atf_add_test_case eighth
}
