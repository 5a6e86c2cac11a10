/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Allocates memory for cached blocks.  Consecutive allocations are usually
 * contiguous, so one disk request can read or write them.
 */

#ifndef GFS_SLAB_H
#define GFS_SLAB_H

#include "base/compat.h"

enum {
	SLAB_SIZE = 2 << 20	/* bytes: a huge page */
};

struct slab;

struct slabs {
	TAILQ_HEAD(, slab)	 all;	/* full slabs last */
	unsigned		 empty;	/* number of empty slabs */
	unsigned		 shift;	/* log2 of the block size; >= 9 */
};

/* Maps SLAB_SIZE bytes, in a huge page if possible; NULL if out of memory. */
uint8_t	*slab_map(void);
void	 slabs_init(struct slabs *, unsigned shift);
/* Frees all blocks, including those in use. */
void	 slabs_free(struct slabs *);
/* Returns a block aligned to its size, and its slab; NULL if out of memory. */
uint8_t	*slab_alloc(struct slabs *, struct slab **);
void	 slab_release(struct slabs *, struct slab *, const uint8_t *);

#endif /* GFS_SLAB_H */
