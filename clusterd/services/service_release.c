/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Ends a service, and proves that; see service_release.h. */

#include <limits.h>
#include <stdio.h>

#include "base/loop.h"
#include "base/small_file.h"
#include "service_files.h"
#include "service_net.h"
#include "service_nfsd.h"
#include "service_release.h"
#include "service_unit.h"

#define INIT_SCOPE   "/init.scope"
#define PAUSE_MIN_US 5000
#define PAUSE_MAX_US 500000

struct release {
	const struct conf_service *service;
	/* A unit that started before its guard is outside the slice. */
	char groups[CONF_UNITS_MAX][SERVICE_GROUP_LEN];
	uint32_t scripts; /* a bit for each unit that only ExecStop= ends */
	uint32_t busy;	  /* those whose ExecStop= is running */
	bool killed, failed;
	char remains[SERVICE_TEXT];
};

/* Finds systemd's own part of the unified hierarchy, if it has cgroup.kill. */
static bool
find_root(char root[SERVICE_GROUP_LEN])
{
	char text[2048] = "\n", path[PATH_MAX], *p, *end;

	(void)small_file_text("/proc/1/cgroup", text + 1, sizeof(text) - 1);
	if ((p = strstr(text, "\n0::")) == NULL ||
	    (end = strstr(p, INIT_SCOPE "\n")) == NULL)
		return false;
	*end = '\0';
	(void)strlcpy(root, p + 4, SERVICE_GROUP_LEN);
	(void)snprintf(path, sizeof(path),
	    CGROUPS "%s" INIT_SCOPE "/cgroup.kill", root);
	return access(path, F_OK) == 0;
}

const char *
service_check_machine(const char *rundir)
{
	char root[SERVICE_GROUP_LEN];

	if (access("/run/systemd/system", F_OK) == -1)
		return "the machine does not run systemd: name other nodes in "
		       "the service, or use clustershell lock";
	if (getenv("NOTIFY_SOCKET") == NULL || strcmp(rundir, RUN_DIR) != 0)
		return "clusterd was not started by its unit: stop it, and "
		       "type: systemctl start clusterd";
	if (!find_root(root))
		return "services need Linux 5.14 and control groups of version "
		       "2: boot with systemd.unified_cgroup_hierarchy=1";
	return NULL;
}

/* systemd forgets the group of a stopped slice, even if processes remain. */
bool
service_find_slice(const struct conf_service *s, char group[SERVICE_GROUP_LEN])
{
	char name[SERVICE_NAME_LEN];

	units_name_slice(s->name, name);
	return find_root(group) &&
	    strlcat(group, "/clusterd.slice/", SERVICE_GROUP_LEN) <
	    SERVICE_GROUP_LEN &&
	    strlcat(group, name, SERVICE_GROUP_LEN) < SERVICE_GROUP_LEN;
}

bool
service_write_group(const char *path, const char *value)
{
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	const bool ok = fd != -1 && write(fd, value, strlen(value)) > 0;

	if (fd != -1)
		close(fd);
	return ok;
}

/* Returns whether the group had a process. */
static bool
kill_group(const char *group)
{
	const bool populated = !units_is_group_empty(group);
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), CGROUPS "%s/cgroup.kill", group);
	return service_write_group(path, "1") && populated;
}

bool
service_has_processes(const struct conf_service *s)
{
	char group[SERVICE_GROUP_LEN];

	return !service_find_slice(s, group) || !units_is_group_empty(group);
}

uint64_t
service_get_cpu_time(const struct conf_service *s)
{
	static const char key[] = "usage_usec ";
	char group[SERVICE_GROUP_LEN] = "", path[PATH_MAX], text[64];

	(void)service_find_slice(s, group);
	(void)snprintf(path, sizeof(path), CGROUPS "%s/cpu.stat", group);
	(void)small_file_text(path, text, sizeof(text));
	return strncmp(text, key, strlen(key)) == 0 ?
	    strtoull(text + strlen(key), NULL, 10) :
	    0;
}

static void
kill_processes(struct release *r)
{
	char group[SERVICE_GROUP_LEN];

	/* service_release.3: systemd may ignore the death of such a script. */
	if (r->busy == 0 && service_find_slice(r->service, group))
		r->killed |= kill_group(group);
	for (unsigned i = 0; i < r->service->nunits; i++)
		if (r->groups[i][0] != '\0' && (r->busy >> i & 1) == 0)
			r->killed |= kill_group(r->groups[i]);
}

static bool
is_running_stop(void)
{
	return unit_is("RemainAfterExit", "yes") && unit_is("MainPID", "0") &&
	    unit_is("ActiveState", "deactivating") && unit_was_active() &&
	    unit_get_number("ControlPID") != 0;
}

/* Also notes the control groups of the units. */
static bool
have_units_stopped(struct release *r)
{
	r->remains[0] = '\0';
	r->failed = false;
	for (unsigned i = 0; i < r->service->nunits; i++) {
		const char *unit = r->service->units[i];
		const bool known = unit_show(unit);
		enum stop_outcome outcome;

		if (known && strlen(unit_get("ControlGroup")) > 1)
			(void)strlcpy(r->groups[i], unit_get("ControlGroup"),
			    SERVICE_GROUP_LEN);
		if (known &&
		    (unit_is("Type", "oneshot") ||
			(unit_is("RemainAfterExit", "yes") &&
			    unit_is("MainPID", "0"))))
			r->scripts |= 1U << i;
		if (known)
			r->busy = (r->busy & ~(1U << i)) |
			    (uint32_t)is_running_stop() << i;
		if (!known || !unit_is_stopped()) {
			(void)snprintf(r->remains, SERVICE_TEXT,
			    "%.60s has not stopped; see: systemctl status %.60s",
			    unit, unit);
			continue;
		}
		outcome = unit_judge_stop();
		r->killed |= outcome == STOP_KILLED;
		r->failed |= outcome == STOP_FAILED;
		if (outcome == STOP_FAILED)
			(void)snprintf(r->remains, SERVICE_TEXT,
			    "the stop of %.50s has failed: end its work by hand, "
			    "and type: systemctl reset-failed %.50s",
			    unit, unit);
	}
	return r->remains[0] == '\0';
}

/* A qemu without its unit must not complete a migration, or write on. */
static void
kill_copy(const struct conf_service *s)
{
	char group[SERVICE_GROUP_LEN];

	if (conf_service_is_guest(s) && service_find_slice(s, group))
		(void)kill_group(group);
}

/* service_release.1 and 2, in that order. */
static bool
is_gone(struct release *r)
{
	const char *remains = "its permit cannot be removed from " SERVICE_DIR;
	const struct conf_service *s = r->service;
	bool empty;

	if (service_set_permit(s->name, PERMIT_NONE)) {
		if (!have_units_stopped(r))
			return false;
		kill_copy(s);
		empty = !service_has_processes(s);
		for (unsigned i = 0; i < s->nunits; i++)
			empty = empty &&
			    (r->groups[i][0] == '\0' ||
				units_is_group_empty(r->groups[i]));
		if (!empty)
			remains = "a process has not exited; see: "
				  "systemd-cgls /clusterd.slice";
		else if (nfsd_has_threads(s))
			remains = NFSD_REMAINS;
		else if (!net_remove_addresses(s))
			remains = "an address cannot be removed; see: "
				  "ip address";
		else
			return true;
	}
	(void)strlcpy(r->remains, remains, SERVICE_TEXT);
	return false;
}

static enum stop_outcome
release_service(const struct conf_service *s, bool urgent,
    release_progress_fn progress)
{
	const uint64_t deadline = clock_boot_us() + (urgent ? 0 : s->stop_us);
	char why[SERVICE_TEXT], told[SERVICE_TEXT] = "",
				slice[SERVICE_NAME_LEN];
	struct release r = { .service = s };
	useconds_t pause = PAUSE_MIN_US;

	(void)service_set_permit(s->name, PERMIT_NONE);
	(void)have_units_stopped(&r);
	/* service_release.3: an earlier release may have begun that stop. */
	for (unsigned i = 0; urgent && i < s->nunits; i++)
		if (r.groups[i][0] != '\0' && (r.scripts >> i & 1) == 0)
			(void)kill_group(r.groups[i]);
	/* Nothing is killed meanwhile, so that ExecStop= can do its work. */
	(void)units_control(s, (const char *[]){ "stop", NULL }, 0, s->stop_us,
	    why);
	units_name_slice(s->name, slice);
	for (; !is_gone(&r); pause = MIN(2 * pause, PAUSE_MAX_US)) {
		if (clock_boot_us() >= deadline)
			kill_processes(&r);
		else if (told[0] == '\0' && r.busy == 0)
			(void)units_control(NULL,
			    (const char *[]){ "kill", slice, NULL }, 0,
			    SYSTEMCTL_US, why);
		(void)units_control(s,
		    (const char *[]){ "--no-block", "stop", NULL }, 0,
		    SYSTEMCTL_US, why);
		if (strcmp(told, r.remains) != 0)
			progress(s->name, r.remains,
			    r.failed ? STOP_FAILED : STOP_CLEAN);
		(void)strlcpy(told, r.remains, sizeof(told));
		if (strcmp(told, NFSD_REMAINS) == 0)
			nfsd_stop_threads();
		(void)usleep(pause);
	}
	return r.killed ? STOP_KILLED : STOP_CLEAN;
}

enum stop_outcome
service_release(const struct conf_service *s, release_progress_fn progress)
{
	return release_service(s, false, progress);
}

static void
cut_services(const struct service_list *l)
{
	for (const struct conf_service *s = l->v; s < l->v + l->n; s++) {
		const bool stops = service_get_permit(s->name) == PERMIT_NONE;

		(void)service_set_permit(s->name, PERMIT_NONE);
		(void)net_remove_addresses(s);
		/* A guest also lacks its permit during a migration. */
		if (!stops || conf_service_is_guest(s))
			kill_processes(&(struct release){ .service = s });
	}
}

/* The record stands in for a damaged held file. */
static bool
read_held(struct service_list *l, struct service_list *recorded)
{
	bool ok;

	recorded->n = 0;
	ok = service_read_record(recorded);
	return service_read_mended(l, recorded->v, recorded->n) && ok;
}

void
service_cut_all(void)
{
	static struct service_list l, recorded;
	char why[SERVICE_TEXT];
	int lock;

	if (!service_has_held() || (lock = service_lock_files()) == -1)
		return;
	(void)read_held(&l, &recorded);
	cut_services(&l);
	for (unsigned i = 0; i < l.n; i++)
		(void)units_control(&l.v[i],
		    (const char *[]){ "--no-block", "stop", NULL }, 0,
		    SYSTEMCTL_US, why);
	close(lock);
}

/*
 * A held file may have been deleted, so the record counts too.  The machine's
 * only address in a subnet is its own.
 */
static void
add_remains(struct service_list *l, const struct service_list *recorded)
{
	struct net_survey net;

	for (unsigned i = 0; i < recorded->n && l->n < NITEMS(l->v); i++) {
		const struct conf_service *s = &recorded->v[i];

		if (service_is_listed(l, s->name))
			continue;
		net_survey(NULL, s, &net);
		if (!net.known || service_has_processes(s) ||
		    (net.present[0] != '\0' && net.outside[0] == '\0'))
			l->v[l->n++] = *s;
	}
}

bool
service_release_all(release_progress_fn progress)
{
	static struct service_list l, recorded;
	int error;
	bool ok;

	if (service_lock_files() == -1)
		return false;
	ok = read_held(&l, &recorded);
	error = errno;
	add_remains(&l, &recorded);
	cut_services(&l);
	for (const struct conf_service *s = l.v; s < l.v + l.n; s++) {
		(void)release_service(s, true, progress);
		(void)service_remove_held(s->name);
	}
	errno = error;
	return ok;
}
