/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Gives back idle glocks.  A lost node keeps its locks until its fence, so each
 * lock that it no longer needs could stop the survivors for that long.
 *
 * idle.1  A lock of a file, a directory or a resource group, and the rename
 *     lock, is released IDLE_US after its last use, by an ordinary demotion.
 * idle.2  Open and mapped files keep their locks, and the resource group in
 *     which they allocate.  So do system files (absent.4 of glock_absent.c).
 * idle.3  A lock that covers cached file data, or the kernel's pages, only
 *     falls to SH.
 * idle.4  So do the root, and the directories that lead to a lock of idle.2 or
 *     idle.3: a path must neither need the disk nor wait for a fence.
 * idle.5  Nothing is released by the only mount, or while locks are known to be
 *     unavailable, or while the array refuses writes.
 * idle.6  The rounds pause if the last ones have found no lock to release, now
 *     or later, until a glock is used or a file is closed.
 * idle.7  A lock that is in EX only for an access time falls to SH after
 *     RAISED_US, even if its file is open and being read.
 *
 * A round visits all glocks, a bounded number per call.  It marks the groups
 * and directories that files need, and a mark lasts through the next round.
 */

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/cache.h"

enum {
	IDLE_US = 20000000,
	RAISED_US = 2000000, /* by default, a commit has come by then */
	ROUND_US = 5000000,  /* between the end of a round and the next */
	CALM_ROUNDS = 4,     /* a part of one, and the life of a mark */
	CALM_US = 600000000, /* idle.6: the longest pause */
	VISITS_MAX = 8192,   /* per call */
	DEMOTIONS_MAX = 1024 /* in flight; other nodes' demands queue behind */
};

static bool
is_marked(const struct glock *gl)
{
	return (uint8_t)(gl->fs->glockd->round - gl->needed_in) <= 1;
}

/* idle.4.  After renames the hints can form a cycle, which the marks end. */
static void
mark_path(const struct ginode *ip)
{
	while (ip != NULL && ip->gl->needed_in != ip->fs->glockd->round) {
		ip->gl->needed_in = ip->fs->glockd->round;
		ip = inode_find(ip->fs, ip->found_in);
	}
}

/* idle.3 */
static bool
covers_data(const struct glock *gl)
{
	const struct bh *bh;

	LIST_FOREACH(bh, &gl->bufs, gl_entry)
		if ((bh->flags &
			(bh->blkno == gl->number ? BH_STUFFED :
						   BH_DATA | BH_JDATA)) != 0)
			return true;
	return false;
}

static enum glock_state
inode_needs(const struct glock *gl)
{
	const struct ginode *ip = gl->object;
	struct gfs *fs = gl->fs;
	struct rgrp *rg;

	if (ip == fs->root)
		return GLS_SH;
	if (ip != NULL && (ip->diskflags & GFS2_DIF_SYSTEM) != 0)
		return GLS_EX;
	if (ip != NULL && (ip->opens > 0 || gl->lent != GLS_UN)) {
		mark_path(ip);
		rg = rgrp_of(fs, ip->goal);
		if (rg != NULL && rg->gl->state == GLS_EX)
			rg->gl->needed_in = fs->glockd->round;
		return gl->raised ? GLS_SH : GLS_EX; /* idle.7 */
	}
	if (covers_data(gl) || (ip != NULL && ip->kept)) {
		mark_path(ip);
		return GLS_SH;
	}
	return is_marked(gl) ? GLS_SH : GLS_UN;
}

/* The strongest state that the lock keeps when it is idle. */
static enum glock_state
needed_state(const struct glock *gl)
{
	const struct ginode *ip;

	switch (gl->type) {
	case GL_INODE:
		return inode_needs(gl);
	case GL_RGRP:
		/* A scrub's watch lasts only as long as the value block. */
		if (gl->fs->lender != NULL &&
		    od_get32(gl->lm.lvb + RGRP_LVB_WATCH) != 0)
			return GLS_EX;
		return is_marked(gl) ? GLS_EX : GLS_UN;
	case GL_IOPEN:
	case GL_CLOSING:
		return GLS_UN;
	case GL_WATCH:
	case GL_SIZE:
	case GL_APPEND:
		ip = inode_find(gl->fs, gl->number);
		return gl->refs > 0 || (ip != NULL && ip->watch != NULL) ?
		    GLS_EX :
		    GLS_UN;
	case GL_NONDISK:
		return gl->number == GLN_RENAME ? GLS_UN : GLS_EX;
	default:
		return GLS_EX;
	}
}

/* idle.1.  A lock that was requested ahead has never had a holder. */
static bool
is_idle(const struct glock *gl, uint64_t now)
{
	return TAILQ_EMPTY(&gl->holders) && TAILQ_EMPTY(&gl->waiters) &&
	    !gl->busy && !gl->demoting && !gl->demand &&
	    now >= MAX(gl->used_at, gl->fair_until) + IDLE_US;
}

void
gfs_release_idle(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;
	struct glock key = { .type = gd->next_type, .number = gd->next_number };
	uint64_t now = env_now(fs->env);
	struct glock *gl, *next;
	enum glock_state state;

	if (now < gd->round_at || (fs->slots & (fs->slots - 1)) == 0 ||
	    fs->withdrawn || gfs_stands(fs) || gfs_absent(fs) || fs->held.n > 0)
		return; /* idle.5 */
	if (gd->calm >= CALM_ROUNDS && now < gd->round_at + CALM_US)
		return;
	gl = RB_NFIND(glock_tree, &fs->glocks.tree, &key);
	for (unsigned i = 0;
	     gl != NULL && i < VISITS_MAX && gd->nbusy < DEMOTIONS_MAX;
	     i++, gl = next) {
		next = RB_NEXT(glock_tree, &fs->glocks.tree, gl);
		state = needed_state(gl);
		if (state < gl->state && TAILQ_EMPTY(&gl->holders))
			gd->calm = 0;
		if (state < gl->state && is_idle(gl, now))
			glock_demand(gl, state);
		else if (gl->raised && gl->state == GLS_EX && !gl->demand &&
		    now >= gl->fair_until + RAISED_US)
			glock_demand(gl, GLS_SH); /* idle.7 */
		else
			continue;
		glock_run(gl);
	}
	gd->next_type = gl != NULL ? gl->type : GL_NONDISK;
	gd->next_number = gl != NULL ? gl->number : 0;
	if (gl == NULL) {
		gd->round++;
		gd->calm++;
		gd->round_at = now + ROUND_US;
	}
}
