/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Allocates and frees blocks in resource groups. */

#ifndef GFS_RGRP_H
#define GFS_RGRP_H

#include "libgfs/common/fs.h"

/* A reservation holds the rgrp's glock in EX. */
struct rgrp_hold {
	struct gholder	 gh;
	struct rgrp	*rg;
	struct quota_claim *claim;	/* ends with the hold; or NULL */
};
int	 rgrp_init(struct gfs *);		/* reads rindex */
/* For glops.c; gl->object is the rgrp, or NULL. */
int	 rgrp_instantiate(struct glock *);
/* before cache_inval(): lets go of it */
void	 rgrp_inval(struct glock *);
void	 rgrp_destroy(struct gfs *);
/*
 * An rgrp with at least n free blocks for the inode, near its goal; outside a
 * transaction.  EDQUOT: they would exceed a limit of its owner or group.
 */
int	 rgrp_reserve(struct gfs *, struct ginode *near, unsigned n,
	    struct rgrp_hold *);
/*
 * The same; may_shrink: the caller will ask for less, rather than wait for a
 * fence.
 */
int	 rgrp_reserve_part(struct gfs *, struct ginode *near, unsigned n,
	    bool may_shrink, struct rgrp_hold *);
/* The most free blocks that one rgrp had when it was last read. */
unsigned rgrp_find_most_free(const struct gfs *);
/* rgrp_reserve() for a caller that has made its own quota claim. */
int	 rgrp_reserve_claimed(struct gfs *, struct ginode *near, unsigned n,
	    struct rgrp_hold *);
void	 rgrp_release(struct rgrp_hold *);
/* Blocks of log space that allocating from this hold may need. */
unsigned rgrp_log_blocks(const struct rgrp_hold *, unsigned nblocks);
/* Inside a transaction. *n in: wanted, out: got, consecutive. */
int	 rgrp_alloc_blocks(struct rgrp_hold *, struct ginode *, uint64_t goal,
	    unsigned *n, uint64_t *blkno);
int	 rgrp_alloc_dinode(struct rgrp_hold *, struct ginode *dir,
	    uint64_t *blkno, uint64_t *generation);
/* The rgrp of a block, locked EX; for freeing, outside a transaction. */
int	 rgrp_hold_block(struct gfs *, uint64_t blkno, struct rgrp_hold *);
bool	 rgrp_contains(const struct rgrp_hold *, uint64_t blkno);
void	 rgrp_free_blocks(struct rgrp_hold *, struct ginode *, uint64_t blkno,
	    unsigned n, bool meta);
void	 rgrp_unlink_dinode(struct rgrp_hold *, uint64_t blkno); /* 3 -> 2 */
void	 rgrp_name_dinode(struct rgrp_hold *, uint64_t blkno); /* 2 -> 3 */
void	 rgrp_free_dinode(struct rgrp_hold *, struct ginode *);	/* 2 -> 0 */

/* Is the block in the data area of an rgrp?  True if unknown: R4 of rgrp.c. */
bool	 rgrp_block_ok(struct gfs *, uint64_t blkno);
/* The same range, in one rgrp? */
bool	 rgrp_range_ok(struct gfs *, uint64_t blkno, uint64_t n);
/*
 * The exact test, outside transactions; only unknown blocks wait for the
 * rindex.
 */
int	 rgrp_confirm(struct ginode *, uint64_t blkno, uint64_t n);
/* The state of a block under a shared lock. */
int	 rgrp_read_state(struct gfs *, uint64_t blkno, unsigned *state);
/*
 * Reports damage of the inode unless these blocks of the held rgrp have that
 * state.
 */
int	 rgrp_expect(const struct rgrp_hold *, struct ginode *, uint64_t blkno,
	    uint64_t n, unsigned state);
/* A free block for a dinode, not in the transaction yet; avoid: not this. */
int	 rgrp_pick_dinode(struct rgrp_hold *, uint64_t goal, uint64_t avoid,
	    uint64_t *blkno);
/* rgrp_ahead.c.  A free block whose inode locks have been requested, or 0. */
uint64_t rgrp_ahead_take(struct rgrp_hold *, const struct ginode *dir,
	    bool is_dir);
/* For glops.c: the rgrp leaves EX. */
void	 rgrp_ahead_end(struct glock *);
/* Blocks that may be allocated from this hold now. */
unsigned rgrp_available(const struct rgrp_hold *);

#endif /* GFS_RGRP_H */
