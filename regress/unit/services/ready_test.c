/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves in virtual time that an address follows the program ready, that its
 * announcements repeat, and that only a new service waits for a missing guard.
 */

#include <atf-c.h>
#include <stdio.h>

#include "regress/rig/services/farm.h"

#define FRONT                                                                  \
	"front: {address: 10.0.0.52/24, ready: [/bin/true], check_interval: 1s}"
#define GUARDED	    "db: {unit: db}"
#define INTERVAL_US SECOND
#define PHASES	    7

#define SOON(fact) AWAIT(20 * SECOND, fact)

static struct machine *const alpha = &farm.machines[ALPHA];
static struct machine *const beta = &farm.machines[BETA];
static struct machine *const last = &farm.machines[GAMMA];

static bool
runs_on(unsigned machine)
{
	return cluster_get_report(0, machine).state == SERVICE_RUNNING;
}

static unsigned
count_starts(void)
{
	unsigned n = 0;

	for (unsigned i = 0; i < MACHINES; i++) {
		REQUIRE(!cluster_get_report(0, i).failed);
		n += cluster_get_report(0, i).starts;
	}
	return n;
}

static void
begin(const char *services)
{
	farm_begin(services);
	SOON(runs_on(ALPHA));
	farm_run(3 * SECOND);
}

/* The program fails or hangs, at each phase of the interval. */
ATF_TC_WITHOUT_HEAD(leaves_in_time);
ATF_TC_BODY(leaves_in_time, tc)
{
	uint64_t longest = 0;

	begin(FRONT);
	for (unsigned i = 0; i < 4 * PHASES; i++) {
		struct machine *from = alpha->addresses[0] ? alpha : beta;
		uint64_t took = 0;

		farm_run(from->runner.services[0].ready.next_at - farm.now +
		    3 * MS + INTERVAL_US * (i % PHASES) / PHASES);
		from->check_fails = true;
		from->check_hangs = i >= 2 * PHASES;
		for (; from->addresses[0] && took < MINUTE; took += MS)
			farm_run(MS);
		ATF_REQUIRE_MSG(took > 2 * INTERVAL_US - 10 * MS &&
			took <= 4 * INTERVAL_US,
		    "%llu us", (unsigned long long)took);
		longest = MAX(longest, took);
		SOON(runs_on(from == alpha ? BETA : ALPHA));
		from->check_fails = from->check_hangs = false;
		farm_run(3 * INTERVAL_US);
	}
	REQUIRE(count_starts() == 1 + 4 * PHASES);
	printf("at most %llu ms\n", (unsigned long long)(longest / MS));
}

/* Each node runs the program at its own phase, and notices the change then. */
ATF_TC_WITHOUT_HEAD(gateway_down);
ATF_TC_BODY(gateway_down, tc)
{
	begin(FRONT);
	for (unsigned i = 0; i < 3 * PHASES; i++) {
		farm_run(INTERVAL_US * i / PHASES);
		farm_kill_runner(&farm.machines[i % MACHINES]);
		farm_run(3 * INTERVAL_US + INTERVAL_US * i / (PHASES + 4));
		EACH_MACHINE(m)
		m->check_fails = true;
		farm_run(6 * INTERVAL_US + INTERVAL_US * i / (PHASES + 6));
		REQUIRE(alpha->addresses[0]);
		EACH_MACHINE(m)
		m->check_fails = false;
		farm_run(3 * INTERVAL_US);
		REQUIRE(count_starts() == 1);
	}
}

ATF_TC_WITHOUT_HEAD(faults);
ATF_TC_BODY(faults, tc)
{
	begin(FRONT);
	farm_explore(true);
	alpha->check_fails = true;
	SOON(runs_on(BETA));
	farm_end();
}

/* The preferred node answers last. */
ATF_TC_WITHOUT_HEAD(preference);
ATF_TC_BODY(preference, tc)
{
	farm_begin(
	    "front: {address: 10.0.0.52/24, ready: [/bin/true], nodes: [alpha, beta]}");
	alpha->check_us = 5 * SECOND;
	SOON(runs_on(ALPHA));
}

/* The last reports of the other runners say that they are ready. */
ATF_TC_WITHOUT_HEAD(dead_spares);
ATF_TC_BODY(dead_spares, tc)
{
	begin(FRONT);
	farm_kill_runner(beta);
	farm_kill_runner(last);
	beta->spawn_at = last->spawn_at = 0;
	farm_run(SERVICE_PROOF_US);
	alpha->check_fails = true;
	farm_run(10 * INTERVAL_US);
	REQUIRE(alpha->addresses[0] && count_starts() == 1);
}

ATF_TC_WITHOUT_HEAD(announcements);
ATF_TC_BODY(announcements, tc)
{
	begin("front: {address: 10.0.0.52/24, nodes: [alpha]}");
	farm_run(70 * SECOND);
	REQUIRE(alpha->announcements == 7);
	farm_run(5 * MINUTE);
	REQUIRE(alpha->announcements == 12);
	alpha->unplugged = true;
	farm_run(2 * SECOND);
	alpha->unplugged = false;
	farm_run(3 * SECOND);
	REQUIRE(alpha->announcements >= 14);
}

ATF_TC_WITHOUT_HEAD(guards);
ATF_TC_BODY(guards, tc)
{
	farm_begin(GUARDED);
	last->etc_full = true;
	farm_run(MINUTE);
	farm_kill_runner(alpha);
	farm_run(MINUTE);
	REQUIRE(cluster_get_report(0, GAMMA).unguarded && count_starts() == 0);
	last->etc_full = false;
	SOON(runs_on(ALPHA) && !cluster_get_report(0, GAMMA).unguarded);

	/* Once the service has run, a missing record delays no failover. */
	beta->etc_full = last->etc_full = true;
	EACH_MACHINE(m)
	files_find(m, "%s", SERVICE_RECORD)->path[0] = '\0';
	AWAIT(MINUTE, cluster_get_report(0, GAMMA).unguarded);
	REQUIRE(files_find(alpha, "%s", SERVICE_RECORD) != NULL);
	farm_power_off(alpha);
	AWAIT(5 * SECOND, runs_on(BETA));
}

/* runner_guard.3: alpha is slow to notice that the last guard is loaded. */
ATF_TC_WITHOUT_HEAD(last_guard);
ATF_TC_BODY(last_guard, tc)
{
	farm_begin(GUARDED);
	last->etc_full = true;
	farm_run(MINUTE);
	alpha->wakes_at = beta->wakes_at = farm.now + 10 * SECOND;
	last->etc_full = false;
	AWAIT(9 * SECOND, !cluster_get_report(0, GAMMA).unguarded);
	SOON(count_starts() == 1);
	SOON(runs_on(ALPHA));
}

ATF_TC_WITHOUT_HEAD(hung_beside_guard);
ATF_TC_BODY(hung_beside_guard, tc)
{
	farm_begin(GUARDED);
	last->etc_full = true;
	farm_run(MINUTE);
	beta->wakes_at = farm.now + 10 * MINUTE;
	last->etc_full = false;
	AWAIT(2 * MINUTE, runs_on(ALPHA));
}

/* The alerts rely on this count, which a new runner keeps. */
ATF_TC_WITHOUT_HEAD(interruptions);
ATF_TC_BODY(interruptions, tc)
{
	begin("db: {unit: db, volumes: [data], ready: [/bin/true], "
	      "check_interval: 1s}");
	alpha->check_fails = true;
	SOON(runs_on(BETA));
	REQUIRE(cluster_get_report(0, ALPHA).interruptions == 1);
	beta->orders.mounted = 0;
	SOON(runs_on(GAMMA));
	REQUIRE(cluster_get_report(0, BETA).interruptions == 1);
	REQUIRE(strstr(cluster_get_report(0, BETA).error, "volume") != NULL);
	systemd_crash(last, &last->units[0]);
	SOON(!runs_on(GAMMA));
	SOON(runs_on(GAMMA));
	farm_kill_runner(last);
	alpha->check_fails = false;
	(void)strlcpy(last->orders.leave, "standby",
	    sizeof(last->orders.leave));
	SOON(runs_on(ALPHA));
	REQUIRE(cluster_get_report(0, GAMMA).interruptions == 1);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, interruptions);
	ATF_TP_ADD_TC(tp, leaves_in_time);
	ATF_TP_ADD_TC(tp, gateway_down);
	ATF_TP_ADD_TC(tp, faults);
	ATF_TP_ADD_TC(tp, preference);
	ATF_TP_ADD_TC(tp, dead_spares);
	ATF_TP_ADD_TC(tp, announcements);
	ATF_TP_ADD_TC(tp, guards);
	ATF_TP_ADD_TC(tp, last_guard);
	ATF_TP_ADD_TC(tp, hung_beside_guard);
	return atf_no_error();
}
