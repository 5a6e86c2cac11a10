/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Three mounts of one volume in vol_run().  Each has a write cache that only
 * its own flush empties.  The oracle of replayable.h watches their writes, and
 * an inode's lock may fall only when its dinode is home and stable.
 */

#ifndef REGRESS_TRIO_H
#define REGRESS_TRIO_H

#include "libgfs/inode/ops.h"
#include "lock_sim.h"
#include "volume.h"

#define TRIO_IMG	"vol.img"
#define TRIO_NODES	3
#define TRIO_MIB	64

struct trio_node {
	struct gfs	*fs;
	struct ginode	*root;
	struct simlm_opts opts;
	unsigned	 trips;		/* times that its idle disk got busy */
	unsigned	 blocks;	/* written */
	unsigned	 in_flight;
	bool		 mortal;	/* for trio.countdown */
	bool		 dead;
};

struct trio {
	struct simlm	*lm;
	struct trio_node node[TRIO_NODES];	/* by journal */
	/* The mortal nodes die at this write or flush of theirs; 0: never. */
	unsigned	 countdown;
	enum io_op	 fatal_op;	/* of that request */
	bool		 loses;		/* their unflushed writes are lost */
	bool		 unnoticed;	/* the caller uses simlm_kill() */
	uint64_t	 unmapped;	/* a block whose writes get ENOSPC */
	int		 write_error;	/* instead of ENOSPC, unless 0 */
};
extern struct trio trio;

void	 trio_make(void);
/* The journals must be clean.  commit_us is the period; 0: none. */
void	 trio_up(uint64_t commit_us);
/* The mortal nodes die now. */
void	 trio_cut(void);
/* Releases the inodes of trio_find(), and unmounts. */
void	 trio_down(void);
/* Looks a name up in the root, once for each node.  NULL: the node is dead. */
struct ginode *trio_find(struct trio_node *, const char *name);

#endif /* REGRESS_TRIO_H */
