/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The locks of services.  A node is in a lockspace only while it wants or has
 * one there, so that no service waits for the fence of a spare.  A lock is
 * requested plainly and then converted, so that waiting binds no machine.
 */

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "ipc/kernel_spaces.h"
#include "runner_internal.h"

static struct lock_space *
get_space(const struct service *s)
{
	return &runner.spaces[s->entry->failover];
}

static const char *
name_space(const struct lock_space *space)
{
	return service_name_space((enum conf_failover)(space - runner.spaces));
}

static void
on_space_done(void *arg, uint32_t slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	struct lock_space *space = arg;

	space->joined = !space->leaves;
	(void)cl_lockspace_options(space->handle, CL_LS_PERSISTENT);
	for (unsigned i = 0; i < runner.n; i++)
		runner.services[i].lock_at = 0;
}

/* The parent starts another runner, which finds the locks as orphans. */
static void
on_space_failed(void *arg, int error, const char *why)
{
	fatalx("services: lockspace %s: %s", name_space(arg), why);
}

static void
on_space_left(void *arg)
{
	struct lock_space *space = arg;

	space->handle = NULL;
	space->leaves = false;
}

static const struct cl_lockspace_ops space_ops = { .done = on_space_done,
	.failed = on_space_failed,
	.left = on_space_left };

static void
on_completion(void *arg, const struct cl_ast *ast)
{
	struct service *s = arg;

	/* An orphan is adopted only in its mode. */
	if (s->lock == LOCK_ADOPTING && ast->status == EAGAIN)
		s->is_pr = !s->is_pr;
	else if (!ast->unlocked)
		s->is_pr = ast->mode == CL_PR;
	s->converts = false;
	if (ast->status != 0 && s->lock != LOCK_UNLOCKING)
		s->lock_at = clock_boot_us() + RUNNER_TICK_US;
	/* An orphan is busy until its conversion has been cancelled. */
	if (ast->unlocked)
		s->lock = s->lock == LOCK_ADOPTING && ast->status != ENOENT ?
		    LOCK_ORPHAN :
		    LOCK_NONE;
	else if (s->lock == LOCK_UNLOCKING || s->lock == LOCK_PERSISTENT)
		return;
	else if (s->lock == LOCK_REQUESTED || ast->status != 0)
		s->lock = LOCK_PLAIN;
	else
		s->lock = LOCK_PERSISTENT;
}

static enum cl_mode
get_mode(const struct service *s)
{
	return s->is_pr ? CL_PR : CL_EX;
}

/* A request that the library refuses is repeated in a later turn. */
static void
request_lock(struct service *s, unsigned flags, enum lock_state next)
{
	const struct lock_space *space = get_space(s);

	if (space->joined &&
	    cl_lock(space->handle, s->entry->name, strlen(s->entry->name),
		get_mode(s), flags, on_completion, NULL, s, &s->handle) == 0)
		s->lock = next;
}

void
lock_acquire(struct service *s)
{
	if (!runner_is_due(s->lock_at))
		return;
	if (s->lock == LOCK_NONE) {
		s->is_pr = s->shares;
		request_lock(s, 0, LOCK_REQUESTED);
	}
	if (s->lock != LOCK_PLAIN)
		return;
	s->held = true;
	if (!service_write_move(s->entry, &s->report.move)) { /* runner.1 */
		(void)snprintf(s->report.error, SERVICE_TEXT,
		    "cannot write to " SERVICE_DIR ": %s", strerror(errno));
		s->report.failed = true;
		s->report.retries = false;
		runner.wake_at = runner.now;
	} else if (cl_convert(s->handle, get_mode(s), CL_LKF_PERSISTENT,
		       NULL) == 0)
		s->lock = LOCK_CONVERTING;
}

/* runner_move.1.  A conversion that fails leaves the lock as it was. */
bool
lock_convert(struct service *s, enum cl_mode mode)
{
	if (s->lock != LOCK_PERSISTENT || s->converts)
		return false;
	if (get_mode(s) != mode && runner_is_due(s->lock_at))
		s->converts =
		    cl_convert(s->handle, mode, CL_LKF_PERSISTENT, NULL) == 0;
	return get_mode(s) == mode;
}

void
lock_drop(struct service *s)
{
	if (s->lock >= LOCK_REQUESTED && s->lock <= LOCK_PERSISTENT &&
	    cl_unlock(s->handle, CL_LKF_FORCEUNLOCK, NULL) == 0)
		s->lock = LOCK_UNLOCKING;
	if (s->lock == LOCK_NONE && s->held)
		s->held = !service_remove_held(s->entry->name);
}

static void
on_purged(void *arg, int error, const char *why)
{
	struct lock_space *space = arg;

	space->purged = true;
	for (unsigned i = 0; i < runner.n; i++)
		if (runner.services[i].lock == LOCK_ORPHAN &&
		    get_space(&runner.services[i]) == space &&
		    (error == 0 || error == ENOENT))
			runner.services[i].lock = LOCK_NONE;
}

/*
 * runner.3.  Unlike an adoption, a purge needs no quorum and no pending fence
 * to end.  It also frees an orphan whose held file was deleted.
 */
static bool
may_purge(const struct lock_space *space)
{
	for (struct service *s = runner.services;
	     s < runner.services + runner.n; s++) {
		if (!s->held && !s->obsolete && !service_is_clean(s))
			return false;
		if (get_space(s) == space &&
		    (s->lock == LOCK_ADOPTING ||
			(s->lock == LOCK_ORPHAN && !s->released)))
			return false;
	}
	return runner.machine == NULL;
}

/* Only the locks of an earlier runner can be orphans. */
static bool
may_have_orphans(const struct lock_space *space)
{
	for (unsigned i = 0; i < runner.n; i++)
		if (runner.services[i].held &&
		    get_space(&runner.services[i]) == space)
			return true;
	return kspaces_has_persistent(name_space(space));
}

static void
tend_space(struct lock_space *space)
{
	bool wanted;

	if (space->handle == NULL && !space->purges && !may_have_orphans(space))
		space->purges = space->purged = true;
	wanted = !space->purged && runner.machine == NULL;
	for (struct service *s = runner.services;
	     s < runner.services + runner.n; s++) {
		if (get_space(s) != space)
			continue;
		if (s->lock == LOCK_ORPHAN && runner_is_due(s->lock_at))
			request_lock(s, CL_LKF_PERSISTENT | CL_LKF_ORPHAN,
			    LOCK_ADOPTING);
		wanted |= s->state == SERVICE_LOCKING || s->lock != LOCK_NONE;
	}
	if (wanted && space->handle == NULL)
		(void)cl_lockspace_join(runner.cl, name_space(space), 0,
		    &space_ops, space, &space->handle);
	if (!space->purges && space->handle != NULL && may_purge(space))
		space->purges = cl_lockspace_purge(runner.cl, name_space(space),
				    0, on_purged, space) == 0;
	if (!wanted && space->joined &&
	    cl_lockspace_leave(space->handle) == 0) {
		space->joined = false;
		space->leaves = true;
	}
}

void
lock_tend_spaces(void)
{
	for (size_t i = 0; i < NITEMS(runner.spaces); i++)
		tend_space(&runner.spaces[i]);
}
