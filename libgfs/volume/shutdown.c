/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Stops a shared mount, with or without quorum.  When a cluster shuts down, its
 * last nodes have no quorum: they can write under the locks that they hold, but
 * get no others.  Mapped pages are the only data that may still need a new lock
 * then, that of a resource group.
 *
 * shutdown.1  Every writable mount holds GLN_MAPPED in SH.  A stopping mount
 *     requests it in EX while its node still votes, and the others write back
 *     their mapped pages before they release it.  The request waits for at most
 *     BLOCKED_US, and not at all without quorum.
 * shutdown.2  Nodes without a mount leave unannounced.  So a mount with
 *     writable mappings holds resource groups with enough space for their
 *     holes, unless other nodes hold those groups.
 * shutdown.3  A stopping mount is stranded after QUORUM_TIMEOUT_US without
 *     quorum, or BLOCKED_US of recovery.  Every request that needs the lock
 *     manager then fails at once.  No transaction waits for a glock, so the
 *     volume is as consistent as after a crash at that point.
 * shutdown.4  A stranded mount with a clean journal exits without releasing its
 *     locks.  The other nodes free them once its process is gone.
 * shutdown.5  An unmount first waits for a running recovery, for at most
 *     BLOCKED_US.  Only then can it add its own and the failed node's changes
 *     to the statfs and quota files; fsck.gfs2 reports changes that remain.
 */

#include <errno.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/rgrp_int.h"
#include "freeze.h"

enum {
	QUORUM_TIMEOUT_US = 3000000,
	BLOCKED_US = 15000000, /* clusterd kills an idle mount after 30 s */
	POLL_US = 50000,
	RESERVE_US = 1000000, /* interval of shutdown.2 */
	RESERVE_TRIES = 16    /* resource groups tried per round */
};

/* Mappings. */

static uint64_t
usable_bytes(const struct rgrp *rg)
{
	if (!rg->current || rg->failed || rg->gl->state != GLS_EX ||
	    (rg->hdr.flags & GFS2_RGF_NOALLOC) != 0)
		return 0;
	return (uint64_t)rg->hdr.free << rg->fs->bshift;
}

/* shutdown.2 */
static void
reserve_space(struct gfs *fs)
{
	struct shutdown_state *e = &fs->ending;
	uint64_t need = e->mapped->holes(e->arg), space = 0;
	struct gholder gh;
	struct rgrp *rg;

	if (need == 0 || gfs_stands(fs) || rgrp_fresh(fs) != 0)
		return;
	for (unsigned i = 0; i < fs->rgrps->n && space < need; i++) {
		rg = fs->rgrps->byindex[i];
		space += usable_bytes(rg);
		if (usable_bytes(rg) > 0)
			rg->gl->used_at = env_now(fs->env); /* idle.2 */
	}
	for (unsigned i = 0;
	     i < MIN(fs->rgrps->n, (unsigned)RESERVE_TRIES) && space < need;
	     i++) {
		rg = fs->rgrps->byindex[e->next_rgrp++ % fs->rgrps->n];
		if ((rg->current && rg->gl->state == GLS_EX) ||
		    rgrp_lock(rg, GLS_EX, GLF_TRY, &gh) != 0)
			continue;
		space += usable_bytes(rg);
		glock_release(&gh);
	}
}

/* shutdown.1.  A stopping mount keeps SH until its journal is clean. */
static void
saver_main(void *arg)
{
	struct gfs *fs = arg;
	struct shutdown_state *e = &fs->ending;
	struct gholder gh;

	gholder_init(&gh);
	while (
	    !e->leaves && glock_acquire(e->gl, GLS_SH, GLF_NOEXP, &gh) == 0) {
		while (!e->leaves && !fs->withdrawn &&
		    (e->begun || !e->gl->demand))
			if (env_wait(fs->env, &e->gl->wq,
				env_now(fs->env) + RESERVE_US) == ETIMEDOUT)
				reserve_space(fs);
		if (!e->leaves && !fs->withdrawn)
			e->mapped->save(e->arg);
		glock_release(&gh);
	}
	glock_put(e->gl);
	e->saver = NULL;
	env_wake_all(fs->env, &e->wq);
}

int
gfs_guard_mappings(struct gfs *fs, const struct gfs_mapped *mapped, void *arg)
{
	struct shutdown_state *e = &fs->ending;
	int error;

	if (!fs->lmops->clustered(fs->lm))
		return 0;
	e->mapped = mapped;
	e->arg = arg;
	if (fs->readonly)
		return 0;
	error = glock_get(fs, GL_NONDISK, GLN_MAPPED, &e->gl);
	if (error != 0)
		return error;
	e->saver = env_spawn(fs->env, saver_main, fs, "mapped");
	if (e->saver != NULL)
		return 0;
	glock_put(e->gl);
	return ENOMEM;
}

static void
saver_stop(struct gfs *fs)
{
	struct shutdown_state *e = &fs->ending;

	e->leaves = true;
	if (e->saver == NULL)
		return;
	env_stop(fs->env, e->saver);
	env_wake_all(fs->env, &e->gl->wq);
	while (e->saver != NULL)
		env_wait(fs->env, &e->wq, UINT64_MAX);
}

/* shutdown.1, for the stopping mount. */
static void
await_others(struct gfs *fs)
{
	uint64_t deadline = env_now(fs->env) + BLOCKED_US;
	struct gholder gh;
	struct glock *gl;
	int error;

	if (fs->withdrawn || gfs_inquorate(fs) ||
	    glock_get(fs, GL_NONDISK, GLN_MAPPED, &gl) != 0)
		return;
	/* Two concurrent conversions from SH to EX would deadlock. */
	if (gl->state != GLS_UN) {
		glock_demand(gl, GLS_UN);
		glock_run(gl);
	}
	gholder_init(&gh);
	error = glock_acquire_until(gl, GLS_EX,
	    GLF_NOEXP | GLF_NOCACHE | GLF_REFUSABLE, deadline, &gh);
	glock_release(&gh);
	if (error == ETIMEDOUT && !gfs_stands(fs))
		gfs_log(fs,
		    "the mount of another node has not written back its "
		    "mapped pages within %d s; it may lose them if quorum is "
		    "lost: see clustershell -c health there",
		    BLOCKED_US / 1000000);
	/* glock_drop_all() would wait for the reply. */
	if (error != 0 && !fs->withdrawn && gl->busy && gl->target != GLS_UN)
		(void)fs->lmops->cancel(fs->lm, &gl->lm);
	glock_put(gl);
}

/* Stranded mounts. */

/* EAGAIN sends the allocator on to the resource groups that this node holds. */
void
shutdown_refuse(struct glock *gl)
{
	struct gholder *gh;

	if (!gl->busy && !gl->parked && !gl->retry)
		return;
	while ((gh = TAILQ_FIRST(&gl->waiters)) != NULL)
		glock_fail(gl, gh, gl->type == GL_RGRP ? EAGAIN : ENOLCK);
}

static bool
has_lost_stores(const struct gfs *fs, uint64_t since)
{
	const struct troubles *ts = &fs->state.troubles;

	for (unsigned i = 0; i < ts->n; i++)
		if (ts->list[i].kind == LM_LOST && ts->last[i] >= since)
			return true;
	return false;
}

enum hold_writes
shutdown_judge_writes(const struct gfs *fs)
{
	if (fs->ending.begun && has_lost_stores(fs, fs->ending.asked_at))
		return HOLD_WRITES_LOST;
	return fs->held.n > 0 && !fs->withdrawn ? HOLD_WRITES_HELD :
						  HOLD_WRITES_FINE;
}

/* shutdown.3, shutdown.4 */
static void
check_stranded(struct gfs *fs)
{
	struct shutdown_state *e = &fs->ending;
	const char *how =
	    gfs_inquorate(fs) ? "without quorum" : "during a recovery";
	uint64_t now = env_now(fs->env);
	struct glock *gl;

	if (!gfs_inquorate(fs))
		e->had_quorum = now;
	if (!gfs_stands(fs) && !gfs_absent(fs))
		e->had_locks = now;
	e->stranded = now - e->had_quorum >= QUORUM_TIMEOUT_US ||
	    now - e->had_locks >= BLOCKED_US;
	if (!e->stranded || fs->withdrawn)
		return;
	if (!e->clean) {
		RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
			shutdown_refuse(gl);
		return;
	}
	gfs_log(fs,
	    "unmounted %s: %s, and the cluster frees the locks of this mount "
	    "later",
	    how,
	    has_lost_stores(fs, 0) ?
		"the journal is clean, but writes to mappings were lost as "
		"logged above" :
		"all data is on the disk");
	gfs_desert(fs);
}

static void
watch_stranded(void *arg)
{
	struct gfs *fs = arg;
	struct shutdown_state *e = &fs->ending;

	while (!e->over) {
		check_stranded(fs);
		env_wait(fs->env, &e->wq, env_now(fs->env) + POLL_US);
	}
	e->watching = false;
	env_wake_all(fs->env, &e->wq);
}

void
gfs_ending(struct gfs *fs)
{
	struct shutdown_state *e = &fs->ending;

	freeze_cancel(fs); /* freeze.7 */
	fs->gate.ending = true;
	held_ending(fs);
	if (e->begun || fs->lmops->stands == NULL)
		return;
	e->begun = true;
	e->asked_at = e->had_quorum = e->had_locks = env_now(fs->env);
	e->watching = env_spawn(fs->env, watch_stranded, fs, "ending") != NULL;
}

void
shutdown_await_recovery(struct gfs *fs)
{
	uint64_t deadline = env_now(fs->env) + BLOCKED_US;

	while (fs->log != NULL && fs->recovering && !fs->withdrawn &&
	    !fs->ending.stranded && !gfs_inquorate(fs) &&
	    env_now(fs->env) < deadline)
		env_sleep(fs->env, POLL_US);
}

void
shutdown_leave(struct gfs *fs, bool clean)
{
	fs->ending.clean = clean;
	saver_stop(fs);
	if (!clean)
		return;
	if (fs->ending.mapped != NULL)
		await_others(fs);
	while (!fs->withdrawn && gfs_inquorate(fs)) {
		env_sleep(fs->env, POLL_US);
		check_stranded(fs);
	}
}

void
shutdown_stop(struct gfs *fs)
{
	struct shutdown_state *e = &fs->ending;

	e->over = true;
	env_wake_all(fs->env, &e->wq);
	while (e->watching)
		env_wait(fs->env, &e->wq, UINT64_MAX);
}
