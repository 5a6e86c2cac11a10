/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A table of the leaves of a file's block map. */

#ifndef GFS_BMAP_CACHE_H
#define GFS_BMAP_CACHE_H

#include <stddef.h>
#include <stdint.h>

struct ginode;

struct bmap_cache_state {
	size_t	 nleaves;	/* of all inodes: bmap_cache.3 */
};

/* Without memory, the file gets no table. */
void	 bmap_cache_enable(struct ginode *);
void	 bmap_cache_drop(struct ginode *);
/* Clears the entries for the blocks from lblk on and before end. */
void	 bmap_cache_clear(struct ginode *, uint64_t lblk, uint64_t end);
/* The entry for the leaf that maps this block, or NULL. */
uint64_t *bmap_cache_entry(const struct ginode *, uint64_t lblk);

#endif /* GFS_BMAP_CACHE_H */
