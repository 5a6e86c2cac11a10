/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The options and locks that mount.c keeps for the whole mount. */

#ifndef GFS_MOUNT_H
#define GFS_MOUNT_H

#include "libgfs/common/gfs.h"
#include "libgfs/glock/glock.h"

struct mount_options {
	bool		 noatime, nodiratime, strictatime;
	bool		 sync;		/* commit every change at once */
	bool		 dirsync;	/* commit changes of names at once */
	bool		 discard;	/* trim.c */
	size_t		 cache_bytes;
	uint64_t	 commit_us;	/* period of the log flush */
};

struct mount_locks {
	struct gholder	 mount, live, sb, journal, jinode;
	struct gholder	 statfs, quota, freeze;
};

/*
 * gfs_mount() that calls guard in the joined lock space, before any write,
 * unless a member that writes has confirmed the device.  guard fills in why.
 */
int	 mount_guarded(struct env *, const struct gfs_mount *,
	    int (*guard)(void *, const struct gfs *), void *, struct gfs **,
	    char *why, size_t whylen);

#endif /* GFS_MOUNT_H */
