/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Adds journals for members that have none. */

#ifndef GFS_JINDEX_ADD_H
#define GFS_JINDEX_ADD_H

#include "libgfs/common/fs.h"

/*
 * Start when the volume may be written; stop before log_stop(); wake when
 * members have changed, in any context.
 */
int	 jindex_add_start(struct gfs *);
void	 jindex_add_wake(struct gfs *);
void	 jindex_add_stop(struct gfs *);

#endif /* GFS_JINDEX_ADD_H */
