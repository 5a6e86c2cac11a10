/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inodes of one part of a listing.  See listed.c. */

#ifndef GFS_LISTED_H
#define GFS_LISTED_H

#include "libgfs/common/gfs.h"
#include "libgfs/glock/glock.h"

struct listed_entry {
	struct gfs_dirent de;
	struct ginode	*ip;		/* referenced, or NULL */
	struct gholder	 gh;
};

/* Starts zeroed; the caller sets the first five fields. */
struct listed {
	struct ginode	*dir;
	uint32_t	 epoch;		/* gfs_names_epoch() before the read */
	struct listed_entry *v;
	size_t		 n;
	bool		 with_dirs;	/* subdirectories are loaded too */
	struct gholder	 gh;		/* of dir */
};

/* Locks and reads the entries' inodes. */
void	 listed_load(struct listed *);
/* listed.3; neither call blocks.  False: not available. */
bool	 listed_hold_dir(struct listed *);
bool	 listed_hold(struct listed_entry *);
/* Releases the holders and the references. */
void	 listed_release(struct listed *);

#endif /* GFS_LISTED_H */
