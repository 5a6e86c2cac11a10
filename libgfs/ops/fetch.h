/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Loads many inodes in parallel.  See fetch.c. */

#ifndef GFS_FETCH_H
#define GFS_FETCH_H

#include "libgfs/inode/ops.h"

enum {
	FETCH_MAX = 1024,	/* inodes */
	FETCH_DATA = 64 << 10	/* bytes of each file */
};

/* Starts zeroed; the caller sets the first four fields. */
struct fetch {
	enum glock_state state;
	bool		 contents;	/* also the first data or leaves */
	bool		 releases;	/* fetch.5 */
	uint64_t	 patience;	/* us: fetch.2 */
	struct fetch_item {
		struct ginode	*ip;	/* a reference, or NULL */
		bool		 is_dir;
		bool		 try;	/* takes no glock from another node */
	} v[FETCH_MAX];
	size_t		 n, next;
	bool		 refused;	/* a try has failed */
	bool		 quiet;
	uint64_t	 deadline;	/* us */
	unsigned	 running;
	struct waitq	 done;
};

/* Would the fetch of this inode need neither a lock request nor a read? */
bool	 fetch_is_cached(const struct fetch *, struct gfs *, uint64_t ino);
/* Adds an entry of the locked directory.  Returns its inode, or NULL. */
struct ginode *fetch_add(struct fetch *, struct ginode *dir,
	    const struct gfs_dirent *, bool try);
/* Loads the inodes, and waits.  The caller holds no glock. */
void	 fetch_run(struct fetch *);
/* Releases a reference, if any, and clears the pointer. */
void	 fetch_put(struct ginode **);
/* fetch.3, for the running fiber. */
bool	 fetch_halted(const struct gfs *);

#endif /* GFS_FETCH_H */
