/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Limits the memory for bitmaps.  A loaded rgrp holds a reference to each of
 * its bitmap blocks, so the block cache cannot evict them.
 *
 * rgrp_cache.1  The most recently locked rgrps stay loaded, up to an eighth of
 *     the cache.  The others are unloaded as soon as rgrp_cache.2 allows.
 * rgrp_cache.2  An rgrp is unloaded only if its blocks hold all of its state,
 *     and no fiber uses them.  So it must have
 *       - no holder, which may use the bitmaps across a wait;
 *       - no run set aside, whose owner will lock it again (A7);
 *       - no clone, the only record of blocks that must not be reused yet (A4);
 *       - no pending discard.
 *     An rgrp that waits for a commit or a discard leaves the list, so that a
 *     large removal does not displace the rgrps of writers.
 * rgrp_cache.3  Unloading does no I/O, and keeps the glock and its value block.
 *     So a freeze, a scrub and other nodes see no change, and hdr stays current
 *     until the glock leaves.  Only clean buffers are dropped: the next load
 *     finds a logged or unwritten block in the cache (C2 and C4 of cache.c).
 * rgrp_cache.4  That load checks the bitmaps again, and their free blocks
 *     against hdr.  If the disk has lost a write, the rgrp counts as damaged
 *     until the unmount.  Other nodes cannot detect that loss.
 *
 * Transitions: unknown -> loaded <-> only current; any -> unknown (R3).
 */

#include "libgfs/journal/cache.h"
#include "rgrp_int.h"

static void
remove_from_recent(struct rgrp *rg)
{
	struct rgrps *rs = rg->fs->rgrps;

	if (!rg->recent)
		return;
	ASSERT(rg->loaded && rs->nrecent >= rg->nbits);
	TAILQ_REMOVE(&rs->recent, rg, entry);
	rs->nrecent -= rg->nbits;
	rg->recent = false;
}

void
rgrp_cache_touch(struct rgrp *rg)
{
	struct rgrps *rs = rg->fs->rgrps;

	remove_from_recent(rg);
	TAILQ_INSERT_TAIL(&rs->recent, rg, entry);
	rs->nrecent += rg->nbits;
	rg->recent = true;
}

void
rgrp_cache_drop(struct rgrp *rg)
{
	remove_from_recent(rg);
	for (unsigned i = 0; i < rg->nbits; i++) {
		cache_put(rg->bits[i].bh);
		rg->bits[i].bh = NULL;
		free(rg->bits[i].clone);
		rg->bits[i].clone = NULL;
		free(rg->bits[i].freed);
		rg->bits[i].freed = NULL;
		rg->bits[i].pending = 0;
	}
	free(rg->windows);
	rg->windows = NULL;
	rg->nwindows = rg->pending = 0;
	rg->loaded = false;
}

bool
rgrp_has_discards(const struct rgrp *rg)
{
	for (unsigned i = 0; rg->loaded && i < rg->nbits; i++)
		if (rg->bits[i].freed != NULL)
			return true;
	return false;
}

/* rgrp_cache.2 */
static bool
in_use(const struct rgrp *rg)
{
	return !TAILQ_EMPTY(&rg->gl->holders) || rg->naside > 0;
}

/* rgrp_cache.2, rgrp_cache.3 */
static void
unload_rgrp(struct rgrp *rg)
{
	remove_from_recent(rg);
	if (rg->pending > 0 || rgrp_has_discards(rg))
		return;
	ASSERT(rg->current && !rg->gl->instantiating && LIST_EMPTY(&rg->aside));
	for (unsigned i = 0; i < rg->nbits; i++)
		ASSERT(rg->bits[i].clone == NULL);
	rgrp_cache_drop(rg);
	/* One of the next holders loads the rgrp, and the others wait. */
	rg->gl->instantiated = false;
	cache_behind(rg->gl, rg->ri.addr, rg->nbits, false);
	rg->fs->rgrps->unloads++;
}

void
rgrp_cache_shrink(struct rgrps *rs)
{
	struct rgrp *rg, *next;

	TAILQ_FOREACH_SAFE(rg, &rs->recent, entry, next) {
		if (rs->nrecent <= rs->recent_max)
			break;
		if (!in_use(rg))
			unload_rgrp(rg);
	}
}

void
rgrp_cache_settle(struct rgrp *rg)
{
	if (!rg->loaded || rg->recent)
		return;
	if (in_use(rg))
		rgrp_cache_touch(rg);
	else
		unload_rgrp(rg);
}
