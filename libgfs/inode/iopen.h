/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The iopen locks, which keep other nodes from freeing an inode. */

#ifndef GFS_IOPEN_H
#define GFS_IOPEN_H

#include "libgfs/lm/lockops.h"

struct gfs;
struct gholder;
struct ginode;
struct glock;

struct iopen_state {
	uint64_t	 tenures;	/* the last dentry_lease.tenure given */
	uint64_t	 recent_lookups[61];	/* inodes, hashed; iopen.4 */
	uint64_t	 new_journals[LM_SLOTS_MAX];	/* inodes; iopen.5 */
};

/* A peer wants iopen: let go unless open here. Any context. */
void	 iopen_callback(struct glock *, enum lm_mode);
/*
 * Returns when the inode's glock may be released, or the mount has withdrawn.
 */
void	 iopen_before_release(struct glock *);

/* Records that the inode has a name in this directory, which is locked. */
void	 iopen_found(struct ginode *, struct ginode *dir);
/* Is that name still there for certain? */
bool	 iopen_has_name(const struct ginode *);
/* Can no other node have freed it? */
bool	 iopen_safe(const struct ginode *);
/* iopen.5.  ESTALE: the block now holds a file of a journal. */
int	 iopen_exclude_journals(const struct ginode *);
/* The iopen lock in SH, unless held; ESTALE: the inode was freed. */
int	 iopen_hold(struct ginode *);
/* Takes and releases that lock for an inode that is not in the table. */
int	 iopen_get(struct gfs *, uint64_t addr, unsigned flags,
	    uint64_t deadline, struct gholder **);
void	 iopen_put(struct gholder **);

#endif /* GFS_IOPEN_H */
