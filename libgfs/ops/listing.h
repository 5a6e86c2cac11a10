/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Lists directories that other nodes are filling.  See listing.c. */

#ifndef GFS_LISTING_H
#define GFS_LISTING_H

#include "libgfs/common/gfs.h"

enum {
	LISTINGS = 8
};

/* Starts zeroed. */
struct listings {
	struct listing {
		uint64_t	 handle;	/* 0: free slot */
		uint64_t	 used_at;	/* us */
		uint64_t	*cookies;	/* ascending; NULL: no filter */
		size_t		 n;
	} v[LISTINGS];
	uint64_t	 begun[4 * LISTINGS];	/* recent handles; listing.4 */
	unsigned	 nbegun;
};

/* gfs_readdir() for an open directory.  handle must be unique and nonzero. */
int	 listing_read(struct listings *, uint64_t handle, struct ginode *dir,
	    uint64_t cookie, bool (*fn)(void *, const struct gfs_dirent *),
	    void *);
/* Is this entry newer than the snapshot of that handle? */
bool	 listing_omits(struct listings *, uint64_t handle,
	    const struct gfs_dirent *);
/* Call when the directory is closed. */
void	 listing_end(struct listings *, uint64_t handle);
void	 listings_free(struct listings *);

#endif /* GFS_LISTING_H */
