/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Shared by the files of the walker. */

#ifndef GFS_WALK_INT_H
#define GFS_WALK_INT_H

#include "walk.h"

enum {
	WALK_BATCH = 32,	/* blocks that are read together */
	/* Buffers: one for each level of a tree, then these. */
	BUF_LIST = GFS2_MAX_META_HEIGHT,
	BUF_BLOCK,
	BUF_OTHER
};

/* walk.c */
void	 walk_report(struct walk *, enum walk_class, uint64_t blkno,
	    const struct walk_ref *, const char *what);
bool	 walk_in_volume(const struct walk_volume *, uint64_t blkno);
/*
 * Reads up to WALK_BATCH blocks into a buffer, but skips pointers outside the
 * volume.  NULL: w->error is set.
 */
uint8_t	*walk_fetch(struct walk *, unsigned buf, const uint64_t *, unsigned n);
/* Why ref->data cannot be the inode's block of this type, or NULL. */
const char *walk_verify_block(struct walk *, const struct walk_ref *,
	    uint32_t type);
/* Reports the inode's blocks.  False: skip what is below them. */
bool	 walk_own(struct walk *, struct walk_ref *);
/* Has the walk read enough?  Then sets w->next. */
bool	 walk_pause(struct walk *, uint64_t next);
void	 walk_tree(struct walk *, const uint8_t *dinode);

/* walk_dir.c */
void	 walk_directory(struct walk *, const uint8_t *dinode);
/* Reports the sound entries of a leaf that no table leads to. */
void	 walk_stray_leaf(struct walk *, uint64_t blkno, const uint8_t *);

#endif /* GFS_WALK_INT_H */
