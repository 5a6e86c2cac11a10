/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Prefetches the inodes of a directory.  See statahead.c. */

#ifndef GFS_STATAHEAD_H
#define GFS_STATAHEAD_H

#include "libgfs/env/env.h"
#include "libgfs/common/gfs.h"

enum {
	STATAHEAD_READERS = 32
};

/* Starts zeroed, except for the field "ended". */
struct statahead {
	uint64_t	 dir;		/* inode number */
	char		*list;		/* NUL-terminated names */
	size_t		 len, size;	/* bytes */
	size_t		 next;		/* offset of the next to fetch */
	size_t		 nlisted, nread;
	size_t		 found, removed;	/* since the listing */
	struct statahead_misses {		/* statahead.5 */
		uint64_t	 dir;
		uint64_t	 names;		/* bitmap of name hashes */
		uint64_t	 at;		/* us: the last miss */
		uint32_t	 n;
	} misses;
	struct statahead_reader {
		struct statahead	*ahead;
		struct ginode	*dir;
		struct fiber	*fiber;		/* NULL: not running */
	} readers[STATAHEAD_READERS];
	unsigned	 running;
	struct waitq	*ended;		/* woken when a reader exits */
};

/* Records that a part of dir is being listed, then each name in that part. */
void	 statahead_list(struct statahead *, const struct ginode *dir,
	    bool first);
void	 statahead_add(struct statahead *, const struct ginode *dir,
	    const struct gfs_dirent *);
/* Counts a lookup or a removal in dir. */
void	 statahead_used(struct statahead *, struct ginode *dir, bool removed);
/* Counts a lookup, and applies statahead.5. */
void	 statahead_found(struct statahead *, struct ginode *dir,
	    const char *name, const struct ginode *);
/* Is a program looking up the listed entries, without removing them? */
bool	 statahead_visiting(const struct statahead *, const struct ginode *dir);
/* Discards the list, and interrupts the readers. */
void	 statahead_stop(struct statahead *, struct env *);

#endif /* GFS_STATAHEAD_H */
