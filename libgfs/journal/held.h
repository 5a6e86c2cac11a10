/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Holds the writes that a full or write-protected array refuses; held.c. */

#ifndef GFS_HELD_H
#define GFS_HELD_H

#include "libgfs/env/env.h"

struct gfs;
struct glock;

struct held {
	STAILQ_HEAD(held_writes, held_write) due;	/* for the next retry */
	struct waitq	 wq;
	bool		 enabled;
	uint64_t	 limit;		/* us that a write may wait; 0: any */
	uint64_t	 deadline;	/* us; 0 unless the mount is stopping */
	/* For operators. */
	unsigned	 n;		/* due, or in a retry */
	int		 error;
	uint64_t	 inode;		/* of one such write, or 0 */
	uint64_t	 since;
};

/* Call once the mount serves.  limit_us is its disk_timeout, or 0. */
void	 held_enable(struct gfs *, uint64_t limit_us);
/* The mount was asked to stop: held.5. */
void	 held_ending(struct gfs *);
/* held.1: the words for an error that is waited out, or NULL. */
const char *held_reason(int error);
/* held.3: false if a stable write must be a write and a separate flush. */
bool	 held_allows_fua(const struct gfs *);
/* dev_submit() for n blocks under this glock, which may be NULL. */
void	 held_submit(struct gfs *, const struct glock *, enum io_op,
	    uint64_t blkno, void *buf, size_t n, struct iobatch *);

#endif /* GFS_HELD_H */
