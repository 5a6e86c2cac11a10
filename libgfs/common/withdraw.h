/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* How a mount stops itself.  See withdraw.c. */

#ifndef GFS_WITHDRAW_H
#define GFS_WITHDRAW_H

#include "gfs.h"

struct withdraw_state {
	enum hold_end	 cause;
	int		 disk_error;	/* of that cause, or 0 */
};

/* Stops all writes, and logs the first reason. */
void	 gfs_withdraw(struct gfs *, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The same with another cause than HOLD_END_FAULT. */
void	 gfs_withdraw_for(struct gfs *, enum hold_end, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);
/* The same for a request that the disk has failed: "cannot WHAT: ERROR". */
void	 gfs_disk_failed(struct gfs *, const char *what, int error);
/* The same for a volume that is unmounted: it is clean, and nothing is said. */
void	 gfs_desert(struct gfs *);
/* strerror(), with the meanings that the block layer gives to some errors. */
const char *disk_strerror(int error);
/* The next step for an error that a disk or its path reports, else NULL. */
const char *disk_remedy(int error);

/* True while no lock can be acquired. */
bool	 gfs_stands(const struct gfs *);
/* True if that will last, because the node has no quorum. */
bool	 gfs_inquorate(const struct gfs *);

/* One line for the operator, through gfs_mount.log. */
void	 gfs_log(struct gfs *, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif /* GFS_WITHDRAW_H */
