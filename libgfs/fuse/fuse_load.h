/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Counts the calls of a shared volume, and reports them to clusterd. */

#ifndef GFS_FUSE_LOAD_H
#define GFS_FUSE_LOAD_H

#include "ipc/fs_load.h"

struct fuse_host;
struct fuse_waiting;

enum { LOAD_WINDOW = 5 };	/* reports that the recent figures cover */

struct fuse_load {
	struct fs_load	 report;
	uint64_t	 past[LOAD_WINDOW][LOAD_COUNTERS]; /* totals; a ring */
	uint64_t	 reports;
	uint64_t	 began;		/* us: the first report */
};

/* In the request's fiber, while the request is in fuse_host.waits. */
void	 fuse_load_begin(struct fuse_host *, struct fuse_waiting *,
	    uint32_t opcode);
void	 fuse_load_end(struct fuse_host *, const struct fuse_waiting *);
/* Every second.  dir is the mount point. */
void	 fuse_load_report(struct fuse_host *, const char *dir);

#endif /* GFS_FUSE_LOAD_H */
