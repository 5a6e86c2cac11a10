/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The wishes that a runner writes itself, and the fence of a stuck holder:
 * runner.6 and runner.9.
 */

#include <errno.h>

#include "base/log.h"
#include "config/conf_storage.h"
#include "runner_internal.h"

#define FENCE_AGAIN_US UINT64_C(10000000)

enum {
	ANSWER_MS = 1000
};

/* A note is valid for one turn, so it starts from the current shared wish. */
static struct service_wish *
begin_note(struct service *s)
{
	s->note = s->shared;
	s->note.serial++;
	return &s->note;
}

static void
propose_pause(struct service *s, enum wish_verb verb, enum wish_pause pause)
{
	struct service_wish *note = begin_note(s);

	note->verb = verb;
	note->pause = pause;
	note->resume = RESUME_NONE;
	note->keeper = runner.args.self;
}

/* Only a migration that has succeeded changes the preferred node. */
static void
propose_move_end(struct service *s)
{
	struct service_wish *note = begin_note(s);

	if (note->prefers && note->target == runner.args.self &&
	    note->command != s->chosen_command)
		note->node = note->target;
	note->target = 0;
}

bool
note_is_halt_due(const struct service *s, const struct service_place *p)
{
	return s->state == SERVICE_HALTED && s->pause.halted &&
	    s->wish.verb != WISH_STOP && p->old == NULL;
}

/* A fence would also end the operator's work on a service that is held. */
static bool
keeps_hold(void)
{
	for (unsigned i = 0; i < runner.n; i++)
		if (runner.services[i].held &&
		    runner.services[i].wish.pause == PAUSE_HOLD)
			return true;
	return false;
}

/* A stop that has waited for its volume gets its whole time again. */
static bool
is_fenceable(struct service *s)
{
	if ((s->state != SERVICE_STOPPING && s->state != SERVICE_STUCK) ||
	    s->entry->on_stuck != ON_STUCK_FENCE)
		return false;
	if (runner.ticks && lock_is_blocked(s->entry))
		s->blocked_at = runner.now;
	return s->state == SERVICE_STUCK && s->held && !s->released &&
	    !keeps_hold() &&
	    runner.now - s->blocked_at > s->entry->stop_us + RELEASE_LATE_US;
}

static bool
names_other(const struct service_wish *w, const struct service_member *stuck)
{
	return w->serial != 0 && w->fenced != 0 &&
	    (w->fenced != stuck->node || w->fenced_inc != stuck->incarnation);
}

/* Two fences at once, each for another service, could end the cluster. */
static bool
has_other_victim(const struct service_member *stuck)
{
	for (const struct service *s = runner.services;
	     s < runner.services + runner.n; s++)
		if (names_other(&s->shared, stuck) ||
		    names_other(&s->note, stuck))
			return true;
	return false;
}

static bool
have_all_stored(const struct service *s, const struct service_member *members)
{
	for (const struct service_member *m = members;
	     m < members + runner.view.nmembers; m++)
		if (m->node != s->wish.fenced &&
		    (!service_has_report(m) || m->report.unsaved ||
			m->report.serial != s->wish.serial))
			return false;
	return true;
}

static void
fence_holder(struct service *s, const struct service_member *members,
    const struct service_member *stuck)
{
	const struct conf_node *n = conf_node(runner.args.conf, stuck->node);
	const bool marked = s->wish.fenced != 0;
	char text[256];
	int error;

	s->fence_at = runner.now + RUNNER_TICK_US;
	if (n == NULL || has_other_victim(stuck) ||
	    (marked && !have_all_stored(s, members)) ||
	    conf_fence_frees(runner.args.conf, n, NULL) != FREES_ALL)
		return;
	if (lock_is_blocked(s->entry) ||
	    cl_command(runner.cl, "node-without", n->name, text, sizeof(text),
		ANSWER_MS) != 0)
		return;
	if (!marked) {
		begin_note(s)->fenced = stuck->node;
		s->note.fenced_inc = stuck->incarnation;
		return;
	}
	/* The command names no incarnation, so the view must be fresh. */
	if (clock_boot_us() - runner.now > RUNNER_TICK_US)
		return;
	log_warnx("service %s: fencing %s, because of on_stuck: %s",
	    s->entry->name, n->name, stuck->report.error);
	s->fence_at = runner.now + FENCE_AGAIN_US;
	/* The fence goes on after the timeout. */
	error = cl_command(runner.cl, "fence", n->name, text, sizeof(text),
	    ANSWER_MS);
	if (error != 0 && error != ETIMEDOUT)
		log_warnx("service %s: %s", s->entry->name, text);
}

void
note_advance(struct service *s, const struct service_member *members,
    const struct service_place *p)
{
	const bool runs = s->state == SERVICE_RUNNING && s->probed &&
	    s->probe.state == UNITS_ACTIVE;

	s->note.serial = 0;
	s->report.fenceable = is_fenceable(s);
	if (!runner.synced || s->unread[0] != '\0' ||
	    s->wish.serial != s->shared.serial)
		return;
	if (note_is_halt_due(s, p))
		propose_pause(s, WISH_STOP, PAUSE_HALT);
	else if (pause_is_over(s))
		propose_pause(s, WISH_START, PAUSE_NONE);
	else if (pause_is_resume_asked(s) && s->pause.attempt == ATTEMPT_NONE)
		begin_note(s)->resume =
		    s->state >= SERVICE_STARTING && s->state <= SERVICE_HALTED ?
		    RESUME_FAILED :
		    RESUME_NONE;
	else if (s->wish.verb == WISH_STOP)
		return;
	else if (runs && s->shared.target != 0 &&
	    !service_is_moving(&s->report))
		propose_move_end(s);
	else if (runs && s->wish.fenced != 0 &&
	    runner.now - s->entered_at >= SERVICE_ROUND_US)
		begin_note(s)->fenced = 0;
	else if (p->stuck != NULL && p->stuck->report.fenceable &&
	    p->best != NULL && p->best->node == runner.args.self &&
	    s->entry->on_stuck == ON_STUCK_FENCE && runner_is_due(s->fence_at))
		fence_holder(s, members, p->stuck);
}
