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
	struct gholder	*watching;	/* GL_WATCH in SH, or NULL */
	struct gholder	*appending;	/* GL_APPEND in EX, or NULL */
	bool		 may_append;
};

/* The watch takes effect once the inode's glock is held after this call. */
void	 size_watch_start(struct ginode *, struct size_watch *);
void	 size_watch_stop(struct ginode *);

/* Call with the inode's glock in EX, after a change that may have grown it. */
void	 size_watch_announce(struct ginode *, uint64_t old_size);
/* Calls back with each announced size, until no node is waiting. */
void	 size_watch_answer(struct ginode *,
	    void (*fn)(struct size_watch *, uint64_t size));

/* Blocks the appends of other nodes.  0 or an errno. */
int	 size_watch_append_lock(struct ginode *);
void	 size_watch_append_unlock(struct ginode *);
bool	 size_watch_append_contended(const struct size_watch *);

/* For glops.c: before an inode's glock leaves EX; before it is released. */
void	 size_watch_share(struct glock *);
void	 size_watch_before_release(struct glock *);

extern const struct glock_ops glops_watch, glops_size;

#endif /* GFS_SIZE_WATCH_H */
