/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * write(2): inode flags, ENOSPC and durability.  file.c copies the data, unless
 * direct.c can write it in place.
 *
 * write.1  A write that must not be short allocates its blocks before it
 *          changes a byte, or is undone.  So ENOSPC preserves the contents, the
 *          size, and the blocks that fallocate(2) has reserved past the end.
 *          EDQUOT is treated in the same way.
 * write.2  A direct write has reached the device when it returns.  New blocks
 *          and a new size need a commit as well.
 * write.3  A write of write.1 that stops for a freeze (gate.6) is undone too.
 *          Any other write continues behind its written part.
 */

#include <errno.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "attr.h"
#include "direct.h"
#include "readahead.h"
#include "size_watch.h"

/* Logical blocks. */
struct range {
	uint64_t from, end;
};

/* The holes that a write has filled. */
struct filled {
	struct range *v;
	size_t n;
};

static uint64_t
blocks_for(const struct ginode *ip, uint64_t bytes)
{
	return (bytes + ip->fs->bsize - 1) >> ip->fs->bshift;
}

/* Includes the following hole, so that empty indirect blocks are freed too. */
static int
free_range(struct ginode *ip, struct range r)
{
	int error =
	    bmap_skip_hole(ip, &r.end, bmap_capacity(ip->fs, ip->height));

	if (error == 0)
		error = bmap_check_range(ip, r.from, r.end);
	return error != 0 ? error : bmap_free_range(ip, r.from, r.end, NULL);
}

/*
 * write.1: can the write be undone by freeing its blocks and truncating?  Yes
 * if it overwrites no stored byte, and truncating would free no reservation.
 */
static int
can_undo(struct ginode *ip, uint64_t off, uint64_t end, bool *can)
{
	uint64_t eof = blocks_for(ip, ip->size), last = blocks_for(ip, end);
	uint64_t lblk = off < ip->size ? off >> ip->fs->bshift : eof;
	int error;

	if (end > ip->size)
		last = bmap_capacity(ip->fs, ip->height);
	error = bmap_skip_hole(ip, &lblk, last);
	*can = lblk >= last;
	return error;
}

static int
write_or_undo(struct ginode *ip, struct gfs_write *w, uint64_t off)
{
	uint64_t size = ip->size;
	int cause = file_write_some(ip, w->buf, w->len, off, &w->put);
	int error = 0;

	if (w->put == 0 ||
	    (cause != ERESTART &&
		(!no_room(cause) || w->may_be_short(w, off + w->len > size))))
		return cause;
	(void)gate_set_manner(GATE_FINISH);
	if (off < size)
		error = free_range(ip,
		    (struct range){ off >> ip->fs->bshift,
			blocks_for(ip, off + w->put) });
	if (error == 0 && ip->size > size)
		error = bmap_truncate(ip, size);
	w->put = 0;
	return error != 0 ? error : cause;
}

/* Opens a range at lblk, unless the last range ends there. */
static int
begin_range(struct filled *f, uint64_t lblk)
{
	struct range *v;

	if (f->n > 0 && f->v[f->n - 1].end == lblk)
		return 0;
	v = reallocarray(f->v, f->n + 1, sizeof(*v));
	if (v == NULL)
		return ENOMEM;
	f->v = v;
	v[f->n++] = (struct range){ lblk, lblk };
	return 0;
}

/* write.1: allocates zeroed blocks for the holes in the range. */
static int
fill_holes(struct ginode *ip, uint64_t off, uint64_t end, struct filled *f)
{
	unsigned shift = ip->fs->bshift;
	uint64_t lblk = off >> shift, last = blocks_for(ip, end), done;
	struct extent ext;
	int error;

	while (lblk < last) {
		error = bmap_map(ip, lblk, last - lblk, false, &ext);
		if (error == 0 && ext.blkno != 0) {
			lblk += ext.len;
			continue;
		}
		if (error == 0)
			error = begin_range(f, lblk);
		if (error == 0)
			error = file_write_zeroes(ip, lblk << shift,
			    ext.len << shift, &done);
		if (error != 0)
			return error;
		f->v[f->n - 1].end = lblk += done >> shift;
	}
	return 0;
}

static int
fill_and_write(struct ginode *ip, struct gfs_write *w, uint64_t off)
{
	struct filled f = { 0 };
	int error = fill_holes(ip, off, off + w->len, &f);

	if (error == 0 ||
	    (no_room(error) && w->may_be_short(w, off + w->len > ip->size))) {
		error = file_write_some(ip, w->buf, w->len, off, &w->put);
	} else {
		/*
		 * Blocks that remain after a second failure hold only zeroes.
		 */
		(void)gate_set_manner(GATE_FINISH);
		while (f.n > 0 && free_range(ip, f.v[--f.n]) == 0)
			continue;
	}
	free(f.v);
	return error;
}

/* write.1 */
static int
write_whole(struct ginode *ip, struct gfs_write *w, uint64_t off)
{
	struct gfs *fs = ip->fs;
	uint64_t end = off + w->len;
	bool undo;
	int error;

	/* These need no block, or fail with EFBIG. */
	if (w->len == 0 || (ip->height == 0 && end <= stuffed_max(fs)) ||
	    off > (uint64_t)INT64_MAX - w->len ||
	    blocks_for(ip, end) > bmap_capacity(fs, fs->max_height))
		return file_write_some(ip, w->buf, w->len, off, &w->put);
	error = ip->height == 0 ? file_unstuff(ip) : 0;
	if (error == 0)
		error = can_undo(ip, off, end, &undo);
	if (error != 0)
		return error;
	return undo ? write_or_undo(ip, w, off) : fill_and_write(ip, w, off);
}

/* size_watch.10: only a buffered write at the end may return early. */
static void
announce_write(struct ginode *ip, const struct gfs_write *w, uint64_t off,
    uint64_t old_size)
{
	if (w->direct || w->sync || ip->fs->opts.sync ||
	    (ip->diskflags & GFS2_DIF_SYNC) != 0 ||
	    (off != old_size && ip->size > old_size))
		size_watch_announce(ip, old_size);
	else
		size_watch_announce_append(ip, old_size);
}

static int
write_locked(struct ginode *ip, struct gfs_write *w)
{
	struct gholder gh;
	uint64_t size, off;
	int error;

	error = inode_lock(ip, GLS_EX, 0, &gh);
	if (error != 0)
		return error;
	size = ip->size;
	off = w->append ? size : w->off;
	if (!inode_is(ip, S_IFREG))
		error = inode_is(ip, S_IFDIR) ? EISDIR : EINVAL;
	else if ((ip->diskflags & GFS2_DIF_IMMUTABLE) != 0 ||
	    ((ip->diskflags & GFS2_DIF_APPENDONLY) != 0 && off < size))
		error = EPERM;
	else
		error = attr_end_setid(ip);
	if (error == 0)
		error = w->may_be_short != NULL && w->put == 0 ?
		    write_whole(ip, w, off) :
		    file_write_some(ip, w->buf, w->len, off, &w->put);
	/* No other append may come between the parts of this one. */
	if (error == ERESTART && w->append && w->put > 0) {
		(void)gate_set_manner(GATE_FINISH);
		error = file_write_some(ip, w->buf, w->len, off, &w->put);
	}
	/* A short write, as write(2) knows it. */
	if (no_room(error) && w->put > 0)
		error = 0;
	if (error == 0 && w->direct)
		readahead_written_direct(ip, off, w->put);
	else if (error == 0)
		readahead_written(ip, off, w->put);
	announce_write(ip, w, off, size);
	glock_release(&gh);
	return error;
}

/* write.2.  Readers and other direct writers are not blocked. */
static int
write_through(struct ginode *ip)
{
	struct gholder gh;
	int error;

	/* A demotion from EX has already written the data. */
	if (ip->gl->state != GLS_EX)
		return 0;
	error = inode_lock(ip, GLS_SH, 0, &gh);
	if (error == 0)
		error = cache_write_data(ip->gl);
	glock_release(&gh);
	return error;
}

static int
write_and_sync(struct ginode *ip, struct gfs_write *w)
{
	int error, synced = 0;

	error = w->direct ? direct_write(ip, w) : EAGAIN;
	if (error == 0)
		w->put = w->len;
	if (error != EAGAIN)
		return error;
	error = write_locked(ip, w);
	if (w->put == 0)
		return error;
	/*
	 * chattr +S applies to all writers.  Stuffed and jdata files are
	 * logged.
	 */
	if (w->sync || (ip->diskflags & GFS2_DIF_SYNC) != 0 ||
	    (w->direct && (ip->height == 0 || inode_jdata(ip))))
		synced = gfs_fsync(ip,
		    w->data_only && (ip->diskflags & GFS2_DIF_SYNC) == 0);
	else if (w->direct)
		synced = write_through(ip);
	if (synced == 0)
		return error;
	/* Bytes that may not be on the disk are not reported as written. */
	w->put = 0;
	return synced;
}

int
gfs_write_as(struct ginode *ip, struct gfs_write *w)
{
	int error;

	w->put = 0;
	do {
		error = gate_begin(ip->fs, ip);
		if (error != 0)
			return error;
		error = write_and_sync(ip, w);
		if (error == 0)
			log_limit_glock(ip->gl);
		gate_leave(ip->fs);
	} while (gate_restart(ip->fs, ip, &error));
	return error;
}

int
gfs_write(struct ginode *ip, const void *buf, size_t len, uint64_t off,
    bool append, size_t *put)
{
	struct gfs_write w = { .buf = buf,
		.len = len,
		.off = off,
		.append = append };
	int error = gfs_write_as(ip, &w);

	*put = w.put;
	return error;
}

static int
write_back(struct ginode *ip, const void *buf, size_t len, uint64_t off)
{
	struct gholder gh;
	int error;

	if (ip->watch != NULL && ip->gl->lent != GLS_EX)
		gfs_log(ip->fs,
		    "inode %llu: the kernel wrote back pages of a mapping "
		    "after their lock was released, which may overwrite newer "
		    "data from other nodes; use Linux 6.16 or later",
		    (unsigned long long)ip->addr);
	error = inode_lock(ip, GLS_EX, GLF_WITHIN, &gh);
	if (error != 0)
		return error;
	if ((ip->diskflags & (GFS2_DIF_IMMUTABLE | GFS2_DIF_APPENDONLY)) != 0)
		error = EPERM;
	else if (off < ip->size)
		error = file_write(ip, buf,
		    (size_t)MIN((uint64_t)len, ip->size - off), off);
	glock_release(&gh);
	return error;
}

/*
 * The kernel does not send a page again, so a failed read is retried.  After a
 * loss, the file's other pages do not wait: other nodes may need its lock.
 */
static int
write_back_patiently(struct ginode *ip, const void *buf, size_t len,
    uint64_t off)
{
	enum {
		PAUSE_US = 500000,
		PATIENCE_US = 10000000
	};
	struct gfs *fs = ip->fs;
	uint64_t until = env_now(fs->env) + PATIENCE_US;
	int error;

	while ((error = write_back(ip, buf, len, off)) == EIO &&
	    !fs->withdrawn && !fs->ending.stranded &&
	    env_now(fs->env) < until && fault_is_new(fs, LM_LOST, ip->addr))
		env_sleep(fs->env, PAUSE_US);
	return error;
}

int
gfs_write_back(struct ginode *ip, const void *buf, size_t len, uint64_t off)
{
	void *caller = env_caller();
	int error = gate_enter(ip->fs, ip);

	if (error != 0)
		return error;
	/* quota_limit.5: a refusal would lose the data. */
	env_set_caller(NULL);
	error = write_back_patiently(ip, buf, len, off);
	env_set_caller(caller);
	gate_leave(ip->fs);
	return error;
}
