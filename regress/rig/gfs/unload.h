/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Lets tests with small volumes unload bitmaps (libgfs/inode/rgrp_cache.c). */

#ifndef REGRESS_UNLOAD_H
#define REGRESS_UNLOAD_H

#include "libgfs/inode/rgrp_int.h"

/* From now on, locking an rgrp first unloads all that may be unloaded. */
static inline void
unload_always(struct gfs *fs)
{
	fs->rgrps->recent_max = 0;
}

#endif /* REGRESS_UNLOAD_H */
