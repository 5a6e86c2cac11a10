/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The legal combinations of a service's state, lock, phase and shares at the
 * end of a turn.  The model of regress/rig/services checks them in each turn.
 */

#include "runner_internal.h"

#define LOCK(name) (1U << LOCK_##name)
#define LOCKS_KEPT (LOCK(PERSISTENT) | LOCK(ORPHAN) | LOCK(ADOPTING))
#define LOCKS_ALL  (~0U)

#define PHASES_HOLDER  (PHASES_AT_REST | PHASE(QUEUED) | PHASE(ARRIVED))
#define PHASES_RELEASE (PHASE(NONE) | PHASE(COPIED) | PHASE(SENT))

static const struct {
	unsigned locks;
	unsigned alone, sharing; /* the phases without and with shares */
} legal[] = {
	[SERVICE_IDLE] = { LOCK(NONE) | LOCK(UNLOCKING), PHASES_AT_REST, 0 },
	[SERVICE_LOCKING] = { LOCKS_ALL, PHASES_AT_REST, PHASES_TARGET },
	[SERVICE_STARTING] = { LOCKS_KEPT, PHASES_HOLDER, PHASE(FAILED) },
	[SERVICE_RUNNING] = { LOCKS_KEPT, PHASES_HOLDER,
	    PHASE(QUEUED) | PHASES_SOURCE | PHASE(FAILED) },
	[SERVICE_HALTED] = { LOCKS_KEPT, PHASES_HOLDER, PHASE(FAILED) },
	[SERVICE_STOPPING] = { LOCKS_ALL, PHASES_RELEASE, 0 },
	[SERVICE_STUCK] = { LOCKS_ALL, PHASES_RELEASE, 0 },
};

const char *
service_check(const struct service *s)
{
	const enum move_phase phase = s->report.move.phase;

	/* A source that has lost its lock first ends libvirt's job. */
	if (!IS_IN(s->lock, legal[s->state].locks) &&
	    !(s->lock == LOCK_NONE && s->shares))
		return "the state does not allow the lock";
	if (!IS_IN(phase,
		s->shares ? legal[s->state].sharing : legal[s->state].alone))
		return "the state does not allow the phase";
	if (IS_IN(s->lock, LOCKS_KEPT | LOCK(CONVERTING)) && !s->held)
		return "runner.1: a persistent lock has no held file";
	if (IS_IN(phase, PHASE(SENDING) | PHASE(RECEIVING) | PHASE(ARRIVED)) &&
	    !IS_IN(s->lock, LOCKS_KEPT))
		return "runner_move.1: a copy has no persistent lock";
	if (s->pause.attempt != ATTEMPT_NONE && s->wish.pause == PAUSE_NONE)
		return "runner.10: a resume has no pause";
	return NULL;
}
