/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Writes that bypass the block cache. */

#ifndef GFS_DIRECT_H
#define GFS_DIRECT_H

#include "libgfs/common/fs.h"

/* Writes all, or returns an error; EAGAIN: it must use the cache. */
int	 direct_write(struct ginode *, const struct gfs_write *);

#endif /* GFS_DIRECT_H */
