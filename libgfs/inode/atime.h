/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Sets access times; atime.c has the rules. */

#ifndef GFS_ATIME_H
#define GFS_ATIME_H

#include "libgfs/env/env.h"

struct gfs;
struct ginode;

struct atime_state {
	TAILQ_HEAD(, atime_request) requests;	/* the oldest first */
	unsigned	 fibers;
	struct waitq	 ended;		/* one of them has */
	bool		 stopping;
};

void	 atime_init(struct gfs *);
/* Abandons the unanswered requests.  No read may follow. */
void	 atime_stop(struct gfs *);
/* After a read, without the glock: updates the access time if that is due. */
void	 inode_accessed(struct ginode *);

#endif /* GFS_ATIME_H */
