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

int	 namei_find(struct ginode *dir, const struct dname *, struct ginode **,
	    unsigned *type);
/* The directory is locked: may names be added or removed? */
int	 namei_may_change(const struct ginode *dir);
bool	 dname_is_dot(const struct dname *);	/* "." or ".." */

#endif /* GFS_NAMEI_H */
