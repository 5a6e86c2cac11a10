/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Chooses free blocks within an rgrp.  If each write took the next free block,
 * files that grow side by side would alternate on the disk.
 *
 * rgrp_window.1  A file that cannot continue behind its last block gets a
 *     window: the free blocks behind its new ones, up to its own size and
 *     WINDOW_BYTES.  Other files avoid the window.
 * rgrp_window.2  Windows are hints in memory, and end when the rgrp is unloaded
 *     or its glock leaves.  Their blocks count as free.  If no other block is,
 *     closed files lose their windows and open files half of theirs, until the
 *     search succeeds.  So windows never cause ENOSPC.
 * rgrp_window.3  No window overlaps a zeroed run while zero.c allocates that
 *     run, and a file's own window never moves its search.
 */

#include "inode.h"
#include "rgrp_int.h"

enum {
	WINDOW_BYTES = 8 << 20,
	FILE_MIN = 8,	  /* blocks; smaller files stay close together */
	WINDOWS_MAX = 128 /* in one rgrp */
};

/* Within one bitmap block; counted from data0. */
struct rgrp_window {
	uint64_t owner;
	uint32_t from, to;
};

/* The end of another file's window at i; else 0, and *n ends before any. */
static uint32_t
foreign_end(const struct rgrp *rg, uint64_t owner, uint32_t i, uint32_t *n)
{
	for (unsigned k = 0; owner != RGRP_ANYWHERE && k < rg->nwindows; k++) {
		const struct rgrp_window *w = &rg->windows[k];

		if (w->owner == owner || w->to <= i)
			continue;
		if (w->from <= i)
			return w->to;
		*n = MIN(*n, w->from - i);
	}
	return 0;
}

/* The first run from block "from" to the end of its bitmap block, or BM_NONE. */
static uint32_t
find_free_run(const struct rgrp *rg, const struct rgrp_bits *bi, uint64_t owner,
    uint32_t from, uint32_t *n)
{
	uint32_t at, len;

	do {
		len = *n;
		at = rgrp_find_run(rg, bi, rgrp_search_bits(bi),
		    GFS2_BLKST_FREE, from - bi->start, bi->nblocks, &len);
		if (at == BM_NONE)
			return BM_NONE;
		from = foreign_end(rg, owner, bi->start + at, &len);
	} while (from != 0);
	*n = len;
	return bi->start + at;
}

static void
end_window(struct rgrp *rg, unsigned k)
{
	memmove(&rg->windows[k], &rg->windows[k + 1],
	    (--rg->nwindows - k) * sizeof(*rg->windows));
}

/* rgrp_window.2.  False: there was no window. */
static bool
shrink_windows(struct rgrp *rg)
{
	bool any = rg->nwindows > 0;

	for (unsigned k = rg->nwindows; k-- > 0;) {
		struct rgrp_window *w = &rg->windows[k];
		const struct ginode *ip = inode_find(rg->fs, w->owner);

		w->to = w->from + (w->to - w->from) / 2;
		if (w->to == w->from || ip == NULL || ip->opens == 0)
			end_window(rg, k);
	}
	return any;
}

struct rgrp_bits *
rgrp_find_free(struct rgrp *rg, uint64_t owner, uint64_t goal, unsigned *n,
    uint32_t *i)
{
	struct rgrp_bits *bi;
	uint32_t from = 0;
	unsigned first;

	if (goal >= rg->ri.data0 && goal - rg->ri.data0 < rg->ri.data)
		from = (uint32_t)(goal - rg->ri.data0);
	first = (unsigned)(rgrp_bits_of(rg, from) - rg->bits);
	do {
		/* The last round searches the part before the goal. */
		for (unsigned k = 0; k <= rg->nbits; k++) {
			bi = &rg->bits[(first + k) % rg->nbits];
			*i = find_free_run(rg, bi, owner,
			    k == 0 ? from : bi->start, n);
			if (*i != BM_NONE)
				return bi;
		}
	} while (shrink_windows(rg));
	return NULL;
}

/* rgrp_window.1 */
void
rgrp_window_note(struct rgrp *rg, const struct ginode *ip, uint32_t i,
    unsigned n)
{
	uint32_t len = (uint32_t)MIN(ip->blocks + n,
	    (uint64_t)WINDOW_BYTES >> rg->fs->bshift);

	for (unsigned k = rg->nwindows; k-- > 0;) {
		struct rgrp_window *w = &rg->windows[k];

		if (w->owner != ip->addr)
			continue;
		if (w->from <= i && i + n < w->to) {
			w->from = i + n;
			return;
		}
		end_window(rg, k);
	}
	if (!inode_is(ip, S_IFREG) || ip->blocks < FILE_MIN ||
	    rg->ri.data0 + i - ip->goal <= 1 ||
	    find_free_run(rg, rgrp_bits_of(rg, i), ip->addr, i + n, &len) !=
		i + n)
		return;
	if (rg->windows == NULL)
		rg->windows = calloc(WINDOWS_MAX, sizeof(*rg->windows));
	if (rg->windows == NULL)
		return;
	if (rg->nwindows == WINDOWS_MAX)
		end_window(rg, 0);
	rg->windows[rg->nwindows++] =
	    (struct rgrp_window){ ip->addr, i + n, i + n + len };
}

void
rgrp_window_clear(struct rgrp *rg, uint32_t i, unsigned n)
{
	for (unsigned k = rg->nwindows; k-- > 0;)
		if (rg->windows[k].from < i + n && rg->windows[k].to > i)
			end_window(rg, k);
}
