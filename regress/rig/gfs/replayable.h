/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An oracle for L7 of libgfs/journal/log.c.  It reads the journals on the
 * image, and knows nothing of the mounts' state.  It fails the test if
 *  - a write changes a block that a replay would still overwrite, or
 *  - two journals would replay the same block.
 */

#ifndef REGRESS_REPLAYABLE_H
#define REGRESS_REPLAYABLE_H

#include "libgfs/common/fs.h"

/* Starts again, with an image whose journals are clean. */
void	 replayable_open(const char *path);
/* Adds the journals that this mount knows. */
void	 replayable_learn(const struct gfs *);
/* A tracer for env_sim_trace(). */
void	 replayable_trace(void *, uint64_t id, bool ended, enum io_op,
	    uint64_t off, const void *data, size_t len);
/* The test has undone writes, which may include headers. */
void	 replayable_reread(void);
/* Would a replay write this block now? */
bool	 replayable_has(uint64_t blkno);
/* ... and would it change the block? */
bool	 replayable_differs(uint64_t blkno);

#endif /* REGRESS_REPLAYABLE_H */
