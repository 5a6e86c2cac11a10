/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps a mount working while a member is absent: lost, and not yet fenced.
 * The absent node keeps its locks, and its journal holds only blocks under
 * those (W1); under SH they are at home too (glops.1).  The lock manager
 * refuses each request that depends on that node with EHOSTDOWN, and completes
 * unlocks and demotions without that node.  This file only decides which
 * callers wait, and where.
 *
 * absent.1  A refusal is valid until the next recovery.  The refused callers
 *     wait outside the glock's queue, so the state that this node holds still
 *     serves other callers.
 * absent.2  A refusable caller gets EHOSTDOWN instead of waiting.  Operations
 *     that hold a directory's glock are refusable: they release all glocks,
 *     wait, and start again.  So are fibers that work for the whole mount.
 * absent.3  Callers retry after each recovery, and every RETRY_US: a survivor
 *     may have freed space or renamed a file.
 * absent.4  Every path needs the root's glock, every allocation that of the
 *     rindex, and iopen.5 that of per_node.  A mount takes them back soon after
 *     another node's change, in case that node is lost later.  It asks less
 *     often for the root's if changes continue.
 */

#include <errno.h>

#include "libgfs/env/meter.h"
#include "glock_work.h"

enum {
	RETRY_US = 1000000,
	REGAIN_MAX = 32 /* absent.4: seconds between two requests */
};

bool
gfs_absent(const struct gfs *fs)
{
	return fs->glockd != NULL && fs->glockd->refusals;
}

/* absent.1.  If any state is refused, EX would be refused too. */
void
glock_refuse(struct glock *gl)
{
	struct gholder *gh, *next;

	gl->refused |= (uint8_t)(1U << gl->target | 1U << GLS_EX);
	gl->fs->glockd->refusals = true;
	TAILQ_FOREACH_SAFE(gh, &gl->waiters, entry, next)
		if ((gl->refused & 1U << gh->state) != 0)
			glock_fail(gl, gh, EHOSTDOWN);
}

/* absent.3 */
int
glock_await_fence(struct gfs *fs, uint64_t deadline)
{
	struct glockd *gd = fs->glockd;

	if (fs->withdrawn)
		return EIO;
	if (env_stopped())
		return EINTR;
	if (fs->ending.stranded)
		return ENOLCK; /* shutdown.3 */
	if (env_now(fs->env) >= deadline)
		return ETIMEDOUT;
	/* glock_drop_all() must wait: the caller will ask again. */
	gd->nbusy++;
	(void)env_wait_lock(fs->env, &gd->fence,
	    MIN(deadline, env_now(fs->env) + RETRY_US), true);
	if (--gd->nbusy == 0)
		env_wake_all(fs->env, &gd->idle);
	return 0;
}

/* absent.2 */
bool
glock_retry(struct gfs *fs, bool nested, int *error)
{
	bool halfway;

	(void)env_set_refusable(nested);
	if (*error != EHOSTDOWN || nested)
		return false;
	halfway = env_halfway(false);
	*error = glock_await_fence(fs, UINT64_MAX);
	(void)env_halfway(halfway);
	return *error == 0;
}

/* absent.4.  A mount that uses no path must not block changes to the root. */
void
gfs_regain_locks(struct gfs *fs)
{
	unsigned *n = &fs->glockd->rootless;

	glock_ask(fs, GL_INODE, fs->rindex->addr, GLS_SH, 0);
	glock_ask(fs, GL_INODE, fs->per_node->addr, GLS_SH, 0);
	if (!fs->namei.root_used || fs->root->gl->state != GLS_UN)
		*n = 0;
	else if (++*n % REGAIN_MAX == 0 || (*n & (*n - 1)) == 0)
		glock_ask(fs, GL_INODE, fs->root->addr, GLS_SH, 0);
}

void
glock_recovered(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;
	struct glock *gl;

	if (gd->refusals)
		RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
			gl->refused = 0;
	gd->refusals = false;
	env_wake_all(fs->env, &gd->fence);
}
