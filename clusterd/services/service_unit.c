/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Examines and starts units with systemctl(1); see service_unit.h. */

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/small_file.h"
#include "process/run.h"
#include "service_files.h"
#include "service_unit.h"

#define SYSTEMCTL  "/bin/systemctl"
#define FOREVER_US UINT64_C(1000000000000)

#define SAY(text, ...) (void)snprintf(text, SERVICE_TEXT, __VA_ARGS__)

enum {
	OUTPUT_MAX = 32768,
	WORDS_MAX = 4
};

/* The output of the last command, after a newline. */
static char output[OUTPUT_MAX + 2];

struct command {
	struct loop *loop;
	char *why;
	bool ok;
};

static void
on_command_end(void *arg, const struct run_result *r)
{
	struct command *c = arg;

	loop_stop(c->loop);
	(void)snprintf(output, sizeof(output), "\n%.*s", (int)r->outlen,
	    r->out);
	c->ok = !r->timeout && !r->signaled && r->code == 0;
	if (r->timeout)
		SAY(c->why, "it did not end in time");
	else
		SAY(c->why, "%s %d%s%.150s", r->signaled ? "signal" : "status",
		    r->code, r->last[0] != '\0' ? ": " : "", r->last);
}

bool
run_command(const char *const *argv, uint64_t timeout_us,
    char why[SERVICE_TEXT])
{
	const struct run_what what = { .argv = argv,
		.timeout_us = timeout_us,
		.keep = OUTPUT_MAX };
	struct command c = { .loop = loop_new(), .why = why };
	struct run *run = NULL;

	if (c.loop != NULL)
		run = run_start(c.loop, &what, on_command_end, &c);
	if (run != NULL)
		loop_run(c.loop, NULL, NULL);
	else
		SAY(why, "%s", strerror(errno));
	run_free(run);
	loop_free(c.loop);
	return c.ok;
}

static bool
has_suffix(const char *unit, const char *suffix)
{
	return strcmp(conf_unit_suffix(unit), suffix) == 0;
}

bool
units_control(const struct conf_service *s, const char *const *words,
    uint32_t skip, uint64_t timeout_us, char why[SERVICE_TEXT])
{
	const char *argv[WORDS_MAX + CONF_UNITS_MAX + 3] = { SYSTEMCTL };
	char target[SERVICE_NAME_LEN];
	size_t n = 1;

	while (*words != NULL)
		argv[n++] = *words++;
	if (s != NULL) {
		(void)snprintf(target, sizeof(target), SERVICE_TARGET, s->name);
		argv[n++] = target;
		/* A socket cannot start after its service. */
		for (int sockets = 1; sockets >= 0; sockets--)
			for (unsigned i = 0; i < s->nunits; i++)
				if ((skip >> i & 1) == 0 &&
				    has_suffix(s->units[i], ".socket") ==
					sockets)
					argv[n++] = s->units[i];
	}
	return run_command(argv, timeout_us, why);
}

bool
unit_show(const char *unit)
{
	const char *const words[] = { "show",
		"-pId,LoadState,ActiveState,UnitFileState,Job,Result,Type,"
		"NRestarts,ConditionResult,ControlGroup,Slice,PartOf,ConsistsOf,"
		"Triggers,TriggeredBy,Accept,PAMName,RefuseManualStart,"
		"RefuseManualStop,RemainAfterExit,InactiveExitTimestampMonotonic,"
		"ActiveEnterTimestampMonotonic,ActiveExitTimestampMonotonic,"
		"ExecMainExitTimestampMonotonic",
		unit, NULL };
	char why[SERVICE_TEXT];

	return units_control(NULL, words, 0, SYSTEMCTL_US, why) &&
	    unit_get("ActiveState")[0] != '\0';
}

/* In a list, systemctl quotes a name with a backslash as for the shell. */
const char *
unit_get(const char *property)
{
	static char value[OUTPUT_MAX];
	const char *p;
	size_t n = 0;

	(void)snprintf(value, sizeof(value), "\n%s=", property);
	p = strstr(output, value);
	for (p = p == NULL ? "" : p + strlen(value); *p != '\0' && *p != '\n';
	     p++)
		if (*p != '"' && (p[0] != '\\' || p[1] != '\\'))
			value[n++] = *p;
	value[n] = '\0';
	return value;
}

bool
unit_is(const char *property, const char *value)
{
	return strcmp(unit_get(property), value) == 0;
}

uint64_t
unit_get_number(const char *property)
{
	return strtoull(unit_get(property), NULL, 10);
}

bool
unit_is_stopped(void)
{
	return unit_is("ActiveState", "inactive") ||
	    unit_is("ActiveState", "failed");
}

bool
units_is_group_empty(const char *group)
{
	char path[PATH_MAX], text[256];

	(void)snprintf(path, sizeof(path), CGROUPS "%s/cgroup.events", group);
	if (small_file_text(path, text, sizeof(text)) == -1)
		return errno == ENOENT;
	return strstr(text, "populated 0\n") != NULL;
}

/* A plain dash would put the slice of db-2 into that of db. */
void
units_name_slice(const char *service, char name[SERVICE_NAME_LEN])
{
	(void)strlcpy(name, "clusterd-", SERVICE_NAME_LEN);
	for (const char *p = service; *p != '\0'; p++)
		(void)strlcat(name, *p == '-' ? "\\x2d" : (char[]){ *p, '\0' },
		    SERVICE_NAME_LEN);
	(void)strlcat(name, ".slice", SERVICE_NAME_LEN);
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

/* After an operator's stop, the program exits when the unit is not active. */
static bool
has_exited_by_itself(void)
{
	uint64_t exited = unit_get_number("ExecMainExitTimestampMonotonic");

	return exited > unit_get_number("ActiveEnterTimestampMonotonic") &&
	    exited <= unit_get_number("ActiveExitTimestampMonotonic");
}

/* A unit that a socket starts, or that its own condition skips, may rest. */
static enum units_state
judge_unit(const char *unit, bool first, char *cause)
{
	SAY(cause, "%.60s has failed (%.20s); see: journalctl -u %.60s", unit,
	    unit_get("Result"), unit);
	if (unit_is("ActiveState", "deactivating"))
		return UNITS_STOPPING;
	if (unit_is("ActiveState", "activating") ||
	    (unit_is_stopped() && unit_get_number("Job") != 0))
		return UNITS_STARTING;
	if (unit_is("ActiveState", "failed"))
		return UNITS_FAILED;
	if (!unit_is_stopped() || !unit_is("TriggeredBy", "") ||
	    (!first && unit_is("ConditionResult", "no")))
		return UNITS_ACTIVE;
	SAY(cause, "%.60s does not stay active; see: systemctl status %.60s",
	    unit, unit);
	return has_exited_by_itself() ? UNITS_FAILED : UNITS_HALTED;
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

void
units_probe(const struct conf_service *s, struct units_probe *p)
{
	const uint32_t timed = find_timed(s);
	char cause[SERVICE_TEXT];
	enum units_state state;

	*p = (struct units_probe){ .state = UNITS_ACTIVE };
	if (s->nargs > 0 && access(s->args[0], X_OK) == -1)
		SAY(p->obstacle,
		    "the check %.80s cannot run: %.40s; install it, or correct "
		    "its path",
		    s->args[0], strerror(errno));
	for (unsigned i = 0; i < s->nunits; i++) {
		if (!unit_show(s->units[i])) {
			p->state = UNITS_UNKNOWN;
			SAY(p->obstacle,
			    "systemd does not answer; see: systemctl status");
			return;
		}
		find_obstacle(s, s->units[i], p->obstacle);
		if (!unit_is_stopped() ||
		    (!unit_is("ControlGroup", "") &&
			!units_is_group_empty(unit_get("ControlGroup"))))
			p->running |= 1U << i;
		p->unguarded |= (uint32_t)!is_guarded(s, s->units[i]) << i;
		if (strncmp(unit_get("UnitFileState"), "enabled", 7) == 0)
			p->enabled |= 1U << i;
		if ((timed >> i & 1) != 0)
			continue;
		p->restarts += (unsigned)unit_get_number("NRestarts");
		state = judge_unit(s->units[i], i == 0, cause);
		if (state > p->state) {
			p->state = state;
			(void)strlcpy(p->cause, cause, sizeof(p->cause));
		}
	}
}

void
units_start(const struct conf_service *s, struct units_probe *p)
{
	char why[SERVICE_TEXT];
	bool ok;

	/* This also clears the limit of starts, and NRestarts=. */
	(void)units_control(s, (const char *[]){ "reset-failed", NULL }, 0,
	    SYSTEMCTL_US, why);
	ok = units_control(s, (const char *[]){ "start", NULL }, find_timed(s),
	    FOREVER_US, why);
	units_probe(s, p);
	if (p->state != UNITS_HALTED && (ok || p->state != UNITS_ACTIVE))
		return;
	p->state = UNITS_FAILED;
	if (!ok)
		SAY(p->cause, "systemctl start: %.170s", why);
}
