/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Read-ahead and write-behind for sequential access.
 *
 * readahead.1  The read-ahead window grows with the length of the sequential
 *     run, so that random reads do not pay for it.
 * readahead.2  Write-behind starts after a sequential run of a sixteenth of the
 *     cache.  A short file waits for the commit, since it may be removed by
 *     then.
 * readahead.3  Those blocks leave the cache, as do the blocks behind the reader
 *     of a file larger than half the cache's base size.  They would evict
 *     blocks in frequent use, or need fresh memory.  From its second pass on, a
 *     file may also fill the part of the cache beyond that size.
 * readahead.4  So do the whole blocks of a direct write that used the cache.
 *     They also go to the device without another copy.
 * readahead.5  The windows of all recent readers share a quarter of the cache.
 * readahead.6  The blocks that were read ahead go with the glock.  Under the
 *     next grant the window starts small, since the glock may soon leave again.
 */

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/ops.h"
#include "libgfs/journal/cache_int.h"
#include "readahead.h"

enum {
	RECENT_US = 1000000,
	WINDOW = 8 << 20,    /* bytes ahead of a reader */
	RESTART = 256 << 10, /* bytes of a run that outlast the glock */
	STEP = 1 << 20	     /* bytes released at a time */
};

enum action {
	READ_AHEAD,
	RELEASE,
	RELEASE_WHEN_WRITTEN /* by the caller */
};

/* Reads ahead, or releases, the allocated blocks in [pos, end). */
static void
each_run(struct ginode *ip, uint64_t pos, uint64_t end, enum action action)
{
	struct extent ext;

	for (; pos < end; pos += ext.len) {
		if (bmap_map(ip, pos, end - pos, false, &ext) != 0)
			return;
		if (ext.blkno != 0 && action == READ_AHEAD)
			cache_readahead(ip->gl, ext.blkno, (unsigned)ext.len,
			    inode_jdata(ip) ? BH_JDATA : BH_DATA);
		else if (ext.blkno != 0)
			cache_behind(ip->gl, ext.blkno, ext.len,
			    action == RELEASE);
	}
}

/* In blocks; empty if from >= to. */
struct range {
	uint64_t from, to;
};

/* readahead.5 */
static uint64_t
cache_share_of(const struct gfs *fs, const struct stream *st)
{
	const struct stream *v = fs->cache->streams;
	unsigned n = 1;

	for (size_t i = 0; i < STREAMS; i++)
		n += &v[i] != st && v[i].read_at != 0 &&
		    st->read_at - v[i].read_at < RECENT_US;
	return fs->opts.cache_bytes / 4 / n;
}

/* readahead.1: refills when half of the window is left. */
static struct range
advance_window(const struct ginode *ip, struct stream *st)
{
	const struct gfs *fs = ip->fs;
	struct range r = { 0, 0 };
	uint64_t window;

	if (st->ahead != 0 && st->grant_gen != ip->gl->grant_gen) {
		st->ahead = 0; /* readahead.6 */
		st->forgotten = st->len - MIN(st->len, (uint64_t)RESTART);
	}
	st->grant_gen = ip->gl->grant_gen;
	window = MIN(4 * (st->len - st->forgotten), (uint64_t)WINDOW);
	st->read_at = st->next < ip->size ? env_now(fs->env) : 0;
	if (st->next >= ip->size || st->ahead > st->next + window / 2)
		return r;
	window = MIN(window, cache_share_of(fs, st));
	if (st->ahead > st->next + window / 2)
		return r;
	r.from = MAX(st->next, st->ahead) >> fs->bshift;
	r.to = (MIN(st->next + window, ip->size) + fs->bsize - 1) >> fs->bshift;
	st->ahead = r.to << fs->bshift;
	return r;
}

/* readahead.2, readahead.3: the first bytes of a stream stay cached. */
static struct range
take_range_behind(const struct ginode *ip, struct stream *st, uint64_t first)
{
	uint64_t from = MAX(st->behind, st->next - st->len + first);
	struct range r = { 0, 0 };

	if (from + STEP > st->next)
		return r;
	r.from = from >> ip->fs->bshift;
	r.to = st->next >> ip->fs->bshift;
	st->behind = st->next;
	return r;
}

static struct stream *
stream_of(struct ginode *ip, uint64_t off, size_t len)
{
	return ip->height == 0 || len == 0 ? NULL :
					     cache_stream(ip->gl, off, len);
}

/* readahead.3 */
static bool
may_stay(const struct ginode *ip)
{
	const struct cache *c = ip->fs->cache;
	size_t half = cache_base_limit(c) / 2;

	return ip->size >> ip->fs->bshift <=
	    (ip->gl->streamed ? c->maxbufs - half : half);
}

void
readahead_read(struct ginode *ip, uint64_t off, size_t len)
{
	struct stream *st = stream_of(ip, off, len);
	struct range old = { 0, 0 }, new;

	if (st == NULL)
		return;
	if (!may_stay(ip))
		old = take_range_behind(ip, st, STEP);
	ip->gl->streamed |= st->next >= ip->size && st->len > STEP;
	new = advance_window(ip, st);
	each_run(ip, old.from, old.to, RELEASE);
	each_run(ip, new.from, new.to, READ_AHEAD);
}

/* The wait limits the reads that a prefetch has in flight. */
void
readahead_start(struct ginode *ip, uint64_t len)
{
	uint8_t byte;
	size_t got;

	if (ip->height > 0 && ip->size > 0)
		each_run(ip, 0,
		    ((MIN(len, ip->size) - 1) >> ip->fs->bshift) + 1,
		    READ_AHEAD);
	(void)file_read(ip, &byte, 1, 0, &got);
}

void
readahead_written(struct ginode *ip, uint64_t off, size_t len)
{
	struct stream *st = stream_of(ip, off, len);
	struct range old;

	if (st == NULL)
		return;
	old = take_range_behind(ip, st, ip->fs->opts.cache_bytes / 16);
	each_run(ip, old.from, old.to, RELEASE);
}

/* readahead.4 */
void
readahead_written_direct(struct ginode *ip, uint64_t off, size_t len)
{
	const struct gfs *fs = ip->fs;

	if (ip->height > 0)
		each_run(ip, (off + fs->bsize - 1) >> fs->bshift,
		    (off + len) >> fs->bshift, RELEASE_WHEN_WRITTEN);
}
