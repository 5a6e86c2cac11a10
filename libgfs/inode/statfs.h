/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The counters of free blocks and inodes. */

#ifndef GFS_STATFS_H
#define GFS_STATFS_H

#include "libgfs/common/fs.h"

/*
 * Start: statfs_master and statfs_local are set and locks.statfs
 * holds the local one in EX; reads both, starts the fiber that adds the
 * local change to the master every 30 s.  Stop: adds it a last time.
 */
int	 statfs_start(struct gfs *);
void	 statfs_stop(struct gfs *);		/* before log_stop() */
int	 statfs_sync(struct gfs *);
/* A mount has died: its change file is taken over soon.  Any context. */
void	 statfs_look(struct gfs *);
/* quota_work() has something to do.  Any context. */
void	 statfs_wake(struct gfs *);
/* For a freeze: moves all statfs and quota changes into the common files. */
void	 statfs_settle(struct gfs *);
/* The flag that a scan for orphans is due; set in a transaction of its own. */
bool	 statfs_has_orphans(const struct gfs *);
void	 statfs_note_orphans(struct gfs *, bool owed);
/*
 * Inside a transaction with a block for it; every change of free space or
 * dinodes.
 */
void	 statfs_change(struct gfs *, int64_t total, int64_t free,
	    int64_t dinodes);

#endif /* GFS_STATFS_H */
