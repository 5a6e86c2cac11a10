/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Handles damaged metadata.  The rules are in damage.c. */

#ifndef GFS_DAMAGE_H
#define GFS_DAMAGE_H

#include "libgfs/glock/glock.h"

/*
 * Reports a damaged block of the inode or resource group that the glock covers;
 * does not block.  Returns EUCLEAN, or EIO if the mount has withdrawn.
 */
int	 damage_found(struct glock *, uint64_t blkno, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);
/*
 * These report a request under the glock that the disk has failed, and return
 * the error for the call; damage.5.  blkno is 0 if it is not known.  The write
 * must be one that nothing else depends on; what is for gfs_disk_failed().
 */
int	 disk_read_failed(struct glock *, uint64_t blkno, int error);
int	 disk_write_failed(struct glock *, const char *what, int error);

#endif /* GFS_DAMAGE_H */
