/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves in virtual time that the runner judges neither a silent disk, nor a
 * unit between up and down, as a failure, and that it undoes a failed resume.
 */

#include <atf-c.h>

#include "regress/rig/services/farm.h"
#include "regress/rig/services/farm_operator.h"

/* runner.12, with a busy mount and with an idle one. */
CASE(silent_spare)
{
	begin(PAIR ", wiki: {unit: wiki, volumes: [data]}");
	farm_explore(false);
	beta->disk_silent = alpha->disk_stalls = true;
	farm_run(MINUTE);
	REQUIRE(runs_on(DB, ALPHA) && db->runs == 1);
	set_standby(alpha, true);
	SOON(runs_on(DB, GAMMA) && runs_on(WEB, BETA) && runs_on(2, GAMMA));
	set_standby(alpha, false);
	farm_power_off(&farm.machines[GAMMA]);
	farm_run(MINUTE);
	REQUIRE(cluster_is_free(DB));
	alpha->disk_stalls = false;
	SOON(runs_on(DB, ALPHA) && runs_on(2, ALPHA));
	farm_end();
}

/* A mount reports a lock 11 seconds after the kill of the first check. */
CASE(late_report)
{
	begin(ENTRY("volumes: [data], check: [/bin/true], check_interval: 1s"));
	farm_explore(false);
	alpha->check_hangs = true;
	farm_run(13 * SECOND);
	suffer_trouble("data", "waits", WAIT_PEER_LOCK, MINUTE);
	REQUIRE(runs_on(DB, ALPHA));
	SOON(runs_on(DB, BETA));
	farm_end();
}

/* The operator has started the first unit, and the command the second. */
CASE(undone_resume)
{
	begin(
	    "db: {unit: [db, web], check: [/bin/true], check_interval: 1s, start_timeout: 20s}");
	farm_explore(false);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	stop_by_hand(web);
	web->stop_us = 2 * SECOND;
	alpha->check_fails = true;
	farm_explore(true);
	REQUIRE(!resume() && !web->works && db->works && db->runs == 1);
	farm_explore(false);

	/* A second command overtakes the first, and ends at start_timeout. */
	web->start_us = MINUTE;
	ask_resume();
	farm_run(QUIET_US);
	REQUIRE(!resume() && !web->works && db->works);

	web->start_us = 0;
	start_by_hand(web);
	REQUIRE(!resume() && web->works && db->works);
	farm_end();
}

/* No probe sees the restart, which follows two failed checks. */
CASE(unseen_restart)
{
	begin(CHECKED);
	farm_explore(false);
	alpha->check_fails = true;
	AWAIT(MINUTE, alpha->failed_checks == 2);
	stop_by_hand(db);
	start_by_hand(db);
	farm_run(25 * SECOND);
	REQUIRE(runs_on(DB, ALPHA) && cluster_get_report(DB, ALPHA).unchecked);
	stop_by_hand(db);
	start_by_hand(db);
	SOON(runs_on(DB, BETA));
	farm_end();
}

CASE(held_restart)
{
	begin(CHECKED);
	farm_explore(false);
	command(DB, WISH_STOP, PAUSE_HOLD, NOWHERE);
	stop_by_hand(db);
	farm_run(QUIET_US);
	start_by_hand(db);
	SOON(runs_on(DB, ALPHA));
	REQUIRE(!cluster_get_report(DB, ALPHA).unchecked);
	farm_end();
}

/* A long start, and then a long stop, each cancel a probe. */
CASE(cancelled_probe)
{
	begin("db: {unit: db, stop_timeout: 5m}");
	farm_explore(false);
	stop_by_hand(db);
	await_halt();
	db->start_us = db->stop_us = 2 * MINUTE;
	for (unsigned i = 0; i < 2; i++) {
		alpha->systemd_hangs = true;
		farm_run(QUIET_US);
		alpha->systemd_hangs = false;
		command(DB, i == 0 ? WISH_START : WISH_STOP, PAUSE_NONE,
		    NOWHERE);
		farm_run(90 * SECOND);
		REQUIRE(!cluster_get_report(DB, ALPHA).stale);
		farm_run(MINUTE);
	}
	farm_end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, silent_spare);
	ATF_TP_ADD_TC(tp, late_report);
	ATF_TP_ADD_TC(tp, undone_resume);
	ATF_TP_ADD_TC(tp, unseen_restart);
	ATF_TP_ADD_TC(tp, held_restart);
	ATF_TP_ADD_TC(tp, cancelled_probe);
	return atf_no_error();
}
