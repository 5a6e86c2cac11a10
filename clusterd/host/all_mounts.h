/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The mounts of all mount namespaces that have a process. */

#ifndef ALL_MOUNTS_H
#define ALL_MOUNTS_H

#include "procfs.h"

struct all_mounts {
	struct procfs_mount m;		/* its pid is one in that namespace */
	DIR		*pids;
	unsigned	 n;
	ino_t		 seen[1024];	/* further namespaces may repeat */
};

/* The struct starts zeroed, and holds resources until this returns false. */
bool	 all_mounts_next(struct all_mounts *);

#endif /* ALL_MOUNTS_H */
