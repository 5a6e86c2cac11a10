/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Lets the device zero a file's blocks.  See zero.c. */

#ifndef GFS_ZERO_H
#define GFS_ZERO_H

#include "libgfs/inode/ops.h"

/*
 * As file_write_zeroes(), but long runs bypass the cache.  The caller is the
 * only holder of the inode's glock.
 */
int	 zero_some(struct ginode *, uint64_t off, uint64_t len, uint64_t *done);

#endif /* GFS_ZERO_H */
