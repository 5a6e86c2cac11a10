/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds out whether this node can take a guest.  No result ends a guest that
 * runs here.  The test reads the XML, so it may wait for the volume; the last
 * result counts meanwhile.
 */

#include <stdio.h>

#include "base/log.h"
#include "base/small_file.h"
#include "runner_internal.h"

#define READY_US   UINT64_C(30000000)
#define UNREADY_US UINT64_C(5000000)

enum {
	TESTS_MAX = 4 /* at once, for one volume */
};

static bool
has_room(const struct service *s)
{
	unsigned n = 0;

	for (unsigned i = 0; i < runner.n; i++)
		n += runner.services[i].guest.task.pid != 0 &&
		    conf_service_has_volume(runner.services[i].entry,
			s->entry->volumes[0]);
	return s->guest.task.pid == 0 && n < TESTS_MAX;
}

/* Repeated tests take turns, so their cost does not grow with the guests. */
static bool
is_test_due(const struct service *s)
{
	const uint64_t at = s->guest.next_at;

	if (at != 0 && !runner_is_due(MAX(at, runner.examine_at)))
		return false;
	for (const struct service *o = runner.services;
	     o < runner.services + runner.n; o++)
		if (o->guest.next_at != 0 && o->guest.next_at < at &&
		    has_room(o))
			return false;
	return has_room(s);
}

/* The cause of a new result may be libvirt, which all guests share. */
static void
repeat_tests(const struct service *s)
{
	for (struct service *o = runner.services;
	     o < runner.services + runner.n; o++)
		if (o != s && strcmp(o->guest.obstacle, s->guest.obstacle) == 0)
			o->guest.next_at = 0;
}

/*
 * libvirt lists no domain while it prepares an incoming guest, and an obstacle
 * would abort that migration.  A real failure of libvirt fails the copy itself.
 */
static bool
is_receiving(void)
{
	for (unsigned i = 0; i < runner.n; i++)
		if (runner.services[i].report.move.phase == MOVE_RECEIVING)
			return true;
	return false;
}

static void
judge_test(struct service *s, const struct task_result *r)
{
	struct guest_state *g = &s->guest;
	const bool is_ready = guest_is_ready(r->status);
	const char *why = is_ready ? "" : r->text;

	g->next_at =
	    runner.now + (r->status == GUEST_OK ? READY_US : UNREADY_US);
	if (r->status == GUEST_UNMOUNTED ||
	    (r->status == GUEST_UNKNOWN && g->judged) ||
	    (r->status == GUEST_ERROR && g->judged && is_receiving()))
		return;
	if (why[0] != '\0' && strcmp(why, g->obstacle) != 0)
		log_warnx("service %s: not ready: %s", s->entry->name, why);
	if (g->judged && strcmp(why, g->obstacle) != 0 &&
	    (g->status == GUEST_ERROR || r->status == GUEST_ERROR))
		repeat_tests(s);
	(void)strlcpy(g->obstacle, why, SERVICE_TEXT);
	(void)strlcpy(g->doubt, is_ready ? r->text : "", SERVICE_TEXT);
	g->status = r->status;
	g->mib = r->mib;
	g->judged = true;
}

/* The report of another member that has the guest, or NULL. */
static const struct service_report *
find_holder(const struct service *s)
{
	for (const struct cl_member *m = runner.view.members;
	     m < runner.view.members + runner.view.nmembers; m++) {
		const struct service_report *r = runner_find_report(s, m->node);

		if (m->node != runner.args.self && r != NULL &&
		    r->incarnation == m->incarnation &&
		    r->state >= SERVICE_STARTING)
			return r;
	}
	return NULL;
}

/* guest_ready.1.  Returns the flaw that the holder has found, or NULL. */
static const char *
find_shared_flaw(const struct service *s)
{
	const struct service_report *r = find_holder(s);

	return r != NULL && (r->guest & GUEST_IS_FLAWED) != 0 &&
		r->state < SERVICE_STOPPING && r->obstacle[0] != '\0' ?
	    r->obstacle :
	    NULL;
}

static enum guest_role
choose_role(const struct service *s)
{
	if (s->state == SERVICE_RUNNING || s->state == SERVICE_HALTED)
		return GUEST_HOLDER;
	return runner.synced && !s->held && find_holder(s) == NULL &&
		(s->wish.verb == WISH_STOP || s->guest.status == GUEST_FLAWED) ?
	    GUEST_STOPPED :
	    GUEST_SPARE;
}

/* A new role, record or finding of the holder is tested at once. */
static void
follow_changes(struct service *s)
{
	struct guest_state *g = &s->guest;
	const enum guest_role role = choose_role(s);
	const uint64_t stamp = role == GUEST_HOLDER ?
	    guest_stamp_file(GUEST_DISKS, s->entry) :
	    find_shared_flaw(s) != NULL;

	if (role != g->role || stamp != g->stamp)
		g->next_at = 0;
	g->role = role;
	g->stamp = stamp;
}

/* The line "Cached" would include the guests with shared memory. */
static bool
lacks_memory(uint64_t mib)
{
	static const char key[] = "\nMemAvailable:";
	char text[512];
	const char *p;

	return mib != 0 &&
	    small_file_text("/proc/meminfo", text, sizeof(text)) > 0 &&
	    (p = strstr(text, key)) != NULL &&
	    strtoull(p + strlen(key), NULL, 10) / 1024 < mib;
}

/* The detail is that of the last of these findings. */
static void
report_findings(struct service *s)
{
	struct guest_state *g = &s->guest;
	struct service_report *r = &s->report;

	if (runner.ticks || s->held)
		g->lacks_memory = !s->held && lacks_memory(g->mib);
	r->guest = GUEST_KEEPS_RECORD;
	if (g->status == GUEST_FLAWED || g->status == GUEST_OUTDATED)
		r->guest |= GUEST_IS_FLAWED;
	if (g->status == GUEST_OUTDATED)
		r->guest |= GUEST_IS_OUTDATED;
	if (g->status == GUEST_NO_MEDIUM)
		r->guest |= GUEST_LACKS_MEDIUM;
	SAY(r->detail, "%s", g->doubt);
	if (g->lacks_memory) {
		r->guest |= GUEST_LACKS_MEMORY;
		SAY(r->detail,
		    "it has less than the guest's %llu MiB of memory left",
		    (unsigned long long)g->mib);
	}
	if (r->detail[0] != '\0')
		r->guest |= GUEST_HAS_DOUBT;
	if (g->watch.unwritten[0] != '\0') {
		r->guest |= GUEST_IS_UNRECORDED;
		SAY(r->detail, "%s", g->watch.unwritten);
	}
	if (g->watch.trouble[0] != '\0') {
		r->guest |= GUEST_IS_DOWN;
		SAY(r->detail, "%s", g->watch.trouble);
	}
}

static void
advance_test(struct service *s, bool has_volumes)
{
	struct guest_state *g = &s->guest;

	if (!has_volumes) {
		task_cancel(&g->task);
		g->judged = g->recorded = false;
		g->next_at = g->mib = 0;
		g->status = GUEST_OK;
		g->doubt[0] = '\0';
		return;
	}
	if (task_take(&g->task))
		judge_test(s, &g->task.result);
	if (!g->recorded)
		g->recorded = guest_write_entry(runner.args.conf, s->entry);
	if (runner.ticks && g->task.pid == 0)
		follow_changes(s);
	if (is_test_due(s)) {
		follow_changes(s);
		runner.examine_at = runner.now + PROBE_US;
		g->next_at = runner.now + UNREADY_US;
		task_start(&g->task, TASK_EXAMINE, s->entry);
	}
}

void
guest_advance(struct service *s, bool has_volumes)
{
	if (!conf_service_is_guest(s->entry))
		return;
	advance_test(s, has_volumes);
	watch_advance(s, has_volumes);
	report_findings(s);
}

const char *
guest_find_obstacle(const struct service *s)
{
	const struct service_move *m = &s->report.move;

	if (!conf_service_is_guest(s->entry))
		return NULL;
	if (m->phase == MOVE_ABORTING && runner.now >= m->deadline)
		return SERVICE_ABORT_HANGS;
	if (runner.vacates && s->state < SERVICE_STARTING && !s->shares)
		return SERVICE_VACATES;
	/* Without a holder, the list of bases may be out of date. */
	if (s->guest.status == GUEST_NO_BASE && find_holder(s) != NULL)
		return s->guest.doubt;
	return s->guest.judged && s->guest.obstacle[0] != '\0' ?
	    s->guest.obstacle :
	    find_shared_flaw(s);
}
