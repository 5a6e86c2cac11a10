/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The list of journals, and their extents. */

#ifndef GFS_JINDEX_H
#define GFS_JINDEX_H

#include "libgfs/common/fs.h"

/* An unfinished journal in the master directory, as in gfs2_jadd. */
#define JOURNAL_UNNAMED	"new_inode"

/* Is this inode one of the file system's own, and how many times? */
bool	 mount_has(const struct gfs *, uint64_t addr);
unsigned mount_count_uses(const struct gfs *, uint64_t addr);

int	 jindex_load(struct gfs *, char *why, size_t whylen);
/* Where block n of the journal is on the device. */
uint64_t jindex_map(const struct journal *, uint32_t n);
uint32_t jindex_blocks(const struct journal *);
uint64_t jindex_inode(const struct journal *);	/* address of its dinode */
void	 jindex_free(struct gfs *);	/* also after a failed load */

#endif /* GFS_JINDEX_H */
