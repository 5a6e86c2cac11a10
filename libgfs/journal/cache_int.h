/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What cache.c, writeback.c and the log share and nobody else needs.
 */

#ifndef GFS_CACHE_INT_H
#define GFS_CACHE_INT_H

#include "libgfs/common/fs.h"
#include "libgfs/env/slab.h"
#include "cache.h"

LIST_HEAD(bucket, bh);
TAILQ_HEAD(bhq, bh);

enum { STREAMS = 256 };

struct cache {
	struct gfs		*fs;
	struct bucket		*buckets;	/* the hash table, by blkno */
	unsigned		 bits;		/* log2 of their number */
	struct bhq		 lru;		/* oldest first */
	struct bhq		 ordered;	/* dirty file data, oldest first */
	size_t			 nbufs;
	size_t			 maxbufs;	/* a wish: busy buffers exceed it */
	size_t			 basebufs;	/* ... without gfs_grow_cache() */
	size_t			 nordered;
	unsigned		 readers;	/* read-ahead fibers alive */
	struct waitq		 idle;		/* readers became 0 */
	struct stream		 streams[STREAMS]; /* last used first */
	struct slabs		 slabs;
	bool			 behind;	/* there is work for cache_write_behind() */
	/* Home writes that ended; the log flushes the device when it grew. */
	uint64_t		 written;
	uint64_t		 flushed;
	bool			 flushing;	/* W4 of writeback.c */
	struct waitq		 flush_ended;
	unsigned		 flushes_due;	/* direct.10 */
};

/* The limits for dirty and logged buffers are shares of this number. */
static inline size_t
cache_base_limit(const struct cache *c)
{
	return MIN(c->maxbufs, c->basebufs);
}

/* The buffer, without a reference, or NULL. */
struct bh *cache_find(struct cache *, uint64_t blkno);
/* The block was written past the cache: a clean copy of it follows. */
void	 cache_patch(struct gfs *, uint64_t blkno, const uint8_t *);
/* Flags changed: counts, ordered list and LRU follow. */
void	 cache_settle(struct bh *);
/* Waits until no home write of the buffer is in flight. */
void	 cache_wait_write(struct bh *);
/* How many of the n buffers lie one behind the other in memory, from the first on. */
size_t	 cache_adjacent(struct bh *const *, size_t n);
/* Takes the buffer out of the cache for good; it must be out of the log. */
void	 cache_detach(struct bh *);

/*
 * Writes home those of the n buffers that are dirty and not pinned when their
 * turn comes, in address order, and waits.  The caller holds a reference to
 * each; the array is sorted.  0 or EIO (the mount is then withdrawn).
 */
int	 cache_writeback(struct gfs *, struct bh **, size_t n);
/* W5: the same, but some buffers may stay dirty. */
int	 cache_try_writeback(struct gfs *, struct bh **, size_t n);
/* Everything on the ordered list at this moment; the same result. */
int	 cache_write_ordered(struct gfs *);
/* ... only some of what was left behind: a commit may become due meanwhile. */
int	 cache_write_behind(struct gfs *);
/* The device's own cache, if anything was written home since the last call. */
int	 cache_flush_device(struct gfs *);

#endif /* GFS_CACHE_INT_H */
