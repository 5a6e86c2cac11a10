/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changing the size of a file, and giving its blocks back.
 *
 * Freeing takes many transactions, each within one rgrp.  What makes the
 * whole crash-safe:
 *
 * T1  the first transaction sets the new size and TRUNC_IN_PROG; whoever
 *     next takes the inode in EX and sees the flag goes on from the size,
 *     except with GLF_WITHIN, which calls that hold a directory pass;
 * T2  a transaction frees a block and clears its pointer together, bottom
 *     up and from right to left, so no pointer ever leads to a free block;
 * T3  the last transaction clears the flag and, at size 0, makes the file
 *     stuffed again;
 * T4  a hole in the middle needs no flag: each transaction of T2 leaves a file
 *     that has a part of the hole;
 * T5  so the work can stop between two transactions, for gate.6.
 */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "libgfs/ops/falloc.h"
#include "bmap.h"
#include "file.h"
#include "inode.h"
#include "ops.h"
#include "rgrp_int.h"

/* A walk over the tree, from the first block to go to the last. */
struct strip {
	struct ginode *ip;
	struct metapath first;
	struct metapath last;		    /* unless all the rest goes */
	uint64_t way[GFS2_MAX_META_HEIGHT]; /* blocks from the dinode down */
	uint64_t nth[GFS2_MAX_META_HEIGHT]; /* their places in their levels */
	uint64_t from, end;		    /* logical blocks that are left */
};

/* A block that leads to itself would be freed while it is worked on. */
static int
check_way(const struct strip *s, unsigned level, uint64_t ptr, unsigned n)
{
	for (unsigned i = 0; i <= level; i++)
		if (s->way[i] - ptr < n)
			return fs_corrupt(s->ip->fs, s->way[level],
			    "inode %llu: pointer to block %llu, which forms a "
			    "loop",
			    (unsigned long long)s->ip->addr,
			    (unsigned long long)s->way[i]);
	return 0;
}

/* Which ends of the range are below a block? */
struct edges {
	bool first, last;
};

/* From this level down, is everything under such a block to be freed? */
static bool
all_below(const struct strip *s, unsigned level, struct edges e)
{
	for (; level < s->first.height; level++)
		if ((e.first && s->first.idx[level] != 0) ||
		    (e.last &&
			s->last.idx[level] != bmap_nptrs(s->ip->fs, level) - 1))
			return false;
	return true;
}

int
bmap_free_one(struct ginode *ip, uint64_t blkno, unsigned extra,
    int (*clear)(struct ginode *, void *), void *arg)
{
	struct gfs *fs = ip->fs;
	struct rgrp_hold h;
	int error;

	error = rgrp_hold_block(fs, blkno, &h);
	if (error != 0)
		return error;
	error = rgrp_expect(&h, ip, blkno, 1, GFS2_BLKST_USED);
	if (error == 0)
		error = trans_begin(fs,
		    rgrp_log_blocks(&h, 1) + TR_DINODE + extra, 1);
	if (error == 0) {
		error = clear(ip, arg);
		if (error == 0) {
			rgrp_free_blocks(&h, ip, blkno, 1, true);
			error = inode_update(ip);
		}
		error = trans_close(fs, error);
	}
	rgrp_release(&h);
	return error != 0 ? error : fs_writable(fs);
}

/* Frees the pointers before *idx, down to the first one of another rgrp. */
static int
free_run(struct strip *s, struct bh *bh, unsigned level, unsigned low,
    unsigned *idx, struct rgrp_hold *h)
{
	struct ginode *ip = s->ip;
	uint64_t ptr, most;
	uint8_t *p;
	int error;

	trans_add_meta(bh);
	for (unsigned n = 1; *idx > low; *idx -= n, n = 1) {
		p = bh->data + bmap_ptr_off(level, *idx - 1);
		ptr = od_get64(p);
		if (ptr == 0)
			continue;
		if (!rgrp_contains(h, ptr))
			break;
		most = MIN((uint64_t)*idx - low, ptr - h->rg->ri.data0 + 1);
		for (; n < most && od_get64(p - 8) == ptr - 1; n++, p -= 8)
			ptr--;
		error = check_way(s, level, ptr, n);
		if (error != 0)
			return error;
		memset(p, 0, (size_t)n * 8);
		rgrp_free_blocks(h, ip, ptr, n, inode_jdata(ip));
	}
	return inode_update(ip);
}

/* The data pointers [low, idx) of one block. */
static int
strip_data(struct strip *s, struct bh *bh, unsigned level, unsigned low,
    unsigned idx)
{
	struct gfs *fs = s->ip->fs;
	struct rgrp_hold h;
	unsigned count;
	uint64_t ptr;
	int error;

	while (idx > low) {
		ptr = od_get64(bh->data + bmap_ptr_off(level, idx - 1));
		if (ptr == 0) {
			idx--;
			continue;
		}
		env_halfway(false); /* T1, T4 */
		env_yield(fs->env);
		s->end = s->nth[level] * fs->inptrs + idx;
		error = gate_check(fs, MIN(s->ip->blocks, s->end - s->from));
		if (error == 0)
			error = bmap_check_ptr(s->ip, bh->blkno, ptr);
		if (error == 0)
			error = rgrp_hold_block(fs, ptr, &h);
		if (error != 0)
			return error;
		/* As many as may turn out to lie in this rgrp. */
		count = idx - low;
		error =
		    trans_begin(fs, rgrp_log_blocks(&h, count) + 1 + TR_DINODE,
			inode_jdata(s->ip) ? count : 0);
		if (error == 0) {
			error = free_run(s, bh, level, low, &idx, &h);
			error = trans_close(fs, error);
		}
		rgrp_release(&h);
		if (error == 0)
			error = fs_writable(fs);
		if (error != 0)
			return error;
	}
	return 0;
}

struct clear_ptr {
	struct bh *bh;
	unsigned off;
};

static int
clear_ptr(struct ginode *ip, void *arg)
{
	struct clear_ptr *c = arg;

	trans_add_meta(c->bh);
	od_put64(c->bh->data + c->off, 0);
	return 0;
}

/*
 * Everything under the pointers of one block that is in the range.  The depth
 * of the recursion is the height of the tree, which is checked.
 */
static int
strip_block(struct strip *s, struct bh *bh, unsigned level, struct edges e)
{
	struct gfs *fs = s->ip->fs;
	unsigned low = e.first ? s->first.idx[level] : 0;
	unsigned end = e.last ? s->last.idx[level] + 1 : bmap_nptrs(fs, level);
	unsigned i, requested = end; /* B3 of bmap.c: from here on */
	struct clear_ptr c = { .bh = bh };
	struct edges below;
	struct bh *child;
	uint64_t ptr;
	int error;

	s->way[level] = bh->blkno;
	if (level == s->first.height - 1)
		return strip_data(s, bh, level, low, end);
	for (i = end; i-- > low;) {
		c.off = bmap_ptr_off(level, i);
		ptr = od_get64(bh->data + c.off);
		if (ptr == 0)
			continue;
		if (i < requested)
			requested = i - bmap_ahead(s->ip, bh, level, i, low);
		error = bmap_check_ptr(s->ip, bh->blkno, ptr);
		if (error == 0)
			error = check_way(s, level, ptr, 1);
		if (error == 0)
			error = cache_read_meta(s->ip->gl, ptr,
			    GFS2_METATYPE_IN, &child);
		if (error != 0)
			return error;
		below.first = e.first && i == low;
		below.last = e.last && i == end - 1;
		s->nth[level + 1] = s->nth[level] * fs->inptrs + i;
		error = strip_block(s, child, level + 1, below);
		cache_put(child);
		if (error == 0 && all_below(s, level + 1, below))
			error = bmap_free_one(s->ip, ptr, 1, clear_ptr, &c);
		if (error != 0)
			return error;
	}
	return 0;
}

int
bmap_free_range(struct ginode *ip, uint64_t lblk, uint64_t end, uint64_t *left)
{
	struct strip s = { .ip = ip, .from = lblk, .end = end };
	struct edges e = { .first = true };
	struct bh *bh;
	int error;

	/* Beyond what the tree maps there is nothing to free. */
	if (lblk >= end || !bmap_path(ip->fs, lblk, ip->height, &s.first))
		return 0;
	bmap_cache_clear(ip, lblk, end);
	e.last = bmap_path(ip->fs, end - 1, ip->height, &s.last);
	error = inode_bh(ip, &bh);
	if (error != 0)
		return error;
	error = strip_block(&s, bh, 0, e);
	cache_put(bh);
	if (left != NULL)
		*left = s.end;
	return error;
}

/* T3 */
static int
trunc_end(struct ginode *ip)
{
	struct bh *bh;
	int error;

	error = trans_begin(ip->fs, TR_DINODE, 0);
	if (error != 0)
		return error;
	if (ip->size == 0) {
		error = inode_bh(ip, &bh);
		if (error == 0) {
			trans_add_meta(bh);
			memset(bh->data + OD_DINODE_SIZE, 0,
			    stuffed_max(ip->fs));
			cache_put(bh);
			ip->height = 0;
		}
	}
	if (error == 0) {
		ip->diskflags &= ~(uint32_t)GFS2_DIF_TRUNC_IN_PROG;
		error = inode_update(ip);
	}
	return trans_close(ip->fs, error);
}

/* damage.4, for all blocks behind this size. */
static int
check_behind(struct ginode *ip, uint64_t size)
{
	struct gfs *fs = ip->fs;

	return bmap_check_range(ip, (size + fs->bsize - 1) >> fs->bshift,
	    UINT64_MAX);
}

static int
free_behind(struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	int error;

	error = bmap_free_range(ip, (ip->size + fs->bsize - 1) >> fs->bshift,
	    UINT64_MAX, NULL);
	if (error == 0)
		error = trunc_end(ip);
	return error;
}

int
bmap_resume_truncate(struct ginode *ip)
{
	int error = check_behind(ip, ip->size);

	return error != 0 ? error : free_behind(ip);
}

/* T1 */
int
bmap_cut(struct ginode *ip, uint64_t size)
{
	struct gfs *fs = ip->fs;
	int error;

	error = check_behind(ip, size);
	if (error == 0)
		error = trans_begin(fs, TR_DINODE + 1, 0);
	if (error != 0)
		return error;
	error = file_zero_tail(ip, size);
	if (error == 0) {
		ip->size = size;
		inode_touch(ip, true);
		if (ip->height > 0)
			ip->diskflags |= GFS2_DIF_TRUNC_IN_PROG;
		error = inode_update(ip);
	}
	return trans_close(fs, error);
}

static int
shrink(struct ginode *ip, uint64_t size)
{
	struct gfs *fs = ip->fs;
	int error = bmap_cut(ip, size);

	if (error != 0 || ip->height == 0)
		return error;
	error = free_behind(ip);
	/* After a failed read, the next holder resumes. */
	return error == EIO ? error : fs_halfway(fs, error);
}

static int
grow(struct ginode *ip, uint64_t size)
{
	struct gfs *fs = ip->fs;
	bool unstuff = ip->height == 0 && size > stuffed_max(fs);
	struct rgrp_hold h;
	unsigned blocks = TR_DINODE + 1;
	int error;

	error = falloc_clear(ip, size);
	if (error != 0)
		return error;
	memset(&h, 0, sizeof(h));
	if (unstuff && ip->size > 0) {
		error = rgrp_reserve(fs, ip, 1, &h);
		if (error != 0)
			return error;
		blocks += rgrp_log_blocks(&h, 1) + 1;
		ip->res = &h;
	}
	error = trans_begin(fs, blocks, 0);
	if (error == 0) {
		/* What lies behind the old end must read as zeroes. */
		error = file_zero_tail(ip, ip->size);
		if (error == 0 && unstuff)
			error = bmap_unstuff(ip);
		if (error == 0) {
			ip->size = size;
			inode_touch(ip, true);
			error = inode_update(ip);
		}
		error = trans_close(fs, error);
	}
	ip->res = NULL;
	rgrp_release(&h);
	return error;
}

/* In the inode's lock; takes as many transactions as it needs. */
int
bmap_truncate(struct ginode *ip, uint64_t size)
{
	struct gfs *fs = ip->fs;
	uint64_t blocks = bmap_capacity(fs, fs->max_height);
	int error;

	if (size > INT64_MAX ||
	    (size > 0 && (size - 1) >> fs->bshift >= blocks))
		return EFBIG;
	error = bmap_check_tail(ip, MIN(size, ip->size));
	if (error != 0)
		return error;
	return size > ip->size ? grow(ip, size) : shrink(ip, size);
}
