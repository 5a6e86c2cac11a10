/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads a resource group's header and bitmaps.  The bitmaps are joined in
 * memory, padded with zeroes, and searched 32 blocks at a time.
 */

#include <endian.h>
#include <errno.h>

#include "walk.h"

#define LOW_BITS 0x5555555555555555u

void
walk_volume_init(struct walk_volume *v, struct env *env, struct dev *dev,
    uint32_t bsize)
{
	uint64_t inptrs = (bsize - OD_META_SIZE) / 8;
	uint64_t bytes = (uint64_t)bsize * ((bsize - OD_DINODE_SIZE) / 8);

	*v = (struct walk_volume){ env, dev, bsize,
		(unsigned)__builtin_ctz(bsize), .max_height = 2 };
	for (; bytes <= UINT64_MAX / inptrs &&
	     v->max_height < GFS2_MAX_META_HEIGHT;
	     bytes *= inptrs)
		v->max_height++;
}

uint32_t
walk_group_of(const struct walk_volume *v, uint64_t blkno)
{
	uint32_t lo = 0, hi = v->ngroups, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (blkno < v->groups[mid].data0)
			hi = mid;
		else if (blkno - v->groups[mid].data0 >= v->groups[mid].data)
			lo = mid + 1;
		else
			return mid;
	}
	return WALK_NO_GROUP;
}

static uint64_t
read_word(const struct walk_group *g, uint64_t i)
{
	uint64_t x;

	memcpy(&x, g->bits + 8 * i, sizeof(x));
	return le64toh(x);
}

/* The first block from i on whose state, masked, is (or is not) this one. */
static uint32_t
find_state(const struct walk_group *g, uint32_t i, unsigned mask,
    unsigned state, bool is)
{
	uint64_t x, from = UINT64_MAX << i % 32 * 2;

	for (uint64_t k = i / 32; k * 32 < g->ri.data; k++, from = UINT64_MAX) {
		x = (read_word(g, k) ^ LOW_BITS * state) & LOW_BITS * mask;
		x = ((x | x >> 1) ^ (is ? LOW_BITS : 0)) & LOW_BITS & from;
		if (x != 0)
			return (uint32_t)MIN(k * 32 +
				(unsigned)__builtin_ctzll(x) / 2,
			    g->ri.data);
	}
	return g->ri.data;
}

uint32_t
walk_group_dinode(const struct walk_group *g, uint32_t i)
{
	if (g->count[GFS2_BLKST_DINODE] + g->count[GFS2_BLKST_UNLINKED] == 0)
		return g->ri.data;
	return find_state(g, i, GFS2_BLKST_UNLINKED, GFS2_BLKST_UNLINKED, true);
}

uint32_t
walk_group_used(const struct walk_group *g, uint32_t *i)
{
	if (g->count[GFS2_BLKST_USED] == 0)
		return 0;
	*i = find_state(g, *i, 3, GFS2_BLKST_USED, true);
	return find_state(g, *i, 3, GFS2_BLKST_USED, false) - *i;
}

static void
count_states(struct walk_group *g)
{
	uint32_t *n = g->count;
	uint64_t x, low, high;

	memset(g->count, 0, sizeof(g->count));
	for (uint64_t k = 0; k * 32 < g->ri.data; k++) {
		x = read_word(g, k);
		if (x == 0)
			continue;
		low = x & LOW_BITS;
		high = x >> 1 & LOW_BITS;
		n[GFS2_BLKST_USED] +=
		    (unsigned)__builtin_popcountll(low & ~high);
		n[GFS2_BLKST_UNLINKED] +=
		    (unsigned)__builtin_popcountll(high & ~low);
		n[GFS2_BLKST_DINODE] +=
		    (unsigned)__builtin_popcountll(high & low);
	}
	n[GFS2_BLKST_FREE] = g->ri.data - n[GFS2_BLKST_USED] -
	    n[GFS2_BLKST_UNLINKED] - n[GFS2_BLKST_DINODE];
}

/* Moves the bits down over the headers, which leaves room for the padding. */
static void
join_bitmaps(const struct walk_volume *v, struct walk_group *g)
{
	uint32_t done = 0, off, n;
	const uint8_t *p;

	for (size_t b = 0; b < g->ri.length; b++, done += n) {
		p = g->bits + (b << v->bshift);
		off = b == 0 ? OD_RGRP_SIZE : OD_META_SIZE;
		n = MIN(v->bsize - off, g->ri.bitbytes - done);
		if (b == 0 ? !g->bad_header :
			     meta_check(p, GFS2_METATYPE_RB) == OD_OK) {
			memmove(g->bits + done, p + off, n);
			continue;
		}
		memset(g->bits + done, 0, n);
		if (g->damage == NULL)
			g->lost_from = done * GFS2_NBBY;
		g->lost_to = (done + n) * GFS2_NBBY;
		g->damage = g->bad_header ?
		    "its header is destroyed" :
		    "a block of its bitmap is destroyed";
	}
	memset(g->bits + done, 0, 8);
}

int
walk_group_read(const struct walk_volume *v, const struct rindex *ri,
    struct walk_group *g)
{
	size_t size = (size_t)ri->length << v->bshift;
	struct rgrp_hdr *h = &g->hdr;
	int error;

	if (size > g->size) {
		walk_group_free(g);
		g->bits = dev_alloc(size);
		if (g->bits == NULL)
			return ENOMEM;
		g->size = size;
	}
	g->ri = *ri;
	g->damage = NULL;
	g->lost_from = g->lost_to = 0;
	error = walk_read(v, g->ri.addr, g->bits, size >> v->bshift);
	if (error != 0)
		return error;
	g->bad_header = rgrp_decode(h, g->bits) != OD_OK ||
	    (h->data0 != 0 && h->data0 != g->ri.data0) ||
	    (h->data != 0 && h->data != g->ri.data);
	if (g->bad_header)
		*h = (struct rgrp_hdr){ 0 };
	join_bitmaps(v, g);
	count_states(g);
	if (g->damage == NULL &&
	    (h->free != g->count[GFS2_BLKST_FREE] ||
		h->dinodes !=
		    g->count[GFS2_BLKST_DINODE] +
			g->count[GFS2_BLKST_UNLINKED]))
		g->damage = "the counts in its header contradict its bitmap";
	return 0;
}

void
walk_group_free(struct walk_group *g)
{
	dev_free(g->bits);
	g->bits = NULL;
	g->size = 0;
}
