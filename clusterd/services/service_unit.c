/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs systemctl(1), and reads the properties of units; see service_unit.h. */

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/small_file.h"
#include "process/run_wait.h"
#include "service_unit.h"

#define SYSTEMCTL "/bin/systemctl"

enum {
	OUTPUT_MAX = 32768,
	WORDS_MAX = 4
};

/* The output of the last command, after a newline. */
static char output[OUTPUT_MAX + 2];

bool
run_command(const char *const *argv, const char *user, uint64_t timeout_us,
    char why[SERVICE_TEXT], char last[SERVICE_BRIEF])
{
	const struct run_what what = { .argv = argv,
		.user = user,
		.timeout_us = timeout_us,
		.keep = OUTPUT_MAX };
	struct run_result r;
	const bool ok = run_and_wait(&what, &r, output + 1);

	output[0] = '\n';
	output[r.outlen + 1] = '\0';
	if (r.timeout)
		SAY(why, "it did not end in time");
	else if (r.code == -1)
		SAY(why, "it could not start");
	else
		SAY(why, "%s %d", r.signaled ? "signal" : "status", r.code);
	(void)strlcpy(last, r.last, SERVICE_BRIEF);
	return ok;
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
	char target[SERVICE_NAME_LEN], last[SERVICE_BRIEF] = "";
	size_t n = 1;

	if (s != NULL && s->nunits == 0)
		return true;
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
	if (run_command(argv, "", timeout_us, why, last))
		return true;
	if (last[0] != '\0') {
		(void)strlcat(why, ": ", SERVICE_TEXT);
		(void)strlcat(why, last, SERVICE_TEXT);
	}
	return false;
}

bool
units_list_active(const struct conf *c)
{
	const char *argv[CONF_SERVICES_MAX * CONF_UNITS_MAX + 7] = { SYSTEMCTL,
		"list-units", "--state=active", "--plain", "--full",
		"--no-legend" };
	char why[SERVICE_TEXT], last[SERVICE_BRIEF];
	size_t n = 0;

	while (argv[n] != NULL)
		n++;
	for (const struct conf_service *s = c->services;
	     s < c->services + c->nservices; s++)
		for (unsigned i = 0; i < s->nunits; i++)
			argv[n++] = s->units[i];
	return run_command(argv, "", SYSTEMCTL_US, why, last);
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
		"InactiveEnterTimestampMonotonic,ExecMainExitTimestampMonotonic,"
		"ControlPID,InvocationID,ExecMainStatus,MainPID,ExecStop,TimeoutStopUSec,"
		"Wants,Requires,Requisite,BindsTo,BoundBy,Before,"
		"ConditionTimestampMonotonic",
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
unit_lists(const char *property, const char *unit)
{
	size_t len;

	for (const char *p = unit_get(property); (len = strcspn(p, " ")) > 0;
	     p += len + (p[len] == ' '))
		if (len == strlen(unit) && strncmp(p, unit, len) == 0)
			return true;
	return false;
}

uint32_t
unit_find_listed(const char *property, const struct conf_service *other)
{
	uint32_t listed = 0;

	for (unsigned i = 0; i < other->nunits; i++)
		listed |= (uint32_t)unit_lists(property, other->units[i]) << i;
	return listed;
}

bool
unit_is_steady(const char *unit)
{
	return unit_show(unit) && unit_is("ActiveState", "active") &&
	    unit_get_number("Job") == 0;
}

bool
unit_was_active(void)
{
	return unit_get_number("ActiveEnterTimestampMonotonic") >=
	    unit_get_number("InactiveExitTimestampMonotonic");
}

/* After a stop job, the program exits when the unit is no longer active. */
bool
unit_has_exited(void)
{
	uint64_t exited = unit_get_number("ExecMainExitTimestampMonotonic");

	if (unit_is("RemainAfterExit", "yes") &&
	    (unit_is("ExecMainStatus", "0") || unit_is("Result", "success")))
		return false;
	return exited > unit_get_number("ActiveEnterTimestampMonotonic") &&
	    exited <= unit_get_number("ActiveExitTimestampMonotonic");
}

/* Each command has a line.  A daemon-reload erases its status. */
static bool
has_run_stop(void)
{
	static const char ok[] = "; code=exited ; status=0";

	for (const char *p = output; (p = strstr(p, "\nExecStop={")) != NULL;
	     p++)
		if (memmem(p, strcspn(p + 1, "\n"), ok, strlen(ok)) == NULL)
			return false;
	return true;
}

/* service_release.3.  A crash runs no ExecStop=. */
enum stop_outcome
unit_judge_stop(void)
{
	if (!unit_is("ActiveState", "failed") || !unit_was_active() ||
	    unit_has_exited())
		return STOP_CLEAN;
	if (unit_is("RemainAfterExit", "yes") &&
	    (unit_is("Type", "oneshot") || !has_run_stop()))
		return STOP_FAILED;
	return unit_is("Result", "timeout") ||
		unit_get_number("ExecMainStatus") == SIGKILL ?
	    STOP_KILLED :
	    STOP_CLEAN;
}

bool
units_have_said(const char *text)
{
	return strstr(output, text) != NULL;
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
