#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the cluster survives a fixed run of `make soak`, and that the checks
# of that soak can fail.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

# run_script LAB SCRIPT ARGUMENT...
run_script() {
	named "$1"
	script=$SRC/regress/lab/$2
	shift 2
	remove_lab || :
	sh "$script" "$O" "$@" >said 2>&1
	status=$?
	cat said
	[ $status = 0 ] || atf_fail "$(grep FAILED said | head -n 1)"
}

# A run that was killed leaves the file systems of the nodes' state.
remove_lab() {
	[ ! -f lab ] || umount -l "$D"/*/state 2>/dev/null || :
	cleanup
}

atf_test_case rounds cleanup
rounds_head() { needs 900 fsck.gfs2 flock fstrim nft prlimit; }
rounds_body() {
	# With this seed each of nine rounds has three steps, so each kind occurs once.
	FAULTS="power kill pause exhaust restart umount unplug loss disk fence admin"
	export FAULTS ROUNDS=9 FENCE_SECONDS=0
	run_script soakrounds soak.sh 0 2223
	atf_check -o inline:'27\n' sh -c "sed -n 's/.* round [0-9]*: //p' said | xargs -n 1 | sort -u | wc -l"
}
rounds_cleanup() { remove_lab; }

atf_test_case planted cleanup
planted_head() { needs 600 flock; }
planted_body() { run_script soakplanted soak_planted.sh; }
planted_cleanup() { remove_lab; }

atf_init_test_cases() {
	atf_add_test_case rounds
	atf_add_test_case planted
}
