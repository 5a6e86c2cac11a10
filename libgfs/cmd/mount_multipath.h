/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds a multipath map beneath the volume that fails requests while it has no
 * path.  Only root may ask, so the worker's parent does, and shares the result
 * with the worker.
 */

#ifndef GFS_MOUNT_MULTIPATH_H
#define GFS_MOUNT_MULTIPATH_H

/* Call with the open volume, before fork(2). */
void	 multipath_start(int fd);
void	 multipath_check(void);
/* The N of that map's name dm-N at the last check, or -1. */
int	 multipath_unqueued(void);

#endif /* GFS_MOUNT_MULTIPATH_H */
