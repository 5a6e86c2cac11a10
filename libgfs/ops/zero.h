/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Writes long runs of zeroes. */

#ifndef GFS_ZERO_H
#define GFS_ZERO_H

#include <stdbool.h>
#include <stdint.h>

struct ginode;

struct zero_state {
	bool	 direct_used;	/* by a program, since the last pause */
};

/*
 * file_write_zeroes(), but long runs bypass the cache.  The caller is the only
 * holder of the inode's glock.
 */
int	 zero_some(struct ginode *, uint64_t off, uint64_t len, uint64_t *done);

#endif /* GFS_ZERO_H */
