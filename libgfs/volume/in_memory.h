/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Mounts that never write to their device; mount.c.
 * All run in a fiber, and return 0, or an errno and a sentence in why.
 */

#ifndef GFS_IN_MEMORY_H
#define GFS_IN_MEMORY_H

#include "libgfs/common/gfs.h"
#include "libgfs/env/dev.h"

/*
 * A read-only gfs_mount() that replays dirty journals in memory.  A shared
 * volume that needs this must have no other member, and is then mounted without
 * locks: see mount_is_shared().
 */
int	 mount_in_memory(struct env *, const struct gfs_mount *, struct gfs **,
	    char *why, size_t whylen);
bool	 mount_is_shared(struct gfs *);

/*
 * Opens the master directory and the journals, without locks or a replay.  If
 * any journal could be opened, the result is set even with an error; it ends
 * with gfs_unmount().
 */
int	 mount_inspect(struct env *, struct dev *, struct gfs **, char *why,
	    size_t whylen);

#endif /* GFS_IN_MEMORY_H */
