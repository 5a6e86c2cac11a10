/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Requests the locks of the next new inodes before they are created.  A lock is
 * named after its block, and each new name costs a round trip of the network.
 *
 * rgrp_ahead.1  An rgrp keeps free blocks for dinodes in windows, which file
 *     data avoids (rgrp_window.c).  Directories have windows of their own,
 *     because only they need iopen too (iopen.3).
 * rgrp_ahead.2  The windows are hints: the bitmap decides which of their blocks
 *     are free.  The locks are only tried, because the rgrp is held.
 * rgrp_ahead.3  The number of locks grows with the creates since the last
 *     pause.  If the rgrp left after a few creates, this node expects the same
 *     number next time.  If another node has just created in the directory, one
 *     lock is enough, because it arrives during that node's next turn.
 * rgrp_ahead.4  When the rgrp leaves EX, the windows end and their locks are
 *     released.  Otherwise the next node would try those blocks in vain.  A
 *     window that ends for lack of room leaves its locks to idle.c.
 */

#include "libgfs/glock/glock_work.h"
#include "inode.h"
#include "rgrp_int.h"

enum {
	AHEAD_MAX = 64, /* locks for files, and as many for directories */
	GROWTH = 8,
	FEW = 2 * AHEAD_MAX,
	PAUSE_US = 2000000
};

/* rgrp_ahead.3: counts a create; returns how many more to prepare for. */
static unsigned
count_create(struct rgrp *rg, struct rgrp_ahead *a, bool in_turn)
{
	uint64_t now = env_now(rg->fs->env);
	unsigned n;

	if (a->made > 0 && now - rg->created > PAUSE_US)
		a->made = a->expected = 0;
	rg->created = now;
	n = a->expected == 0 ? GROWTH * a->made :
			       (unsigned)abs(a->made + 1 - a->expected);
	a->made = in_turn ? 1 : (uint8_t)MIN(a->made + 1, UINT8_MAX);
	return MIN(n, in_turn ? 1U : AHEAD_MAX);
}

static bool
is_requested(struct gfs *fs, uint64_t blkno)
{
	const struct glock *gl = glock_find(fs, GL_INODE, blkno);

	return gl != NULL && (gl->busy || gl->state != GLS_UN);
}

uint64_t
rgrp_ahead_take(struct rgrp_hold *h, const struct ginode *dir, bool is_dir)
{
	uint64_t owner = is_dir ? RGRP_DIRS : RGRP_FILES, v[AHEAD_MAX + 1];
	struct rgrp *rg = h->rg;
	struct gfs *fs = rg->fs;
	unsigned want, n;
	bool refill;

	if (!fs->lmops->clustered(fs->lm))
		return 0;
	want =
	    count_create(rg, &rg->ahead[is_dir], !rgrp_contains(h, dir->goal));
	n = rgrp_window_list(rg, owner, v, want + 1);
	/* A batch of requests wakes the lock manager only once. */
	refill = want > 0 && n <= (want + 3) / 4;
	if (refill) {
		rgrp_window_extend(rg, owner, dir->goal, want + 1 - n);
		n = rgrp_window_list(rg, owner, v, want + 1);
	}
	if (n == 0)
		return 0;
	/* Idle locks are released, and their windows stay. */
	refill |= !is_requested(fs, v[0]);
	for (unsigned i = 0; refill && i < n; i++) {
		glock_ask(fs, GL_INODE, v[i], GLS_EX, GLF_TRY_1CB);
		if (is_dir)
			glock_ask(fs, GL_IOPEN, v[i], GLS_SH, GLF_TRY_1CB);
	}
	rgrp_window_pass(rg, owner, v[0]);
	return v[0];
}

static void
release_unused(struct gfs *fs, enum glock_type type, uint64_t blkno)
{
	struct glock *gl = glock_find(fs, type, blkno);

	if (gl == NULL || gl->refs > 0)
		return;
	gl->delayed = false;
	glock_demand(gl, GLS_UN);
	glock_run(gl);
}

/* rgrp_ahead.4 */
void
rgrp_ahead_end(struct glock *gl)
{
	struct rgrp *rg = gl->object;
	uint64_t blkno;

	for (unsigned k = 0; rg != NULL && k < NITEMS(rg->ahead); k++) {
		uint64_t owner = k != 0 ? RGRP_DIRS : RGRP_FILES;
		struct rgrp_ahead *a = &rg->ahead[k];

		if (a->made > 0)
			a->expected = a->made <= FEW ? a->made : 0;
		a->made = 0;
		while (rgrp_window_list(rg, owner, &blkno, 1) > 0) {
			release_unused(gl->fs, GL_INODE, blkno);
			release_unused(gl->fs, GL_IOPEN, blkno);
			rgrp_window_pass(rg, owner, blkno);
		}
	}
}
