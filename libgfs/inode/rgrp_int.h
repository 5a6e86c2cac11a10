/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Resource groups as rgrp.c (index, reading, locks), rgrp_alloc.c
 * (allocating, freeing) and the other rgrp_*.c share them.
 */

#ifndef GFS_RGRP_INT_H
#define GFS_RGRP_INT_H

#include "libgfs/format/bitmap.h"
#include "libgfs/journal/cache.h"
#include "ops.h"
#include "rgrp.h"

/*
 * The spare word of an rgrp's value block: 1 + the index of the block that a scrub
 * watches.  Freeing that block changes the word to RGRP_WATCH_FREED.  The kernel and
 * earlier versions zero the word with each change of the rgrp.
 */
#define RGRP_LVB_WATCH		28
#define RGRP_WATCH_FREED	UINT32_MAX

/* One bitmap block of an rgrp. */
struct rgrp_bits {
	struct bh	*bh;		/* a reference while loaded */
	unsigned	 off;		/* of the bitmap in the block */
	uint32_t	 start;		/* its first block, counted from data0 */
	uint32_t	 nblocks;
	/*
	 * Where searches look; NULL: the bitmap itself.  Blocks freed but not
	 * yet committed are in use here.
	 */
	uint8_t		*clone;
	uint32_t	 pending;	/* blocks freed but not committed */
	uint8_t		*freed;		/* not state free: to be discarded; or NULL */
};

/* Free blocks in a row that are set aside: A7 of rgrp_alloc.c. */
struct rgrp_aside {
	LIST_ENTRY(rgrp_aside) entry;
	struct rgrp	*rg;
	uint64_t	 blkno;
	unsigned	 n;
};

/* Creates of files, or of directories: rgrp_ahead.3. */
struct rgrp_ahead {
	uint8_t		 made;		/* since the last pause */
	uint8_t		 expected;	/* before the rgrp leaves; 0: unknown */
};

struct rgrp {
	RB_ENTRY(rgrp)	 node;		/* in rgrps.tree by ri.addr */
	struct gfs	*fs;
	struct glock	*gl;
	struct rindex	 ri;
	unsigned	 index;		/* position on the volume */
	bool		 current;	/* hdr and unlinked are: rgrp_cache.3 */
	bool		 loaded;	/* so is all that follows */
	bool		 failed;	/* the last load has */
	bool		 outdated;	/* on the disk: rgrp_cache.4 */
	bool		 recent;	/* on rgrps.recent */
	TAILQ_ENTRY(rgrp) entry;
	bool		 check;		/* look for unlinked dinodes once */
	/* hdr was current once, and is what we know while another has it. */
	bool		 seen;
	uint64_t	 refused;	/* when there was no room, or no lock */
	uint64_t	 unreadable;	/* when the allocator could not read it */
	uint64_t	 lost;		/* when another node wanted it */
	uint64_t	 created;	/* when this node last made an inode */
	struct rgrp_hdr	 hdr;
	uint32_t	 unlinked;	/* dinodes in that state */
	uint32_t	 pending;	/* sum over bits */
	LIST_HEAD(, rgrp_aside) aside;
	uint32_t	 naside;	/* blocks on that list */
	struct rgrp_ahead ahead[2];	/* files, directories */
	struct rgrp_window *windows;	/* rgrp_window.c; oldest first */
	unsigned	 nwindows;
	unsigned	 no_run;	/* rgrp_window.6; 0: unknown */
	unsigned	 nbits;
	struct rgrp_bits *bits;
};

struct rgrps {
	RB_HEAD(rgrp_tree, rgrp) tree;
	struct rgrp	**byindex;
	unsigned	 n;
	unsigned	 next;		/* where this node tries first */
	uint64_t	 grant_gen;	/* of the rindex lock when it was read */
	unsigned	 zero_next, zero_turn;	/* tickets of zero.4 */
	struct waitq	 zeroed;
	TAILQ_HEAD(, rgrp) recent;	/* rgrp_cache.1; least recent first */
	size_t		 nrecent, recent_max;	/* their bitmap blocks */
	uint64_t	 unloads;	/* so far */
};

enum { RGRP_BATCH = 64 };	/* rgrps that are loaded together */

/* A walk over the rgrps in ascending order; zeroed at its start. */
struct rgrp_walk {
	unsigned	 rgrp;		/* its position */
	uint32_t	 block;		/* counted from its first data block */
	unsigned	 from, to;	/* the batch of rgrp_peek() */
	uint64_t	 known;		/* a bit for each rgrp of the batch */
};

int	 rgrp_cmp(const struct rgrp *, const struct rgrp *);
RB_PROTOTYPE(rgrp_tree, rgrp, node, rgrp_cmp)

/* The rgrp whose data area holds the block, or NULL. */
struct rgrp *rgrp_of(struct gfs *, uint64_t blkno);
/*
 * For grow.c: one that the rindex does not name yet; and its place behind all
 * others, from the moment when the rindex does.
 */
int	 rgrp_new(struct gfs *, const struct rindex *, struct rgrp **);
void	 rgrp_destroy_one(struct rgrp *);
int	 rgrp_insert(struct rgrp *);
/* Under the lock of the rindex: takes what is new in it. */
int	 rgrp_read_index(struct gfs *);
/* Reads the rindex again if somebody may have grown the volume. */
int	 rgrp_fresh(struct gfs *);
/* The lock, with everything loaded. */
int	 rgrp_lock(struct rgrp *, enum glock_state, unsigned flags,
	    struct gholder *);
int	 rgrp_lock_until(struct rgrp *, enum glock_state, unsigned flags,
	    uint64_t deadline, struct gholder *);
/*
 * The flags for a walk over all rgrps.  If this node kept their locks and were
 * lost, no other node could allocate before its fence.
 */
static inline unsigned
rgrp_visit(const struct rgrp *rg)
{
	const struct glock *gl = rg->gl;
	const struct gholder *gh = TAILQ_FIRST(&gl->holders);

	if (gl->state == GLS_UN || (gl->demand && gl->demote == GLS_UN))
		return GLF_NOCACHE;
	/* Another walk may have brought the lock here. */
	return gh != NULL ? gh->flags & GLF_NOCACHE : 0;
}
static inline const uint8_t *
rgrp_search_bits(const struct rgrp_bits *bi)
{
	return bi->clone != NULL ? bi->clone : bi->bh->data + bi->off;
}
/*
 * The first block of bits from "from" on and before "to" that has this state
 * and is not set aside, or BM_NONE.  Reduces *n to the length of its run.
 */
uint32_t rgrp_find_run(const struct rgrp *, const struct rgrp_bits *,
	    const uint8_t *bits, unsigned state, uint32_t from, uint32_t to,
	    uint32_t *n);
/*
 * ENOSPC if the volume is sure to have fewer than n free blocks, else 0 or the
 * error of a glock.  It reserves nothing.  The caller holds no rgrp.
 */
int	 rgrp_check_room(struct gfs *, uint64_t n);
/* Queues the next few unlinked dinodes of the volume; ENOENT: the walk is over. */
int	 rgrp_scan(struct gfs *, struct rgrp_walk *);
/* Sets aside min to max blocks, the first free ones from goal on; or EAGAIN. */
int	 rgrp_set_aside(struct rgrp_hold *, uint64_t goal, unsigned min,
	    unsigned max, struct rgrp_aside *);
/* Locks their rgrp in EX again, which needs no other node. */
int	 rgrp_hold_aside(const struct rgrp_aside *, struct rgrp_hold *);
void	 rgrp_put_back(struct rgrp_aside *);
/* Nothing here is left to be discarded; in a transaction with one block for it. */
void	 rgrp_set_trimmed(struct rgrp *);
/* trim.c: the freeing of these blocks of a bitmap's byte is committed. */
void	 trim_note(struct rgrp *, struct rgrp_bits *, uint32_t byte,
	    uint8_t freed);
/* The bitmap block that describes block i of the data area. */
struct rgrp_bits *rgrp_bits_of(struct rgrp *, uint32_t i);

/* rgrp_cache.c.  A holder uses the loaded rgrp. */
void	 rgrp_cache_touch(struct rgrp *);
/* Unloads the rgrps beyond the limit.  Never blocks. */
void	 rgrp_cache_shrink(struct rgrps *);
/* A clone or the pending discards have ended, so the rgrp may be unloaded. */
void	 rgrp_cache_settle(struct rgrp *);
/* Releases the bitmaps unconditionally. */
void	 rgrp_cache_drop(struct rgrp *);
bool	 rgrp_has_discards(const struct rgrp *);

/* rgrp_batch.c.  Calls fn for up to RGRP_BATCH rgrps at once, and waits. */
void	 rgrp_batch(struct gfs *, struct rgrp *const *, unsigned n,
	    void (*fn)(struct rgrp *, void *), void *arg);
/*
 * True if hdr and unlinked of the walk's rgrp were current at some time during
 * the walk.  Reads a batch of the rgrps before end, and keeps no new lock.
 */
bool	 rgrp_peek(struct gfs *, struct rgrp_walk *, unsigned end);

/*
 * rgrp_window.c.  Finds up to *n free blocks in a row, from the goal on and then
 * around, and sets *i, counted from data0.  With an owner, an inode's number, it
 * avoids the windows of other files.  NULL: no block is free.
 */
#define RGRP_ANYWHERE	0		/* as owner: ignores the windows */
#define RGRP_FILES	1		/* owns the windows for files' dinodes */
#define RGRP_DIRS	2		/* likewise for directories */
#define RGRP_ZEROED	3		/* avoids only those two */
#define RGRP_NO_FILE	UINT64_MAX	/* avoids all windows */
struct rgrp_bits *rgrp_find_free(struct rgrp *, uint64_t owner, uint64_t goal,
	    unsigned *n, uint32_t *i);
/* rgrp_window.5: the run that a file prefers for n more blocks, or 0. */
unsigned rgrp_run_for(const struct ginode *, unsigned n);
/* rgrp_find_free(), but only behind the goal or in a run of min blocks. */
struct rgrp_bits *rgrp_find_long(struct rgrp *, uint64_t owner, uint64_t goal,
	    unsigned min, unsigned *n, uint32_t *i);
/* rgrp_find_free() for a file, in the longest kind of run that it prefers. */
struct rgrp_bits *rgrp_find_for(struct rgrp *, const struct ginode *,
	    uint64_t goal, unsigned *n, uint32_t *i);
static inline bool
rgrp_lacks_run(const struct rgrp *rg, unsigned n)
{
	return rg->no_run != 0 && n >= rg->no_run;
}
/* The file has got n blocks from i on; its goal and count do not show that yet. */
void	 rgrp_window_note(struct rgrp *, const struct ginode *, uint32_t i,
	    unsigned n);
/* Adds up to n free blocks from the goal on to the owner's windows. */
void	 rgrp_window_extend(struct rgrp *, uint64_t owner, uint64_t goal,
	    unsigned n);
/* Lists up to max free blocks of the owner's windows; returns their number. */
unsigned rgrp_window_list(struct rgrp *, uint64_t owner, uint64_t *blkno,
	    unsigned max);
/* Removes a listed block, and the blocks before it, from those windows. */
void	 rgrp_window_pass(struct rgrp *, uint64_t owner, uint64_t blkno);
/* The blocks in the windows for dinodes. */
unsigned rgrp_window_kept(const struct rgrp *);
/* Ends the windows that overlap these blocks. */
void	 rgrp_window_clear(struct rgrp *, uint32_t i, unsigned n);

#endif /* GFS_RGRP_INT_H */
