/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs the real service runner on three machines in virtual time, with a fault
 * at each step.  regress/rig/services/farm.h has the oracles; each case adds
 * the outcome that an operator expects.
 */

#include <atf-c.h>
#include <stdio.h>

#include "regress/rig/services/farm.h"
#include "regress/rig/services/farm_operator.h"

CASE(cold_start)
{
	farm_begin(PLAIN);
	farm_explore(true);
	AWAIT(MINUTE, runs_on(DB, ALPHA));
	REQUIRE(db->runs == 1 && alpha->addresses[DB]);
	farm_end();
}

CASE(move)
{
	begin(PLAIN);
	db->stop_us = SECOND;
	db->habits = EXITS_143;
	move_db(BETA);
	SOON(runs_on(DB, BETA));
	REQUIRE(db->runs == 1 &&
	    cluster_get_report(DB, ALPHA).outcome == STOP_CLEAN);
	farm_end();
}

CASE(stop)
{
	begin(PLAIN);
	command(DB, WISH_STOP, PAUSE_NONE, NOWHERE);
	SOON(cluster_is_free(DB));
	farm_explore(false);
	restart_cluster();
	farm_run(MINUTE);
	start(DB);
	SOON(runs_on(DB, ALPHA));
	farm_end();
}

/* One program saves too long, and one leaves a process behind. */
CASE(killed)
{
	begin(PLAIN);
	db->stop_us = MINUTE;
	move_db(BETA);
	SOON(runs_on(DB, BETA));
	REQUIRE(cluster_get_report(DB, ALPHA).outcome == STOP_KILLED);
	farm_explore(false);
	beta->units[DB].habits = LEAVES_CHILD;
	move_db(GAMMA);
	SOON(runs_on(DB, GAMMA));
	REQUIRE(cluster_get_report(DB, ALPHA).outcome == STOP_CLEAN);
	REQUIRE(cluster_get_report(DB, BETA).outcome == STOP_KILLED);
	farm_end();
}

/* The server of an init script survives the kill of its stop script. */
CASE(failed_stop)
{
	begin(PLAIN);
	db->habits = IS_SCRIPT | IGNORES_STOP;
	db->stop_us = MINUTE;
	move_db(BETA);
	SOON(is_in(DB, ALPHA, SERVICE_STUCK));
	db->habits = IS_SCRIPT;
	systemd_kill_slice(alpha, DB); /* as TimeoutStopSec= does */
	SOON(cluster_get_report(DB, ALPHA).outcome == STOP_FAILED);
	farm_explore(false);
	farm_run(MINUTE);
	REQUIRE(farm.fences == 0);
	db->works = false;
	db->state = INACTIVE;
	SOON(runs_on(DB, BETA));

	/* A start does not erase the failure of an operator's stop. */
	move_db(ALPHA);
	SOON(runs_on(DB, ALPHA));
	stop_by_hand(db);
	systemd_kill_slice(alpha, DB);
	await_halt();
	start(DB);
	SOON(is_in(DB, ALPHA, SERVICE_STUCK));
	farm_end();
}

CASE(crash)
{
	begin(PLAIN);
	db->habits = ANNOUNCES_END;
	systemd_crash(alpha, db);
	/* A runner that is killed may not have reported the failure. */
	SOON(runs_on(DB, BETA) || (farm.disturbed && runs_on(DB, ALPHA)));
	farm_end();
}

CASE(restart_in_place)
{
	uint64_t crashed;

	begin(ENTRY("nodes: [alpha]"));
	for (uint64_t pause = 2 * SECOND; pause < 9 * SECOND; pause *= 2) {
		systemd_crash(alpha, db);
		crashed = farm.now;
		SOON(runs_on(DB, ALPHA));
		farm_explore(false);
		REQUIRE(farm.now - crashed >= pause &&
		    farm.now - crashed < pause + 4 * SECOND);
	}
	farm_run(16 * MINUTE);
	REQUIRE(cluster_get_report(DB, ALPHA).crashes == 0);

	/* A start that fails is not repeated within 15 minutes. */
	db->habits = FAILS_START;
	systemd_crash(alpha, db);
	farm_run(14 * MINUTE);
	REQUIRE(db->runs == 5);
	db->habits = 0;
	AWAIT(2 * MINUTE, runs_on(DB, ALPHA));
	farm_end();
}

CASE(halt)
{
	begin(PLAIN);
	db->habits = EXITS_143;
	stop_by_hand(db);
	await_halt();
	REQUIRE(alpha->addresses[DB]);
	start_by_hand(db);
	SOON(cluster_get_wish(DB).verb == WISH_START && runs_on(DB, ALPHA));
	farm_explore(false);

	/* The stop outlasts stop_timeout; then carrier and power fail. */
	db->stop_us = MINUTE;
	stop_by_hand(db);
	await_halt();
	alpha->unplugged = true;
	farm_run(2 * MINUTE);
	REQUIRE(alpha->addresses[DB] && db->status == 143);
	restart_cluster();
	farm_run(MINUTE);
	start(DB);
	SOON(runs_on(DB, BETA));
	farm_end();
}

/* No probe lies between the operator's two commands. */
CASE(halt_and_standby)
{
	begin(PLAIN);
	stop_by_hand(db);
	set_standby(alpha, true);
	SOON(cluster_is_free(DB));
	await_halt();
	farm_run(QUIET_US);
	farm_explore(false);
	move_db(GAMMA);
	SOON(runs_on(DB, GAMMA));
	farm_end();
}

/* The stop comes during the start, or just before the check's third failure. */
CASE(halt_in_trouble)
{
	begin(ENTRY("check: [/bin/true], check_interval: 1s"));
	farm_explore(false);
	for (unsigned phase = 0; phase < 4; phase++) {
		const unsigned before = alpha->failed_checks;

		alpha->check_fails = true;
		SOON(alpha->failed_checks == before + 2);
		stop_by_hand(db);
		await_halt();
		alpha->check_fails = false;
		start(DB);
		SOON(runs_on(DB, ALPHA));
		farm_run(SECOND + phase * SECOND + 500 * MS);
	}
	stop_by_hand(db);
	await_halt();
	db->start_us = MINUTE;
	db->habits = EXITS_143;
	start(DB);
	SOON(db->state == ACTIVATING);
	stop_by_hand(db);
	await_halt();
	farm_end();
}

/* A shutdown stops the target and the unit before the daemon hears of it. */
CASE(shutdown)
{
	begin(PLAIN);
	db->habits = EXITS_143;
	db->stop_us = 2500 * MS;
	systemd_add_job(alpha, &alpha->units[1], JOB_STOP);
	farm_run(QUIET_US);
	set_standby(alpha, true);
	SOON(runs_on(DB, BETA));
	farm_end();
}

/* The operator stops the unit on an isolated node, so that it may fail over. */
CASE(isolated_halt)
{
	begin(PLAIN);
	farm_explore(false);
	alpha->isolated = alpha->lost = true;
	cluster_change_view();
	systemd_add_job(alpha, db, JOB_STOP);
	farm_run(MINUTE);
	farm_power_off(alpha);
	SOON(runs_on(DB, BETA));
	farm_boot(alpha);
	farm_run(MINUTE);
	REQUIRE(runs_on(DB, BETA) && cluster_get_wish(DB).serial == 0);
	farm_end();
}

CASE(old_member)
{
	farm.has_old_member = true;
	begin(PLAIN);
	farm_explore(false);
	db->habits = EXITS_143;
	stop_by_hand(db);
	alpha->unplugged = true;
	farm_run(MINUTE);
	REQUIRE(is_in(DB, ALPHA, SERVICE_HALTED) &&
	    cluster_get_wish(DB).serial == 0);
	farm_end();
}

CASE(hold)
{
	begin(CHECKED);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	systemd_crash(alpha, db);
	farm_run(3 * SECOND);
	REQUIRE(alpha->addresses[DB]);
	start(DB);
	SOON(runs_on(DB, ALPHA));
	farm_explore(false);

	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	alpha->check_fails = alpha->unplugged = true;
	farm_run(2 * MINUTE);
	systemd_crash(alpha, db);
	farm_kill_runner(alpha);
	farm_run(QUIET_US);
	db->start_us = 11 * MINUTE;
	start_by_hand(db);
	AWAIT(12 * MINUTE, runs_on(DB, ALPHA));
	alpha->check_fails = alpha->unplugged = false;
	farm_run(QUIET_US);
	start(DB);
	SOON(runs_on(DB, ALPHA));
	REQUIRE(db->runs == 3);

	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	restart_cluster();
	farm_run(MINUTE);
	REQUIRE(db->runs == 3 && cluster_get_wish(DB).pause == PAUSE_HOLD);
	farm_end();
}

static void
expect_failed_resume(enum wish_pause pause)
{
	REQUIRE(!resume());
	farm.rests[DB] = true;
	farm_run(QUIET_US);
	REQUIRE(cluster_get_wish(DB).pause == pause &&
	    cluster_get_wish(DB).resume == RESUME_FAILED);
	REQUIRE(alpha->addresses[DB] && !cluster_get_report(DB, ALPHA).failed);
}

/* A server that was started by hand breaks the start in each possible way. */
CASE(resume_hold)
{
	begin(CHECKED);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	stop_by_hand(db);
	alpha->strays[DB] = true;
	db->habits = FAILS_START;
	expect_failed_resume(PAUSE_HOLD);
	farm_explore(false);
	db->habits = DIES_SOON;
	expect_failed_resume(PAUSE_HOLD);
	db->habits = 0;
	db->start_us = 11 * MINUTE;
	expect_failed_resume(PAUSE_HOLD);
	db->start_us = 0;
	alpha->check_fails = true;
	expect_failed_resume(PAUSE_HOLD);
	alpha->strays[DB] = alpha->check_fails = false;
	farm_explore(true);
	REQUIRE(resume() && runs_on(DB, ALPHA));
	farm_explore(false);
	systemd_crash(alpha, db);
	SOON(runs_on(DB, BETA));
	farm_end();
}

CASE(resume_halt)
{
	begin(PLAIN);
	farm_explore(false);
	beta->units[DB].habits = FAILS_START;
	move_db(BETA);
	SOON(runs_on(DB, ALPHA) && cluster_get_report(DB, BETA).failed);
	stop_by_hand(db);
	await_halt();
	alpha->strays[DB] = true;
	db->habits = DIES_SOON;
	expect_failed_resume(PAUSE_HALT);
	alpha->strays[DB] = false;
	db->habits = 0;
	REQUIRE(resume() && !cluster_get_report(DB, BETA).failed);
	farm_end();
}

/* The unit is enabled, and its job from the boot comes after the daemon. */
CASE(hold_and_reboot)
{
	struct service_wish wish;

	begin(PLAIN);
	farm_explore(false);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	farm_power_off(alpha);
	wish = cluster_get_wish(DB);
	wish.command = ++wish.serial;
	wish.resume = RESUME_ASKED;
	cluster_put_wish(DB, &wish);
	farm_run(MINUTE);
	REQUIRE(cluster_is_free(DB));
	farm_boot(alpha);
	db->delayed = true;
	systemd_add_job(alpha, db, JOB_START);
	farm_run(QUIET_US);
	db->delayed = false;
	farm_explore(true);
	SOON(alpha->addresses[DB] && alpha->units[1].state == ACTIVE);
	farm_explore(false);
	farm_run(MINUTE);
	start_by_hand(db);
	farm_run(QUIET_US);
	REQUIRE(runs_on(DB, ALPHA) && cluster_get_wish(DB).pause == PAUSE_HOLD);
	REQUIRE(resume() && db->runs == 2);
	farm_end();
}

/* No probe lies between the operator's last command and the shutdown. */
CASE(halt_and_reboot)
{
	static const struct {
		unsigned habits;
		bool starts, stops, moves;
		uint64_t start_us, stop_us;
	} rows[] = {
		{ .starts = true, .moves = true },
		{ IS_FORGOTTEN, .starts = true, .moves = true },
		{ EXITS_143, .start_us = MINUTE, .starts = true,
		    .moves = true },
		{ .stop_us = SECOND, .starts = true, .moves = true },
		{ .starts = true, .stops = true },
		{ IS_FORGOTTEN, .starts = true, .stops = true },
		{ FAILS_START, .starts = true },
		{ .habits = IS_FORGOTTEN },
		{ .stop_us = MINUTE },
	};

	begin(PLAIN);
	farm_explore(false);
	for (size_t i = 0; i < NITEMS(rows); i++) {
		db->habits = rows[i].habits;
		db->start_us = rows[i].start_us;
		db->stop_us = rows[i].stop_us;
		stop_by_hand(db);
		await_halt();
		farm_run(3 * SECOND);
		if (rows[i].starts)
			start_by_hand(db);
		if (rows[i].stops)
			stop_by_hand(db);
		systemd_add_job(alpha, &alpha->units[1], JOB_STOP);
		set_standby(alpha, true);
		farm_run(2 * QUIET_US);
		if (runs_on(DB, BETA) != rows[i].moves || alpha->addresses[DB])
			farm_fail("row %zu has the wrong result", i);
		db->start_us = db->habits = 0;
		set_standby(alpha, false);
		farm_run(SECOND);
		move_db(ALPHA);
		SOON(runs_on(DB, ALPHA));
	}
	farm_end();
}

CASE(halt_and_reload)
{
	begin(PLAIN);
	farm_explore(false);
	stop_by_hand(db);
	await_halt();
	alpha->systemd_hangs = true;
	farm_kill_runner(alpha);
	farm_run(QUIET_US);
	REQUIRE(is_in(DB, ALPHA, SERVICE_HALTED));
	farm_end();
}

/* systemd has forgotten the second unit, or the guard has skipped it. */
CASE(later_unit)
{
	begin("db: {unit: [db, web]}");
	farm_explore(false);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	web->habits = IS_FORGOTTEN;
	stop_by_hand(web);
	REQUIRE(resume() && web->works);

	web->habits = 0;
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	restart_cluster();
	systemd_add_job(alpha, web, JOB_START);
	SOON(is_in(DB, ALPHA, SERVICE_HALTED));
	start_by_hand(db);
	farm_run(QUIET_US);
	REQUIRE(resume() && web->works);

	beta->units[WEB].habits = IS_SKIPPED;
	move_db(BETA);
	SOON(runs_on(DB, BETA));
	farm_kill_runner(beta);
	farm_run(QUIET_US);
	REQUIRE(runs_on(DB, BETA));
	farm_end();
}

/* A server that needs 25 seconds outlasts only two checks that count. */
CASE(first_check)
{
	begin(CHECKED);
	farm_explore(false);
	REQUIRE(!cluster_get_report(DB, ALPHA).unchecked);
	beta->check_fails = true;
	move_db(BETA);
	farm_run(25 * SECOND);
	REQUIRE(runs_on(DB, BETA) && cluster_get_report(DB, BETA).unchecked);
	farm_kill_runner(beta);
	farm_run(SECOND);
	REQUIRE(cluster_get_report(DB, BETA).unchecked);
	beta->check_fails = false;
	AWAIT(2 * SECOND, !cluster_get_report(DB, BETA).unchecked);
	beta->check_us = 5 * SECOND;
	farm_kill_runner(beta);
	farm_run(SECOND);
	REQUIRE(!cluster_get_report(DB, BETA).unchecked);
	farm_end();
}

/* The server notices the stray one only after the thaw. */
CASE(frozen_resume)
{
	begin(PLAIN);
	farm_explore(false);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	stop_by_hand(db);
	alpha->strays[DB] = true;
	ask_resume();
	suffer_trouble("data", "frozen", "", MINUTE);
	farm_run(SECOND);
	systemd_crash(alpha, db);
	SOON(cluster_get_wish(DB).resume == RESUME_FAILED);
	farm_end();
}

CASE(waiting_volume)
{
	begin(ENTRY("volumes: [data], check: [/bin/true], start_timeout: 1m, "
		    "on_stuck: fence"));
	farm_explore(false);
	suffer_trouble("data", "frozen", "", MINUTE);
	suffer_trouble("data", "held", "", MINUTE);
	suffer_trouble("data", "recovery", "", MINUTE);
	suffer_trouble("data", "waits", "another node does not release",
	    MINUTE);
	REQUIRE(runs_on(DB, ALPHA) && db->runs == 1);
	suffer_trouble("other", "frozen", "", 45 * SECOND);
	REQUIRE(runs_on(DB, BETA));
	farm_run(20 * SECOND);
	suffer_trouble("data", "waits", "busy on this node", 45 * SECOND);
	REQUIRE(runs_on(DB, GAMMA));

	/* The thaw comes just before start_timeout. */
	db->start_us = 80 * SECOND;
	move_db(ALPHA);
	suffer_trouble("data", "frozen", "", 55 * SECOND);
	AWAIT(MINUTE, runs_on(DB, ALPHA));

	db->habits = IS_IMMORTAL;
	move_db(BETA);
	suffer_trouble("data", "frozen", "", MINUTE);
	REQUIRE(farm.fences == 0);
	SOON(farm.fences == 1);
	farm_end();
}

CASE(dependent)
{
	EACH_MACHINE(m)
	m->units[WEB].requires = &m->units[DB];
	begin(PAIR);
	db->stop_us = 2500 * MS;
	move_db(BETA);
	SOON(runs_on(DB, BETA) && runs_on(WEB, ALPHA) && web->runs > 1);
	farm_explore(false);

	/* An operator's stop of either unit stays in force. */
	move_db(ALPHA);
	SOON(runs_on(DB, ALPHA));
	db->stop_us = 0;
	stop_by_hand(web);
	move_db(BETA);
	SOON(cluster_get_wish(WEB).pause == PAUSE_HALT);
	move_db(ALPHA);
	start(WEB);
	SOON(runs_on(DB, ALPHA) && runs_on(WEB, ALPHA));
	stop_by_hand(db);
	farm_run(MINUTE);
	start(DB);
	SOON(runs_on(DB, ALPHA) && runs_on(WEB, ALPHA));
	stop_by_hand(db);
	farm_run(MINUTE);
	start(WEB);
	SOON(runs_on(WEB, BETA));
	farm_end();
}

/* systemd stops the second unit, and Restart= brings back only the first. */
CASE(bound)
{
	web->requires = db;
	web->habits = IS_BOUND;
	begin("db: {unit: [db, web]}");
	systemd_crash(alpha, db);
	start_by_hand(db);
	SOON(web->runs == 2 && runs_on(DB, ALPHA));
	farm_explore(false);
	stop_by_hand(db);
	await_halt();
	farm_end();
}

CASE(ordered)
{
	db->start_us = SECOND;
	farm_begin("db: {unit: [db, web], ordered: true}");
	beta->units[DB].habits = FAILS_START;
	SOON(runs_on(DB, ALPHA));
	REQUIRE(web->began > db->rose);
	farm_explore(true);
	move_db(BETA);
	SOON(runs_on(DB, ALPHA) && db->runs == 2);
	REQUIRE(beta->units[WEB].runs == 0 && web->began > db->rose);
	farm_end();
}

CASE(silent_disk)
{
	begin(CHECKED);
	farm_explore(false);
	farm_run(20 * SECOND);
	farm.disk_silent = true;
	farm_run(2 * MINUTE);
	farm.disk_silent = false;
	farm_run(MINUTE);
	REQUIRE(runs_on(DB, ALPHA) && db->runs == 1);
	alpha->check_fails = true;
	AWAIT(MINUTE, runs_on(DB, BETA));
	farm_end();
}

CASE(proofs)
{
	uint8_t beat;

	begin(PLAIN);
	files_write(alpha, SERVICE_DIR "/db.held", "damaged\n");
	farm_kill_runner(alpha);
	farm_run(QUIET_US);
	REQUIRE(runs_on(DB, ALPHA) && db->runs == 1);
	farm_explore(false);

	beat = cluster_get_report(DB, GAMMA).beat;
	AWAIT(SERVICE_PROOF_US / 2, cluster_get_report(DB, GAMMA).beat != beat);
	REQUIRE(!cluster_get_report(DB, ALPHA).outside);
	db->habits = ESCAPES;
	SOON(cluster_get_report(DB, ALPHA).outside);
	alpha->systemd_hangs = true;
	systemd_crash(alpha, db);
	AWAIT(65 * SECOND, cluster_get_report(DB, ALPHA).stale);
	alpha->systemd_hangs = false;
	AWAIT(MINUTE,
	    runs_on(DB, BETA) && !cluster_get_report(DB, ALPHA).stale);
	farm_end();
}

/* Each node in turn would be stuck. */
CASE(fence_once)
{
	begin(FENCING);
	EACH_MACHINE(m)
	m->units[DB].habits = IS_IMMORTAL;
	move_db(BETA);
	AWAIT(MINUTE, runs_on(DB, BETA));
	REQUIRE(farm.fences == 1);
	farm_explore(false);
	restart_cluster();
	SOON(runs_on(DB, BETA));
	move_db(GAMMA);
	farm_run(2 * MINUTE);
	REQUIRE(farm.fences == 1);
	start(DB);
	SOON(runs_on(DB, GAMMA));
	farm_boot(beta);
	farm_run(14 * MINUTE);
	REQUIRE(cluster_get_wish(DB).fenced == BETA + 1);
	AWAIT(2 * MINUTE, cluster_get_wish(DB).fenced == 0);
	REQUIRE(farm.fences == 2);
	farm_end();
}

static void
expect_no_fence(void)
{
	farm_run(30 * SECOND);
	REQUIRE(farm.fences == 0 && is_in(DB, ALPHA, SERVICE_STUCK));
}

/* Each condition alone prevents the fence. */
CASE(fence_refused)
{
	struct machine *const gamma = &farm.machines[GAMMA];

	begin(FENCING ", web: {unit: web}");
	farm_explore(false);
	db->habits = IS_IMMORTAL;
	command(DB, WISH_STOP, PAUSE_NONE, NOWHERE);
	expect_no_fence();
	farm.needs_all_votes = true;
	start(DB);
	expect_no_fence();
	farm.disk_silent = true;
	farm.needs_all_votes = false;
	expect_no_fence();
	command(WEB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	farm.disk_silent = false;
	expect_no_fence();
	beta->unplugged = gamma->unplugged = true;
	farm_run(2 * SECOND);
	start(WEB);
	expect_no_fence();
	farm.conf->nodes[ALPHA].nlevels = 0;
	beta->unplugged = false;
	expect_no_fence();
	cluster_put_wish(WEB,
	    &(struct service_wish){ .serial = farm.now, .fenced = GAMMA + 1 });
	farm.conf->nodes[ALPHA].nlevels = 1;
	expect_no_fence();
	gamma->disk_full = true;
	start(WEB);
	expect_no_fence();
	gamma->disk_full = false;
	SOON(farm.fences == 1 && runs_on(DB, BETA));
	farm_end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, cold_start);
	ATF_TP_ADD_TC(tp, move);
	ATF_TP_ADD_TC(tp, stop);
	ATF_TP_ADD_TC(tp, killed);
	ATF_TP_ADD_TC(tp, failed_stop);
	ATF_TP_ADD_TC(tp, crash);
	ATF_TP_ADD_TC(tp, restart_in_place);
	ATF_TP_ADD_TC(tp, halt);
	ATF_TP_ADD_TC(tp, halt_and_standby);
	ATF_TP_ADD_TC(tp, halt_in_trouble);
	ATF_TP_ADD_TC(tp, shutdown);
	ATF_TP_ADD_TC(tp, isolated_halt);
	ATF_TP_ADD_TC(tp, old_member);
	ATF_TP_ADD_TC(tp, hold);
	ATF_TP_ADD_TC(tp, resume_hold);
	ATF_TP_ADD_TC(tp, resume_halt);
	ATF_TP_ADD_TC(tp, hold_and_reboot);
	ATF_TP_ADD_TC(tp, halt_and_reboot);
	ATF_TP_ADD_TC(tp, halt_and_reload);
	ATF_TP_ADD_TC(tp, later_unit);
	ATF_TP_ADD_TC(tp, first_check);
	ATF_TP_ADD_TC(tp, waiting_volume);
	ATF_TP_ADD_TC(tp, frozen_resume);
	ATF_TP_ADD_TC(tp, dependent);
	ATF_TP_ADD_TC(tp, bound);
	ATF_TP_ADD_TC(tp, ordered);
	ATF_TP_ADD_TC(tp, silent_disk);
	ATF_TP_ADD_TC(tp, proofs);
	ATF_TP_ADD_TC(tp, fence_once);
	ATF_TP_ADD_TC(tp, fence_refused);
	return atf_no_error();
}
