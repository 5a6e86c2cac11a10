/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Writing buffers home: file data, and metadata whose images the log already
 * has.  Neighbours on the disk go out in one request, from a copy, so that
 * the buffers may change meanwhile; a change sets BH_DIRTY again.  What a
 * writer has left behind needs no copy (C7).
 *
 * Invariants
 *	W1  at most one home write of a buffer is in flight (BH_WRITING), so
 *	    that an older image never lands on a younger one;
 *	W2  a copy is taken only of a buffer that is dirty, not pinned and not
 *	    forgotten at that moment (C5, C6);
 *	W3  a failed write leaves the buffer dirty and withdraws the mount, unless
 *	    held.c retries it;
 *	W4  one flush of the device at a time: it may fail and lose what was
 *	    written, and one beside it succeed, which must not count then;
 *	W5  an optional write is not held, and waits for no other write.  If the
 *	    array refuses it (held.1), its buffers stay dirty and nothing fails.
 */

#include <errno.h>

#include "log_int.h"
#include "mmp.h"

enum {
	RUN_BYTES = 1024 * 1024,	/* of one request */
	WINDOW_BYTES = 4 * 1024 * 1024, /* of copies in flight per caller */
	WINDOW_RUNS = 128,
	OWN_BYTES = 64 * 1024 /* less is not worth a request of its own */
};

/* A request of consecutive blocks. */
struct run {
	uint8_t *copy;	 /* or NULL */
	size_t first, n; /* in the array of buffers */
};

static int
by_blkno(const void *va, const void *vb)
{
	const struct bh *const *a = va, *const *b = vb;

	return ((*a)->blkno > (*b)->blkno) - ((*a)->blkno < (*b)->blkno);
}

/* W2 */
static bool
wants_write(const struct bh *bh)
{
	return (bh->flags & (BH_DIRTY | BH_PINNED | BH_GONE)) == BH_DIRTY;
}

/* C7: how many of the n buffers go out from their own memory. */
static size_t
without_copy(struct gfs *fs, struct bh **v, size_t n)
{
	size_t k = 0;

	n = cache_adjacent(v, n);
	while (k < n && (v[k]->flags & BH_BEHIND))
		k++;
	return k << fs->bshift < OWN_BYTES ? 0 : k;
}

/*
 * Takes the buffers from v[i] on that can go out in one request, and
 * submits it.  Returns how many entries it consumed; 0: no memory.
 */
static size_t
start_run(struct gfs *fs, struct bh **v, size_t i, size_t n, struct run *r,
    struct iobatch *batch, bool optional)
{
	uint8_t *data;
	size_t k, max = RUN_BYTES >> fs->bshift;

	for (k = 1; k < max && i + k < n; k++)
		if (v[i + k]->blkno != v[i]->blkno + k ||
		    !wants_write(v[i + k]) || (v[i + k]->flags & BH_WRITING))
			break;
	r->first = i;
	r->copy = NULL;
	r->n = without_copy(fs, v + i, k);
	if (r->n == 0) {
		r->n = k;
		r->copy = aligned_alloc(DEV_ALIGN,
		    ((k << fs->bshift) + DEV_ALIGN - 1) &
			~(size_t)(DEV_ALIGN - 1));
		if (r->copy == NULL)
			return 0;
	}
	for (k = 0; k < r->n; k++) {
		if (r->copy != NULL)
			memcpy(r->copy + (k << fs->bshift), v[i + k]->data,
			    fs->bsize);
		v[i + k]->flags &= ~BH_DIRTY;
		v[i + k]->flags |= BH_WRITING;
		cache_settle(v[i + k]);
	}
	data = r->copy != NULL ? r->copy : v[i]->data;
	if (optional)
		dev_submit(fs->dev, IO_WRITE, v[i]->blkno << fs->bshift, data,
		    r->n << fs->bshift, batch);
	else
		held_submit(fs, v[i]->gl, IO_WRITE, v[i]->blkno, data, r->n,
		    batch);
	return r->n;
}

/* Waits for the requests and returns their buffers to the cache. */
static int
finish_runs(struct gfs *fs, struct bh **v, struct run *runs, size_t nruns,
    struct iobatch *batch, bool optional)
{
	struct bh *bh;
	size_t i, k;
	int error;

	error = env_io_wait(fs->env, batch);
	fs->cache->written++;
	for (i = 0; i < nruns; i++) {
		for (k = 0; k < runs[i].n; k++) {
			bh = v[runs[i].first + k];
			bh->flags &= ~BH_WRITING;
			if (error != 0 && !(bh->flags & BH_GONE))
				bh->flags |= BH_DIRTY;
			if (!(bh->flags & BH_GONE))
				cache_settle(bh);
			env_wake_all(fs->env, &bh->wq);
		}
		free(runs[i].copy);
	}
	if (optional && held_reason(error) != NULL)
		error = 0;
	if (error != 0)
		gfs_disk_failed(fs, "write to the device", error);
	/* Who waits for less dirty data goes on at the pace of the disk. */
	if (fs->log != NULL)
		env_wake_all(fs->env, &fs->log->wq_space);
	return error == 0 ? 0 : EIO;
}

static int
write_buffers(struct gfs *fs, struct bh **v, size_t n, bool optional)
{
	struct run runs[WINDOW_RUNS];
	struct iobatch batch;
	size_t i = 0, k, nruns, bytes;
	int error;

	error = mmp_check_journal(fs);
	qsort(v, n, sizeof(*v), by_blkno);
	while (i < n && error == 0) {
		iobatch_init(&batch);
		nruns = bytes = 0;
		while (i < n && nruns < WINDOW_RUNS && bytes < WINDOW_BYTES) {
			/* W1; never wait with requests of our own in flight. */
			if ((v[i]->flags & BH_WRITING) && nruns > 0)
				break;
			if (!optional)
				cache_wait_write(v[i]);
			if (!wants_write(v[i]) || (v[i]->flags & BH_WRITING)) {
				i++;
				continue;
			}
			k = start_run(fs, v, i, n, &runs[nruns], &batch,
			    optional);
			if (k == 0) {
				gfs_withdraw(fs, "out of memory");
				error = EIO;
				break;
			}
			i += k;
			bytes += k << fs->bshift;
			nruns++;
		}
		if (nruns > 0 &&
		    finish_runs(fs, v, runs, nruns, &batch, optional) != 0)
			error = EIO;
	}
	return error;
}

int
cache_writeback(struct gfs *fs, struct bh **v, size_t n)
{
	return write_buffers(fs, v, n, false);
}

int
cache_try_writeback(struct gfs *fs, struct bh **v, size_t n)
{
	return write_buffers(fs, v, n, true);
}

/* Writes a collected array, then lets go of it. */
static int
write_and_put(struct gfs *fs, struct bh **v, size_t n)
{
	size_t i;
	int error;

	error = cache_writeback(fs, v, n);
	for (i = 0; i < n; i++) {
		if ((v[i]->flags & (BH_BEHIND | BH_ORDERED | BH_GONE)) ==
			BH_BEHIND &&
		    v[i]->refs == 1 && v[i]->bd == NULL)
			cache_detach(v[i]);
		cache_put(v[i]);
	}
	free(v);
	return error;
}

/* Dirty file data that has these flags, the oldest max buffers of it. */
static int
write_ordered(struct gfs *fs, unsigned flags, size_t max)
{
	struct cache *c = fs->cache;
	struct bh **v, *bh;
	size_t n = 0;

	if (c->nordered == 0)
		return 0;
	v = calloc(c->nordered, sizeof(struct bh *));
	if (v == NULL) {
		gfs_withdraw(fs, "out of memory");
		return EIO;
	}
	TAILQ_FOREACH(bh, &c->ordered, queue) {
		if ((bh->flags & flags) != flags)
			continue;
		if (n == max) {
			c->behind = true;
			break;
		}
		cache_hold(bh);
		v[n++] = bh;
	}
	return write_and_put(fs, v, n);
}

int
cache_write_ordered(struct gfs *fs)
{
	return write_ordered(fs, 0, SIZE_MAX);
}

int
cache_write_behind(struct gfs *fs)
{
	fs->cache->behind = false;
	return write_ordered(fs, BH_BEHIND, WINDOW_BYTES >> fs->bshift);
}

/* Writes the lock's dirty file data, except buffers with a flag in skip. */
static int
write_data(struct glock *gl, unsigned skip)
{
	struct gfs *fs = gl->fs;
	size_t n = 0, want = gl->ndirty;
	struct bh **v, *bh;

	if (fs->withdrawn)
		return EIO;
	if (want == 0)
		return 0;
	v = calloc(want, sizeof(struct bh *));
	if (v == NULL)
		return ENOMEM;
	LIST_FOREACH(bh, &gl->bufs, gl_entry) {
		if (n == want)
			break;
		if (!(bh->flags & BH_ORDERED))
			continue;
		if (bh->flags & skip) {
			want--;
		} else {
			cache_hold(bh);
			v[n++] = bh;
		}
	}
	return write_and_put(fs, v, n);
}

int
cache_write_data(struct glock *gl)
{
	return write_data(gl, 0);
}

int
cache_write_blocks(struct glock *gl)
{
	return write_data(gl, BH_UNLOGGED);
}

void
cache_wrote_direct(struct glock *gl)
{
	gl->fs->cache->written++;
	gl->unlogged = true;
}

int
cache_flush_device(struct gfs *fs)
{
	struct cache *c = fs->cache;
	uint64_t upto = c->written, now;
	int error;

	while (c->flushed < upto) {
		if (fs->withdrawn)
			return EIO;
		if (c->flushing) { /* W4 */
			env_wait(fs->env, &c->flush_ended, UINT64_MAX);
			continue;
		}
		now = c->written;
		c->flushing = true;
		error = dev_flush(fs->dev);
		c->flushing = false;
		env_wake_all(fs->env, &c->flush_ended);
		if (error != 0) {
			gfs_disk_failed(fs, "flush the device", error);
			return EIO;
		}
		c->flushed = now;
	}
	return 0;
}

int
cache_flush_all(struct gfs *fs)
{
	fs->cache->written++;
	return cache_flush_device(fs);
}
