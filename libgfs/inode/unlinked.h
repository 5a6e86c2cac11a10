/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The fiber that frees inodes whose last user has died. */

#ifndef GFS_UNLINKED_H
#define GFS_UNLINKED_H

#include "libgfs/common/fs.h"

int	 unlinked_start(struct gfs *);	/* after log_start() and rgrp_init() */
void	 unlinked_stop(struct gfs *);	/* before log_stop(); waits */
/*
 * After a journal was replayed: looks through all rgrps, in the background,
 * for inodes whose last user died with its node.  Any context.
 */
void	 unlinked_scan(struct gfs *);

/* Frees the inode if nobody in the cluster uses it any more. */
void	 unlinked_delete(struct ginode *);
/* Tries it later, again and again. */
void	 unlinked_queue(struct gfs *, uint64_t addr, uint64_t delay_us);
/* The caller of a truncation was killed; the fiber frees the rest. */
void	 unlinked_adopt(struct ginode *);
/* This node has just removed the inode's last link. */
void	 unlinked_nameless(struct ginode *);
/*
 * The allocator, or the walk, has found this dinode unlinked.  False: the queue
 * is full.
 */
bool	 unlinked_found(struct gfs *, uint64_t addr, bool walk);
/*
 * Waits up to half a second for the inodes that are queued or being freed,
 * unless other nodes have them open.  True: something was freed, or still is;
 * another call may bring more.
 */
bool	 unlinked_drain(struct gfs *);
/* The drains of a change that lacks space; zeroed at the start. */
struct unlinked_wait {
	unsigned	 rounds;
	uint64_t	 known;		/* us: later removals do not count */
	bool		 over;		/* the next search is the last */
};
/* One drain.  0, EINTR, or ERESTART for gate.6. */
int	 unlinked_await(struct gfs *, struct unlinked_wait *);
/* Grows when any node has freed an inode that this mount knew as unlinked. */
uint64_t unlinked_count_ended(const struct gfs *);
/* Will a removed file be freed after a lost node's fence? */
bool	 unlinked_postponed(const struct gfs *);
bool	 unlinked_emptied(const struct ginode *);

#endif /* GFS_UNLINKED_H */
