/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The locks of services.  A node is in their lockspace only while it wants or
 * has one, so that no service waits for the fence of a spare.  A lock is
 * requested plainly and then converted, so that waiting binds no machine.
 */

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "ipc/kernel_spaces.h"
#include "runner_internal.h"

static void
on_space_done(void *arg, uint32_t slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	runner.space.joined = !runner.space.leaves;
	(void)cl_lockspace_options(runner.space.handle, CL_LS_PERSISTENT);
	for (unsigned i = 0; i < runner.n; i++)
		runner.services[i].lock_at = 0;
}

/* The parent starts another runner, which finds the locks as orphans. */
static void
on_space_failed(void *arg, int error, const char *why)
{
	fatalx("services: lockspace " SERVICE_SPACE ": %s", why);
}

static void
on_space_left(void *arg)
{
	runner.space.handle = NULL;
	runner.space.leaves = false;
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
	if (runner.space.joined &&
	    cl_lock(runner.space.handle, s->entry->name, strlen(s->entry->name),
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
	runner.space.purged = true;
	for (unsigned i = 0; i < runner.n; i++)
		if (runner.services[i].lock == LOCK_ORPHAN &&
		    (error == 0 || error == ENOENT))
			runner.services[i].lock = LOCK_NONE;
}

/*
 * runner.3.  Unlike an adoption, a purge needs no quorum and no pending fence
 * to end.  It also frees an orphan whose held file was deleted.
 */
static bool
may_purge(void)
{
	for (struct service *s = runner.services;
	     s < runner.services + runner.n; s++)
		if (s->lock == LOCK_ADOPTING ||
		    (s->lock == LOCK_ORPHAN && !s->released) ||
		    (!s->held && !s->obsolete && !service_is_clean(s)))
			return false;
	return runner.machine == NULL;
}

void
lock_tend_space(void)
{
	bool wanted;

	/* Only the locks of an earlier runner can be orphans. */
	if (runner.space.handle == NULL && !runner.space.purges &&
	    !service_has_held() && !kspaces_has_persistent(SERVICE_SPACE))
		runner.space.purges = runner.space.purged = true;
	wanted = !runner.space.purged && runner.machine == NULL;
	for (struct service *s = runner.services;
	     s < runner.services + runner.n; s++) {
		if (s->lock == LOCK_ORPHAN && runner_is_due(s->lock_at))
			request_lock(s, CL_LKF_PERSISTENT | CL_LKF_ORPHAN,
			    LOCK_ADOPTING);
		wanted |= s->state == SERVICE_LOCKING || s->lock != LOCK_NONE;
	}
	if (wanted && runner.space.handle == NULL)
		(void)cl_lockspace_join(runner.cl, SERVICE_SPACE, 0, &space_ops,
		    NULL, &runner.space.handle);
	if (!runner.space.purges && runner.space.handle != NULL && may_purge())
		runner.space.purges =
		    cl_lockspace_purge(runner.cl, SERVICE_SPACE, 0, on_purged,
			NULL) == 0;
	if (!wanted && runner.space.joined &&
	    cl_lockspace_leave(runner.space.handle) == 0) {
		runner.space.joined = false;
		runner.space.leaves = true;
	}
}

struct question {
	const struct conf_service *entry;
	bool blocked, awaits_fence, frozen;
};

static bool
note_lockspace(void *arg, const struct cl_field *f, unsigned n)
{
	struct question *q = arg;
	bool matters = false, runs = false, waits = false;

	for (; n > 0; f++, n--) {
		if (strcmp(f->name, "waits_for") == 0)
			waits = f->str[0] != '\0';
		if (strcmp(f->name, "state") == 0)
			runs = strcmp(f->str, "running") == 0;
		if (strcmp(f->name, "lockspace") == 0)
			matters = strcmp(f->str, SERVICE_SPACE) == 0 ||
			    (q->entry != NULL &&
				conf_service_has_volume(q->entry, f->str));
	}
	q->blocked |= matters && !runs;
	q->awaits_fence |= matters && waits;
	return true;
}

static bool
note_mount(void *arg, const struct cl_field *f, unsigned n)
{
	struct question *q = arg;
	bool matters = false, silent = false;

	for (; n > 0; f++, n--) {
		if (strcmp(f->name, "disk_silent_us") == 0)
			silent = f->type == CL_F_U64 && f->num != 0;
		if (strcmp(f->name, "fs") == 0)
			matters = conf_service_has_volume(q->entry, f->str);
	}
	q->blocked |= matters && silent;
	return true;
}

/* A move may cure a call that waits for this node's own mount. */
static bool
note_trouble(void *arg, const struct cl_field *f, unsigned n)
{
	const char *fs = "", *kind = "", *cause = "";
	struct question *q = arg;

	for (; n > 0; f++, n--) {
		if (strcmp(f->name, "fs") == 0)
			fs = f->str;
		if (strcmp(f->name, "kind") == 0)
			kind = f->str;
		if (strcmp(f->name, "cause") == 0)
			cause = f->str;
	}
	q->frozen |= conf_service_has_volume(q->entry, fs) &&
	    strcmp(kind, "frozen") == 0;
	q->blocked |= conf_service_has_volume(q->entry, fs) &&
	    (strcmp(kind, "frozen") == 0 || strcmp(kind, "held") == 0 ||
		strcmp(kind, "recovery") == 0 ||
		(strcmp(kind, "waits") == 0 &&
		    reason_find(TOPIC_WAIT, cause) == REASON_PEER));
	return true;
}

bool
lock_is_blocked(const struct conf_service *entry)
{
	struct question q = { .entry = entry };

	/* The library keeps the events that arrive during the call. */
	runner.wake_at = runner.now;
	return !runner.view.quorate ||
	    cl_show(runner.cl, "lockspaces", "", note_lockspace, &q) != 0 ||
	    (entry != NULL && entry->nvolumes > 0 &&
		(cl_show(runner.cl, "fs", "", note_mount, &q) != 0 ||
		    cl_show(runner.cl, "fs-troubles", "", note_trouble, &q) !=
			0)) ||
	    q.blocked;
}

bool
lock_has_silent_mount(const struct conf_service *entry)
{
	struct question q = { .entry = entry };

	runner.wake_at = runner.now;
	(void)cl_show(runner.cl, "fs", "", note_mount, &q);
	return q.blocked;
}

bool
lock_is_frozen(const struct conf_service *entry)
{
	struct question q = { .entry = entry };

	runner.wake_at = runner.now;
	(void)cl_show(runner.cl, "fs-troubles", "", note_trouble, &q);
	return q.frozen;
}

bool
lock_awaits_fence(void)
{
	struct question q = { .entry = NULL };

	runner.wake_at = runner.now;
	return cl_show(runner.cl, "lockspaces", "", note_lockspace, &q) != 0 ||
	    q.awaits_fence;
}
