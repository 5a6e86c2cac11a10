/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the cause of a unit's stop.  systemd does not remember its jobs, so the
 * guard records them at the end of each run; see service_files.h.
 */

#include <limits.h>
#include <stdio.h>

#include "base/small_file.h"
#include "service_files.h"
#include "service_unit.h"

enum {
	JOBS_MAX = 65536, /* bytes; a shutdown has a job for each unit */
	BOUND_MAX = 1024
};

/* The last run of a unit.  Times are those of systemd. */
struct run_end {
	bool recorded;
	char jobs[JOBS_MAX];
	uint64_t began, fell, ended;
};

static void
read_end(const char *unit, struct run_end *e)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), SERVICE_JOBS, unit);
	e->recorded = small_file_text(path, e->jobs, JOBS_MAX) > 0 &&
	    !unit_is("InvocationID", "") &&
	    strstr(e->jobs, unit_get("InvocationID")) != NULL;
	e->began = unit_get_number("InactiveExitTimestampMonotonic");
	e->fell = unit_get_number("ActiveExitTimestampMonotonic");
	e->ended = e->recorded ?
	    unit_get_number("InactiveEnterTimestampMonotonic") :
	    UINT64_MAX;
}

/* A line has the job's number, the unit and the type.  "" matches each type. */
static bool
had_job(const struct run_end *e, const char *unit, const char *type)
{
	char word[SERVICE_NAME_LEN + 2];
	const char *p;

	(void)snprintf(word, sizeof(word), " %s ", unit);
	if ((p = strstr(e->jobs, word)) == NULL)
		return false;
	p += strlen(word);
	return strncmp(p + strspn(p, " "), type, strlen(type)) == 0;
}

bool
unit_was_stopped_by_job(const char *unit)
{
	const bool inactive = unit_is("ActiveState", "inactive");
	struct run_end e;

	/* Only a job ends the pause of Restart= in this way. */
	if (inactive && !unit_was_active() &&
	    !unit_is("Result", "exec-condition"))
		return true;
	read_end(unit, &e);
	if (!e.recorded)
		return inactive && !unit_has_exited();
	return had_job(&e, unit, "stop ") ||
	    (inactive && had_job(&e, unit, "restart "));
}

static uint64_t
hash_last_line(const char *text)
{
	uint64_t hash = 0;

	for (const char *p = text; *p != '\0'; p++)
		if (*p != '\n')
			hash = hash * 65599 + (uint8_t)*p;
		else if (p[1] != '\0')
			hash = 0;
	return hash;
}

/* systemd may forget a unit once the target has stopped. */
uint64_t
unit_identify_run(const char *unit)
{
	struct run_end e;

	if (!unit_is("InvocationID", ""))
		return hash_last_line(unit_get("InvocationID"));
	read_end(unit, &e);
	return hash_last_line(e.jobs);
}

uint64_t
units_hash_ends(const struct conf_service *s)
{
	struct run_end e;
	uint64_t sum = 0;

	for (unsigned i = 0; i < s->nunits; i++) {
		read_end(s->units[i], &e);
		sum += hash_last_line(e.jobs);
	}
	return sum;
}

bool
unit_ends_with_target(const struct conf_service *s, const char *unit,
    uint64_t run)
{
	char target[SERVICE_NAME_LEN];
	struct run_end e;

	(void)snprintf(target, sizeof(target), SERVICE_TARGET, s->name);
	read_end(unit, &e);
	if (hash_last_line(e.jobs) == run)
		return had_job(&e, target, "");
	return unit_show(target) &&
	    (unit_is_stopped() || unit_get_number("Job") != 0);
}

/* systemd stops the bound unit after a failure, and passes that stop back. */
bool
unit_has_failed_in_cycle(void)
{
	char bound[BOUND_MAX], *rest = bound;
	const char *unit;

	if (!unit_is("ActiveState", "failed") &&
	    (!unit_is("ActiveState", "deactivating") ||
		unit_is("Result", "success")))
		return false;
	(void)strlcpy(bound, unit_get("BoundBy"), sizeof(bound));
	while ((unit = strsep(&rest, " ")) != NULL)
		if (unit_lists("Requires", unit) ||
		    unit_lists("BindsTo", unit) || unit_lists("PartOf", unit))
			return true;
	return false;
}

static bool
has_ended_between(uint64_t from, uint64_t to)
{
	const uint64_t at = unit_get_number("InactiveEnterTimestampMonotonic");

	return at > from && at <= to;
}

/*
 * systemd passes the stop of another service on to the units that need it.  Our
 * start would start that service too, and so undo an operator's stop.
 */
static enum halt_origin
blame_service(const struct conf_service *other, uint32_t needed,
    const struct run_end *e)
{
	enum halt_origin origin = HALT_NONE;

	for (unsigned i = 0; i < other->nunits; i++) {
		if ((needed >> i & 1) == 0)
			continue;
		if (!unit_show(other->units[i]))
			return HALT_PASSING;
		if (!has_ended_between(e->began, e->ended) &&
		    !(e->recorded ? had_job(e, other->units[i], "") :
				    unit_get_number("Job") != 0))
			continue;
		if (unit_get_number("Job") != 0 ||
		    (!unit_is("ActiveState", "active") &&
			service_is_held(other->name)))
			return HALT_PASSING;
		origin = HALT_OVER;
	}
	return origin;
}

/* systemd itself stops a unit when one of its BindsTo= has ended. */
static enum halt_origin
blame_bound(char *list, const struct run_end *e)
{
	enum halt_origin origin = HALT_OPERATOR;

	for (const char *unit;
	     (unit = strsep(&list, " ")) != NULL && unit[0] != '\0';) {
		if (unit_show(unit) && !has_ended_between(e->began, e->fell))
			continue;
		if (!unit_is_steady(unit))
			return HALT_PASSING;
		origin = HALT_OVER;
	}
	return origin;
}

enum halt_origin
units_explain_halt(const struct conf *c, const struct conf_service *s,
    unsigned unit)
{
	char target[SERVICE_NAME_LEN], bound[BOUND_MAX];
	enum halt_origin origin = HALT_NONE, blamed;
	uint32_t needed[CONF_SERVICES_MAX] = { 0 };
	struct run_end e;

	if (!unit_show(s->units[unit]))
		return HALT_PASSING;
	read_end(s->units[unit], &e);
	/* That record may be older than a stop in the pause of Restart=. */
	e.recorded &= unit_was_active();
	(void)strlcpy(bound, unit_get("BindsTo"), sizeof(bound));
	for (const struct conf_service *o = c->services;
	     o < c->services + c->nservices; o++)
		if (o != s)
			needed[o - c->services] =
			    unit_find_listed("Requires", o) |
			    unit_find_listed("Requisite", o) |
			    unit_find_listed("BindsTo", o) |
			    unit_find_listed("PartOf", o);
	/* A volume's restart and a shutdown also stop the target. */
	(void)snprintf(target, sizeof(target), SERVICE_TARGET, s->name);
	if (e.recorded ? had_job(&e, target, "") : !unit_is_steady(target))
		return HALT_PASSING;
	for (unsigned i = 0; i < c->nservices; i++) {
		blamed = blame_service(&c->services[i], needed[i], &e);
		origin = MAX(origin, blamed);
	}
	return origin != HALT_NONE ? origin : blame_bound(bound, &e);
}
