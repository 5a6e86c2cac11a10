/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * RequiresMountsFor= ignores a mount that disappears, but follows a restart of
 * the mount unit.  In that one transaction systemd stops the dependents, and
 * queues their starts behind mount.clusterd.  Its queue is the only list: a
 * timer's start merges with the restart, and an operator's stop replaces it.
 * Job mode "fail" keeps our requests from cancelling any stop.
 */

#include <sys/stat.h>
#include <sys/wait.h>

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cover.h"
#include "privsep/clusterd.h"
#include "volume_unit.h"

/* Programs get errors for up to this time before the mount has exited. */
#define ERRORS_US  UINT64_C(10000000)
#define POLL_US	   100000
#define REFUSALS_S 3600
#define DAEMON	   "clusterd.service"

#define SYSTEMCTL(...)                                                         \
	run_systemctl((const char *[]){ "systemctl", __VA_ARGS__, NULL })
#define QUEUE(verb, unit)                                                      \
	SYSTEMCTL("--no-block", "--job-mode=fail", verb, "--", unit)

/* The output and the errors of the last systemctl, after a newline. */
static char output[1 << 17] = "\n";
/* The last failure after which the work went on without a unit. */
static char omission[2 * UNIT_MAX];

bool
unit_name(const char *dir, char name[UNIT_MAX])
{
	char one[8];

	name[0] = '\0';
	for (const char *p = dir + 1; *p != '\0'; p++) {
		if (isalnum((unsigned char)*p) || *p == ':' || *p == '_' ||
		    *p == '/' || (*p == '.' && p != dir + 1))
			snprintf(one, sizeof(one), "%c", *p == '/' ? '-' : *p);
		else
			snprintf(one, sizeof(one), "\\x%02x",
			    (unsigned char)*p);
		(void)strlcat(name, one, UNIT_MAX);
	}
	return name[0] != '\0' && strlcat(name, ".mount", UNIT_MAX) < UNIT_MAX;
}

static bool
run_systemctl(const char *const *argv)
{
	size_t len = 1;
	int fds[2], status;
	ssize_t n;
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) == -1)
		return false;
	if ((pid = fork()) == 0) {
		if (dup2(fds[1], STDOUT_FILENO) != -1 &&
		    dup2(fds[1], STDERR_FILENO) != -1)
			execvp(argv[0], (char *const *)(uintptr_t)argv);
		_exit(127);
	}
	close(fds[1]);
	while ((n = read(fds[0], output + len, sizeof(output) - 1 - len)) > 0)
		len += (size_t)n;
	output[len] = '\0';
	close(fds[0]);
	return pid != -1 && waitpid(pid, &status, 0) == pid && status == 0;
}

static bool
has_output(const char *text)
{
	return strstr(output, text) != NULL;
}

static bool
print_failure(void)
{
	dprintf(STDERR_FILENO, "%s", output + 1);
	return false;
}

static bool
record_omission(const char *action, const char *unit, const char *cause)
{
	snprintf(omission, sizeof(omission), "cannot %s %s: %.*s", action, unit,
	    (int)strcspn(cause, "\n"), cause);
	return false;
}

/* Returns true if there is none. */
static bool
print_omission(void)
{
	if (omission[0] == '\0')
		return true;
	dprintf(STDERR_FILENO, "%s\n", omission);
	omission[0] = '\0';
	return false;
}

/* A request can fail while systemd executes itself again, as in an upgrade. */
static bool
show_unit(const char *unit, const char *properties)
{
	for (int tries = 0; tries < 3; tries++) {
		if (SYSTEMCTL("show", "-p", properties, "--", unit))
			return true;
		usleep(POLL_US);
	}
	return record_omission("ask systemd about", unit, output + 1);
}

static uint64_t
get_number(const char *key)
{
	const char *p = strstr(output, key);

	return p == NULL ? 0 : strtoull(p + strlen(key), NULL, 10);
}

/*
 * Adds the units that the output has after the key, unless the list has them.
 * systemctl quotes a name with a backslash as for the shell.
 */
static void
add_units(char *list, size_t size, const char *key)
{
	const char *p = strstr(output, key);
	char word[UNIT_MAX + 2] = " ";
	size_t n;

	for (p = p == NULL ? "" : p + strlen(key); *p != '\0' && *p != '\n';
	     p += *p == ' ') {
		for (n = 1; strchr(" \n", *p) == NULL; p++) {
			p += p[0] == '\\' && p[1] == '\\';
			if (*p != '"' && n < UNIT_MAX)
				word[n++] = *p;
		}
		(void)strlcpy(word + n, " ", 2);
		if (strstr(list, word) == NULL)
			(void)strlcat(list, word + 1, size);
	}
}

/* After an operator's stop, the program exits when the unit is not active. */
static bool
has_exited_by_itself(uint64_t since)
{
	uint64_t exited = get_number("\nExecMainExitTimestampMonotonic=");

	return exited >= since &&
	    exited > get_number("\nActiveEnterTimestampMonotonic=") &&
	    exited <= get_number("\nActiveExitTimestampMonotonic=");
}

/* A transaction that contradicts a queued job may succeed later. */
static bool
has_met_job(void)
{
	return has_output(" is destructive");
}

/* Gives the path of the file of refusals; true if that file is recent. */
static bool
find_refusals(const char *unit, char path[PATH_MAX])
{
	struct stat st;

	snprintf(path, PATH_MAX, RUN_DIR "/refused.%s", unit);
	return stat(path, &st) == 0 && time(NULL) - st.st_mtime < REFUSALS_S;
}

/* A file, because the next daemon may have to report the refusal. */
static void
record_refusal(const char *unit, const char *name)
{
	char path[PATH_MAX];
	FILE *f = fopen(path, find_refusals(unit, path) ? "ae" : "we");

	if (f != NULL) {
		fprintf(f, "%s%s", ftell(f) > 0 ? " " : "", name);
		(void)fclose(f);
	} else
		(void)record_omission("start", name, output + 1);
}

bool
unit_list_refused(const char *dir, char *text, int size)
{
	char unit[UNIT_MAX], path[PATH_MAX];
	bool found;
	FILE *f;

	if (!unit_name(dir, unit) || !find_refusals(unit, path) ||
	    (f = fopen(path, "re")) == NULL)
		return false;
	found = fgets(text, size, f) != NULL;
	(void)fclose(f);
	return found;
}

/*
 * Starts the dependents that have exited by themselves since that time, or with
 * since 0 those that run.  The latter changes nothing, but finds the units that
 * make systemd refuse a restart.  A refused unit is stopped and recorded.
 */
static void
start_dependents(const char *unit, uint64_t since)
{
	static char list[sizeof(output)];
	char name[UNIT_MAX];
	bool starts;
	size_t len;

	snprintf(list, sizeof(list), " %s ", unit);
	for (const char *p = list + 1; (len = strcspn(p, " ")) > 0;
	     p += len + (p[len] == ' ')) {
		snprintf(name, sizeof(name), "%.*s", (int)len, p);
		if (!show_unit(name,
			"RequiredBy,RequisiteOf,BoundBy,ConsistsOf,ActiveState,"
			"Job,ExecMainExitTimestampMonotonic,"
			"ActiveEnterTimestampMonotonic,"
			"ActiveExitTimestampMonotonic"))
			continue;
		add_units(list, sizeof(list), "\nRequiredBy=");
		add_units(list, sizeof(list), "\nRequisiteOf=");
		add_units(list, sizeof(list), "\nBoundBy=");
		add_units(list, sizeof(list), "\nConsistsOf=");
		starts = since != 0 ? has_exited_by_itself(since) :
				      has_output("\nActiveState=activ") ||
			has_output("\nActiveState=reloading");
		/* This clears the limit of starts. */
		if (starts || get_number("\nJob=") != 0)
			(void)SYSTEMCTL("reset-failed", "--", name);
		if (!starts || QUEUE("start", name) || has_met_job())
			continue;
		(void)SYSTEMCTL("--no-block", "stop", "--", name);
		record_refusal(unit, name);
	}
}

/*
 * Our stop job also stops the running units that require the daemon, although
 * no operator has stopped them.  clusterd.service starts them from this file.
 */
static void
record_requirers(void)
{
	static char list[sizeof(output)];
	FILE *f;

	(void)strlcpy(list, " ", sizeof(list));
	if (show_unit(DAEMON, "RequiredBy"))
		add_units(list, sizeof(list), "\nRequiredBy=");
	for (char *rest = list, *name; (name = strsep(&rest, " ")) != NULL;) {
		if (name[0] == '\0' || !show_unit(name, "ActiveState,Job") ||
		    !has_output("\nActiveState=activ") ||
		    get_number("\nJob=") != 0)
			continue;
		if ((f = fopen(RUN_DIR "/stopped-units", "ae")) != NULL)
			fprintf(f, "%s%c", name, '\0');
		if (f == NULL || fclose(f) != 0)
			(void)record_omission("record", name, strerror(errno));
	}
}

/*
 * A dependent's Wants= would start a daemon that ends without a stop job.  But
 * the job would override Restart=, which must apply to a daemon that has died.
 */
static void
keep_daemon_stopped(bool in_daemon)
{
	if (show_unit(DAEMON, "ActiveState,Restart") &&
	    has_output("\nActiveState=deactivating") &&
	    (in_daemon || has_output("\nRestart=no\n"))) {
		record_requirers();
		(void)QUEUE("stop", DAEMON);
	}
}

/* Also succeeds if another program has unmounted the volume meanwhile. */
static bool
queue_restart(const char *dir, const char *unit, bool in_daemon)
{
	for (unsigned refusals = 0; cover_top(dir) == TOP_VOLUME;
	     usleep(2 * POLL_US)) {
		if (refusals == 3 || unit_system_stops())
			return false;
		/* A stop of mount.clusterd would leave the volume mounted. */
		if (show_unit(unit, "ActiveState") &&
		    has_output("\nActiveState=activating"))
			continue;
		keep_daemon_stopped(in_daemon);
		if (QUEUE("restart", unit))
			break;
		if (!has_met_job()) {
			refusals++;
			start_dependents(unit, 0);
		}
	}
	return true;
}

/* A restart job becomes a start job when its stop is over. */
static bool
is_stopping(const char *dir, const char *unit)
{
	if (!SYSTEMCTL("list-jobs", "--full", "--no-legend", "--", unit))
		return cover_top(dir) == TOP_VOLUME;
	return has_output(" restart ") || has_output(" stop ");
}

/* A unit from fstab(5) would not wait for the daemon. */
static bool
find_unit(const char *dir, char unit[UNIT_MAX])
{
	return unit_has_systemd() && unit_name(dir, unit) &&
	    show_unit(unit, "FragmentPath") && has_output("/generator.late/");
}

bool
unit_restart(const char *dir, uint64_t age_us, bool in_daemon)
{
	char unit[UNIT_MAX];
	struct timespec now;
	uint64_t us;

	/* Unless it is immutable, only the dead mount protects the folder. */
	if (!cover_outlasts_unmount(dir) || !find_unit(dir, unit))
		return print_omission();
	clock_gettime(CLOCK_MONOTONIC, &now);
	us = (uint64_t)now.tv_sec * 1000000;
	if (queue_restart(dir, unit, in_daemon)) {
		start_dependents(unit, us - MIN(us, age_us + ERRORS_US) + 1);
		while (in_daemon && is_stopping(dir, unit))
			usleep(POLL_US);
		/* A busy kernel volume stays, and its services restart. */
		if (!in_daemon || cover_top(dir) != TOP_VOLUME)
			return print_omission();
	}
	if (!(in_daemon ? SYSTEMCTL("stop", "--", unit) :
			  SYSTEMCTL("--no-block", "stop", "--", unit)))
		(void)record_omission("stop", unit, output + 1);
	return print_omission();
}

bool
unit_cancel(const char *dir)
{
	char unit[UNIT_MAX];

	if (cover_top(dir) != TOP_VOLUME && find_unit(dir, unit) &&
	    !SYSTEMCTL("stop", "--", unit))
		(void)record_omission("stop", unit, output + 1);
	return print_omission();
}

bool
unit_has_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0;
}

bool
unit_system_stops(void)
{
	return unit_has_systemd() && !SYSTEMCTL("is-system-running") &&
	    strcmp(output, "\nstopping\n") == 0;
}

bool
unit_reload_all(void)
{
	return SYSTEMCTL("daemon-reload") || print_failure();
}
