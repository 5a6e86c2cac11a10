/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The command line of mkfs.gfs(8), completed from cluster.yaml. */

#ifndef GFS_MKFS_OPTS_H
#define GFS_MKFS_OPTS_H

#include "libgfs/tools/guard.h"
#include "libgfs/tools/mkfs.h"

enum { MKFS_FAILED = 255 };	/* the exit status of mkfs.gfs2 */

struct mkfs_opts {
	struct guard_opts guard;
	struct mkfs	 m;		/* 0 where the device decides */
	uint64_t	 unit, width;	/* of a stripe, in bytes; or 0 */
	bool		 align, discard, confirm, quiet, debug;
};

/* Exits with a message if the command line is wrong. */
void	 mkfs_opts_parse(struct mkfs_opts *, int argc, char **argv);

#endif /* GFS_MKFS_OPTS_H */
