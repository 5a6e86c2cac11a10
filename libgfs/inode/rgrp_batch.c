/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Loads many rgrps at once, for searches and walks.  A terabyte has 4096 rgrps,
 * and each needs a lock request and a read.
 *
 * rgrp_batch.1  Each rgrp has its own fiber, which holds no other lock.  So an
 *     rgrp is held only for its own read, and the lock order does not apply.
 * rgrp_batch.2  These fibers never wait for a fence.  They are stopped with
 *     their caller, and end before it continues.
 * rgrp_batch.3  A batch may omit any rgrp.  The caller then locks that rgrp
 *     itself, and handles the error.
 */

#include "rgrp_int.h"

struct batch {
	void (*fn)(struct rgrp *, void *);
	void *arg;
	struct waitq ended;
	struct job {
		struct batch *batch;
		struct rgrp *rg;
		struct fiber *fiber; /* NULL: ended, or never started */
	} jobs[RGRP_BATCH];
};

static void
job_main(void *arg)
{
	struct job *j = arg;

	(void)env_set_refusable(true);
	j->batch->fn(j->rg, j->batch->arg);
	j->fiber = NULL;
	env_wake_all(env_self(), &j->batch->ended);
}

void
rgrp_batch(struct gfs *fs, struct rgrp *const *rg, unsigned n,
    void (*fn)(struct rgrp *, void *), void *arg)
{
	struct batch b = { .fn = fn, .arg = arg };

	ASSERT(n <= RGRP_BATCH);
	waitq_init(&b.ended);
	for (unsigned i = 0; i < n; i++) {
		b.jobs[i] = (struct job){ &b, rg[i], NULL };
		b.jobs[i].fiber =
		    env_spawn(fs->env, job_main, &b.jobs[i], "rgrp");
	}
	for (unsigned i = 0; i < n; i++)
		while (b.jobs[i].fiber != NULL) {
			if (env_stopped())
				env_stop(fs->env, b.jobs[i].fiber);
			(void)env_wait(fs->env, &b.ended, UINT64_MAX);
		}
}

static void
peek_one(struct rgrp *rg, void *arg)
{
	struct rgrp_walk *w = arg;
	struct gholder gh;

	gholder_init(&gh);
	if ((rg->current && !rg->failed) ||
	    rgrp_lock(rg, GLS_SH, rgrp_visit(rg), &gh) == 0)
		w->known |= (uint64_t)1 << (rg->index - w->from);
	glock_release(&gh);
}

bool
rgrp_peek(struct gfs *fs, struct rgrp_walk *w, unsigned end)
{
	if (w->rgrp >= w->to) {
		w->from = w->rgrp;
		w->to = MIN(w->from + RGRP_BATCH, end);
		w->known = 0;
		rgrp_batch(fs, fs->rgrps->byindex + w->from, w->to - w->from,
		    peek_one, w);
	}
	return (w->known >> (w->rgrp - w->from) & 1) != 0;
}
