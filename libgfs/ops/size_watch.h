/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The locks between nodes that have the same file open.  See size_watch.c. */

#ifndef GFS_SIZE_WATCH_H
#define GFS_SIZE_WATCH_H

#include "libgfs/glock/glock.h"

struct ginode;

/* An open file whose size the kernel caches.  The callbacks must not block. */
struct size_watch {
	/* gfs_getattr() has reported this size. */
	void		(*reported)(struct size_watch *, uint64_t size);
	/* Another node awaits size_watch_answer(), or the append lock. */
	void		(*announced)(struct size_watch *);
	void		(*append_contended)(struct size_watch *);
	/* Starts a fiber for size_watch_run_rounds().  False: no memory. */
	bool		(*deferred)(struct size_watch *);
	/* An announcement may have been lost; the inode has the size. */
	void		(*doubted)(struct size_watch *);
	/* The glock leaves EX.  True: only after size_watch_shared(). */
	bool		(*shares)(struct size_watch *);
	bool		 sharing;
	struct gholder	*watching;	/* GL_WATCH in SH, or NULL */
	struct gholder	*appending;	/* GL_APPEND in EX, or NULL */
	bool		 may_append;
	/* Hints about the time since this node's last announcement. */
	bool		 watched;	/* GL_WATCH was requested in LM_PR */
	bool		 had_turn;	/* this node has answered none */

	bool		 background;	/* announce=background */
	bool		 only_readers;	/* size_watch.8 is proven */
	unsigned	 writers;	/* opens for writing, even unfinished */
	uint64_t	 begun, ended;	/* rounds of size_watch.10 */
	uint64_t	 owed, size;	/* the last one that is due; its size */
};

/* The watch takes effect once the inode's glock is held after this call. */
void	 size_watch_start(struct ginode *, struct size_watch *);
void	 size_watch_stop(struct ginode *);
/* Tries the locks of an append together, and does not wait for them. */
void	 size_watch_expect_append(struct ginode *);

/* Call with the inode's glock in EX, after a change that may have grown it. */
void	 size_watch_announce(struct ginode *, uint64_t old_size);
/* The same after a buffered write; it may only schedule a round. */
void	 size_watch_announce_append(struct ginode *, uint64_t old_size);
void	 size_watch_run_rounds(struct ginode *);
/* The round that covers all appends so far, or 0 if it has ended. */
uint64_t size_watch_owed(const struct ginode *);
/* Waits for that round.  0, or EINTR if the caller was killed. */
int	 size_watch_await(struct ginode *);
/* Waits for this round in any case.  The caller keeps the watch alive. */
void	 size_watch_outlast(struct ginode *, uint64_t round);
void	 size_watch_shared(struct ginode *);
/* Call when the lock manager has finished a recovery; does not block. */
void	 size_watch_recovered(struct gfs *);
/* Calls back with each announced size, until no node is waiting. */
void	 size_watch_answer(struct ginode *,
	    void (*fn)(struct size_watch *, uint64_t size));

/* Blocks the appends of other nodes.  0 or an errno. */
int	 size_watch_append_lock(struct ginode *);
void	 size_watch_append_unlock(struct ginode *);
bool	 size_watch_append_contended(const struct size_watch *);
/*
 * The same for a truncation, of any file: ETIMEDOUT after a short wait.  Call
 * the second function in any case.
 */
int	 size_watch_exclude_appends(struct ginode *, struct gholder *);
void	 size_watch_admit_appends(struct ginode *, struct gholder *);

/* For glops.c: before an inode's glock leaves EX; before it is released. */
void	 size_watch_share(struct glock *);
void	 size_watch_before_release(struct glock *);

extern const struct glock_ops glops_watch, glops_size;

#endif /* GFS_SIZE_WATCH_H */
