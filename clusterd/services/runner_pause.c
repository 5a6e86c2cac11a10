/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides when a halt or a hold ends, and which node may lock meanwhile:
 * runner.7, runner.10 and service_keys.6.
 */

#include "runner_internal.h"

#define THAWED_US (3 * RUNNER_TICK_US)

/*
 * A shutdown may stop a unit again before any probe has seen it active.  So a
 * new run proves the start, unless that run has failed or was stopped alone.
 */
static void
track_runs(struct service *s, const struct units_probe *p)
{
	/* A new runner does not know which run an operator has stopped. */
	uint32_t ended = s->probe.state == UNITS_UNKNOWN ?
	    p->down :
	    p->down & ~p->with_target;

	if (p->halt == HALT_OPERATOR)
		ended |= 1U << p->unit;
	for (unsigned i = 0; i < s->entry->nunits; i++)
		if ((ended >> i & 1) != 0)
			s->pause.ended_runs[i] = p->runs[i];
		else if (p->state == UNITS_ACTIVE ||
		    (p->runs[i] != 0 && p->runs[i] != s->pause.ended_runs[i]))
			s->pause.ended_units &= ~(1U << i);
	s->pause.ended_units |= ended;
	s->pause.halted &= s->pause.ended_units != 0;
}

void
pause_note_probe(struct service *s, const struct units_probe *p)
{
	/*
	 * A unit with Type=simple is active before its program can fail, and
	 * that program may first wait for its volume.
	 */
	s->steady = s->state == SERVICE_RUNNING && p->state == UNITS_ACTIVE &&
	    s->probe.state == UNITS_ACTIVE &&
	    memcmp(p->runs, s->probe.runs, sizeof(p->runs)) == 0 &&
	    runner.now - s->blocked_at > THAWED_US;
	if (p->state != UNITS_UNKNOWN)
		track_runs(s, p);
}

bool
pause_is_resume_asked(const struct service *s)
{
	return s->shared.resume == RESUME_ASKED &&
	    s->shared.keeper == runner.args.self &&
	    s->shared.serial == s->wish.serial;
}

bool
pause_is_over(const struct service *s)
{
	const bool runs =
	    s->state == SERVICE_RUNNING && s->probe.state == UNITS_ACTIVE;

	if (s->shared.resume == RESUME_ASKED)
		return s->pause.attempt == ATTEMPT_STARTS && runs &&
		    s->steady && s->pause.leaves_since == 0 &&
		    (s->wish.pause == PAUSE_HALT || !s->report.unchecked);
	if (s->wish.pause != PAUSE_HALT)
		return false;
	if (s->pause.leaves_since != 0)
		return s->pause.examined && s->pause.ended_units == 0;
	return runs && (s->probe.restarts == 0 || s->steady);
}

/* With the permit, a job from the boot would start an enabled unit. */
bool
pause_may_lock(const struct service *s, const struct service_member *self,
    const struct service_place *p)
{
	return s->wish.pause == PAUSE_HOLD && s->wish.keeper == self->node &&
	    s->shared.resume != RESUME_ASKED && !s->probe.queued &&
	    service_is_spare(self) && p->silent == NULL && p->holder == NULL &&
	    p->stuck == NULL;
}
