/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Orders plock requests after close(2) on other nodes.  A flock(2) or open file
 * description lock is released by the kernel's RELEASE, which close(2) queues
 * without waiting.  close(2) waits for FLUSH, which does not show whether the
 * descriptor was the last.  So a program on another node can request the lock
 * after close(2) has returned, but before the lock is free.
 *
 * One glock per file fixes that.  The closing node takes it in SH before it
 * replies to FLUSH.  A node whose request was refused takes it in DF, and
 * retries.
 *
 * plock_close.1  A node releases SH only after it has served each RELEASE that
 *     its kernel had queued by then (fuse_locks.c).
 * plock_close.2  While a node holds DF, no close of the file with such a lock
 *     returns on any node.  So polling a held lock needs no further message.
 * plock_close.3  A mount waits at most WAIT_US for this glock.  Without it a
 *     request is at worst refused for a moment too long.  Earlier versions
 *     never take it.
 */

#include "plock_close.h"
#include "libgfs/common/fs.h"

#define WAIT_US 2000000

struct plock_close {
	struct gholder gh; /* the glock's object is the newest close */
};

static int
acquire_closing_lock(struct ginode *ip, enum glock_state state,
    struct gholder *gh)
{
	struct gfs *fs = ip->fs;
	struct glock *gl;
	int error;

	gholder_init(gh);
	error = glock_get(fs, GL_CLOSING, gfs_ino(ip), &gl);
	if (error != 0)
		return error;
	/* A local holder has no other way to notice local waiters. */
	env_wake_all(fs->env, &gl->wq);
	error = glock_acquire_until(gl, state, GLF_REFUSABLE,
	    env_now(fs->env) + WAIT_US, gh);
	glock_put(gl);
	return error;
}

struct plock_close *
plock_close_begin(struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	struct plock_close *c;

	/* No lock can be granted now, and close(2) should not block. */
	if (fs->recovering ||
	    (fs->lmops->stands != NULL && fs->lmops->stands(fs->lm)))
		return NULL;
	c = malloc(sizeof(*c));
	if (c == NULL || acquire_closing_lock(ip, GLS_SH, &c->gh) != 0) {
		free(c);
		return NULL;
	}
	c->gh.gl->object = c;
	env_wake_all(fs->env, &c->gh.gl->wq);
	return c;
}

bool
plock_close_contended(const struct plock_close *c)
{
	return c->gh.gl->demand || !TAILQ_EMPTY(&c->gh.gl->waiters);
}

bool
plock_close_replaced(const struct plock_close *c)
{
	return c->gh.gl->object != c;
}

bool
plock_close_wait(struct plock_close *c, uint64_t deadline)
{
	struct glock *gl = c->gh.gl;

	return !gl->fs->withdrawn &&
	    env_wait(gl->fs->env, &gl->wq, deadline) == 0;
}

void
plock_close_wake(struct ginode *ip)
{
	struct glock *gl = glock_find(ip->fs, GL_CLOSING, gfs_ino(ip));

	if (gl != NULL)
		env_wake_all(ip->fs->env, &gl->wq);
}

void
plock_close_end(struct plock_close *c)
{
	if (!plock_close_replaced(c))
		c->gh.gl->object = NULL;
	glock_release(&c->gh);
	free(c);
}

bool
plock_close_none(struct ginode *ip)
{
	struct glock *gl = glock_find(ip->fs, GL_CLOSING, gfs_ino(ip));

	return gl != NULL && gl->state == GLS_DF &&
	    !gl->busy; /* plock_close.2 */
}

void
plock_close_await(struct ginode *ip)
{
	struct gholder gh;

	if (acquire_closing_lock(ip, GLS_DF, &gh) == 0)
		glock_release(&gh);
}
