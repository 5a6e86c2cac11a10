/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The block map of an inode: bmap.c and the bmap_*.c beside it. */

#ifndef GFS_BMAP_H
#define GFS_BMAP_H

#include "libgfs/common/fs.h"

/* Where the file's block lblk is. new: it was allocated just now. */
struct extent { uint64_t blkno; uint64_t len; bool new; };
/* create: in a transaction, with bmap_need() blocks reserved in ip->res. */
int	 bmap_map(struct ginode *, uint64_t lblk, uint64_t maxlen, bool create,
	    struct extent *);		/* hole: blkno 0 */
/* Moves *lblk to the next block that exists, or to end. */
int	 bmap_skip_hole(struct ginode *, uint64_t *lblk, uint64_t end);
int	 bmap_unstuff(struct ginode *);		/* in a transaction */
int	 bmap_truncate(struct ginode *, uint64_t size);	/* own transactions */
/* Only the first of those; the file must not grow. */
int	 bmap_cut(struct ginode *, uint64_t size);
int	 bmap_resume_truncate(struct ginode *);

struct metapath {
	unsigned	 height;
	unsigned	 idx[12];	/* [0]: in the dinode */
};
/* Blocks that a tree of this height can map; saturates. */
uint64_t bmap_capacity(const struct gfs *, unsigned height);
bool	 bmap_path(const struct gfs *, uint64_t lblk, unsigned height,
	    struct metapath *);
unsigned bmap_height_for(const struct gfs *, uint64_t lblk);
/* Pointers in the block at this level: 0 is the dinode. */
unsigned bmap_nptrs(const struct gfs *, unsigned level);
unsigned bmap_ptr_off(unsigned level, unsigned idx);
/* Most new blocks, indirect ones included, to map n blocks from lblk. */
unsigned bmap_need(const struct ginode *, uint64_t lblk, uint64_t n);
/* A pointer read from disk: 0, or the error of damage_found(). */
int	 bmap_check_ptr(struct ginode *, uint64_t in, uint64_t ptr);
/*
 * If the indirect block of pointer idx is not cached, starts to read it and its
 * siblings up or down to pointer last.  Returns how many siblings it has
 * passed.
 */
unsigned bmap_ahead(struct ginode *, const struct bh *, unsigned level,
	    unsigned idx, uint64_t last);
int	 bmap_alloc(struct ginode *, uint64_t lblk, uint64_t maxlen,
	    struct extent *);

/* bmap_check.c: may the blocks from lblk on and before end be freed? */
int	 bmap_check_range(struct ginode *, uint64_t lblk, uint64_t end);
/* Can the block that this offset cuts in two be found? */
int	 bmap_check_tail(struct ginode *, uint64_t off);
/*
 * Frees every block that maps nothing but blocks from lblk on and before end;
 * own transactions, after bmap_check_range().  After ERESTART, the blocks
 * before *left remain; left may be NULL.
 */
int	 bmap_free_range(struct ginode *, uint64_t lblk, uint64_t end,
	    uint64_t *left);
/*
 * Frees single blocks that hang on the inode otherwise (leaves, attributes):
 * one transaction that also logs the dinode, and in which clear() removes
 * the reference, with room for extra more log blocks.
 */
int	 bmap_free_one(struct ginode *, uint64_t blkno, unsigned extra,
	    int (*clear)(struct ginode *, void *), void *);

#endif /* GFS_BMAP_H */
