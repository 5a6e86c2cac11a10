/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs the program ready of a service, once in each check_interval.
 *
 * runner_ready.1  A run has failed if it has no result after three quarters of
 *     the interval.  So the third failure is known within four intervals, even
 *     if the program cannot be killed.  No run begins beside such a program.
 * runner_ready.2  A spare is ready only while its last run has succeeded, and a
 *     holder until three runs in a row have failed.  So after a failure on all
 *     nodes, no spare is ready by the time that the holder would leave.
 * runner_ready.3  A holder leaves only if another node could have taken over
 *     during the whole of its last run.  So it stays if all nodes recover, in
 *     any order.
 */

#include <stdio.h>

#include "base/log.h"
#include "runner_internal.h"
#include "service_program.h"

enum {
	FAILURES_MAX = 3
};

/* A runner that has ended leaves its last report behind. */
static bool
has_successor(const struct service *s, const struct service_member *members,
    const struct service_place *p)
{
	if (!runner.view.quorate || p->best == NULL || p->silent != NULL ||
	    p->stuck != NULL)
		return false;
	for (unsigned i = 0; i < runner.view.nmembers; i++) {
		const int at =
		    conf_node_index(runner.args.conf, members[i].node);

		if (at != -1 && service_is_spare(&members[i]) &&
		    runner.now - s->heard_at[at] < SERVICE_PROOF_US)
			return true;
	}
	return false;
}

static void
judge_run(struct service *s, bool ok, const char *why, const char *output)
{
	struct readiness *r = &s->ready;

	if (ok && r->failures > 0)
		log_info("service %s: its ready program succeeds again",
		    s->entry->name);
	else if (!ok && r->failures == 0) {
		log_warnx("service %s: its ready program has failed: %s%s%s",
		    s->entry->name, why, output[0] != '\0' ? ": " : "", output);
		(void)snprintf(r->obstacle, SERVICE_TEXT,
		    SERVICE_READY_FAILED ": %.140s; see the log there", why);
	}
	r->due_at = 0;
	r->judged = true;
	r->failures = ok ? 0 : MIN(r->failures + 1, (unsigned)FAILURES_MAX);
	r->leaves = r->failures == FAILURES_MAX && r->had_successor &&
	    s->held && !lock_bars_start(s->entry);
}

void
ready_advance(struct service *s, const struct service_member *members,
    const struct service_place *p)
{
	struct readiness *r = &s->ready;
	const struct task_result *result = &r->task.result;

	if (s->entry->nready == 0 || runner.machine != NULL ||
	    conf_service_rank(runner.args.conf, s->entry, runner.args.self) ==
		0)
		return;
	/* runner_ready.3 */
	if (!has_successor(s, members, p))
		r->had_successor = r->leaves = false;
	if (task_take(&r->task) && !r->late)
		judge_run(s, result->ok, result->text, result->output);
	else if (r->due_at != 0 && runner_is_due(r->due_at)) {
		r->late = true; /* runner_ready.1 */
		judge_run(s, false, "it did not end in time", "");
	}
	if (r->due_at != 0 || !runner_is_due(r->next_at))
		return;
	r->had_successor = has_successor(s, members, p);
	r->next_at = runner.now + s->entry->check_us;
	r->due_at = runner.now + READY_TIMEOUT_US(s->entry);
	(void)runner_is_due(r->due_at);
	if (r->task.pid != 0)
		return;
	r->late = false;
	task_start(&r->task, TASK_READY, s->entry);
}

/* runner_ready.2 */
const char *
ready_find_obstacle(const struct service *s, bool holds)
{
	if (s->ready.failures >= (holds ? FAILURES_MAX : 1))
		return s->ready.obstacle;
	return s->entry->nready > 0 && !s->ready.judged && !holds ?
	    "its ready program has not answered yet" :
	    NULL;
}
