/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Counts the work that 20 services give to systemd: runner_load.1 and 2. */

#include <atf-c.h>
#include <stdio.h>

#include "regress/rig/services/farm.h"

#define UNIT_KEYS "start_timeout: 3s, stop_timeout: 3s, unit: u"

static struct machine *const alpha = &farm.machines[ALPHA];

static unsigned
count_state(unsigned machine, enum service_state state)
{
	unsigned n = 0;

	for (unsigned i = 0; i < SERVICES; i++)
		n += cluster_get_report(i, machine).state == state;
	return n;
}

static void
begin(const char *keys)
{
	char text[1400] = "";

	for (unsigned i = 0; i < SERVICES; i++)
		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text),
		    "s%02u: {%s%u}, ", i, keys, i);
	farm_begin(text);
	AWAIT(MINUTE, count_state(ALPHA, SERVICE_RUNNING) == SERVICES);
	farm_run(30 * SECOND);
}

/* Each change is still noticed within a probe's interval. */
ATF_TC_WITHOUT_HEAD(idle);
ATF_TC_BODY(idle, tc)
{
	struct unit *const last = &alpha->units[SERVICES - 1];

	begin(UNIT_KEYS);
	alpha->shows = 0;
	farm_run(40 * SECOND);
	REQUIRE(alpha->shows <= 2 * SERVICES);

	systemd_crash(alpha, last);
	AWAIT(3 * SECOND, count_state(BETA, SERVICE_RUNNING) == 1);
	last[-1].stop_us = MINUTE;
	systemd_add_job(alpha, last - 1, JOB_STOP);
	AWAIT(3 * SECOND, count_state(ALPHA, SERVICE_HALTED) == 1);
	systemd_crash(alpha, last - 2);
	systemd_add_job(alpha, last - 2, JOB_START);
	last[-2].restarts++;
	AWAIT(3 * SECOND,
	    cluster_get_report(SERVICES - 3, ALPHA).interruptions == 1);
	alpha->systemd_hangs = true;
	AWAIT(66 * SECOND, cluster_get_report(SERVICES - 4, ALPHA).stale);
}

/* The last turn comes after the timeouts of the first. */
ATF_TC_WITHOUT_HEAD(standby);
ATF_TC_BODY(standby, tc)
{
	unsigned stopping = 0;

	begin(UNIT_KEYS);
	EACH_MACHINE(m)
	EACH_UNIT(u, m)
	u->start_us = u->stop_us = 2500 * MS;
	(void)strlcpy(alpha->orders.leave, "standby",
	    sizeof(alpha->orders.leave));
	farm_wake(alpha);
	farm_run(SECOND);
	EACH_UNIT(u, alpha)
	stopping += u->state == DEACTIVATING;
	REQUIRE(stopping == SERVICE_TASKS_MAX);
	AWAIT(15 * SECOND, count_state(BETA, SERVICE_RUNNING) == SERVICES);
	farm_power_off(&farm.machines[BETA]);
	AWAIT(15 * SECOND, count_state(GAMMA, SERVICE_RUNNING) == SERVICES);
	for (unsigned i = 0; i < SERVICES; i++)
		REQUIRE(cluster_get_report(i, ALPHA).error[0] == '\0');
}

ATF_TC_WITHOUT_HEAD(guests);
ATF_TC_BODY(guests, tc)
{
	begin("nodes: [alpha], volumes: data, guest: /srv/data/");
	alpha->libvirt_is_down = true;
	farm_run(3 * SECOND);
	for (unsigned i = 0; i < SERVICES; i++)
		REQUIRE(cluster_get_report(i, ALPHA).obstacle[0] != '\0');
	alpha->scripts = alpha->looks = 0;
	farm_run(MINUTE);
	REQUIRE(alpha->scripts <= 30 && alpha->looks <= 30);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, guests);
	ATF_TP_ADD_TC(tp, idle);
	ATF_TP_ADD_TC(tp, standby);
	return atf_no_error();
}
