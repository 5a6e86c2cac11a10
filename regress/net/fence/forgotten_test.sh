#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons, mounts and clusterd-reserve, on the mock array, that
# forgotten keys return, and that no late registration undoes a fence.

SRC=@SRC@
O=@O@
. "$SRC/regress/rig/net/labs.sh"
. "$SRC/regress/rig/net/old.sh"
. "$SRC/regress/rig/net/keys.sh"

forget_keys() { flock "$K" sh -c "rm -f $K/type $K/key.* && $K/enforce" || atf_fail "the keys stay"; }
await_reservation() { eventually 120 test -e "$K/type" || atf_fail "the disk stays unreserved"; }
has_finding() { cs "$1" health | tr -s ' \n' ' ' >health && grep -qE -- "$2" health; }
await_finding() { eventually 120 has_finding "$@" || atf_fail "$1 lacks $2: $(cat health)"; }
is_armed() { has_finding alpha . && ! grep -q 'FENCE_KEYS' health; }

# type_step NODE COMMAND: the command is part of the node's step.
type_step() {
	await_finding "$1" "error FENCE_KEYS.*$2 $(cat "$D/loop");"
	on "$1" "$D/$1/mock/sbin/$2 $(cat "$D/loop")" || atf_fail "$2 fails"
	cs "$1" 'fence test disk' || :
}

# fence_node NODE: the load of alpha has had no error.
fence_node() {
	lab kill "$1" || atf_fail "$1 stays on"
	says alpha "$1 is (fenced|cut off from the disks) after .*fabric"
	more alpha 5
	atf_check test ! -s worker.alpha
}

atf_test_case pair cleanup
pair_body() {
	start_cluster forgotten-pair 2 'two_node: true'
	forget_keys
	await_reservation
	says alpha 'all nodes have restored their keys'
	fence_node beta
}
pair_cleanup() { cleanup; }

atf_test_case absent cleanup
absent_body() {
	start_cluster forgotten-absent 3
	on gamma 'pkill -F /run/clusterd/clusterd.pid' || atf_fail "gamma does not stop"
	is alpha '.votes == 2'
	forget_keys
	type_step alpha 'clusterd-reserve register demo 1'
	type_step beta 'clusterd-reserve register demo 2'
	type_step beta 'clusterd-reserve reserve demo 2'
	eventually 60 is_armed || atf_fail "the error stays: $(cat health)"
	more alpha 5
}
absent_cleanup() { cleanup; }

atf_test_case late cleanup
late_body() {
	old seventh
	start_cluster forgotten-late 3
	late=$K/late.$(path_of gamma)
	: >"$late"
	forget_keys
	eventually 120 test -s "$late" || atf_fail "gamma does not register"
	rm "$late"
	await_reservation
	await_finding alpha 'error FENCE_KEYS.*gamma standby; reboot'
	# An executor of 0.5.0 obeys the mark too.
	lab kill beta && install_build beta "$(of seventh)" && lab start beta || atf_fail "no downgrade"
	await_mount beta
	lab loss gamma 100 || atf_fail "gamma keeps its network"
	says alpha 'gamma: attempt . failed.*may still reach the disks'
	says alpha 'gamma: attempt . failed.*is not trusted'
	atf_check -s exit:1 grep 'gamma is \(fenced\|cut off\)' "$D/alpha/log"
	lab kill gamma && lab loss gamma 0 && lab start gamma || atf_fail "gamma does not reboot"
	await_mount gamma
	await_finding alpha 'error FENCE_KEYS[^;]*; next: install [^;]*; then: cluster upgrade'
	lab kill beta && install_build beta "$O" && lab start beta || atf_fail "no upgrade"
	await_mount beta
	eventually 60 is_armed || atf_fail "the error stays: $(cat health)"
	fence_node gamma
}
late_cleanup() { cleanup; }

# The release marks gamma.  This version learns that from the members, and after a
# cold start from the release's state files.
atf_test_case marks_eighth cleanup
marks_eighth_body() {
	old eighth
	start_cluster forgotten-marks 3 'wait_for_all: false' "$OLD"
	idle alpha
	late=$K/late.$(path_of gamma)
	: >"$late"
	forget_keys
	eventually 120 test -s "$late" || atf_fail "gamma does not register"
	rm "$late"
	await_reservation
	await_finding alpha 'error FENCE_KEYS.*gamma standby; reboot'
	for build in "$O" "$OLD"; do
		lab kill alpha && rm -r "$D/alpha/state"/* && install_build alpha "$build" &&
		    lab start alpha || atf_fail "alpha does not start from $build"
		await_mount alpha
		await_finding alpha 'error FENCE_KEYS.*gamma standby; reboot'
	done

	for name in gamma beta alpha; do
		lab kill $name || atf_fail "$name stays on"
	done
	for name in alpha beta; do
		install_build $name "$O" && lab start $name || atf_fail "$name is not upgraded"
	done
	says alpha 'gamma: attempt . failed.*may still reach the disks'
	atf_check -s exit:1 grep 'gamma is \(fenced\|cut off\)' "$D/alpha/log" "$D/beta/log"
}
marks_eighth_cleanup() { cleanup; }

# The printed step removes the mark of an unanswered registration.
atf_test_case late_remedy cleanup
late_remedy_body() {
	start_cluster forgotten-remedy 3
	late=$K/late.$(path_of gamma)
	: >"$late"
	forget_keys
	eventually 120 test -s "$late" || atf_fail "gamma does not register"
	rm "$late"
	await_reservation
	await_finding alpha 'error FENCE_KEYS.*reboot its machine'
	before=$(sed -n 's/.*: \(.*\); reboot its machine.*/\1/p' health)
	after=$(sed -n 's/.*reboot its machine; then: //p' health)
	atf_check -o ignore -e ignore "$L" sh alpha -- "$CS" -c "$before"
	lab kill gamma && lab start gamma || atf_fail "gamma does not reboot"
	atf_check -o ignore -e ignore "$L" sh alpha -- "$CS" -c "$after"
	await_mount gamma
	eventually 60 is_armed || atf_fail "the error stays: $(cat health)"
	fence_node gamma
}
late_remedy_cleanup() { cleanup; }

# The first registration of a starting daemon times out, and the next one passes.
atf_test_case late_start cleanup
late_start_body() {
	start_cluster forgotten-start 3
	fence_node gamma
	late=$K/late.$(path_of gamma)
	: >"$late"
	lab start gamma || atf_fail "gamma does not start"
	eventually 120 test -s "$late" || atf_fail "gamma does not register"
	rm "$late"
	await_mount gamma
	lab loss gamma 100 || atf_fail "gamma keeps its network"
	says alpha 'gamma: attempt . failed.*may still reach the disks'
	atf_check test -e "$K/key.$(path_of gamma)"
	atf_check -s exit:1 -e 'match:no key is registered' "$L" sh beta -- unshare -m sh -c \
	    "mount -t tmpfs -o ro none /run && $O/sbin/clusterd-reserve register demo 2 $(cat "$D/loop")"
}
late_start_cleanup() { cleanup; }

# The peer dies in the middle of a repair, so the survivor is exposed.
atf_test_case interrupted cleanup
interrupted_body() {
	start_cluster forgotten-interrupted 2 'two_node: true'
	: >"$K/late.$(path_of beta)"
	forget_keys
	await_finding alpha 'lost the key of beta'
	lab kill beta && rm "$K"/late.* && lab start beta || atf_fail "beta does not reboot"
	type_step alpha 'clusterd-reserve reserve demo 1'
	await_mount beta
	more alpha 5
}
interrupted_cleanup() { cleanup; }

# The peer dies before the repair.  The cause outlasts the restart of the engine.
atf_test_case cause cleanup
cause_body() {
	start_cluster forgotten-cause 2 'two_node: true'
	idle alpha
	lab kill beta || atf_fail "beta stays on"
	forget_keys
	await_finding alpha 'FS_REMOUNTED.*clusterd has ended the mount: this node has lost its key'
	lab start beta || atf_fail "beta does not start"
	await_mount alpha
	await_finding alpha 'FS_REMOUNTED.*when clusterd ends it'
}
cause_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case pair
	atf_add_test_case absent
	atf_add_test_case late
	atf_add_test_case marks_eighth
	atf_add_test_case late_remedy
	atf_add_test_case late_start
	atf_add_test_case interrupted
	atf_add_test_case cause
}
