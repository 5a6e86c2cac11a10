/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A hash table from 64-bit keys to 64-bit values.  A zeroed one is empty. */

#ifndef GFS_MAP_H
#define GFS_MAP_H

#include "base/compat.h"

struct map_slot {
	uint64_t	 key;		/* 0: unused */
	uint64_t	 value;
};

struct map {
	struct map_slot	*slots;
	size_t		 size, used;
};

/* The value of a nonzero key, which starts as 0.  NULL: out of memory. */
uint64_t *map_add(struct map *, uint64_t key);
uint64_t *map_find(const struct map *, uint64_t key);
void	 map_free(struct map *);
/* A bijection in which each bit of the result depends on all bits. */
uint64_t map_mix(uint64_t);

#endif /* GFS_MAP_H */
