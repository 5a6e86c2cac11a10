/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The superblock, and the sizes that derive from it. */

#ifndef GFS_SB_H
#define GFS_SB_H

#include "fs.h"

/*
 * sb_read() reads through dev.c alone, since it runs before
 * there is a cache or a lock, fills in sb and every size derived from it.
 */
int	 sb_read(struct gfs *, char *why, size_t whylen);

#endif /* GFS_SB_H */
