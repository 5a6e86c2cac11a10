/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Judges the units of a service, and starts them; see service_unit.h. */

#include <stdio.h>

#include "base/log.h"
#include "base/small_file.h"
#include "service_files.h"
#include "service_unit.h"

#define FOREVER_US UINT64_C(1000000000000)

static bool
has_suffix(const char *unit, const char *suffix)
{
	return strcmp(conf_unit_suffix(unit), suffix) == 0;
}

/* Finds a unit in the property that the service does not list. */
static bool
find_unlisted(const struct conf_service *s, const char *property,
    char name[CONF_UNIT_LEN])
{
	size_t len;

	for (const char *p = unit_get(property); (len = strcspn(p, " ")) > 0;
	     p += len + (p[len] == ' ')) {
		(void)snprintf(name, CONF_UNIT_LEN, "%.*s", (int)len, p);
		if (!conf_service_has_unit(s, name))
			return true;
	}
	return false;
}

/* Each of these units could run a process without the guard or the slice. */
static void
find_obstacle(const struct conf_service *s, const char *unit, char *text)
{
	char other[CONF_UNIT_LEN];

	if (unit_is("LoadState", "not-found"))
		SAY(text,
		    "the unit %.60s does not exist: install it, or name other "
		    "nodes in the service",
		    unit);
	else if (!unit_is("LoadState", "loaded"))
		SAY(text, "%.60s is %.12s; see: systemctl status %.60s", unit,
		    unit_is("LoadState", "masked") ? "masked" : "not valid",
		    unit);
	else if (!unit_is("Id", unit))
		SAY(text, "%.60s is an alias: write %.60s", unit,
		    unit_get("Id"));
	else if (find_unlisted(s, "ConsistsOf", other))
		SAY(text,
		    "%.60s controls %.60s, which would run on any node: name "
		    "that unit instead, or both",
		    unit, other);
	else if (find_unlisted(s, "Triggers", other) ||
	    find_unlisted(s, "TriggeredBy", other))
		SAY(text, "%.60s and %.60s belong together: name both in unit",
		    unit, other);
	else if (unit_is("Accept", "yes") || !unit_is("PAMName", "") ||
	    unit_is("RefuseManualStart", "yes") ||
	    unit_is("RefuseManualStop", "yes"))
		SAY(text,
		    "clusterd cannot control %.60s: remove Accept=, PAMName=, "
		    "RefuseManualStart= and RefuseManualStop= from it",
		    unit);
}

static bool
is_guarded(const struct conf_service *s, const char *unit)
{
	char name[SERVICE_NAME_LEN];

	(void)snprintf(name, sizeof(name), SERVICE_TARGET, s->name);
	if (strstr(unit_get("PartOf"), name) == NULL)
		return false;
	units_name_slice(s->name, name);
	return !has_suffix(unit, ".service") || unit_is("Slice", name);
}

/* The guard orders the units, so their own files must not contradict it. */
static void
check_order(const struct conf_service *s, unsigned i, char *text)
{
	for (unsigned k = 0; s->ordered && k < i; k++)
		if (unit_lists("Before", s->units[k]))
			SAY(text,
			    "systemd starts %.60s before %.60s: list them in "
			    "that order",
			    s->units[i], s->units[k]);
}

static bool
is_outside(const struct conf_service *s)
{
	char path[64], text[2048], slice[SERVICE_NAME_LEN];

	(void)snprintf(path, sizeof(path), "/proc/%.20s/cgroup",
	    unit_get("MainPID"));
	units_name_slice(s->name, slice);
	return unit_get_number("MainPID") != 0 &&
	    small_file_text(path, text, sizeof(text)) > 0 &&
	    strstr(text, slice) == NULL;
}

/* systemctl prints a time as "1min 30s".  A day or more counts as infinity. */
static bool
stops_slowly(const struct conf_service *s)
{
	const char *p = unit_get("TimeoutStopUSec");
	uint64_t ms = 0, n;
	char *end;

	if (strpbrk(p, "dwyo") != NULL)
		return true;
	for (; (n = strtoull(p, &end, 10)) > 0; p = end + strcspn(end, " "))
		if (end[0] == 'm')
			ms += end[1] == 'i' ? n * 60000 : n;
		else if (end[0] != 'u')
			ms += end[0] == 'h' ? n * 3600000 : n * 1000;
	return ms * 1000 > s->stop_us;
}

/* This replaces the properties that unit_show() has fetched. */
static bool
has_stop_job(const char *unit)
{
	char why[SERVICE_TEXT];

	return unit_get_number("Job") != 0 &&
	    units_control(NULL, (const char *[]){ "list-jobs", unit, NULL }, 0,
		SYSTEMCTL_US, why) &&
	    units_have_said(" stop ");
}

/* The result is also "no" before any test, and after a skip by the guard. */
static bool
is_skipped(const struct conf_service *s)
{
	return unit_is("ConditionResult", "no") &&
	    unit_get_number("ConditionTimestampMonotonic") >
	    service_get_permit_time(s->name);
}

/* A unit that a socket starts, or that its own condition skips, may rest. */
static enum units_state
judge_unit(const char *unit, bool skipped, char *cause)
{
	const bool may_rest = !unit_is("TriggeredBy", "");

	SAY(cause, "%.60s has failed (%.20s); see: journalctl -u %.60s", unit,
	    unit_get("Result"), unit);
	if (unit_has_failed_in_cycle())
		return UNITS_FAILED;
	if (unit_is("ActiveState", "deactivating"))
		return !may_rest && has_stop_job(unit) ? UNITS_HALTED :
							 UNITS_STOPPING;
	if (unit_is("ActiveState", "activating") ||
	    (unit_is_stopped() && unit_get_number("Job") != 0))
		return UNITS_STARTING;
	if (unit_is("ActiveState", "failed") && !unit_was_stopped_by_job(unit))
		return UNITS_FAILED;
	if (!unit_is_stopped() || may_rest || skipped)
		return UNITS_ACTIVE;
	SAY(cause, "%.60s does not stay active; see: systemctl status %.60s",
	    unit, unit);
	return unit_was_stopped_by_job(unit) ? UNITS_HALTED : UNITS_FAILED;
}

/* Returns a bit for each unit that a listed timer or path unit starts. */
static uint32_t
find_timed(const struct conf_service *s)
{
	uint32_t timed = 0;

	for (unsigned i = 0; i < s->nunits; i++) {
		if (has_suffix(s->units[i], ".service") ||
		    has_suffix(s->units[i], ".socket") ||
		    !unit_show(s->units[i]))
			continue;
		for (unsigned k = 0; k < s->nunits; k++)
			timed |= (uint32_t)unit_is("Triggers", s->units[k])
			    << k;
	}
	return timed;
}

/* This replaces the properties that unit_show() has fetched. */
static enum units_state
judge_run(const struct conf_service *s, unsigned i, struct units_probe *p,
    char *cause)
{
	const bool stopped = unit_is_stopped();
	enum units_state state;

	p->runs[i] = unit_identify_run(s->units[i]);
	if (unit_is("TriggeredBy", ""))
		p->run += p->runs[i];
	state = judge_unit(s->units[i], i > 0 && is_skipped(s), cause);
	if (state >= UNITS_HALTED || (stopped && state != UNITS_ACTIVE))
		p->down |= 1U << i;
	if (state == UNITS_HALTED && service_is_held(s->name) &&
	    unit_ends_with_target(s, s->units[i], p->runs[i]))
		p->with_target |= 1U << i;
	return state;
}

void
units_probe(const struct conf_service *s, struct units_probe *p)
{
	const uint32_t timed = find_timed(s);
	char cause[SERVICE_TEXT];
	uint64_t ended, first_end = UINT64_MAX;
	enum units_state state;

	*p = (struct units_probe){ .state = UNITS_ACTIVE,
		.ends = units_hash_ends(s) };
	for (unsigned i = 0; i < s->nunits; i++) {
		if (!unit_show(s->units[i])) {
			p->state = UNITS_UNKNOWN;
			SAY(p->obstacle,
			    "systemd does not answer; see: systemctl status");
			return;
		}
		find_obstacle(s, s->units[i], p->obstacle);
		check_order(s, i, p->obstacle);
		p->unstopped |= (uint32_t)(unit_judge_stop() == STOP_FAILED)
		    << i;
		p->outside |= is_outside(s);
		if (stops_slowly(s) && !conf_service_is_guest(s))
			(void)strlcpy(p->slow, s->units[i], sizeof(p->slow));
		if (!unit_is_stopped() ||
		    (!unit_is("ControlGroup", "") &&
			!units_is_group_empty(unit_get("ControlGroup"))))
			p->running |= 1U << i;
		p->loaded |= (uint32_t)unit_is("LoadState", "loaded") << i;
		p->unguarded |= (uint32_t)!is_guarded(s, s->units[i]) << i;
		if (strncmp(unit_get("UnitFileState"), "enabled", 7) == 0)
			p->enabled |= 1U << i;
		p->queued |= unit_is_stopped() && unit_get_number("Job") != 0;
		if ((timed >> i & 1) != 0)
			continue;
		if (unit_is("UnitFileState", "disabled") &&
		    unit_is("TriggeredBy", ""))
			p->disabled |= 1U << i;
		p->restarts += (unsigned)unit_get_number("NRestarts");
		ended = unit_get_number("ActiveExitTimestampMonotonic");
		state = judge_run(s, i, p, cause);
		p->failed |= (uint32_t)(state == UNITS_FAILED) << i;
		/* The end of one unit may stop or break the others. */
		if (state >= UNITS_HALTED ? ended >= first_end :
					    state <= p->state)
			continue;
		if (state >= UNITS_HALTED)
			first_end = ended;
		p->state = state;
		p->unit = i;
		(void)strlcpy(p->cause, cause, sizeof(p->cause));
	}
}

bool
units_are_unchanged(const struct conf_service *s, const struct units_probe *p)
{
	char word[CONF_UNIT_LEN + 2];
	uint32_t active = 0;

	for (unsigned i = 0; i < s->nunits; i++) {
		(void)snprintf(word, sizeof(word), "\n%s ", s->units[i]);
		active |= (uint32_t)units_have_said(word) << i;
	}
	return active == p->running && units_hash_ends(s) == p->ends;
}

/* Returns a unit of a paused service that a start would start too, or NULL. */
static const char *
find_paused(const struct conf *c, const struct conf_service *s, uint64_t paused,
    const char *unit)
{
	for (const struct conf_service *o = c->services;
	     o < c->services + c->nservices; o++) {
		uint32_t pulled;

		if (o == s || (paused >> (o - c->services) & 1) == 0)
			continue;
		if (!unit_show(unit))
			return o->units[0];
		pulled = unit_find_listed("Requires", o) |
		    unit_find_listed("BindsTo", o) |
		    unit_find_listed("Wants", o);
		for (unsigned i = 0; i < o->nunits; i++)
			if ((pulled >> i & 1) != 0 &&
			    !unit_is_steady(o->units[i]))
				return o->units[i];
	}
	return NULL;
}

/* False if the start is needless or harmful; p then has the result. */
static bool
must_start(const struct conf *c, const struct conf_service *s, uint64_t paused,
    struct units_probe *p)
{
	char target[SERVICE_NAME_LEN];
	const char *other;

	(void)snprintf(target, sizeof(target), SERVICE_TARGET, s->name);
	units_probe(s, p);
	if (p->state == UNITS_ACTIVE && p->running != 0 &&
	    unit_is_steady(target))
		return false;
	for (unsigned i = 0; i < s->nunits; i++) {
		if (p->state == UNITS_UNKNOWN)
			SAY(p->cause, "%s", p->obstacle);
		else if ((other = find_paused(c, s, paused, s->units[i])) !=
		    NULL)
			SAY(p->cause,
			    "its start would also start %.60s, which an operator has stopped; see: service",
			    other);
		else if ((p->unstopped >> i & 1) != 0)
			SAY(p->cause, "the stop of %.60s has failed",
			    s->units[i]);
		else
			continue;
		p->state = UNITS_FAILED;
		return false;
	}
	return true;
}

/* A stop of the target would also end the units of an operator. */
void
units_undo_start(const struct conf_service *s)
{
	const uint32_t started = service_get_started(s->name);
	const char *words[CONF_UNITS_MAX + 2] = { "stop" };
	char why[SERVICE_TEXT];
	unsigned n = 1;

	for (unsigned i = 0; i < s->nunits; i++)
		if ((started >> i & 1) != 0)
			words[n++] = s->units[i];
	if (n > 1 &&
	    !units_control(NULL, words, 0, MAX(s->stop_us, SYSTEMCTL_US), why))
		log_warnx(
		    "service %s: its units may still run after the failed start: systemctl stop: %s",
		    s->name, why);
}

void
units_start(const struct conf *c, const struct conf_service *s, uint64_t paused,
    struct units_probe *p)
{
	const uint32_t timed = find_timed(s);
	char why[SERVICE_TEXT];
	bool ok = true, cancelled;
	unsigned i = 0;

	if (!must_start(c, s, paused, p))
		return;
	/* The record outlasts this task, and its runner. */
	if ((paused >> (s - c->services) & 1) != 0)
		(void)service_set_started(s->name,
		    service_get_started(s->name) |
			((~p->running | p->down) & ~timed));
	/* This also clears the limit of starts, and NRestarts=. */
	(void)units_control(s, (const char *[]){ "reset-failed", NULL }, 0,
	    SYSTEMCTL_US, why);
	do
		ok = units_control(s, (const char *[]){ "start", NULL },
		    s->ordered ? timed | ~(1U << i) : timed, FOREVER_US, why);
	while (ok && s->ordered && ++i < s->nunits);
	/* Only a stop job cancels a start. */
	cancelled = !ok && units_have_said(" canceled.");
	units_probe(s, p);
	if ((p->state == UNITS_HALTED && (!cancelled || p->failed != 0)) ||
	    (!ok && p->state == UNITS_ACTIVE)) {
		p->state = UNITS_FAILED;
		if (!ok)
			SAY(p->cause, "systemctl start: %.170s", why);
	}
}
