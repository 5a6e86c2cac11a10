/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A malloc(3) with bounded latency, for the daemon's processes.
 */

#ifndef HEAP_H
#define HEAP_H

#include "base/compat.h"

struct heap_stats {
	size_t	 mapped;	/* bytes mapped */
	size_t	 used;		/* ... allocated */
	size_t	 idle;		/* ... free but resident */
};

struct heap_stats heap_stats(void);
/* Returns about this many idle bytes to the kernel; the actual number. */
size_t	 heap_trim(size_t bytes);

#endif /* HEAP_H */
