/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * O_DIRECT: whole sectors move between the caller's memory and the device.
 *
 * direct.1  A file that is stuffed or journaled uses the cache.  So does a
 *     write that needs a new size, or that must obey a set-id bit, a capability
 *     or a flag.  Data for holes also passes through the cache, which hides the
 *     old contents of new blocks (fill.c).
 * direct.2  A writer holds the glock in EX, but beside readers and other direct
 *     writers.  Except in fill.c, all that allocates, frees or dirties blocks
 *     holds it alone.
 * direct.3  The holder stays until the device has answered, even if the caller
 *     is killed.  So truncation and demotion wait for the transfer.
 * direct.4  Dirty buffers of the range are written before the transfer.  They
 *     must not be discarded: a commit could then expose a new block before the
 *     direct write has replaced its old contents.
 * direct.5  After a write, all buffers of the range are dropped, including
 *     those that are being read.
 * direct.6  The times change before the bytes: at the first write under a
 *     glock, and then once in TICK_NS.
 * direct.7  O_DSYNC uses FUA if the device has it, else the shared flush (W4 of
 *     writeback.c).  The block's allocation may need a commit as well.
 * direct.8  A failed write withdraws the mount if it may still land.  A refused
 *     write fails alone; parts of it may be on the disk, so direct.5 applies.
 *     Every transfer that completes after a withdrawal fails.
 * direct.9  A reader may overtake an asynchronous write, but the kernel must
 *     not cache the result: it has invalidated its caches at the submission.
 *     So a page fill waits, at the gate of mmap_lease.6 or in
 *     gfs_await_direct(), and attributes are invalidated again.
 * direct.10  Without FUA, a synchronous write waits up to GATHER_US while
 *     others are at the device.  The last of them flushes for all.
 * direct.11  A write that begins in dirty zeroes, as after fallocate(2),
 *     uses the cache.  So both reach the device in one request, not in turn.
 */

#include <errno.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "direct.h"
#include "fill.h"

enum {
	TICK_NS = 4000000,
	GATHER_US = 1000,
	FEW_RUNS = 16 /* these fit on the stack */
};

/* Bytes that are consecutive on the device. */
struct run {
	uint64_t at; /* 0: a hole */
	size_t len;
};

/* The place of a request on the device. */
struct plan {
	struct run *run;
	size_t n;
	struct run few[FEW_RUNS];
};

/* direct.1 */
static bool
has_plain_blocks(const struct ginode *ip)
{
	return inode_is(ip, S_IFREG) && ip->height > 0 && !inode_jdata(ip) &&
	    (ip->diskflags & GFS2_DIF_TRUNC_IN_PROG) == 0;
}

/* direct.1 */
static bool
is_overwrite(const struct ginode *ip, const struct gfs_write *w)
{
	const uint32_t flags =
	    GFS2_DIF_IMMUTABLE | GFS2_DIF_APPENDONLY | GFS2_DIF_SYNC;

	return has_plain_blocks(ip) && (ip->diskflags & flags) == 0 &&
	    (ip->mode & (S_ISUID | S_ISGID)) == 0 && !ip->ea.caps &&
	    w->off < ip->size && w->len <= ip->size - w->off;
}

/* direct.11.  A single dirty buffer is mostly the dinode (F5 of file.c). */
static bool
begins_in_dirty_zeroes(struct ginode *ip, uint64_t off)
{
	const struct gfs *fs = ip->fs;
	const struct bh *bh;
	struct extent ext;

	if (ip->gl->ndirty <= 1 ||
	    bmap_map(ip, off >> fs->bshift, 1, false, &ext) != 0)
		return false;
	bh = cache_find(fs->cache, ext.blkno);
	return bh != NULL && (bh->flags & BH_DIRTY) != 0 && bh->data[0] == 0 &&
	    memcmp(bh->data, bh->data + 1, fs->bsize - 1) == 0;
}

static bool
whole_sectors(const struct gfs *fs, size_t len, uint64_t off)
{
	return len > 0 && ((len | off) & (dev_direct_unit(fs->dev) - 1)) == 0;
}

static void
plan_add(struct plan *p, uint64_t at, size_t len)
{
	struct run *last = p->n > 0 ? &p->run[p->n - 1] : NULL;

	if (last != NULL && last->at != 0 && last->at + last->len == at)
		last->len += len;
	else
		p->run[p->n++] = (struct run){ at, len };
}

/* Maps the range, and applies direct.4.  EAGAIN: the cache must serve it. */
static int
plan_make(struct ginode *ip, enum io_op op, size_t len, uint64_t off,
    struct plan *p)
{
	struct gfs *fs = ip->fs;
	size_t skip = (size_t)(off & (fs->bsize - 1)), n;
	uint64_t lblk = off >> fs->bshift;
	size_t left = (skip + len + fs->bsize - 1) >> fs->bshift;
	struct extent ext;
	int error;

	p->run = left <= FEW_RUNS ? p->few : calloc(left, sizeof(*p->run));
	if (p->run == NULL)
		return ENOMEM;
	bmap_cache_enable(ip);
	for (; left > 0; lblk += ext.len, left -= ext.len, len -= n, skip = 0) {
		error = bmap_map(ip, lblk, left, false, &ext);
		if (error == 0 && op != IO_READ)
			error = ext.blkno == 0 ?
			    EAGAIN :
			    rgrp_confirm(ip, ext.blkno, ext.len);
		if (error == 0 && ext.blkno != 0)
			error = cache_write_range(ip->gl, ext.blkno, ext.len);
		if (error != 0)
			return error;
		n = (size_t)MIN((ext.len << fs->bshift) - skip, (uint64_t)len);
		plan_add(p,
		    ext.blkno == 0 ? 0 : (ext.blkno << fs->bshift) + skip, n);
	}
	return 0;
}

static void
plan_free(struct plan *p)
{
	if (p->run != p->few)
		free(p->run);
}

static int
transfer_runs(struct gfs *fs, enum io_op op, uint8_t *buf, const struct plan *p)
{
	struct iobatch batch;

	fs->zero.direct_used = true;
	iobatch_init(&batch);
	for (size_t i = 0; i < p->n; buf += p->run[i++].len) {
		if (p->run[i].at == 0)
			memset(buf, 0, p->run[i].len);
		else
			dev_submit(fs->dev, op, p->run[i].at, buf,
			    p->run[i].len, &batch);
	}
	return env_io_wait(fs->env, &batch);
}

int
gfs_read_direct(struct ginode *ip, void *buf, size_t len, uint64_t off,
    size_t *got)
{
	struct gfs *fs = ip->fs;
	size_t mask = dev_direct_unit(fs->dev) - 1, n = 0;
	struct plan p = { .run = NULL };
	struct gholder gh;
	int error;

	*got = 0;
	if (!whole_sectors(fs, len, off) || (uintptr_t)buf % DEV_ALIGN != 0)
		return gfs_read(ip, buf, len, off, got);
	error = inode_lock(ip, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	error = EAGAIN;
	if (has_plain_blocks(ip) && off < ip->size) {
		n = (size_t)MIN((uint64_t)len, ip->size - off);
		error = plan_make(ip, IO_READ, (n + mask) & ~mask, off, &p);
	}
	if (error == 0 && (error = transfer_runs(fs, IO_READ, buf, &p)) != 0)
		error = disk_read_failed(ip->gl, 0, error);
	glock_release(&gh); /* direct.3 */
	plan_free(&p);
	if (error == EAGAIN)
		return gfs_read(ip, buf, len, off, got);
	if (error != 0 || fs->withdrawn)
		return error != 0 ? error : EIO; /* direct.8 */
	*got = n;
	inode_accessed(ip);
	return 0;
}

static bool
same_tick(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec == b->tv_sec &&
	    a->tv_nsec / TICK_NS == b->tv_nsec / TICK_NS;
}

/* direct.6 */
static int
update_times(struct ginode *ip)
{
	struct timespec now = inode_now(ip->fs);
	struct bh *dinode = NULL;
	int error;

	if (ip->gl->unlogged && same_tick(&now, &ip->mtime) &&
	    same_tick(&now, &ip->ctime))
		return 0;
	/* If F5 of file.c had to read the dinode, a fill could log it first. */
	error = inode_bh(ip, &dinode);
	if (error == 0)
		error = file_touch(ip);
	cache_put(dinode);
	ip->gl->unlogged |= error == 0;
	return error;
}

/* direct.5 */
static void
drop_buffers(struct gfs *fs, const struct plan *p)
{
	uint64_t first, last;

	for (size_t i = 0; i < p->n; i++) {
		first = p->run[i].at >> fs->bshift;
		last = (p->run[i].at + p->run[i].len - 1) >> fs->bshift;
		cache_drop_range(fs, first, last - first + 1);
	}
}

static int
write_planned(struct ginode *ip, enum io_op op, const struct gfs_write *w,
    const struct plan *p)
{
	struct gfs *fs = ip->fs;
	void *buf = (void *)(uintptr_t)w->buf, *copy = NULL;
	bool flushes = w->sync && op == IO_WRITE;
	int error = mmp_check_journal(fs);

	if (error == 0)
		error = update_times(ip);
	if (error != 0)
		return error;
	if ((uintptr_t)buf % DEV_ALIGN != 0) {
		if ((copy = dev_alloc(w->len)) == NULL)
			return ENOMEM;
		buf = memcpy(copy, buf, w->len);
	}
	fs->cache->flushes_due += flushes;
	error = transfer_runs(fs, op, buf, p);
	fs->cache->flushes_due -= flushes;
	dev_free(copy);
	if (error != 0) /* direct.8 */
		error = disk_write_failed(ip->gl, "write to the device", error);
	if (op == IO_WRITE)
		cache_wrote_direct(ip->gl);
	drop_buffers(fs, p);
	return fs->withdrawn ? EIO : error;
}

/*
 * Mapping the range again writes the new blocks (direct.4).  If some blocks
 * existed, the whole range is then overwritten.
 */
static int
write_holes(struct ginode *ip, enum io_op op, const struct gfs_write *w)
{
	struct plan p = { .run = NULL };
	bool all = false;
	int error = direct_fill(ip, w, &all);

	if (error == 0)
		error = plan_make(ip, op, w->len, w->off, &p);
	if (error == 0 && all)
		drop_buffers(ip->fs, &p);
	else if (error == 0)
		error = write_planned(ip, op, w, &p);
	plan_free(&p);
	return ip->fs->withdrawn ? EIO : error;
}

/* direct.10 */
static int
flush_together(struct gfs *fs)
{
	struct cache *c = fs->cache;
	uint64_t upto = c->written, deadline = env_now(fs->env) + GATHER_US;

	while (c->flushed < upto && c->flushes_due > 0 &&
	    env_wait(fs->env, &c->flush_ended, deadline) != ETIMEDOUT)
		continue;
	return c->flushed < upto ? cache_flush_device(fs) : 0;
}

/* direct.7.  The commit of a new block also makes its first data durable. */
static int
make_durable(struct ginode *ip, enum io_op op, bool data_only)
{
	if (!data_only)
		return gfs_fsync(ip, false);
	if (log_owed(ip->gl))
		return log_flush(ip->fs, LHF_NORMAL);
	return op == IO_WRITE_FUA ? 0 : flush_together(ip->fs);
}

int
direct_write(struct ginode *ip, const struct gfs_write *w)
{
	struct gfs *fs = ip->fs;
	enum io_op op = w->sync && w->data_only && dev_has_fua(fs->dev) ?
	    IO_WRITE_FUA :
	    IO_WRITE;
	struct plan p = { .run = NULL };
	struct gholder gh;
	bool in_place;
	int error;

	if (w->append || fs->opts.sync || !whole_sectors(fs, w->len, w->off) ||
	    (ip->valid && !is_overwrite(ip, w)))
		return EAGAIN;
	error = fs_writable(fs);
	if (error != 0)
		return error;
	ip->direct_writers++;
	error = inode_lock(ip, GLS_EX, GLF_BESIDE, &gh); /* direct.2 */
	in_place = error == 0 && is_overwrite(ip, w) &&
	    !begins_in_dirty_zeroes(ip, w->off);
	if (error == 0)
		error =
		    in_place ? plan_make(ip, op, w->len, w->off, &p) : EAGAIN;
	if (error == 0)
		error = write_planned(ip, op, w, &p);
	else if (error == EAGAIN && in_place)
		error = write_holes(ip, op, w);
	glock_release(&gh); /* direct.3 */
	ip->direct_writers--;
	plan_free(&p);
	return error == 0 && w->sync ? make_durable(ip, op, w->data_only) :
				       error;
}

/* direct.9.  The glock serves its waiters in order. */
int
gfs_await_direct(struct ginode *ip)
{
	struct gholder gh;
	int error;

	if (ip->direct_writers == 0)
		return 0;
	error = inode_lock(ip, GLS_EX, GLF_WITHIN, &gh);
	glock_release(&gh);
	return error;
}

bool
gfs_times_overtaken(struct ginode *ip)
{
	bool was = ip->overtaken;

	ip->overtaken = false;
	return was;
}
