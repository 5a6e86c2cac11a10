/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reports the non-fatal faults of a mount.  They are logged, and clusterd shows
 * those of a shared volume in `health`.
 */

#ifndef GFS_FAULT_REPORT_H
#define GFS_FAULT_REPORT_H

#include "libgfs/env/env.h"
#include "libgfs/lm/lockops.h"

#define ARRAY_REMEDY	"add space to the array, or make the disk writable"
#define DISK_REMEDY	"check the kernel log, the disk and its paths"

struct gfs;
struct ginode;
struct glock;

struct troubles {
	unsigned		 n;
	struct lm_fault	 list[LM_FAULTS];
	uint64_t		 last[LM_FAULTS];	/* us: latest report */
	/* us: no overflow is logged before */
	uint64_t		 unlogged;
	uint64_t		 collected;	/* us: last fault_collect() */
	uint64_t		 recovers; /* us: start of recovery, or 0 */
	/* A lock request that goes on, although its callers were killed. */
	const struct glock	*abandoned;
	uint64_t		 abandoned_first, abandoned_last;	/* us */
};

/*
 * Reports a fault with its cause; does not block.  inode is 0 if no file is
 * affected.  A repeat for the same kind and inode is not logged.
 */
void	 fault_report(struct gfs *, enum lm_fault_kind, uint64_t inode,
	    const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Would fault_report() list or log this fault? */
bool	 fault_is_new(struct gfs *, enum lm_fault_kind, uint64_t inode);
/* Reports that writeback of the file's mapped pages has failed. */
void	 gfs_stores_lost(struct ginode *, int error);
/*
 * Call before gfs_tell() with the oldest request: its fiber, inode, process and
 * age.  Reports the cause if the request has been blocked for too long.
 */
void	 gfs_call_waits(struct gfs *, const struct fiber *, uint64_t inode,
	    uint32_t pid, uint64_t waits_us, uint64_t disk_us);
/* Tells clusterd of a freeze or thaw at once, for commands that follow it. */
void	 fault_update_frozen(struct gfs *);
/* For gfs_tell(): drops the expired faults, and exports the others. */
void	 fault_collect(struct gfs *, struct lm_state *);

#endif /* GFS_FAULT_REPORT_H */
