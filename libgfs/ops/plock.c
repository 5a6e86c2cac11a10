/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * POSIX locks and flock(2).  The lock manager holds all state; a fiber waits
 * here for its reply.
 *
 * A caller that gets a signal cancels its request and waits for the reply,
 * which may still be a grant.  A killed caller does not wait.  Its request may
 * succeed anyway; the lock is then released when the kernel closes the caller's
 * files, and the lock manager preserves that order.
 */

#include <errno.h>

#include "libgfs/common/fs.h"

/* Outlives the fiber if the caller is killed. */
struct call {
	struct env *env;
	struct waitq wq;
	struct gfs_plock *pl; /* NULL: the caller has left */
	bool done;
	int error;
};

static void
on_plock_answer(void *arg, int error, const struct lm_range *found)
{
	struct call *c = arg;

	if (c->pl == NULL) {
		free(c);
		return;
	}
	c->pl->found = found != NULL;
	if (found != NULL)
		c->pl->range = *found;
	c->error = error;
	c->done = true;
	env_wake_all(c->env, &c->wq);
}

void
gfs_plock_signal(struct gfs_plock *pl)
{
	if (pl->id == 0 || pl->signalled)
		return;
	pl->signalled = true;
	pl->fs->lmops->plock_cancel(pl->fs->lm, pl->id);
}

static int
await_call(struct gfs_plock *pl, struct call *c)
{
	while (!c->done) {
		if (env_stopped()) {
			gfs_plock_signal(pl);
			c->pl = NULL;
			return EINTR;
		}
		env_wait(c->env, &c->wq, UINT64_MAX);
	}
	if (c->error != ECANCELED)
		return c->error;
	return pl->signalled ? EINTR : EIO;
}

/* An unlock must reach the lock manager, even under backpressure. */
static bool
pause_for_retry(struct gfs *fs)
{
	env_sleep(fs->env, 10000);
	return !fs->withdrawn;
}

int
gfs_plock(struct ginode *ip, enum lm_plock what, struct gfs_plock *pl)
{
	struct gfs *fs = ip->fs;
	struct call *c;
	int error;

	if (fs->lmops->plock == NULL)
		return EOPNOTSUPP;
	if (fs->withdrawn)
		return EIO;
	c = calloc(1, sizeof(*c));
	if (c == NULL)
		return ENOLCK;
	c->env = fs->env;
	c->pl = pl;
	waitq_init(&c->wq);
	pl->fs = fs;
	pl->id = 0;
	pl->signalled = pl->found = false;
	pl->range.file = gfs_ino(ip);
	do
		error = fs->lmops->plock(fs->lm, what, &pl->range,
		    on_plock_answer, c, &pl->id);
	while (
	    error == EAGAIN && what == LM_PLOCK_UNLOCK && pause_for_retry(fs));
	if (error != 0) {
		free(c);
		return error == EAGAIN ? ENOLCK : error;
	}
	error = await_call(pl, c);
	if (c->pl != NULL)
		free(c);
	return error;
}
