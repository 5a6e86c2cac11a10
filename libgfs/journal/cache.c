/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The block cache, see cache.h; writeback.c writes it home.
 *
 * Invariants
 *	C1  a block has at most one buffer in the table, and that buffer is on
 *	    the list of the glock that protects the block;
 *	C2  a buffer is on the LRU exactly when it is up to date, unreferenced,
 *	    clean, not being read or written, and not in the log;
 *	C3  file data is on the ordered list and counted in its glock's ndirty
 *	    exactly while it is dirty or being written;
 *	C4  a buffer in the log (bd != NULL) stays in the cache;
 *	C5  a pinned buffer is never written home (writeback.c);
 *	C6  a forgotten buffer (BH_GONE) is never written, and no home write of
 *	    its block is in flight once it is forgotten;
 *	C7  a buffer that was left behind is written from its own memory, so it is
 *	    given to nobody meanwhile: disks with checksums need data that stands still.
 *
 * Transitions: (absent) -> reading -> clean <-> dirty -> writing -> clean;
 *	clean/dirty -> pinned -> AIL (dirty) -> clean, by log.c;
 *	any but pinned -> gone
 */

#include <errno.h>

#include "libgfs/inode/damage.h"
#include "cache.h"
#include "log_int.h"

enum {
	READAHEAD_MAX = 1024 * 1024, /* bytes of one request */
	READERS_MAX = 256,
	BITS_MIN = 12, /* of a bucket's number */
	BITS_MAX = 23,
	INVAL_TURN = 1024, /* buffers dropped before other fibers may run */
	PIECES_MAX = 4	   /* requests for it, to save a copy */
};

/* Consecutive blocks have consecutive buckets, so a range is cheap to scan. */
static struct bucket *
bucket_of(const struct cache *c, uint64_t blkno)
{
	uint64_t offset = ((blkno >> c->bits) * 0x9e3779b97f4a7c15ULL) >> 32;

	return &c->buckets[(blkno + offset) & (((size_t)1 << c->bits) - 1)];
}

/* Sets the limit, and moves the buffers to a hash table that suits it. */
static int
set_limit(struct cache *c, size_t maxbufs)
{
	struct bucket *old = c->buckets, *table;
	size_t nold = old == NULL ? 0 : (size_t)1 << c->bits;
	unsigned bits = BITS_MIN;
	struct bh *bh, *next;

	while (bits < BITS_MAX && maxbufs > (size_t)1 << bits)
		bits++;
	table = calloc((size_t)1 << bits, sizeof(*table));
	if (table == NULL)
		return ENOMEM;
	c->buckets = table;
	c->bits = bits;
	c->maxbufs = maxbufs;
	for (size_t i = 0; i < nold; i++)
		LIST_FOREACH_SAFE(bh, &old[i], hashed, next)
			LIST_INSERT_HEAD(bucket_of(c, bh->blkno), bh, hashed);
	free(old);
	return 0;
}

size_t
gfs_grow_cache(struct gfs *fs, size_t bytes)
{
	if (bytes >> fs->bshift > fs->cache->maxbufs)
		(void)set_limit(fs->cache, bytes >> fs->bshift);
	return fs->cache->maxbufs << fs->bshift;
}

int
cache_init(struct gfs *fs, size_t max_bytes)
{
	struct cache *c = calloc(1, sizeof(*c));

	if (c == NULL)
		return ENOMEM;
	c->fs = fs;
	if (max_bytes == 0)
		max_bytes = GFS_CACHE;
	c->basebufs = MAX(max_bytes / fs->bsize, (size_t)64);
	if (set_limit(c, c->basebufs) != 0) {
		free(c);
		return ENOMEM;
	}
	TAILQ_INIT(&c->lru);
	TAILQ_INIT(&c->ordered);
	slabs_init(&c->slabs, fs->bshift);
	waitq_init(&c->idle);
	waitq_init(&c->flush_ended);
	fs->cache = c;
	return 0;
}

static void
bh_free(struct cache *c, struct bh *bh)
{
	ASSERT(bh->bd == NULL && TAILQ_EMPTY(&bh->wq.fibers));
	slab_release(&c->slabs, bh->slab, bh->data);
	free(bh);
	c->nbufs--;
}

/* After an unclean end dirty and logged buffers are given up here. */
void
cache_destroy(struct gfs *fs)
{
	struct cache *c = fs->cache;
	struct bh *bh, *next;

	if (c == NULL)
		return;
	while (c->readers > 0)
		env_wait(fs->env, &c->idle, UINT64_MAX);
	for (size_t i = 0; i < (size_t)1 << c->bits; i++) {
		LIST_FOREACH_SAFE(bh, &c->buckets[i], hashed, next) {
			LIST_REMOVE(bh, gl_entry);
			free(bh);
		}
	}
	free(c->buckets);
	slabs_free(&c->slabs);
	free(c);
	fs->cache = NULL;
}

struct bh *
cache_find(struct cache *c, uint64_t blkno)
{
	struct bh *bh;

	LIST_FOREACH(bh, bucket_of(c, blkno), hashed)
		if (bh->blkno == blkno)
			break;
	return bh;
}

/* C2, C3 */
void
cache_settle(struct bh *bh)
{
	struct cache *c = bh->fs->cache;
	bool busy, idle;

	busy = (bh->flags & BH_DATA) && (bh->flags & (BH_DIRTY | BH_WRITING)) &&
	    !(bh->flags & BH_GONE);
	idle = bh->refs == 0 && bh->bd == NULL && (bh->flags & BH_UPTODATE) &&
	    !(bh->flags & (BH_DIRTY | BH_WRITING | BH_READING | BH_GONE));
	if (!idle && (bh->flags & BH_LRU)) {
		bh->flags &= ~BH_LRU;
		TAILQ_REMOVE(&c->lru, bh, queue);
	}
	if (busy && !(bh->flags & BH_ORDERED)) {
		bh->flags |= BH_ORDERED;
		TAILQ_INSERT_TAIL(&c->ordered, bh, queue);
		c->nordered++;
		bh->gl->ndirty++;
		/* The dirty ones are found from the front of the list. */
		LIST_REMOVE(bh, gl_entry);
		LIST_INSERT_HEAD(&bh->gl->bufs, bh, gl_entry);
	} else if (!busy && (bh->flags & BH_ORDERED)) {
		bh->flags &= ~BH_ORDERED;
		TAILQ_REMOVE(&c->ordered, bh, queue);
		c->nordered--;
		bh->gl->ndirty--;
	}
	if (idle && !(bh->flags & BH_LRU)) {
		bh->flags |= BH_LRU;
		TAILQ_INSERT_TAIL(&c->lru, bh, queue);
	}
}

void
cache_detach(struct bh *bh)
{
	struct cache *c = bh->fs->cache;

	ASSERT(bh->bd == NULL && !(bh->flags & BH_GONE));
	bh->flags |= BH_GONE;
	bh->flags &= ~(BH_DIRTY | BH_PINNED);
	cache_settle(bh);
	LIST_REMOVE(bh, hashed);
	LIST_REMOVE(bh, gl_entry);
	if (bh->refs == 0)
		bh_free(c, bh);
}

/* Makes room by dropping the buffers that were idle the longest. */
static void
shrink(struct cache *c)
{
	struct bh *bh;

	while (c->nbufs >= c->maxbufs && (bh = TAILQ_FIRST(&c->lru)) != NULL)
		cache_detach(bh);
}

/* A buffer in the table and on its lock's list, its content undefined. */
static struct bh *
bh_new(struct glock *gl, uint64_t blkno, unsigned flags)
{
	struct cache *c = gl->fs->cache;
	struct bh *bh;

	shrink(c);
	bh = calloc(1, sizeof(*bh));
	if (bh == NULL)
		return NULL;
	while ((bh->data = slab_alloc(&c->slabs, &bh->slab)) == NULL) {
		if (TAILQ_EMPTY(&c->lru)) {
			free(bh);
			return NULL;
		}
		/* There is less memory than it seemed, and others need some, too. */
		c->maxbufs = MAX(c->nbufs - c->nbufs / 4, (size_t)64);
		cache_detach(TAILQ_FIRST(&c->lru));
		shrink(c);
	}
	bh->fs = gl->fs;
	bh->gl = gl;
	bh->blkno = blkno;
	bh->flags = flags;
	waitq_init(&bh->wq);
	LIST_INSERT_HEAD(bucket_of(c, blkno), bh, hashed);
	LIST_INSERT_HEAD(&gl->bufs, bh, gl_entry);
	c->nbufs++;
	return bh;
}

void
cache_hold(struct bh *bh)
{
	bh->refs++;
	cache_settle(bh);
}

void
cache_put(struct bh *bh)
{
	if (bh == NULL)
		return;
	ASSERT(bh->refs > 0);
	bh->refs--;
	if (bh->flags & BH_GONE) {
		if (bh->refs == 0)
			bh_free(bh->fs->cache, bh);
		return;
	}
	cache_settle(bh);
	/* Over the limit while everything was busy: catch up. */
	if ((bh->flags & BH_LRU) &&
	    bh->fs->cache->nbufs > bh->fs->cache->maxbufs)
		cache_detach(TAILQ_FIRST(&bh->fs->cache->lru));
}

void
cache_wait_write(struct bh *bh)
{
	while (bh->flags & BH_WRITING)
		env_wait(bh->fs->env, &bh->wq, UINT64_MAX);
}

/* A pointer read from the disk may name anything. */
static bool
in_device(const struct gfs *fs, uint64_t blkno)
{
	return dev_has(fs->dev, blkno, 1, fs->bshift);
}

/* The end of reading, good or bad. */
static void
read_done(struct bh *bh, int error)
{
	bh->flags &= ~BH_READING;
	if (error == 0)
		bh->flags |= BH_UPTODATE;
	env_wake_all(bh->fs->env, &bh->wq);
}

/*
 * The buffer with a reference, in whatever state, *fresh when it was made
 * just now.  A block cached under another lock is either a leftover, which
 * goes, or claimed twice, which no good volume has.
 */
static int
bh_get(struct glock *gl, uint64_t blkno, unsigned type, struct bh **out,
    bool *fresh)
{
	struct gfs *fs = gl->fs;
	struct bh *bh;

	if (!in_device(fs, blkno))
		return damage_found(gl, blkno, "beyond the end of the device");
	bh = cache_find(fs->cache, blkno);
	if (bh != NULL && bh->gl != gl) {
		if (!(bh->flags & BH_LRU))
			return damage_found(gl, blkno,
			    "claimed by lock %llu and by lock %llu",
			    (unsigned long long)bh->gl->number,
			    (unsigned long long)gl->number);
		cache_detach(bh);
		bh = NULL;
	}
	*fresh = bh == NULL;
	if (bh == NULL && (bh = bh_new(gl, blkno, type)) == NULL) {
		/* What the transaction has changed, it cannot take back. */
		if (trans_active(fs))
			gfs_withdraw(fs, "out of memory");
		return ENOMEM;
	}
	cache_hold(bh);
	*out = bh;
	return 0;
}

/* C7 */
static bool
at_the_disk(const struct bh *bh)
{
	return (bh->flags & BH_BEHIND) && (bh->flags & BH_WRITING);
}

/* In whatever state reading leaves it; *fresh: the request was ours. */
static int
read_once(struct glock *gl, uint64_t blkno, unsigned type, struct bh **out,
    bool *fresh)
{
	struct gfs *fs = gl->fs;
	struct bh *bh;
	int error;

	if (fs->withdrawn)
		return EIO;
	error = bh_get(gl, blkno, type, &bh, fresh);
	if (error != 0)
		return error;
	/* Whoever comes second waits for the first one's request. */
	if (*fresh) {
		bh->flags |= BH_READING;
		error =
		    dev_read(fs->dev, blkno << fs->bshift, bh->data, fs->bsize);
		read_done(bh, error);
		if (error != 0)
			(void)disk_read_failed(gl, blkno, error);
	}
	while ((bh->flags & BH_READING) || at_the_disk(bh))
		env_wait(fs->env, &bh->wq, UINT64_MAX);
	*out = bh;
	return 0;
}

int
cache_read(struct glock *gl, uint64_t blkno, unsigned type_flags,
    struct bh **out)
{
	struct bh *bh;
	bool fresh;
	int error;

	/* Another's request may have failed for a neighbour of this block. */
	do {
		error = read_once(gl, blkno, type_flags, &bh, &fresh);
		if (error != 0)
			return error;
		if (bh->flags & BH_UPTODATE) {
			*out = bh;
			return 0;
		}
		if (!(bh->flags & BH_GONE))
			cache_detach(bh);
		cache_put(bh);
	} while (!fresh);
	return EIO;
}

int
cache_read_meta(struct glock *gl, uint64_t blkno, uint32_t metatype,
    struct bh **out)
{
	struct gfs *fs = gl->fs;
	enum od_error e;
	struct bh *bh;
	int error;

	error = cache_read(gl, blkno, 0, &bh);
	if (error == EIO && trans_active(fs)) /* damage.5 */
		gfs_withdraw_for(fs, HOLD_END_DISK,
		    "cannot read block %llu (%s)", (unsigned long long)blkno,
		    meta_type_name(metatype));
	if (error != 0)
		return error;
	e = meta_check(bh->data, metatype);
	if (e != OD_OK) {
		cache_put(bh);
		return damage_found(gl, blkno, "should be a %s: %s",
		    meta_type_name(metatype), od_strerror(e));
	}
	*out = bh;
	return 0;
}

int
cache_new(struct glock *gl, uint64_t blkno, unsigned type_flags,
    struct bh **out)
{
	struct gfs *fs = gl->fs;
	struct bh *bh;
	bool fresh;
	int error;

	if (fs->withdrawn)
		return EIO;
	for (;;) {
		error = bh_get(gl, blkno, type_flags, &bh, &fresh);
		if (error != 0)
			return error;
		while (bh->flags & (BH_READING | BH_WRITING))
			env_wait(fs->env, &bh->wq, UINT64_MAX);
		if (!(bh->flags & BH_GONE))
			break;
		/* Reading it ahead has failed, which took it away. */
		cache_put(bh);
	}
	if (bh->bd == NULL) {
		/* What it was before does not count any more. */
		bh->flags &= ~BH_DIRTY;
		cache_settle(bh);
		bh->flags &= ~(BH_DATA | BH_JDATA | BH_BEHIND | BH_UNLOGGED);
		bh->flags |= type_flags;
	}
	bh->flags |= BH_UPTODATE;
	memset(bh->data, 0, fs->bsize);
	*out = bh;
	return 0;
}

/* One read-ahead request and the fiber that waits for it. */
struct reader {
	struct gfs *fs;
	uint64_t blkno;
	unsigned n;
	struct bh *bh[]; /* n, each with a reference */
};

/* Into the buffers themselves. */
static int
read_pieces(struct reader *r)
{
	struct gfs *fs = r->fs;
	struct iobatch batch;
	size_t i, k;

	iobatch_init(&batch);
	for (i = 0; i < r->n; i += k) {
		k = cache_adjacent(r->bh + i, r->n - i);
		dev_submit(fs->dev, IO_READ, (r->blkno + i) << fs->bshift,
		    r->bh[i]->data, k << fs->bshift, &batch);
	}
	return env_io_wait(fs->env, &batch);
}

/* Buffers that lie far apart are not worth a request each. */
static int
read_all(struct reader *r)
{
	struct gfs *fs = r->fs;
	size_t i, pieces = 0, len = (size_t)r->n << fs->bshift;
	uint8_t *mem = NULL;
	int error;

	for (i = 0; i < r->n; i += cache_adjacent(r->bh + i, r->n - i))
		pieces++;
	if (pieces > PIECES_MAX)
		mem = aligned_alloc(DEV_ALIGN,
		    (len + DEV_ALIGN - 1) & ~(size_t)(DEV_ALIGN - 1));
	if (mem == NULL)
		return read_pieces(r);
	error = dev_read(fs->dev, r->blkno << fs->bshift, mem, len);
	for (i = 0; i < r->n && error == 0; i++)
		memcpy(r->bh[i]->data, mem + (i << fs->bshift), fs->bsize);
	free(mem);
	return error;
}

static void
reader_main(void *arg)
{
	struct reader *r = arg;
	struct gfs *fs = r->fs;
	int error = read_all(r);

	for (unsigned i = 0; i < r->n; i++) {
		read_done(r->bh[i], error);
		if (error != 0 && !(r->bh[i]->flags & BH_GONE))
			cache_detach(r->bh[i]);
		cache_put(r->bh[i]);
	}
	free(r);
	if (--fs->cache->readers == 0)
		env_wake_all(fs->env, &fs->cache->idle);
}

/* Starts reading up to n blocks that are not cached; returns how many. */
static unsigned
read_run(struct glock *gl, uint64_t blkno, unsigned n, unsigned type)
{
	struct gfs *fs = gl->fs;
	struct reader *r;
	bool fresh;

	r = calloc(1, sizeof(*r) + n * sizeof(r->bh[0]));
	if (r == NULL)
		return 0;
	r->fs = fs;
	r->blkno = blkno;
	/* The run ends at the first block that somebody has or wants. */
	while (r->n < n) {
		if (cache_find(fs->cache, blkno + r->n) != NULL ||
		    bh_get(gl, blkno + r->n, type, &r->bh[r->n], &fresh) != 0)
			break;
		r->bh[r->n++]->flags |= BH_READING;
	}
	if (r->n == 0) {
		free(r);
		return 0;
	}
	n = r->n;
	fs->cache->readers++;
	if (env_spawn(fs->env, reader_main, r, "read-ahead") == NULL)
		reader_main(r);
	return n;
}

void
cache_readahead(struct glock *gl, uint64_t blkno, unsigned n,
    unsigned type_flags)
{
	struct gfs *fs = gl->fs;
	uint64_t end, limit = dev_size(fs->dev) >> fs->bshift;
	unsigned want;

	if (fs->withdrawn || blkno >= limit)
		return;
	end = MIN(limit, blkno + n);
	while (blkno < end && fs->cache->readers < READERS_MAX) {
		if (cache_find(fs->cache, blkno) != NULL) {
			blkno++;
			continue;
		}
		want = (unsigned)MIN(end - blkno,
		    (uint64_t)(READAHEAD_MAX >> fs->bshift));
		want = read_run(gl, blkno, want, type_flags);
		if (want == 0)
			return;
		blkno += want;
	}
}

struct stream *
cache_stream(struct glock *gl, uint64_t off, uint64_t len)
{
	struct stream *v = gl->fs->cache->streams;
	struct stream st = { .file = gl->number, .next = off };
	unsigned i = 0;
	bool known;

	while (i < STREAMS - 1 && (v[i].file != gl->number || v[i].next != off))
		i++;
	known = v[i].file == gl->number && v[i].next == off;
	if (known)
		st = v[i];
	st.next += len;
	st.len += len;
	/* To the front; the one that was quiet the longest goes. */
	memmove(v + 1, v, i * sizeof(*v));
	v[0] = st;
	return known ? v : NULL;
}

void
cache_patch(struct gfs *fs, uint64_t blkno, const uint8_t *data)
{
	struct bh *bh;

	if (fs->cache == NULL)
		return;
	while ((bh = cache_find(fs->cache, blkno)) != NULL &&
	    (bh->flags & BH_READING))
		env_wait(fs->env, &bh->wq, UINT64_MAX);
	if (bh != NULL && bh->bd == NULL && !(bh->flags & BH_DIRTY))
		memcpy(bh->data, data, fs->bsize);
}

void
cache_dirty_data(struct bh *bh)
{
	/* Clean buffers without a reference may vanish at any time. */
	ASSERT(bh->refs > 0 && !(bh->flags & BH_GONE));
	ASSERT(!at_the_disk(bh));
	bh->flags &= ~BH_BEHIND;
	bh->flags |= BH_DIRTY | BH_DATA;
	cache_settle(bh);
}

void
cache_dirty_unlogged(struct bh *bh)
{
	ASSERT(bh->bd == NULL);
	bh->flags |= BH_UNLOGGED;
	bh->gl->unlogged = true;
	cache_dirty_data(bh);
}

void
cache_behind(struct glock *gl, uint64_t blkno, uint64_t n, bool background)
{
	struct gfs *fs = gl->fs;
	struct bh *bh;

	for (; n > 0; n--, blkno++) {
		bh = cache_find(fs->cache, blkno);
		if (bh == NULL || bh->gl != gl)
			continue;
		if (bh->flags & BH_LRU) {
			cache_detach(bh);
		} else if (bh->flags & BH_ORDERED) {
			bh->flags |= BH_BEHIND;
			fs->cache->behind |= background;
		}
	}
	if (background && fs->cache->behind && fs->log != NULL)
		env_wake_all(fs->env, &fs->log->wq_logd);
}

size_t
cache_adjacent(struct bh *const *v, size_t n)
{
	size_t k = 1;

	while (k < n && v[k]->data == v[k - 1]->data + v[0]->fs->bsize)
		k++;
	return k;
}

void
cache_inval(struct glock *gl, bool data_only)
{
	struct bh *bh, *next;
	struct gfs *fs = gl->fs;
	unsigned dropped = 0;

again:
	LIST_FOREACH_SAFE(bh, &gl->bufs, gl_entry, next) {
		if (data_only && !(bh->flags & BH_DATA))
			continue;
		if (bh->flags & (BH_READING | BH_WRITING)) {
			/* The list may change while we wait. */
			env_wait(fs->env, &bh->wq, UINT64_MAX);
			goto again;
		}
		/* C4; dirty data stays, unless it can never be written. */
		if (bh->bd == NULL &&
		    (!(bh->flags & BH_DIRTY) || fs->withdrawn)) {
			cache_detach(bh);
			if (++dropped % INVAL_TURN == 0 && env_pace(fs->env))
				goto again;
		}
	}
}
