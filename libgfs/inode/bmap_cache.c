/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The extent cache of files that are used with direct I/O.  Their indirect
 * blocks take 2 MiB for each GiB, so those of large images do not fit into the
 * block cache, and a request would need a second read.  A leaf is an indirect
 * block that points to data.  If its data blocks are consecutive, eight bytes
 * can replace it.
 *
 * bmap_cache.1  An entry is 0, or the first data block of a leaf whose pointers
 *     are consecutive and valid (B2 of bmap.c).  Allocation cannot change such
 *     a leaf, because it has no hole.
 * bmap_cache.2  An entry is cleared before any pointer of its leaf, by a fiber
 *     that holds the glock alone.  The table is dropped with the glock.
 * bmap_cache.3  All tables together take at most a quarter as much memory as
 *     the block cache.  Leaves beyond a table are read as usual.
 */

#include "bmap_cache.h"
#include "ops.h"

void
bmap_cache_enable(struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	uint64_t want = (ip->size >> fs->bshift) / fs->inptrs, *leaves;
	size_t max = fs->opts.cache_bytes / 4 / sizeof(*leaves), n;

	if (want <= ip->nleaves || fs->bmap_cache.nleaves >= max)
		return;
	/* The reserve keeps a growing file from being copied at each leaf. */
	n = (size_t)MIN(want + want / 4,
	    (uint64_t)(max - fs->bmap_cache.nleaves + ip->nleaves));
	leaves = calloc(n, sizeof(*leaves));
	if (leaves == NULL)
		return;
	if (ip->leaves != NULL)
		memcpy(leaves, ip->leaves, ip->nleaves * sizeof(*leaves));
	bmap_cache_drop(ip);
	ip->leaves = leaves;
	ip->nleaves = n;
	fs->bmap_cache.nleaves += n;
}

void
bmap_cache_drop(struct ginode *ip)
{
	ip->fs->bmap_cache.nleaves -= ip->nleaves;
	free(ip->leaves);
	ip->leaves = NULL;
	ip->nleaves = 0;
}

void
bmap_cache_clear(struct ginode *ip, uint64_t lblk, uint64_t end)
{
	uint64_t last = (end - 1) / ip->fs->inptrs;

	for (uint64_t i = lblk / ip->fs->inptrs; i <= last && i < ip->nleaves;
	     i++)
		ip->leaves[i] = 0;
}

uint64_t *
bmap_cache_entry(const struct ginode *ip, uint64_t lblk)
{
	uint64_t leaf = lblk / ip->fs->inptrs;

	return leaf < ip->nleaves ? &ip->leaves[leaf] : NULL;
}
