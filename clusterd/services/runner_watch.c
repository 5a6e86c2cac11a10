/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Watches a guest on its holder: the script records the guest's disks, and
 * tells whether the guest runs.  No result ends the guest.
 *
 * runner_watch.1  libvirt saves a guest's status at each change of its disks or
 *     state.  A look follows within a tick, and is repeated until it has an
 *     answer and the record is written.  The other looks take turns.
 * runner_watch.2  Only a pause for an I/O error is ended, and only with the
 *     persistent lock in EX, with quorum, and while no fence is pending.  A
 *     migration, a hold, a halt and a blocked volume forbid it.
 */

#include "base/log.h"
#include "runner_internal.h"

#define GOOD_US	   UINT64_C(30000000)
#define TROUBLE_US UINT64_C(5000000)
#define RECORD_US  UINT64_C(3000000) /* until a record counts as unwritten */

/* runner_watch.2.  With two_node, the lost peer may have fenced this node. */
static bool
may_resume(const struct service *s)
{
	return s->state == SERVICE_RUNNING && s->lock == LOCK_PERSISTENT &&
	    !s->shares && !service_is_moving(&s->report) && runner.synced &&
	    s->wish.verb != WISH_STOP && s->shared.serial == s->wish.serial &&
	    s->unread[0] == '\0' && !s->disk.silent &&
	    !lock_is_blocked(s->entry) && !lock_has_pending_fence();
}

/* Without an answer of libvirt, the last result stands. */
static void
judge_look(struct service *s, const struct task_result *r)
{
	struct guest_watch *w = &s->guest.watch;

	w->next_at =
	    runner.now + (r->status == GUEST_OK ? GOOD_US : TROUBLE_US);
	w->has_io_error = r->status == GUEST_IO_ERROR;
	w->is_urgent &= r->status == GUEST_ERROR || r->status == GUEST_UNKNOWN;
	if (w->is_urgent)
		w->next_at = runner.now + RUNNER_TICK_US;
	if (r->status == GUEST_OK)
		w->trouble[0] = '\0';
	else if ((r->status == GUEST_DOWN || w->has_io_error) &&
	    strcmp(w->trouble, r->text) != 0) {
		log_warnx("service %s: %s", s->entry->name, r->text);
		(void)strlcpy(w->trouble, r->text, SERVICE_TEXT);
	}
}

/* runner_watch.1 */
static bool
take_turn(const struct service *s)
{
	const uint64_t at = s->guest.watch.next_at;

	if (s->guest.watch.is_urgent)
		return runner.now >= at;
	if (runner.now < MAX(at, runner.watch_at))
		return false;
	for (unsigned i = 0; i < runner.n; i++) {
		const struct guest_watch *o = &runner.services[i].guest.watch;

		if (o->next_at != 0 && o->next_at < at && o->task.pid == 0)
			return false;
	}
	runner.watch_at = runner.now + PROBE_US;
	return true;
}

static void
start_task(struct service *s)
{
	struct guest_watch *w = &s->guest.watch;
	const uint64_t stamp = guest_stamp_file(GUEST_STATUS, s->entry);

	if (stamp != w->stamp || w->next_at == 0 || take_turn(s)) {
		w->is_urgent |= stamp != w->stamp;
		w->stamp = stamp;
		w->next_at = runner.now + TROUBLE_US;
		w->volumes = lock_is_blocked(s->entry) ? "blocked" : "free";
		if (IS_IN(s->report.move.phase, PHASES_SOURCE))
			w->volumes = "shared";
		task_start(&w->task, TASK_WATCH, s->entry);
	} else if (w->has_io_error && runner.now >= w->resume_at &&
	    may_resume(s)) {
		w->resume_at = runner.now + TROUBLE_US;
		task_start(&w->task, TASK_RESUME, s->entry);
	}
}

/* The script may hang on the volume, so a file carries its message. */
static void
follow_record(struct service *s)
{
	struct guest_watch *w = &s->guest.watch;

	if (!s->held || s->state < SERVICE_RUNNING ||
	    (!guest_read_file(GUEST_UNWRITTEN, s->entry, w->unwritten) &&
		!guest_read_file(GUEST_UNCOPIED, s->entry, w->unwritten)))
		w->written_at = runner.now;
	else {
		w->is_urgent = true;
		w->next_at = MIN(w->next_at, runner.now + TROUBLE_US);
	}
	if (runner.now - w->written_at < RECORD_US)
		w->unwritten[0] = '\0';
}

void
watch_advance(struct service *s, bool has_volumes)
{
	struct guest_watch *w = &s->guest.watch;

	if (runner.ticks)
		follow_record(s);
	if (!has_volumes ||
	    (s->state != SERVICE_RUNNING && s->state != SERVICE_HALTED)) {
		task_cancel(&w->task);
		w->next_at = 0;
		w->trouble[0] = '\0';
		return;
	}
	if (task_take(&w->task)) {
		if (w->task.kind == TASK_WATCH)
			judge_look(s, &w->task.result);
		else if (w->task.result.status == GUEST_OK)
			log_info("service %s: resumed after its I/O error",
			    s->entry->name);
	}
	/* A look in a migration has not judged the guest's state. */
	if (w->task.pid == 0 && IS_IN(s->report.move.phase, PHASES_SOURCE))
		w->next_at = MIN(w->next_at, runner.now + TROUBLE_US);
	if (w->task.pid == 0 && runner.ticks)
		start_task(s);
	else if (w->task.pid != 0 && w->task.kind == TASK_RESUME &&
	    (!runner.view.quorate || s->wish.verb == WISH_STOP ||
		(runner.ticks && !may_resume(s))))
		task_cancel(&w->task);
}
