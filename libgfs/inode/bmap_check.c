/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Checks a range of a file before any of its blocks is freed (damage.4).  Each
 * pointer must refer to a block in a resource group that the bitmap marks as
 * used, and no two pointers of the range may be equal.
 *
 * The blocks are collected as runs, which are sorted and checked in batches.  A
 * block that occurs in two batches is noticed only when it is freed twice.
 */

#include <errno.h>

#include "base/array.h"
#include "libgfs/journal/cache.h"
#include "bmap.h"
#include "ops.h"
#include "rgrp_int.h"

enum {
	RUNS_MAX = 65536 /* per batch */
};

struct run {
	uint64_t blkno, len;
};

struct check {
	struct ginode *ip;
	uint64_t from, end; /* logical blocks */
	uint64_t blocks;    /* in the range, at most */
	uint64_t seen;	    /* pointers */
	uint64_t most;	    /* the device has at least so many blocks */
	struct run *runs;
	size_t n, max;
};

static int
run_cmp(const void *va, const void *vb)
{
	const struct run *a = va, *b = vb;

	return (a->blkno > b->blkno) - (a->blkno < b->blkno);
}

static void
load_group(struct rgrp *rg, void *arg)
{
	struct gholder gh;

	(void)env_set_quiet(true); /* damage.6 */
	(void)rgrp_lock(rg, GLS_EX, 0, &gh);
	glock_release(&gh);
}

/* Loads the next rgrps from run i on.  Returns the first run that is left. */
static size_t
load_groups(const struct check *c, size_t i)
{
	struct gfs *fs = c->ip->fs;
	struct rgrp *v[RGRP_BATCH], *last = NULL, *rg;
	size_t bitmaps = 0;
	unsigned n = 0;

	for (;
	     i < c->n && n < RGRP_BATCH && bitmaps <= fs->rgrps->recent_max / 2;
	     i++) {
		rg = rgrp_of(fs, c->runs[i].blkno);
		if (rg == NULL || rg == last)
			continue;
		last = rg;
		bitmaps += rg->nbits;
		if (!rg->loaded || rg->gl->state != GLS_EX)
			v[n++] = rg;
	}
	if (n > 1)
		rgrp_batch(fs, v, n, load_group, NULL);
	return i;
}

static int
check_batch(struct check *c)
{
	struct ginode *ip = c->ip;
	const struct run *r = c->runs;
	struct rgrp_hold h;
	int error = 0;

	if (c->n > 1)
		qsort(c->runs, c->n, sizeof(*r), run_cmp);
	for (size_t i = 0, loaded = 0; i < c->n && error == 0; i++, r++) {
		if (i > 0 && r->blkno < r[-1].blkno + r[-1].len)
			return damage_found(ip->gl, r->blkno,
			    "the file uses it twice");
		env_halfway(false);
		(void)env_pace(ip->fs->env);
		error = gate_check(ip->fs, c->blocks);
		if (error == 0)
			error = rgrp_confirm(ip, r->blkno, 1);
		if (error != 0)
			break;
		if (i == loaded)
			loaded = load_groups(c, i);
		error = rgrp_hold_block(ip->fs, r->blkno, &h);
		if (error == 0)
			error = rgrp_expect(&h, ip, r->blkno, r->len,
			    GFS2_BLKST_USED);
		rgrp_release(&h);
	}
	c->n = 0;
	return error;
}

/* Adds ptr, which was found in the block "in". */
static int
collect_pointer(struct check *c, uint64_t in, uint64_t ptr)
{
	struct gfs *fs = c->ip->fs;
	struct run *r = c->n > 0 ? &c->runs[c->n - 1] : NULL;
	int error;

	if (++c->seen > c->most && !dev_has(fs->dev, 0, c->seen, fs->bshift))
		return damage_found(c->ip->gl, in,
		    "the file has more blocks than the device");
	if (r != NULL && ptr == r->blkno + r->len) {
		r->len++;
		return 0;
	}
	error = bmap_check_ptr(c->ip, in, ptr);
	if (error == 0 && c->n == RUNS_MAX)
		error = check_batch(c);
	if (error != 0)
		return error;
	if (!ARRAY_GROW(c->runs, c->max, c->n))
		return ENOMEM;
	c->runs[c->n++] = (struct run){ ptr, 1 };
	return 0;
}

/*
 * Walks the pointer block that maps from lblk on; each of its pointers covers
 * span blocks.  The height of the tree bounds the recursion.
 */
static int
walk_pointers(struct check *c, uint64_t blkno, unsigned level, uint64_t lblk,
    uint64_t span)
{
	struct ginode *ip = c->ip;
	struct gfs *fs = ip->fs;
	unsigned unread = 0; /* B3 of bmap.c: the next batch starts here */
	const unsigned nptrs = bmap_nptrs(fs, level);
	const uint8_t *p;
	struct bh *bh;
	uint64_t ptr;
	int error;

	(void)env_pace(fs->env);
	error = gate_check(fs, c->blocks);
	if (error != 0)
		return error;
	error = cache_read_meta(ip->gl, blkno,
	    level == 0 ? GFS2_METATYPE_DI : GFS2_METATYPE_IN, &bh);
	if (error != 0)
		return error;
	p = bh->data + bmap_ptr_off(level, 0);
	for (unsigned i = 0; error == 0 && i < nptrs && lblk < c->end;
	     i++, lblk += span, p += 8) {
		ptr = od_get64(p);
		if (ptr == 0 || lblk + span <= c->from)
			continue;
		if (span > 1 && i >= unread)
			unread = i + 1 +
			    bmap_ahead(ip, bh, level, i,
				i + (c->end - 1 - lblk) / span);
		error = collect_pointer(c, blkno, ptr);
		if (error == 0 && span > 1)
			error = walk_pointers(c, ptr, level + 1, lblk,
			    span / fs->inptrs);
	}
	cache_put(bh);
	return error;
}

int
bmap_check_range(struct ginode *ip, uint64_t lblk, uint64_t end)
{
	struct gfs *fs = ip->fs;
	struct check c = { .ip = ip, .from = lblk, .end = end };
	int error;

	if (ip->height == 0 || lblk >= end)
		return 0;
	c.blocks = MIN(ip->blocks, end - lblk);
	c.most = dev_size(fs->dev) >> fs->bshift;
	error = walk_pointers(&c, ip->addr, 0, 0,
	    bmap_capacity(fs, ip->height) / fs->diptrs);
	if (error == 0)
		error = check_batch(&c);
	free(c.runs);
	return error;
}

int
bmap_check_tail(struct ginode *ip, uint64_t off)
{
	struct extent ext;
	int error;

	if (ip->height == 0 || (off & (ip->fs->bsize - 1)) == 0)
		return 0;
	error = bmap_map(ip, off >> ip->fs->bshift, 1, false, &ext);
	if (error == 0 && ext.blkno != 0)
		error = rgrp_confirm(ip, ext.blkno, 1);
	return error;
}
