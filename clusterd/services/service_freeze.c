/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Pauses and kills guests through their control groups; see the header. */

#include <glob.h>
#include <limits.h>
#include <stdio.h>

#include "base/log.h"
#include "base/loop.h"
#include "base/small_file.h"
#include "config/conf_reservation.h"
#include "service_files.h"
#include "service_freeze.h"
#include "service_release.h"
#include "service_unit.h"

#define REPEAT_US UINT64_C(250000) /* libvirt may create a scope meanwhile */

enum step {
	STEP_THAW,
	STEP_FREEZE,
	STEP_KILL
};

/*
 * The slice itself stays thawed: systemd 257 waits for each process that it
 * starts there.  systemd thaws a scope that it stops, but not libvirt's group
 * inside that scope.  Returns true after a change.
 */
static bool
freeze_scope(const char *scope, const char *value)
{
	static const char *const groups[] = { "/libvirt", "" };
	char path[PATH_MAX], was[4];
	bool changed = false;

	for (size_t i = 0; i < NITEMS(groups); i++) {
		(void)snprintf(path, sizeof(path), "%s%s/cgroup.freeze", scope,
		    groups[i]);
		if (small_file_text(path, was, sizeof(was)) <= 0 ||
		    was[0] != value[0])
			changed |= service_write_group(path, value);
	}
	return changed;
}

/* The group may outlive its processes, and libvirt may use its name again. */
static void
kill_scope(const char *scope)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/cgroup.kill", scope);
	(void)freeze_scope(scope, service_write_group(path, "1") ? "0" : "1");
}

static void
take_step(const struct conf_service *s, enum step step)
{
	char group[SERVICE_GROUP_LEN], pattern[PATH_MAX];
	glob_t g = { .gl_pathc = 0 };
	bool changed = false;

	if (!service_find_slice(s, group))
		return;
	(void)snprintf(pattern, sizeof(pattern), CGROUPS "%s/*.scope", group);
	(void)glob(pattern, GLOB_NOESCAPE, NULL, &g);
	for (size_t i = 0; i < g.gl_pathc; i++) {
		if (step == STEP_KILL)
			kill_scope(g.gl_pathv[i]);
		else
			changed |= freeze_scope(g.gl_pathv[i],
			    step == STEP_FREEZE ? "1" : "0");
	}
	globfree(&g);
	if (changed)
		log_warnx("service %s: %s", s->name,
		    step == STEP_FREEZE ?
			"paused, because this node may have been fenced; see: status" :
			"resumed, because this node has not been fenced");
}

static bool
has_entry(const struct conf *c, const char *name)
{
	const struct conf_service *s =
	    c == NULL ? NULL : conf_service_byname(c, name);

	return s != NULL && s->failover != FAILOVER_POWER;
}

/* Returns false if no such guest exists.  A held file may outlive its entry. */
static bool
visit_guests(const struct conf *c, uint64_t mounted, enum step step)
{
	static struct service_list held;
	bool found = false;

	for (unsigned i = 0; c != NULL && i < c->nservices; i++) {
		if (c->services[i].failover == FAILOVER_POWER)
			continue;
		take_step(&c->services[i],
		    (mounted >> i & 1) != 0 ? step : STEP_KILL);
		found = true;
	}
	held.n = 0;
	(void)service_read_held(&held);
	for (unsigned i = 0; i < held.n; i++) {
		if (held.v[i].failover == FAILOVER_POWER ||
		    has_entry(c, held.v[i].name))
			continue;
		take_step(&held.v[i], step);
		found = true;
	}
	return found;
}

void
freezer_kill_guests(const struct conf *c)
{
	(void)visit_guests(c, 0, STEP_KILL);
}

uint64_t
freezer_enforce(struct freezer *f, const struct conf *c, uint64_t mounted)
{
	const struct guest_lease *l = &f->lease;
	const uint64_t now = clock_boot_us();

	if (conf_reservation(c) == NULL)
		return 0;
	if (l->is_lost) /* service_freeze.3 */
		return visit_guests(c, mounted, STEP_KILL) ? REPEAT_US : 0;
	if (f->is_paused && now < l->resume_until) { /* service_freeze.2 */
		(void)visit_guests(c, mounted, STEP_THAW);
		f->is_paused = false;
	}
	f->is_paused |= now >= l->run_until;
	if (!f->is_paused)
		return l->run_until - now;
	return visit_guests(c, mounted, STEP_FREEZE) ? REPEAT_US : 0;
}
