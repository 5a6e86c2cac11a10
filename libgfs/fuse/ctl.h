/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The ioctl(2) requests that gfs(8) sends to a mount point.
 */

#ifndef GFS_CTL_H
#define GFS_CTL_H

#include <sys/ioctl.h>

#include <stdint.h>

struct gfs_ctl_grow {
	uint64_t	 added;		/* bytes */
	int32_t		 error;		/* an errno, or 0 */
	char		 why[500];	/* the error message */
};
#define GFS_CTL_GROW	_IOR('G', 1, struct gfs_ctl_grow)

/* The mount writes a log header, so that the guard can recognise its device. */
struct gfs_ctl_sign {
	char		 table[64];	/* of the mount */
	uint8_t		 answer[32];	/* device_check.c */
	uint32_t	 journal;
	uint32_t	 unused;
};
#define GFS_CTL_SIGN	_IOR('G', 2, struct gfs_ctl_sign)

/* The extents of a regular file, in bytes; neighbours are not always joined. */
struct gfs_ctl_map {
	uint64_t	 next;		/* where to go on; 0 at start and end */
	uint32_t	 n;
	uint32_t	 stuffed;	/* the only extent is in the dinode */
	struct gfs_ctl_extent {
		uint64_t offset, address, length;
	}		 extents[128];
};
#define GFS_CTL_MAP	_IOWR('G', 3, struct gfs_ctl_map)

/* volume/scrub_lend.h */
#define GFS_CTL_SCRUB	_IOWR('G', 10, struct scrub_call)

/* See struct gfs_usage. */
struct gfs_ctl_quota {
	uint64_t	 used, warn, limit;	/* bytes */
	uint32_t	 id;
	uint32_t	 flags;		/* CTL_QUOTA_* */
	int32_t		 error;		/* an errno, or 0 */
	uint32_t	 enforced;	/* by this mount */
};
enum {
	CTL_QUOTA_GROUP = 1, CTL_QUOTA_WARN = 2, CTL_QUOTA_LIMIT = 4,
	CTL_QUOTA_MISCOUNTED = 8	/* in replies */
};
#define GFS_CTL_QUOTA_GET	_IOWR('G', 20, struct gfs_ctl_quota)
#define GFS_CTL_QUOTA_NEXT	_IOWR('G', 21, struct gfs_ctl_quota)
#define GFS_CTL_QUOTA_SET	_IOWR('G', 22, struct gfs_ctl_quota)

struct gfs_ctl_freeze {
	uint64_t	 id;		/* to a thaw, 0 is any freeze */
	uint32_t	 seconds;	/* the time limit */
	int32_t		 error;		/* an errno, or 0 */
	char		 why[496];	/* the error message */
};
#define GFS_CTL_FREEZE	_IOWR('G', 23, struct gfs_ctl_freeze)
#define GFS_CTL_THAW	_IOWR('G', 24, struct gfs_ctl_freeze)

/* Does what syncfs(2) does.  EROFS: the server cannot write. */
#define GFS_CTL_SYNC	_IO('G', 30)

#endif /* GFS_CTL_H */
