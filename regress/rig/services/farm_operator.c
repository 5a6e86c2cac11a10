/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The operator of the farm; see farm_operator.h. */

#include "farm_operator.h"

bool
is_in(unsigned service, unsigned machine, enum service_state state)
{
	return cluster_get_report(service, machine).state == state;
}

bool
runs_on(unsigned service, unsigned machine)
{
	return is_in(service, machine, SERVICE_RUNNING) &&
	    farm_has_work(&farm.machines[machine], service);
}

bool
have_all_stored(unsigned service)
{
	for (unsigned i = 0; i < MACHINES; i++)
		if (farm.machines[i].member && !farm.machines[i].isolated &&
		    cluster_get_report(service, i).serial !=
			cluster_get_wish(service).serial)
			return false;
	return true;
}

void
begin(const char *services)
{
	farm_begin(services);
	for (unsigned i = 0; i < farm.conf->nservices; i++)
		SOON(runs_on(i, ALPHA));
	farm_run(3 * SECOND);
	farm_explore(true);
}

/* Like the commands of 0.4.0, whose start ends a pause at once. */
void
command(unsigned service, enum wish_verb verb, enum wish_pause pause,
    unsigned to)
{
	struct service_wish wish = cluster_get_wish(service);

	wish.command = wish.serial = farm.now;
	wish.verb = verb;
	wish.pause = pause;
	wish.keeper = ALPHA + 1;
	wish.resume = RESUME_NONE;
	if (verb == WISH_MOVE)
		wish.node = (uint16_t)(to + 1);
	if (verb == WISH_START)
		wish.fenced = 0;
	farm.rests[service] &= verb == WISH_STOP;
	cluster_put_wish(service, &wish);
	SOON(have_all_stored(service));
	farm.rests[service] = verb == WISH_STOP;
}

void
start(unsigned service)
{
	command(service, WISH_START, PAUSE_NONE, NOWHERE);
}

void
move_db(unsigned to)
{
	command(DB, WISH_MOVE, PAUSE_NONE, to);
}

void
set_standby(struct machine *m, bool on)
{
	(void)strlcpy(m->orders.leave, on ? "standby" : "",
	    sizeof(m->orders.leave));
	farm_wake(m);
}

void
stop_by_hand(struct unit *u)
{
	systemd_add_job(alpha, u, JOB_STOP);
	farm.rests[u->service] = true;
	farm_run(MS);
}

void
start_by_hand(struct unit *u)
{
	farm.rests[u->service] = false;
	systemd_add_job(alpha, u, JOB_START);
	farm_run(MS);
}

void
await_halt(void)
{
	SOON(cluster_get_wish(DB).pause == PAUSE_HALT && have_all_stored(DB));
}

/* The keys are lost, and only the stored wishes remain. */
void
restart_cluster(void)
{
	EACH_MACHINE(m)
	farm_power_off(m);
	farm_run(3 * SECOND);
	memset(farm.keys, 0, sizeof(farm.keys));
	EACH_MACHINE(m)
	farm_boot(m);
}

void
ask_resume(void)
{
	struct service_wish wish = cluster_get_wish(DB);

	wish.command = wish.serial = farm.now;
	wish.resume = RESUME_ASKED;
	farm.rests[DB] = false;
	cluster_put_wish(DB, &wish);
}

/* Returns whether alpha has ended the pause. */
bool
resume(void)
{
	ask_resume();
	AWAIT(11 * MINUTE, cluster_get_wish(DB).resume != RESUME_ASKED);
	return cluster_get_wish(DB).verb == WISH_START;
}

void
suffer_trouble(const char *fs, const char *kind, const char *cause, uint64_t us)
{
	static struct cl_field row[] = { { "fs", CL_F_STR, 0, "" },
		{ "kind", CL_F_STR, 0, "" }, { "cause", CL_F_STR, 0, "" } };

	(void)strlcpy(row[0].str, fs, sizeof(row[0].str));
	(void)strlcpy(row[1].str, kind, sizeof(row[1].str));
	(void)strlcpy(row[2].str, cause, sizeof(row[2].str));
	farm.trouble = row;
	farm_run(us);
	farm.trouble = NULL;
}
