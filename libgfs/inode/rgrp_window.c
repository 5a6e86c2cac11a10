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
 * rgrp_window.4  The windows for dinodes (rgrp_ahead.c) count as those of a
 *     closed file, but zeroed runs avoid them too.  A write that would need
 *     their blocks first tries the rgrps that need no wait.
 * rgrp_window.5  A file that cannot continue behind its last block prefers a
 *     run of about its own size, up to LONG_RUN.  Small gaps are left to small
 *     files, until no other space is near.
 * rgrp_window.6  An rgrp remembers that it lacks such a run, until blocks are
 *     freed there.  That is only a hint, and outlasts the glock.
 */

#include "inode.h"
#include "rgrp_int.h"

enum {
	WINDOW_BYTES = 8 << 20,
	LONG_RUN = 256, /* blocks */
	SHORT_RUN = 16,
	FILE_MIN = 8,  /* blocks; smaller files stay close together */
	RUNS_MAX = 16, /* windows for the dinodes of files, or of directories */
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

		if (w->owner == owner || w->to <= i ||
		    (owner == RGRP_ZEROED && w->owner > RGRP_DIRS))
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

static bool
is_free(const struct rgrp *rg, const struct rgrp_bits *bi, uint32_t i)
{
	uint32_t n = 1;

	return rgrp_find_run(rg, bi, rgrp_search_bits(bi), GFS2_BLKST_FREE,
		   i - bi->start, i - bi->start + 1, &n) != BM_NONE;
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

/* rgrp_find_free(), but the windows stay as they are. */
static struct rgrp_bits *
find_outside(struct rgrp *rg, uint64_t owner, uint64_t goal, unsigned *n,
    uint32_t *i)
{
	struct rgrp_bits *bi;
	uint32_t from = 0;
	unsigned first;

	if (goal >= rg->ri.data0 && goal - rg->ri.data0 < rg->ri.data)
		from = (uint32_t)(goal - rg->ri.data0);
	first = (unsigned)(rgrp_bits_of(rg, from) - rg->bits);
	/* The last round searches the part before the goal. */
	for (unsigned k = 0; k <= rg->nbits; k++) {
		bi = &rg->bits[(first + k) % rg->nbits];
		*i = find_free_run(rg, bi, owner, k == 0 ? from : bi->start, n);
		if (*i != BM_NONE)
			return bi;
	}
	return NULL;
}

struct rgrp_bits *
rgrp_find_free(struct rgrp *rg, uint64_t owner, uint64_t goal, unsigned *n,
    uint32_t *i)
{
	struct rgrp_bits *bi;

	do {
		bi = find_outside(rg, owner, goal, n, i);
		if (bi != NULL)
			return bi;
	} while (shrink_windows(rg));
	return NULL;
}

unsigned
rgrp_run_for(const struct ginode *ip, unsigned n)
{
	unsigned run = LONG_RUN;

	while (run > ip->blocks + n)
		run /= 4;
	return run >= SHORT_RUN && inode_is(ip, S_IFREG) ? run : 0;
}

struct rgrp_bits *
rgrp_find_long(struct rgrp *rg, uint64_t owner, uint64_t goal, unsigned min,
    unsigned *n, uint32_t *i)
{
	const uint64_t data0 = rg->ri.data0;
	const uint32_t total = rg->ri.data;
	uint32_t from = goal - data0 < total ? (uint32_t)(goal - data0) : 0;
	struct rgrp_bits *bi;
	unsigned len;

	for (uint64_t passed = 0; passed < total; from = (*i + len) % total) {
		len = MAX(*n, min);
		bi = find_outside(rg, owner, data0 + from, &len, i);
		if (bi == NULL)
			break;
		if (len >= min || data0 + *i - goal <= 1) { /* rgrp_window.3 */
			*n = MIN(*n, len);
			return bi;
		}
		if (rgrp_lacks_run(rg, min))
			break;
		passed += (*i >= from ? *i - from : total - from + *i) + len;
	}
	if (!rgrp_lacks_run(rg, min))
		rg->no_run = min;
	return NULL;
}

struct rgrp_bits *
rgrp_find_for(struct rgrp *rg, const struct ginode *ip, uint64_t goal,
    unsigned *n, uint32_t *i)
{
	struct rgrp_bits *bi = NULL;

	for (unsigned run = rgrp_run_for(ip, *n);
	     bi == NULL && run >= SHORT_RUN; run /= 4)
		bi = rgrp_find_long(rg, ip->addr, goal, run, n, i);
	return bi != NULL ? bi : rgrp_find_free(rg, ip->addr, goal, n, i);
}

static void
add_window(struct rgrp *rg, uint64_t owner, uint32_t from, uint32_t n)
{
	if (rg->windows == NULL)
		rg->windows = calloc(WINDOWS_MAX, sizeof(*rg->windows));
	if (rg->windows == NULL)
		return;
	if (rg->nwindows == WINDOWS_MAX)
		end_window(rg, 0);
	rg->windows[rg->nwindows++] =
	    (struct rgrp_window){ owner, from, from + n };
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
	add_window(rg, ip->addr, i + n, len);
}

void
rgrp_window_extend(struct rgrp *rg, uint64_t owner, uint64_t goal, unsigned n)
{
	unsigned runs = 0, len;
	uint32_t i;

	for (unsigned k = 0; k < rg->nwindows; k++)
		runs += rg->windows[k].owner == owner;
	for (; n > 0 && runs < RUNS_MAX; n -= len, runs++) {
		len = n;
		if (find_outside(rg, RGRP_NO_FILE, goal, &len, &i) == NULL)
			return;
		add_window(rg, owner, i, len);
		goal = rg->ri.data0 + i + len;
	}
}

unsigned
rgrp_window_list(struct rgrp *rg, uint64_t owner, uint64_t *blkno, unsigned max)
{
	unsigned n = 0;

	for (unsigned k = 0; k < rg->nwindows; k++) {
		const struct rgrp_window *w = &rg->windows[k];
		const struct rgrp_bits *bi = rgrp_bits_of(rg, w->from);

		for (uint32_t i = w->from;
		     w->owner == owner && i < w->to && n < max; i++)
			if (is_free(rg, bi, i))
				blkno[n++] = rg->ri.data0 + i;
	}
	return n;
}

void
rgrp_window_pass(struct rgrp *rg, uint64_t owner, uint64_t blkno)
{
	uint32_t i = (uint32_t)(blkno - rg->ri.data0);
	bool found = false;

	for (unsigned k = 0; k < rg->nwindows && !found;) {
		struct rgrp_window *w = &rg->windows[k];

		found = w->owner == owner && w->from <= i && i < w->to;
		if (found && i + 1 < w->to)
			w->from = i + 1;
		else if (w->owner == owner)
			end_window(rg, k);
		else
			k++;
	}
}

unsigned
rgrp_window_kept(const struct rgrp *rg)
{
	unsigned n = 0;

	for (unsigned k = 0; k < rg->nwindows; k++)
		if (rg->windows[k].owner <= RGRP_DIRS)
			n += rg->windows[k].to - rg->windows[k].from;
	return n;
}

void
rgrp_window_clear(struct rgrp *rg, uint32_t i, unsigned n)
{
	for (unsigned k = rg->nwindows; k-- > 0;)
		if (rg->windows[k].from < i + n && rg->windows[k].to > i)
			end_window(rg, k);
}
