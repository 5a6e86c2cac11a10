/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Direct writes into holes. */

#ifndef GFS_FILL_H
#define GFS_FILL_H

#include "libgfs/common/fs.h"

/*
 * Allocates the holes of a write below the size, and caches their data.
 * *all: the range had no block.  EAGAIN: the write needs the glock alone.
 */
int	 direct_fill(struct ginode *, const struct gfs_write *, bool *all);

#endif /* GFS_FILL_H */
