/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Looks up, creates and removes names. */

#ifndef GFS_NAMEI_H
#define GFS_NAMEI_H

#include "libgfs/format/dirent.h"

struct ginode;

struct namei_state {
	bool		 root_used;	/* a name in the root was looked up */
};

/* The inode that a caller has found under a name that it now changes. */
struct namei_seen {
	bool		 known;		/* false: any inode will do, or none */
	uint64_t	 addr, formal;	/* 0: the name was free */
};

/* The glocks that stay on this node for a caller; N7 of rename.c. */
struct namei_kept {
	struct ginode	*dirs[2];	/* referenced; may be the same */
	struct glock	*moves;		/* the rename lock, or NULL */
};

int	 namei_find(struct ginode *dir, const struct dname *, struct ginode **,
	    unsigned *type);
/* The directory is locked: may names be added or removed? */
int	 namei_may_change(const struct ginode *dir);
bool	 dname_is_dot(const struct dname *);	/* "." or ".." */
/* ip has the name now, or is NULL.  Has the caller seen something else? */
bool	 namei_is_outdated(const struct namei_seen *, const struct ginode *ip);

/*
 * gfs_unlink(), gfs_rmdir() and gfs_rename().  If they would succeed, but a
 * name is outdated, they change nothing and return ESTALE.
 */
int	 namei_remove(struct ginode *dir, const char *name, bool rmdir,
	    const struct namei_seen *);
int	 namei_rename(struct ginode *odir, const char *oname,
	    struct ginode *ndir, const char *nname, unsigned flags,
	    const struct namei_seen seen[2]);
/*
 * Keeps both directories in EX until namei_end_keep().  If they differ, or with
 * moves, it keeps the rename lock too, for us at most.  EHOSTDOWN: one of these
 * locks depends on a lost node.
 */
int	 namei_keep(struct namei_kept *, struct ginode *, struct ginode *,
	    bool moves, uint64_t us);
void	 namei_end_keep(struct namei_kept *);

#endif /* GFS_NAMEI_H */
