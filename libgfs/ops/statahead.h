/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Prefetches the inodes of the trees that tasks walk.  See statahead.c. */

#ifndef GFS_STATAHEAD_H
#define GFS_STATAHEAD_H

#include "libgfs/env/env.h"
#include "listing.h"

/* Starts zeroed, except for the last two fields. */
struct statahead {
	struct statahead_task *tasks[32];
	unsigned	 running;	/* fibers */
	struct waitq	*ended;		/* woken when a fiber exits */
	struct listings	*listings;
};

/*
 * No function blocks.  The task has listed a part of dir, from this cookie on.
 * Returns true if a task is looking up those entries without removing them.
 */
bool	 statahead_list(struct statahead *, pid_t, struct ginode *dir,
	    uint64_t handle, uint64_t cookie);
/* The reply to that listing has the attributes of n files. */
void	 statahead_shown(struct statahead *, pid_t, struct ginode *dir,
	    uint64_t cookie, unsigned n);
/* The task has looked up this inode, and has not locked it yet. */
void	 statahead_found(struct statahead *, pid_t, struct ginode *dir,
	    const char *name, const struct ginode *);
/* The task reads the start of this file. */
void	 statahead_read(struct statahead *, pid_t, const struct ginode *);
void	 statahead_removed(struct statahead *, pid_t, const struct ginode *dir);
/* Interrupts all fibers. */
void	 statahead_stop(struct statahead *, struct env *);

#endif /* GFS_STATAHEAD_H */
