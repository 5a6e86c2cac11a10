/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The farm's systemd, with the guards loaded; see farm.h. */

#include <signal.h>
#include <stdio.h>

#include "farm.h"

#define NUMBER(n) ((unsigned long long)(n))

static const char *
name_service(const struct unit *u)
{
	return farm.conf->services[u->service].name;
}

static bool
is_stopped(const struct unit *u)
{
	return u->state == INACTIVE || u->state == FAILED;
}

static bool
has_permit(struct machine *m, const struct unit *u)
{
	return files_find(m, SERVICE_PERMIT, name_service(u)) != NULL;
}

static bool
is_guest(const struct unit *u)
{
	return conf_service_is_guest(&farm.conf->services[u->service]);
}

static void
reset_unit(struct unit *u, unsigned service, bool is_target)
{
	struct unit fresh = { .service = service,
		.is_target = is_target,
		.requires = u->requires,
		.habits = u->habits,
		.start_us = u->start_us,
		.stop_us = u->stop_us,
		.result = "success",
		.runs = u->runs };

	*u = fresh;
}

void
systemd_boot(struct machine *m)
{
	const struct conf *c = farm.conf;
	struct unit *u = m->units;

	for (unsigned i = 0; i < c->nservices; i++)
		for (unsigned k = 0; k < c->services[i].nunits; k++, u++) {
			reset_unit(u, i, false);
			(void)strlcpy(u->name, c->services[i].units[k],
			    sizeof(u->name));
		}
	for (unsigned i = 0; i < c->nservices; i++, u++) {
		reset_unit(u, i, true);
		(void)snprintf(u->name, sizeof(u->name), SERVICE_TARGET,
		    c->services[i].name);
	}
	farm.nunits = (unsigned)(u - m->units);
}

static void
set_state(struct unit *u, enum unit_state state)
{
	const bool was_stopped = is_stopped(u);

	farm.now++;
	if (u->state == ACTIVE)
		u->fell = farm.now;
	u->state = state;
	if (state == ACTIVE)
		u->rose = farm.now;
	if (was_stopped != is_stopped(u))
		*(was_stopped ? &u->began : &u->ended) = farm.now;
}

static bool
depends_on(const struct unit *u, const struct unit *other)
{
	return u->requires == other ||
	    (other->is_target && !u->is_target && u->service == other->service);
}

void
systemd_add_job(struct machine *m, struct unit *first, enum job job)
{
	bool affected[UNITS] = { false };

	affected[first - m->units] = true;
	for (unsigned pass = 0; pass < MIN(farm.nunits, 6U); pass++)
		EACH_UNIT(u, m)
	EACH_UNIT(from, m)
	affected[u - m->units] |= affected[from - m->units] &&
	    (job == JOB_STOP ? depends_on(u, from) : from->requires == u);
	EACH_UNIT(u, m)
	{
		if (!affected[u - m->units])
			continue;
		u->cancelled = u->job == JOB_START && job == JOB_STOP;
		u->job = job;
	}
}

/* Without a unit, it lists all jobs. */
static void
list_jobs(struct machine *m, const struct unit *of, char *out, size_t size)
{
	out[0] = '\0';
	EACH_UNIT(u, m)
	if (u->job != JOB_NONE && (of == NULL || u == of))
		(void)snprintf(out + strlen(out), size - strlen(out),
		    "7 %-20s %s running\n", u->name,
		    u->job == JOB_STOP ? "stop" : "start");
}

/* The guard's ExecStopPost= runs last. */
static void
end_run(struct machine *m, struct unit *u, const char *result, int status)
{
	char path[256], text[512];

	u->result = result;
	libvirt_kill(m, u->service);
	if ((u->habits & IS_SCRIPT) == 0) {
		u->status = status;
		u->exited = ++farm.now;
	}
	if (has_permit(m, u) || is_guest(u)) {
		list_jobs(m, NULL, text, sizeof(text));
		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text),
		    "run-%u-end\n", u->runs);
		(void)snprintf(path, sizeof(path), SERVICE_JOBS, u->name);
		files_write(m, path, text);
	}
	set_state(u, strcmp(result, "success") == 0 ? INACTIVE : FAILED);
}

void
systemd_crash(struct machine *m, struct unit *u)
{
	REQUIRE(u->state == ACTIVE);
	if ((u->habits & ANNOUNCES_END) != 0)
		set_state(u, DEACTIVATING);
	u->works = false;
	end_run(m, u, "exit-code", 1);
	EACH_UNIT(bound, m)
	if (bound->requires == u && (bound->habits & IS_BOUND) != 0)
		systemd_add_job(m, bound, JOB_STOP);
}

static void
advance_start(struct machine *m, struct unit *u)
{
	if (u->delayed || (u->requires != NULL && u->requires->job != JOB_NONE))
		return;
	if (is_stopped(u)) {
		u->tested = ++farm.now;
		u->passed = has_permit(m, u) && (u->habits & IS_SKIPPED) == 0;
	}
	if (is_stopped(u) && u->is_target)
		set_state(u, ACTIVE);
	else if (is_stopped(u) && u->passed) {
		EACH_MACHINE(other)
		if (other != m && other->strays[u->service])
			farm_fail("%s starts beside a stray server", u->name);
		if (farm.rests[u->service])
			farm_fail("%s starts after an operator's stop",
			    u->name);
		if (u->works)
			farm_fail("%s starts twice on one machine", u->name);
		set_state(u, ACTIVATING);
		u->runs++;
		u->result = "success";
		u->stop_killed = false;
		u->works = (u->habits & FAILS_START) == 0 &&
		    (!is_guest(u) || libvirt_start(m, u->service));
		u->due = farm.now + u->start_us;
	}
	if (u->state == ACTIVATING && u->due <= farm.now && !u->works)
		end_run(m, u, "exit-code", 1);
	else if (u->state == ACTIVATING && u->due <= farm.now)
		set_state(u, ACTIVE);
	if (u->state != ACTIVATING && u->state != DEACTIVATING)
		u->job = JOB_NONE;
}

static void
advance_stop(struct machine *m, struct unit *u)
{
	EACH_UNIT(other, m)
	if (other->job == JOB_STOP && depends_on(other, u) && !is_stopped(u))
		return;
	if (u->is_target && !is_stopped(u))
		set_state(u, INACTIVE);
	else if (u->state == ACTIVE || u->state == ACTIVATING) {
		set_state(u, DEACTIVATING);
		u->due = farm.now + u->stop_us;
	}
	if (is_stopped(u))
		u->job = JOB_NONE;
}

uint64_t
systemd_advance(struct machine *m)
{
	uint64_t next = UINT64_MAX;

	EACH_UNIT(u, m)
	{
		const enum job job = u->job;

		if (u->state == DEACTIVATING && u->due <= farm.now &&
		    (u->habits & IS_IMMORTAL) == 0) {
			u->works = (u->habits & LEAVES_CHILD) != 0;
			if ((u->habits & EXITS_143) != 0)
				end_run(m, u, "exit-code", 143);
			else
				end_run(m, u, "success", 0);
		}
		if (u->state == ACTIVE && (u->habits & DIES_SOON) != 0 &&
		    farm.now >= u->rose + SECOND)
			systemd_crash(m, u);
		if (job == JOB_START)
			advance_start(m, u);
		else if (job == JOB_STOP)
			advance_stop(m, u);
		if (u->job != job)
			next = farm.now;
		else if (u->state == ACTIVATING ||
		    (u->state == DEACTIVATING &&
			(u->habits & IS_IMMORTAL) == 0))
			next = MIN(next, u->due);
	}
	return next;
}

static bool
is_in_slice(const struct unit *u)
{
	return (u->habits & IS_SCRIPT) != 0 ? u->state == DEACTIVATING :
					      u->works;
}

bool
systemd_is_populated(struct machine *m, unsigned service)
{
	EACH_UNIT(u, m)
	if (u->service == service && is_in_slice(u))
		return true;
	return m->qemus[service].state != QEMU_NONE;
}

void
systemd_kill_slice(struct machine *m, unsigned service)
{
	EACH_UNIT(u, m)
	{
		if (u->service != service || !is_in_slice(u) ||
		    (u->habits & IS_IMMORTAL) != 0)
			continue;
		farm_step("cgroup.kill");
		u->works = u->stop_killed = (u->habits & IS_SCRIPT) != 0;
		if ((u->habits & IGNORES_STOP) != 0)
			end_run(m, u, "success", 0);
		else if (!is_stopped(u))
			end_run(m, u, "signal", SIGKILL);
	}
	libvirt_kill(m, service);
}

static void
show_unit(const struct unit *u, char *out, size_t size)
{
	static const char *const states[] = { "inactive", "activating",
		"active", "deactivating", "failed" };
	const bool is_script = (u->habits & IS_SCRIPT) != 0;
	char slice[SERVICE_NAME_LEN];

	units_name_slice(name_service(u), slice);
	if ((u->habits & IS_FORGOTTEN) != 0 && u->state == INACTIVE &&
	    u->job == JOB_NONE) {
		(void)snprintf(out, size,
		    "Id=%s\nLoadState=loaded\nActiveState=inactive\nSlice=%s\n"
		    "ConditionResult=no\nPartOf=" SERVICE_TARGET "\n",
		    u->name, slice, name_service(u));
		return;
	}
	(void)snprintf(out, size,
	    "NRestarts=%u\n"
	    "Id=%s\nLoadState=loaded\nActiveState=%s\nJob=%s\nResult=%s\nSlice=%s\n"
	    "PartOf=" SERVICE_TARGET
	    "\nRequires=%s\nRemainAfterExit=%s\nMainPID=%d\nControlPID=%d\nBindsTo=%s\n"
	    "InvocationID=run-%u-end\nExecMainStatus=%d\nTimeoutStopUSec=1min 30s\n"
	    "InactiveExitTimestampMonotonic=%llu\nActiveEnterTimestampMonotonic=%llu\n"
	    "ActiveExitTimestampMonotonic=%llu\nInactiveEnterTimestampMonotonic=%llu\n"
	    "ExecMainExitTimestampMonotonic=%llu\n"
	    "ConditionTimestampMonotonic=%llu\nConditionResult=%s\n%s",
	    u->restarts, u->name, states[u->state],
	    u->job != JOB_NONE ? "7" : "", u->result, slice, name_service(u),
	    u->requires != NULL ? u->requires->name : "",
	    is_script ? "yes" : "no",
	    is_script || u->is_target || is_stopped(u) ?
		0 :
		(int)(u - farm.here->units + 2),
	    is_script && u->state == DEACTIVATING,
	    (u->habits & IS_BOUND) != 0 ? u->requires->name : "", u->runs,
	    u->status, NUMBER(u->began), NUMBER(u->rose), NUMBER(u->fell),
	    NUMBER(u->ended), NUMBER(u->exited), NUMBER(u->tested),
	    u->passed ? "yes" : "no",
	    u->stop_killed ?
		"ExecStop={ path=/stop ; code=killed ; status=9/KILL }\n" :
		"");
}

static struct unit *
find_unit(const char *name)
{
	EACH_UNIT(u, farm.here)
	if (strcmp(u->name, name) == 0)
		return u;
	farm_fail("systemctl: there is no unit %s", name);
}

static int
await_jobs(const char *const *names, enum job job, uint64_t timeout_us,
    char *out, size_t size)
{
	const uint64_t began = farm.now;
	int status = 0;

	for (; *names != NULL; names++) {
		const struct unit *u = find_unit(*names);

		while (u->job == job) {
			if (farm.now - began >= timeout_us)
				return -1;
			farm_sleep(MIN(farm.now - began + MS, 250 * MS));
		}
		if (job == JOB_START && u->cancelled)
			(void)snprintf(out, size, "Job for %s canceled.\n",
			    u->name);
		status |=
		    job == JOB_START && (u->cancelled || u->state == FAILED);
	}
	return status;
}

int
systemd_control(const char *const *words, uint64_t timeout_us, char *out,
    size_t size)
{
	const bool blocks = strcmp(words[0], "--no-block") != 0;
	const char *verb = words[!blocks], *const *names = words + !blocks + 1;
	const enum job job = strcmp(verb, "start") == 0 ? JOB_START :
	    strcmp(verb, "stop") == 0			? JOB_STOP :
							  JOB_NONE;

	if (farm.here->systemd_hangs) {
		farm_sleep(MIN(timeout_us, SYSTEMCTL_US));
		return -1;
	}
	if (job != JOB_NONE) {
		if (blocks)
			farm_step(verb);
		for (size_t i = 0; names[i] != NULL; i++)
			systemd_add_job(farm.here, find_unit(names[i]), job);
		if (!blocks)
			return 0;
		farm_step("the end of systemctl");
		return await_jobs(names, job, timeout_us, out, size);
	}
	farm.here->shows += strcmp(verb, "show") == 0;
	if (strcmp(verb, "show") == 0)
		show_unit(find_unit(names[1]), out, size);
	else if (strcmp(verb, "list-jobs") == 0)
		list_jobs(farm.here, find_unit(names[0]), out, size);
	EACH_UNIT(u, farm.here)
	if (strcmp(verb, "list-units") == 0 && u->state == ACTIVE &&
	    !u->is_target)
		(void)snprintf(out + strlen(out), size - strlen(out),
		    "%s loaded active running\n", u->name);
	for (; strcmp(verb, "reset-failed") == 0 && *names != NULL; names++)
		if (find_unit(*names)->state == FAILED)
			find_unit(*names)->state = INACTIVE;
	return 0;
}
