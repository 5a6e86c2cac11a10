/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps an append contiguous although the kernel splits it.  A request holds a
 * limited number of segments of the program's memory, and does not show whether
 * more requests follow.  The next request of the same call has the same offset
 * as the first request of the next call.
 *
 * mmap_lease_append.1  Appends are written in order of arrival, under the lock
 *     of size_watch.5.  That lock is held until the call is known to have
 *     finished.
 * mmap_lease_append.2  A call has finished if its request failed or was too
 *     small to be full, if the next append has another offset, or if the task
 *     sleeps or computes without sending a request.
 * mmap_lease_append.3  While another node waits, the cached size is raised
 *     above the end of each request.  The rest of the call keeps its offsets,
 *     but a new call does not.  The size may then be one byte too large, until
 *     the other node has appended.
 * mmap_lease_append.4  The other node's wait is bounded, in time and in
 *     requests.
 */

#include <errno.h>

#include "mmap_lease_int.h"

enum {
	REQUEST_BYTES = 1 << 20, /* its page count is the segment limit */
	HOLD_US = 10000,	 /* least hold time of a busy lock */
	PAUSE_US = 500,		 /* the lock is idle after this */
	TRUNCATE_US = 4000000,	 /* ends before mmap_lease_lower.6 applies */
	RAISES_MAX = 64,	 /* mmap_lease_append.4 */
	BUSY_US = 1000000
};

static void
unlock_append(struct mmap_lease *p)
{
	p->appends.unfinished = false;
	p->appends.raises = 0;
	size_watch_append_unlock(p->ip);
	env_wake_all(p->env, &p->wq);
}

static bool
is_unlock_due(const struct mmap_lease *p)
{
	return size_watch_append_contended(&p->watch) &&
	    env_now(p->env) >= p->appends.locked_at + HOLD_US;
}

static bool
between_calls(struct mmap_lease *p)
{
	struct appends *a = &p->appends;
	uint64_t arrived = a->arrived;

	if (a->answered != arrived ||
	    env_now(p->env) < a->sender.since + PAUSE_US)
		return false;
	if (!a->unfinished)
		return true;
	/* mmap_lease_append.2, mmap_lease_append.4; a request may be unread. */
	if (env_now(p->env) < a->sender.since + BUSY_US &&
	    lease_poll_task(p, &a->sender) == TASK_RUNNABLE)
		return false;
	p->kernel->settle(p->arg);
	return a->arrived == arrived;
}

static void
yield_append_lock(void *arg)
{
	struct mmap_lease *p = arg;

	while (
	    size_watch_append_contended(&p->watch) && !p->ip->fs->withdrawn) {
		if (between_calls(p))
			unlock_append(p);
		else
			env_sleep(p->env, PAUSE_US);
	}
	p->appends.yielding = false;
	mmap_lease_done(p);
}

static void
on_append_contended(struct size_watch *w)
{
	struct mmap_lease *p = (struct mmap_lease *)w;

	if (!p->appends.yielding)
		p->appends.yielding =
		    mmap_lease_spawn(p, yield_append_lock, "append");
	if (!p->appends.yielding)
		gfs_withdraw(p->ip->fs, "out of memory");
}

void
append_init(struct mmap_lease *p)
{
	p->watch.append_contended = on_append_contended;
}

int
append_begin(struct mmap_lease *p, const struct mmap_lease_write *w)
{
	struct appends *a = &p->appends;
	uint64_t ticket = a->arrived++;
	int error;

	env_wake_all(p->env, &p->wq); /* mmap_lease.5 */
	while (a->answered != ticket)
		env_wait(p->env, &p->wq, UINT64_MAX);
	if (is_unlock_due(p) &&
	    (!a->unfinished || w->w.off != a->next || a->raises >= RAISES_MAX))
		unlock_append(p);
	if (p->watch.appending != NULL)
		return 0;
	error = size_watch_append_lock(p->ip);
	a->locked_at = env_now(p->env);
	return error;
}

void
append_end(struct mmap_lease *p, const struct mmap_lease_write *w)
{
	struct appends *a = &p->appends;

	a->unfinished =
	    w->w.put == w->w.len && w->w.len >= REQUEST_BYTES / p->kernel->page;
	a->next = w->w.off + w->w.len;
	if (!a->unfinished || !is_unlock_due(p))
		return;
	a->raises++;
	if (p->ip->told.least <= a->next)
		/* mmap_lease_append.3 */
		(void)size_raise(p, a->next + 1, true);
}

/*
 * size_watch.5.  The kernel holds writeback back during a truncation.  So an
 * append that waits for this node's dirty pages cannot be awaited.
 */
int
truncate_between_appends(struct ginode *ip, struct mmap_lease *p,
    const struct stat *st, unsigned mask)
{
	int error = gate_await(ip->fs, ip);
	uint64_t deadline = env_now(ip->fs->env) + TRUNCATE_US;
	bool waits = (mask & (GFS_SET_SIZE | GFS_SET_GROW)) == GFS_SET_SIZE &&
	    (p == NULL || p->appends.arrived == p->appends.answered);
	struct gholder gh;

	if (error != 0)
		return error;
	gholder_init(&gh);
	if (waits && p != NULL)
		unlock_append(p);
	do {
		waits =
		    waits && size_watch_exclude_appends(ip, &gh) == ETIMEDOUT;
		if (p != NULL)
			lower_begin_resize(p);
	} while (waits && env_now(ip->fs->env) < deadline &&
	    !(p != NULL && p->recalling && mmap_lease_may_be_dirty(p)));
	error = gfs_setattr(ip, st, mask);
	size_watch_admit_appends(ip, &gh);
	return error;
}

void
mmap_lease_replied(struct mmap_lease *p, const struct mmap_lease_write *w)
{
	struct appends *a = &p->appends;

	if (!w->w.append || w->cached)
		return;
	a->answered++;
	a->sender = (struct task_watch){ w->task, STEP_APPEND,
		.since = env_now(p->env) };
	env_wake_all(p->env, &p->wq);
}

void
mmap_lease_call_ended(struct mmap_lease *p)
{
	p->appends.unfinished = false;
	size_change_begins(p, 0);
}

/*
 * A reply with the true size would undo mmap_lease_append.3.  During
 * mmap_lease_lower.2 the append waits for that reply.
 */
void
mmap_lease_await_append(struct mmap_lease *p)
{
	while (p->appends.raises > 0 && !p->lower.holding &&
	    !p->ip->fs->withdrawn && !env_stopped())
		env_wait(p->env, &p->wq, env_now(p->env) + BUSY_US);
}
