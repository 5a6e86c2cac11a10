/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds out whether this node can take a guest.  No result ends a guest that
 * runs here.  The test reads the XML, so it may wait for the volume; the last
 * result counts meanwhile.
 */

#include "base/log.h"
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

static void
judge_test(struct service *s, const struct task_result *r)
{
	struct guest_state *g = &s->guest;
	const char *why = r->status == GUEST_OK ? "" : r->text;

	g->next_at = runner.now + (why[0] == '\0' ? READY_US : UNREADY_US);
	if (r->status == GUEST_UNMOUNTED ||
	    (r->status == GUEST_UNKNOWN && g->judged))
		return;
	if (why[0] != '\0' && strcmp(why, g->obstacle) != 0)
		log_warnx("service %s: not ready: %s", s->entry->name, why);
	if (g->judged && strcmp(why, g->obstacle) != 0)
		repeat_tests(s);
	(void)strlcpy(g->obstacle, why, SERVICE_TEXT);
	g->judged = true;
}

void
guest_advance(struct service *s, bool has_volumes)
{
	struct guest_state *g = &s->guest;

	if (!conf_service_is_guest(s->entry))
		return;
	if (!has_volumes) {
		task_cancel(&g->task);
		g->judged = g->recorded = false;
		g->next_at = 0;
		return;
	}
	if (task_take(&g->task))
		judge_test(s, &g->task.result);
	if (!g->recorded)
		g->recorded = guest_write_entry(runner.args.conf, s->entry);
	if (is_test_due(s)) {
		runner.examine_at = runner.now + PROBE_US;
		g->next_at = runner.now + UNREADY_US;
		task_start(&g->task, TASK_EXAMINE, s->entry);
	}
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
	return s->guest.judged && s->guest.obstacle[0] != '\0' ?
	    s->guest.obstacle :
	    NULL;
}
