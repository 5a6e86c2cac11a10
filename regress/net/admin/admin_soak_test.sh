#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A few fixed steps of `make soak-admin`, with all of its checks.  The steps named
# "plant" prove that these checks find planted defects.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

# run_steps LAB STEP...
run_steps() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	named "$1"
	shift
	lab down
	sh "$SRC/regress/lab/admin.sh" "$O" 0 1 "$@" >said 2>&1
	status=$?
	cat said
	[ $status = 0 ] || atf_fail "$(grep 'FAILED in' said | head -n 1)"
}

needs_machines() {
	needs 900 mkfs.gfs2 flock make nft /usr/bin/python3 /lib/systemd/systemd
}

atf_test_case steps cleanup
steps_head() { needs_machines; }
steps_body() {
	export SHAPE=three OBEY=all FAULT_SECONDS=0
	run_steps adminsteps timeout:reboot comment:power_all none:kill_in_move none:plant \
	    none:second_fault none:package
}
steps_cleanup() { cleanup; }

atf_test_case held_back cleanup
held_back_head() { needs_machines; }
held_back_body() {
	export SHAPE=three
	run_steps adminheld none:flap
	atf_check -o match:'# clustershell -c reload$' cat said
}
held_back_cleanup() { cleanup; }

atf_test_case pair cleanup
pair_head() { needs_machines; }
pair_body() {
	export SHAPE=two_node OBEY=all FAULT_SECONDS=0
	run_steps adminpair none:kill_mount none:dead_switch
	atf_check -o match:'switched off by hand' cat said
}
pair_cleanup() { cleanup; }

atf_test_case planted cleanup
planted_head() { needs_machines; }
planted_body() {
	export SHAPE=two_node OBEY=all FAULT_SECONDS=0
	run_steps adminplanted none:plant_silence none:plant_advice none:dead_package
}
planted_cleanup() { cleanup; }

atf_test_case tasks cleanup
tasks_head() { needs_machines; }
tasks_body() {
	export SHAPE=two_node FAULT_SECONDS=40
	run_steps admintasks none:backup none:freeze none:held_work \
	    none:service_package none:plant_task none:maintenance none:scrub \
	    none:check_volume none:stop_all none:restore
}
tasks_cleanup() { cleanup; }

atf_test_case upgrade cleanup
upgrade_head() { needs_machines; }
upgrade_body() {
	export SHAPE=two_node FAULT_SECONDS=40
	old sixth
	run_steps adminupgrade none:upgrade none:downgrade none:patch
}
upgrade_cleanup() { cleanup; }

atf_test_case hardware cleanup
hardware_head() { needs_machines; }
hardware_body() {
	export SHAPE=three
	run_steps adminhardware none:renew none:replace none:reinstall \
	    none:new_array none:grow none:quotas
}
hardware_cleanup() { cleanup; }

atf_test_case migration cleanup
migration_head() { needs_machines; }
migration_body() {
	export SHAPE=two_node
	run_steps adminmigration none:migration
}
migration_cleanup() { cleanup; }

atf_test_case units cleanup
units_head() { needs_machines; }
units_body() {
	export SHAPE=two_node
	run_steps adminunits none:failed_resume none:unit_restart none:frozen_move none:busy_upgrade
}
units_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case units
	atf_add_test_case migration
	atf_add_test_case hardware
	atf_add_test_case tasks
	atf_add_test_case upgrade
	atf_add_test_case steps
	atf_add_test_case held_back
	atf_add_test_case pair
	atf_add_test_case planted
}
