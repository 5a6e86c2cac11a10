/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Stops a shared mount, with or without quorum.  See shutdown.c. */

#ifndef GFS_SHUTDOWN_H
#define GFS_SHUTDOWN_H

#include "ipc/hold_file.h"
#include "libgfs/env/env.h"

struct gfs;
struct glock;

/* The host's callbacks for files that programs have mapped for writing. */
struct gfs_mapped {
	/* Bytes that their writeback may allocate.  Must not block. */
	uint64_t (*holes)(void *arg);
	/* In a fiber: makes the kernel write back all their pages. */
	void	 (*save)(void *arg);
};

struct shutdown_state {
	struct waitq	 wq;
	/* shutdown.1, shutdown.2 */
	const struct gfs_mapped *mapped;
	void		*arg;
	struct fiber	*saver;		/* NULL if not running */
	struct glock	*gl;
	unsigned	 next_rgrp;
	bool		 leaves;
	/* shutdown.3, shutdown.4 */
	uint64_t	 had_quorum, had_locks;	/* us */
	uint64_t	 asked_at;	/* us */
	bool		 begun, watching, over;
	bool		 stranded;
	bool		 clean;		/* the journal is clean */
};

/* Enables shutdown.1 and shutdown.2 until gfs_unmount().  0 or an errno. */
int	 gfs_guard_mappings(struct gfs *, const struct gfs_mapped *, void *arg);
/* In any context: the mount was asked to stop, so shutdown.3 applies. */
void	 gfs_ending(struct gfs *);
/* For the hold file: would a stop lose writes, or has it lost some? */
enum hold_writes shutdown_judge_writes(const struct gfs *);

/* For glock.c, while the mount is stranded: fails this glock's waiters. */
void	 shutdown_refuse(struct glock *);
/* For mount.c, before the background fibers stop: shutdown.5. */
void	 shutdown_await_recovery(struct gfs *);
/*
 * For mount.c, after the log has stopped.  If the journal is clean, applies
 * shutdown.1, then waits for quorum or shutdown.4.
 */
void	 shutdown_leave(struct gfs *, bool clean);
/* Call after the last wait for a lock. */
void	 shutdown_stop(struct gfs *);

#endif /* GFS_SHUTDOWN_H */
