/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Lets tasks that deliver to one directory share commits.  See spool.c. */

#ifndef GFS_SPOOL_H
#define GFS_SPOOL_H

#include "libgfs/common/gfs.h"

enum spool_step {
	SPOOL_NONE,
	SPOOL_MOVED,	/* the task has renamed a file into dir */
	SPOOL_OPENED,	/* and has then opened dir */
	SPOOL_EARLY	/* that open commits, or has committed */
};

/* Starts zeroed, except for wq. */
struct spool {
	struct spool_task {
		pid_t		 task;
		enum spool_step	 step;
		uint64_t	 dir;
		uint64_t	 grant;	/* of the glock, before that commit */
		uint64_t	 until;	/* the fsync is overdue afterwards */
	}		 tasks[251];	/* a collision costs a commit */
	uint64_t	 dir;		/* the spool */
	unsigned	 credit;	/* spool.1; 0: there is no spool */
	uint64_t	 patience_us;
	struct waitq	*wq;		/* woken when SPOOL_EARLY ends */
};

/* Call after the task's rename into dir. */
void	 spool_note_rename(struct spool *, pid_t, const struct ginode *dir);
/* Call before each request, except lookups, getattrs and the following two. */
void	 spool_forget_task(struct spool *, pid_t);
/* Call before the reply to the open of a directory.  It may commit. */
void	 spool_open_dir(struct spool *, pid_t, struct ginode *dir);
/* Replaces gfs_fsync().  For a file, call spool_forget_task() first. */
int	 spool_fsync(struct spool *, pid_t, struct ginode *, bool datasync);

#endif /* GFS_SPOOL_H */
