/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Glocks as operations see them: the table, holders, waiting.
 *
 * Invariants, beyond those of glock_state.c and glock_work.c:
 *  G1  A glock is in the table from its first reference until it is disposed
 *      of; it is disposed of only without references, in UN, idle.
 *  G2  A glock without references that still holds its lock is on the LRU.
 *  G3  A holder is on exactly one of gl->holders (granted), gl->waiters
 *      (queued), or none; while on one it owns a reference.
 */

#include <errno.h>

#include "libgfs/env/meter.h"
#include "glock_work.h"

int
glock_cmp(const struct glock *a, const struct glock *b)
{
	if (a->type != b->type)
		return a->type < b->type ? -1 : 1;
	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	return 0;
}

RB_GENERATE(glock_tree, glock, node, glock_cmp)

/* The lock's name is the kernel's: type and number, blank-padded hex. */
void
glock_name(char *dst, enum glock_type type, uint64_t number)
{
	char tmp[LM_NAME_LEN + 1];

	snprintf(tmp, sizeof(tmp), "%8x%16llx", (unsigned)type,
	    (unsigned long long)number);
	memcpy(dst, tmp, LM_NAME_LEN);
}

struct glock *
glock_find(struct gfs *fs, enum glock_type type, uint64_t number)
{
	struct glock key;

	key.type = type;
	key.number = number;
	return RB_FIND(glock_tree, &fs->glocks.tree, &key);
}

int
glock_get(struct gfs *fs, enum glock_type type, uint64_t number,
    struct glock **out)
{
	struct glock *gl;

	gl = glock_find(fs, type, number);
	if (gl != NULL) {
		glock_hold(gl);
		*out = gl;
		return 0;
	}
	gl = calloc(1, sizeof(*gl));
	if (gl == NULL)
		return ENOMEM;
	gl->fs = fs;
	gl->type = type;
	gl->number = number;
	gl->ops = fs->glockd->ops_for(type);
	gl->refs = 1;
	glock_name(gl->lm.name, type, number);
	TAILQ_INIT(&gl->holders);
	TAILQ_INIT(&gl->waiters);
	waitq_init(&gl->wq);
	LIST_INIT(&gl->bufs);
	RB_INSERT(glock_tree, &fs->glocks.tree, gl);
	fs->glocks.n++;
	if (type == GL_RGRP)
		fs->glockd->rgrps++;
	glock_trim(fs);
	*out = gl;
	return 0;
}

void
glock_hold(struct glock *gl)
{
	if (gl->on_lru) {
		TAILQ_REMOVE(&gl->fs->glocks.lru, gl, lru);
		gl->on_lru = false;
	}
	gl->refs++;
}

void
glock_put(struct glock *gl)
{
	if (gl == NULL)
		return;
	ASSERT(gl->refs > 0);
	if (--gl->refs == 0) {
		ASSERT(TAILQ_EMPTY(&gl->holders) && TAILQ_EMPTY(&gl->waiters));
		TAILQ_INSERT_TAIL(&gl->fs->glocks.lru, gl, lru);
		gl->on_lru = true;
		glock_run(gl);
	}
}

/* G1 */
void
glock_free(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	struct glockd *gd = fs->glockd;

	if (gl->on_lru)
		TAILQ_REMOVE(&fs->glocks.lru, gl, lru);
	if (gl->on_work)
		STAILQ_REMOVE(&gd->work, gl, glock, work);
	if (gl->on_timer)
		TAILQ_REMOVE(&gd->timers, gl, timer);
	RB_REMOVE(glock_tree, &fs->glocks.tree, gl);
	if (fs->state.troubles.abandoned == gl)
		fs->state.troubles.abandoned = NULL;
	fs->glocks.n--;
	if (gl->type == GL_RGRP)
		gd->rgrps--;
	free(gl);
}

/* More go than come, or an excess would stay. */
void
glock_trim(struct gfs *fs)
{
	/* Each rgrp has a glock for the whole mount: 4096 for a terabyte. */
	unsigned max =
	    MIN(fs->glocks.max + fs->glockd->rgrps, (unsigned)GLOCK_MOST);
	struct glock *gl;

	for (unsigned i = 0; i < 2 && fs->glocks.n > max; i++) {
		gl = TAILQ_FIRST(&fs->glocks.lru);
		if (gl == NULL)
			return;
		/* To the far end: it goes as soon as its lock is given back. */
		TAILQ_REMOVE(&fs->glocks.lru, gl, lru);
		TAILQ_INSERT_TAIL(&fs->glocks.lru, gl, lru);
		/* The demand would outlast the next holder's value block. */
		if (gl->busy)
			continue;
		gl->delayed = false;
		glock_demand(gl, GLS_UN);
		glock_run(gl);
	}
}

/* Each may have two; the rest is for resource groups, and for files that were closed. */
size_t
gfs_inodes_max(const struct gfs *fs)
{
	return fs->glocks.max / 5 * 2;
}

void
gholder_init(struct gholder *gh)
{
	memset(gh, 0, sizeof(*gh));
	waitq_init(&gh->wq);
}

/* A try must not wait for anybody on this node either. */
static bool
try_is_futile(const struct glock *gl, const struct gholder *gh)
{
	bool tried = gl->asked && (gl->req_flags & GLF_TRY_1CB) != 0;

	if (!TAILQ_EMPTY(&gl->waiters) || (gl->busy && !tried) || gl->demoting)
		return true;
	if (gl->parked && (gh->flags & GLF_NOEXP) == 0)
		return true;
	if (gl->demand || gl->unwind || gl->retry)
		return true;
	return !TAILQ_EMPTY(&gl->holders) && !glock_may_grant(gl, gh);
}

/* Becomes a waiter, and perhaps a holder at once. */
static int
enqueue(struct glock *gl, enum glock_state state, unsigned flags,
    struct gholder *gh)
{
	ASSERT(gh->gl == NULL);
	ASSERT(state != GLS_UN);
	gholder_init(gh);
	gh->state = state;
	gh->flags = flags;
	if (gl->fs->withdrawn)
		return EIO;
	if ((gl->refused & 1U << state) != 0)
		return EHOSTDOWN;
	glock_keep(gl);
	if ((flags & (GLF_TRY | GLF_TRY_1CB)) && try_is_futile(gl, gh))
		return EAGAIN;
	gh->gl = gl;
	glock_hold(gl);
	gh->queued = true;
	/* S3: what waits for the end of recovery is not in its way. */
	if (gl->fs->recovering && (flags & GLF_NOEXP))
		TAILQ_INSERT_HEAD(&gl->waiters, gh, entry);
	else
		TAILQ_INSERT_TAIL(&gl->waiters, gh, entry);
	glock_run(gl);
	if (gl->fs->ending.stranded)
		shutdown_refuse(gl);
	return 0;
}

/* Leaves the queues; the reference goes with it. */
static void
dequeue(struct gholder *gh)
{
	struct glock *gl = gh->gl;

	if (gh->granted) {
		TAILQ_REMOVE(&gl->holders, gh, entry);
		gl->admitting -= (gh->flags & GLF_ADMITS) != 0;
		gl->used_at = env_now(gl->fs->env);
	} else if (gh->queued)
		TAILQ_REMOVE(&gl->waiters, gh, entry);
	gh->granted = false;
	gh->queued = false;
	gh->gl = NULL;
	if ((gh->flags & GLF_NOCACHE) && TAILQ_EMPTY(&gl->holders) &&
	    gl->state != GLS_UN && gh->error != EHOSTDOWN) {
		gl->delayed = false;
		glock_demand(gl, GLS_UN);
	}
	/* glock_put() may free the lock, so let the others run before. */
	if (gl->refs > 1)
		glock_run(gl);
	glock_put(gl);
}

/* The first holder after a grant reads what the lock protects. */
static int
instantiate(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	int error;

	while (!gl->instantiated) {
		if (fs->withdrawn)
			return EIO;
		if (gl->instantiating) {
			env_wait(fs->env, &gl->wq, UINT64_MAX);
			continue;
		}
		gl->instantiating = true;
		error = gl->ops->instantiate(gl);
		gl->instantiating = false;
		env_wake_all(fs->env, &gl->wq);
		if (error != 0)
			return error;
		gl->instantiated = true;
	}
	return 0;
}

/* Locks of other types may wait for a program, or for a node's unmount. */
static void
note_abandoned(const struct glock *gl)
{
	struct troubles *ts = &gl->fs->state.troubles;

	if (!gl->busy || (gl->type != GL_INODE && gl->type != GL_RGRP))
		return;
	ts->abandoned_last = env_now(gl->fs->env);
	if (ts->abandoned == NULL) {
		ts->abandoned = gl;
		ts->abandoned_first = ts->abandoned_last;
	}
}

static int
acquire_once(struct glock *gl, enum glock_state state, unsigned flags,
    uint64_t deadline, struct gholder *gh)
{
	int error;

	error = enqueue(gl, state, flags, gh);
	if (error != 0)
		return error;
	/*
	 * Who gives up leaves the queue and cancels nothing: the request of this
	 * node goes on, and what it brings is for whoever comes next.
	 */
	while (gh->queued) {
		error = env_stopped() ?
		    EINTR :
		    env_wait_lock(gl->fs->env, &gh->wq, deadline,
			gl->busy || gl->demand || TAILQ_EMPTY(&gl->holders));
		if (error != 0 && gh->queued) {
			if (error == EINTR)
				note_abandoned(gl);
			dequeue(gh);
			return error;
		}
	}
	error = gh->error;
	if (error == 0 && gl->ops->instantiate != NULL &&
	    (flags & GLF_SKIP) == 0 && !gl->instantiated)
		error = instantiate(gl);
	if (error != 0)
		dequeue(gh);
	return error;
}

int
glock_acquire_until(struct glock *gl, enum glock_state state, unsigned flags,
    uint64_t deadline, struct gholder *gh)
{
	int error;

	if (env_refusable())
		flags |= GLF_REFUSABLE;
	do {
		error = acquire_once(gl, state, flags, deadline, gh);
		if (error != EHOSTDOWN || (flags & GLF_REFUSABLE) != 0)
			return error;
		/* EAGAIN for a journal means that a live mount looks after it. */
		if ((flags & (GLF_TRY | GLF_TRY_1CB)) != 0 &&
		    gl->type != GL_JOURNAL)
			return EAGAIN;
		error = glock_await_fence(gl->fs, deadline);
	} while (error == 0);
	return error;
}

int
glock_acquire(struct glock *gl, enum glock_state state, unsigned flags,
    struct gholder *gh)
{
	return glock_acquire_until(gl, state, flags, UINT64_MAX, gh);
}

void
glock_release(struct gholder *gh)
{
	if (gh->gl != NULL)
		dequeue(gh);
}

void
glock_hold_beside(struct glock *gl, struct gholder *gh)
{
	const struct gholder *first = TAILQ_FIRST(&gl->holders);

	ASSERT(first != NULL);
	gholder_init(gh);
	gh->gl = gl;
	gh->state = first->state;
	gh->granted = true;
	glock_hold(gl);
	TAILQ_INSERT_TAIL(&gl->holders, gh, entry);
}

int
glock_lock(struct gfs *fs, enum glock_type type, uint64_t number,
    enum glock_state state, unsigned flags, struct gholder *gh)
{
	struct glock *gl;
	int error;

	error = glock_get(fs, type, number, &gl);
	if (error != 0)
		return error;
	error = glock_acquire(gl, state, flags, gh);
	glock_put(gl);
	return error;
}

/* Order of the array by lock; NULL entries and repetitions are left out. */
static unsigned
sort_holders(struct gholder *gh, struct glock **gls, unsigned *order,
    unsigned n)
{
	unsigned count = 0;

	for (unsigned i = 0; i < n; i++) {
		struct glock *gl = gls[i];
		unsigned at = count;

		if (gl == NULL)
			continue;
		while (at > 0 && glock_cmp(gls[order[at - 1]], gl) > 0)
			at--;
		if (at > 0 && gls[order[at - 1]] == gl) {
			gls[i] = NULL;
			glock_put(gl);
			continue;
		}
		memmove(order + at + 1, order + at,
		    (count - at) * sizeof(*order));
		order[at] = i;
		count++;
	}
	return count;
}

#define ALL_MAX	     8
#define ALL_WAIT_US  (4 * GLOCK_HOLD_US)
#define ALL_PAUSE_US 3000

/*
 * Ascending order keeps two renames apart; against operations that go from
 * parent to child it may still block, so every round has an end, and nodes
 * pause for different times.
 */
int
glock_try_all(struct gfs *fs, struct gholder *gh, unsigned n, unsigned rounds)
{
	struct glock *gls[ALL_MAX];
	unsigned order[ALL_MAX + 1], count, got;
	uint64_t deadline;
	int error;

	ASSERT(n <= ALL_MAX);
	for (unsigned i = 0; i < n; i++) {
		gls[i] = gh[i].gl;
		gh[i].gl = NULL;
	}
	count = sort_holders(gh, gls, order, n);
	for (unsigned round = 1;; round++) {
		deadline = env_now(fs->env) + ALL_WAIT_US;
		error = 0;
		for (got = 0; got < count && error == 0; got++)
			error = glock_acquire_until(gls[order[got]], GLS_EX, 0,
			    deadline, &gh[order[got]]);
		if (error != ETIMEDOUT || round == rounds)
			break;
		for (unsigned i = 0; i < n; i++)
			glock_release(&gh[i]);
		env_sleep(fs->env, ALL_PAUSE_US * (1 + (fs->jid + round) % 7));
	}
	for (unsigned i = 0; i < n; i++) {
		if (error != 0)
			glock_release(&gh[i]);
		glock_put(gls[i]);
	}
	return error;
}

int
glock_acquire_all(struct gfs *fs, struct gholder *gh, unsigned n)
{
	return glock_try_all(fs, gh, n, 0);
}

void
glock_fail_all(struct gfs *fs)
{
	struct glock *gl;
	struct gholder *gh;

	if (fs->glockd == NULL)
		return;
	RB_FOREACH(gl, glock_tree, &fs->glocks.tree) {
		while ((gh = TAILQ_FIRST(&gl->waiters)) != NULL)
			glock_fail(gl, gh, EIO);
		env_wake_all(fs->env, &gl->wq);
	}
	env_wake_all(fs->env, &fs->glockd->idle);
	env_wake_all(fs->env, &fs->glockd->fence);
}

/*
 * Locks in EX have value blocks to leave behind, and perhaps something to
 * write; the others go with the lock space, which is safe for images under SH
 * only because the log has stopped.  False: there are none left.
 */
static bool
drop_round(struct gfs *fs)
{
	struct glock *gl, *next;
	bool found = false;

	RB_FOREACH_SAFE(gl, glock_tree, &fs->glocks.tree, next) {
		if (gl->busy || gl->demoting || gl->state != GLS_EX ||
		    !TAILQ_EMPTY(&gl->holders))
			continue;
		found = true;
		gl->keep_until = 0; /* no kernel has the volume any more */
		gl->delayed = false;
		glock_demand(gl, GLS_UN);
		glock_run(gl);
	}
	return found;
}

void
glock_drop_all(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;
	struct glock *gl;

	/* A caller has given up, and another node may keep the file for long. */
	RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
		if (!fs->withdrawn && gl->busy && gl->type == GL_INODE &&
		    gl->target > gl->state && TAILQ_EMPTY(&gl->waiters))
			(void)fs->lmops->cancel(fs->lm, &gl->lm);
	do {
		while (!fs->withdrawn && gd->nbusy > 0)
			env_wait(fs->env, &gd->idle, UINT64_MAX);
	} while (!fs->withdrawn && drop_round(fs));
	/* The other glocks may still expire, or get a callback. */
	gd->dropped = true;
}

void
glock_exit(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;
	struct glock *gl, *next;

	if (gd == NULL)
		return;
	gd->stop = true;
	env_wake_all(fs->env, &gd->wq);
	while (gd->fibers > 0)
		env_wait(fs->env, &gd->idle, UINT64_MAX);
	RB_FOREACH_SAFE(gl, glock_tree, &fs->glocks.tree, next)
		glock_free(gl);
	fs->glockd = NULL;
	free(gd);
}
