/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Where the blocks of a file are: the tree of pointers below a dinode.
 *
 * A file of height 0 is stuffed: its bytes follow the dinode.  At height h
 * the dinode holds pointers, and h - 1 levels of indirect blocks lie between
 * it and the data.  The way to a logical block is its number written in the
 * mixed base of the levels (struct metapath).
 *
 * B1  a file of height h maps bmap_capacity(h) blocks, and no pointer lies
 *     beyond the blocks that its bitmap state calls used;
 * B2  every pointer that comes from the disk is checked to lie in the data
 *     area of an rgrp before it is followed or handed out;
 * B3  indirect blocks are read ahead in batches.  A batch skips invalid pointers
 *     and reports nothing.  A walk requests each block ahead only once, because
 *     a full cache may drop the block before its use;
 * B4  sole holders of a glock would read their leaves one after the other.  So
 *     each miss reads siblings ahead, in proportion to those already cached, if
 *     all leaves of the file fit into a quarter of the cache.
 */

#include <errno.h>

#include "libgfs/journal/cache_int.h"
#include "bmap.h"
#include "inode.h"
#include "ops.h"
#include "rgrp.h"

enum {
	AHEAD_MAX = 128, /* B3: indirect blocks in a batch */
	AHEAD_GROWTH = 4,
	SIBLINGS_MIN =
	    4 /* B4: fewer writes under one grant read nothing ahead */
};

unsigned
bmap_nptrs(const struct gfs *fs, unsigned level)
{
	return level == 0 ? fs->diptrs : fs->inptrs;
}

unsigned
bmap_ptr_off(unsigned level, unsigned idx)
{
	return (level == 0 ? OD_DINODE_SIZE : OD_META_SIZE) + idx * 8;
}

uint64_t
bmap_capacity(const struct gfs *fs, unsigned height)
{
	uint64_t n = fs->diptrs;

	if (height == 0)
		return 0;
	while (--height > 0) {
		if (n > UINT64_MAX / fs->inptrs)
			return UINT64_MAX;
		n *= fs->inptrs;
	}
	return n;
}

unsigned
bmap_height_for(const struct gfs *fs, uint64_t lblk)
{
	unsigned h = 1;

	while (h < NITEMS(((struct metapath *)0)->idx) &&
	    bmap_capacity(fs, h) <= lblk)
		h++;
	return h;
}

bool
bmap_path(const struct gfs *fs, uint64_t lblk, unsigned height,
    struct metapath *mp)
{
	unsigned level;

	if (height == 0 || height > NITEMS(mp->idx) ||
	    lblk >= bmap_capacity(fs, height))
		return false;
	mp->height = height;
	for (level = height - 1; level > 0; level--) {
		mp->idx[level] = (unsigned)(lblk % fs->inptrs);
		lblk /= fs->inptrs;
	}
	mp->idx[0] = (unsigned)lblk;
	return true;
}

static bool
ptr_ok(const struct ginode *ip, uint64_t ptr, uint64_t n)
{
	struct gfs *fs = ip->fs;

	/* Its own dinode may be written like data (F5 of file.c), and is none. */
	return ip->addr - ptr >= n && rgrp_range_ok(fs, ptr, n);
}

int
bmap_check_ptr(struct ginode *ip, uint64_t in, uint64_t ptr)
{
	if (ptr_ok(ip, ptr, 1))
		return 0;
	return damage_found(ip->gl, in,
	    "pointer to block %llu, which is invalid", (unsigned long long)ptr);
}

/* Blocks that one pointer of this level stands for. */
static uint64_t
span(const struct gfs *fs, unsigned height, unsigned level)
{
	uint64_t n = 1;

	while (++level < height)
		n *= fs->inptrs;
	return n;
}

/* The run of pointers from idx on that lead to consecutive blocks. */
static uint64_t
extent_len(const struct gfs *fs, const struct bh *bh, unsigned level,
    unsigned idx, uint64_t maxlen)
{
	uint64_t first = od_get64(bh->data + bmap_ptr_off(level, idx));
	unsigned end = bmap_nptrs(fs, level);
	uint64_t n = 1;

	while (n < maxlen && idx + n < end &&
	    od_get64(bh->data + bmap_ptr_off(level, idx + (unsigned)n)) ==
		first + n)
		n++;
	return n;
}

/* Blocks without any pointer, from the missing one at this level on. */
static uint64_t
hole_len(const struct gfs *fs, const struct bh *bh, const struct metapath *mp,
    unsigned level, uint64_t lblk, uint64_t maxlen)
{
	unsigned idx = mp->idx[level], end = bmap_nptrs(fs, level);
	uint64_t each = span(fs, mp->height, level), n = each - lblk % each;

	while (n < maxlen && ++idx < end &&
	    od_get64(bh->data + bmap_ptr_off(level, idx)) == 0)
		n += each;
	return MIN(n, maxlen);
}

/* bmap_cache.1 */
static void
cache_leaf(struct ginode *ip, const struct bh *bh, uint64_t lblk)
{
	unsigned n = ip->fs->inptrs;
	uint64_t *entry = bmap_cache_entry(ip, lblk);
	uint64_t first = od_get64(bh->data + bmap_ptr_off(1, 0));

	if (entry != NULL &&
	    od_get64(bh->data + bmap_ptr_off(1, n - 1)) == first + n - 1 &&
	    extent_len(ip->fs, bh, 1, 0, n) == n && ptr_ok(ip, first, n))
		*entry = first;
}

static bool
map_cached(const struct ginode *ip, uint64_t lblk, uint64_t maxlen,
    struct extent *ext)
{
	const uint64_t *entry = bmap_cache_entry(ip, lblk);
	uint64_t idx = lblk % ip->fs->inptrs;

	if (entry == NULL || *entry == 0)
		return false;
	ext->blkno = *entry + idx;
	ext->len = MIN(maxlen, ip->fs->inptrs - idx);
	return true;
}

static bool
child_cached(const struct bh *bh, unsigned level, unsigned idx)
{
	uint64_t ptr = od_get64(bh->data + bmap_ptr_off(level, idx));

	return cache_find(bh->fs->cache, ptr) != NULL;
}

/* B3 */
unsigned
bmap_ahead(struct ginode *ip, const struct bh *bh, unsigned level, unsigned idx,
    uint64_t last)
{
	size_t left = MIN(ip->fs->cache->maxbufs / 4, (size_t)AHEAD_MAX);
	uint64_t ptr;

	last = MIN(last, (uint64_t)bmap_nptrs(ip->fs, level) - 1);
	if (idx == last || child_cached(bh, level, idx))
		return 0;
	for (unsigned n = 0;; n++, idx = idx < last ? idx + 1 : idx - 1) {
		ptr = od_get64(bh->data + bmap_ptr_off(level, idx));
		if (ptr_ok(ip, ptr, 1)) {
			cache_readahead(ip->gl, ptr, 1, 0);
			/* The cache limits the reads in flight. */
			if (!child_cached(bh, level, idx))
				return n - (n > 0);
			left--;
		}
		if (idx == last || left == 0)
			return n;
	}
}

/*
 * B3 for a caller that enters a leaf at its first block.  The batch grows with
 * the cached leaves just before, which random access and a full cache lack.
 */
static void
leaves_ahead(struct ginode *ip, const struct bh *bh, unsigned level,
    unsigned idx)
{
	unsigned n = 0;

	if (child_cached(bh, level, idx))
		return;
	while (n < MIN(idx, (unsigned)AHEAD_MAX) &&
	    child_cached(bh, level, idx - n - 1))
		n++;
	if (n > 1)
		(void)bmap_ahead(ip, bh, level, idx, idx + n * AHEAD_GROWTH);
}

/* B4 */
static void
read_siblings(struct ginode *ip, const struct bh *bh, unsigned level,
    unsigned idx)
{
	const struct gholder *gh = TAILQ_FIRST(&ip->gl->holders);
	const struct gfs *fs = ip->fs;
	const unsigned n = bmap_nptrs(fs, level);
	unsigned cached = 0, left;

	if (gh == NULL || gh->state != GLS_EX ||
	    (gh->flags & GLF_BESIDE) != 0 || child_cached(bh, level, idx) ||
	    (ip->size >> fs->bshift) / fs->inptrs > fs->cache->maxbufs / 4)
		return;
	for (unsigned i = 0; i < n; i++)
		cached += child_cached(bh, level, i);
	if (cached < SIBLINGS_MIN)
		return;
	left = MIN(cached * AHEAD_GROWTH, (unsigned)AHEAD_MAX);
	for (unsigned i = idx; i < idx + n && left > 0; i++) {
		uint64_t ptr = od_get64(bh->data + bmap_ptr_off(level, i % n));

		if (ptr_ok(ip, ptr, 1) && !child_cached(bh, level, i % n)) {
			cache_readahead(ip->gl, ptr, 1, 0);
			left--;
		}
	}
}

static int
map(struct ginode *ip, uint64_t lblk, uint64_t maxlen, struct extent *ext)
{
	struct gfs *fs = ip->fs;
	struct metapath mp;
	struct bh *bh = NULL, *next;
	uint64_t ptr;
	unsigned level;
	int error;

	if (!bmap_path(fs, lblk, ip->height, &mp)) {
		/* Beyond what the tree can map: a hole. */
		ext->len = maxlen;
		return 0;
	}
	error = inode_bh(ip, &bh);
	for (level = 0; error == 0; level++) {
		ptr = od_get64(bh->data + bmap_ptr_off(level, mp.idx[level]));
		if (ptr == 0) {
			ext->len = hole_len(fs, bh, &mp, level, lblk, maxlen);
			break;
		}
		if (level == mp.height - 1) {
			ext->len =
			    extent_len(fs, bh, level, mp.idx[level], maxlen);
			ext->blkno = ptr;
			if (level > 0)
				cache_leaf(ip, bh, lblk);
			if (!ptr_ok(ip, ptr, ext->len))
				ext->len = 1;
			error = bmap_check_ptr(ip, bh->blkno, ptr);
			break;
		}
		error = bmap_check_ptr(ip, bh->blkno, ptr);
		if (error != 0)
			break;
		if (level + 2 == mp.height && mp.idx[level + 1] == 0)
			leaves_ahead(ip, bh, level, mp.idx[level]);
		else if (level + 2 == mp.height)
			read_siblings(ip, bh, level, mp.idx[level]);
		error = cache_read_meta(ip->gl, ptr, GFS2_METATYPE_IN, &next);
		if (error != 0)
			break;
		cache_put(bh);
		bh = next;
	}
	cache_put(bh);
	return error;
}

int
bmap_map(struct ginode *ip, uint64_t lblk, uint64_t maxlen, bool create,
    struct extent *ext)
{
	int error;

	ASSERT(ip->height > 0 && maxlen > 0);
	memset(ext, 0, sizeof(*ext));
	if (map_cached(ip, lblk, maxlen, ext))
		return 0;
	error = map(ip, lblk, maxlen, ext);
	if (error != 0 || ext->blkno != 0 || !create)
		return error;
	return bmap_alloc(ip, lblk, ext->len, ext);
}

unsigned
bmap_need(const struct ginode *ip, uint64_t lblk, uint64_t n)
{
	const struct gfs *fs = ip->fs;
	unsigned height = bmap_height_for(fs, lblk + n - 1), level;
	uint64_t need = n, each = 1;

	height = MAX(height, ip->height);
	/* One block for every level the tree grows by. */
	need += height - MIN(MAX(ip->height, 1u), height);
	for (level = height - 1; level > 0; level--) {
		each *= fs->inptrs;
		need += (lblk + n - 1) / each - lblk / each + 1;
	}
	return (unsigned)MIN(need, (uint64_t)UINT32_MAX);
}

int
bmap_skip_hole(struct ginode *ip, uint64_t *lblk, uint64_t end)
{
	struct extent ext;
	int error;

	for (; *lblk < end; *lblk += ext.len) {
		error = bmap_map(ip, *lblk, end - *lblk, false, &ext);
		if (error != 0 || ext.blkno != 0)
			return error;
	}
	return 0;
}
