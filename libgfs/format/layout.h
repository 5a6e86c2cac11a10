/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The contents of new structures, for mkfs.gfs, fsck.gfs, and a mount that
 * grows its volume.  Pure.
 */

#ifndef GFS_LAYOUT_H
#define GFS_LAYOUT_H

#include "ondisk.h"

/* For a superblock whose lock protocol begins with "fsck_". */
#define SB_MARKED_TEXT							\
	"mkfs.gfs, gfs tune or fsck.gfs is running on the volume, or was " \
	"interrupted: let it finish, or run fsck.gfs"

/* Fills the first OD_SB_SIZE bytes of the superblock. */
void	 sb_encode(const struct sb *, uint8_t *block);
/* The geometry of a resource group of len blocks, with header and bitmaps. */
void	 layout_rgrp(struct rindex *, uint32_t bsize, uint64_t addr,
	    uint64_t len);
/*
 * Fills the ri->length blocks of an empty group.  skip is the distance to the
 * next group, or 0 for the last one.
 */
void	 layout_empty_rgrp(const struct rindex *, uint32_t bsize, uint32_t skip,
	    uint8_t *blocks);

#endif /* GFS_LAYOUT_H */
