/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lays out and writes a new volume.  The blocks have the order that mkfs.gfs2
 * gives them, on which fsck.gfs2 relies when it rebuilds the rindex.
 */

#ifndef GFS_MKFS_H
#define GFS_MKFS_H

#include "build.h"

struct mkfs {
	struct sb	 sb;		/* mkfs_write() sets master and root */
	uint64_t	 blocks;	/* that may be used */
	unsigned	 journals;
	uint64_t	 journal_bytes, quota_bytes, group_bytes;
	uint64_t	 unit, width;	/* of a stripe, in blocks; or 0 */
	bool		 root_jdata;	/* as chattr +j on the root */
	/* From mkfs_plan(); free() it. */
	struct rindex	*groups;
	size_t		 ngroups;
};

/* The default of journal_bytes. */
uint64_t mkfs_journal_bytes(const struct mkfs *);
/* Places the resource groups.  ENOSPC: the volume does not fit. */
int	 mkfs_plan(struct mkfs *);
/* Writes all but the superblock, in a fiber, and does not flush. */
int	 mkfs_write(struct mkfs *, struct env *, struct dev *);

#endif /* GFS_MKFS_H */
