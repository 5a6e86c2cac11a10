/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The writes of programs: flags that forbid them, a full volume, and durability when the
 * call returns.  file.c moves the bytes.
 *
 *  WR1  A write that may not be short gets its blocks before it changes a byte, or gives
 *       them back.  So ENOSPC leaves the contents and the size as they were.
 *  WR2  A direct write has reached the device when it returns.  New blocks and a new size
 *       need a commit besides.
 */

#include <errno.h>

#include "ops.h"
#include "watch.h"

/* WR1: zeroes for the holes of a write over existing bytes, unless it lies in one hole. */
static int
fill_holes(struct ginode *ip, uint64_t off, uint64_t end, bool *one_hole)
{
	struct gfs *fs = ip->fs;
	uint64_t last = (end - 1) >> fs->bshift, pos = off, done, next;
	struct extent ext;
	int error = ip->height == 0 ? file_unstuff(ip) : 0;

	while (error == 0 && pos < end) {
		error = bmap_map(ip, pos >> fs->bshift,
		    last + 1 - (pos >> fs->bshift), false, &ext);
		if (error != 0)
			break;
		next = MIN(((pos >> fs->bshift) + ext.len) << fs->bshift, end);
		*one_hole = ext.blkno == 0 && pos == off && next == end;
		done = next - pos;
		if (ext.blkno == 0 && !*one_hole)
			error = file_write_zeroes(ip, pos, next - pos, &done);
		pos += done;
	}
	return error;
}

/* WR1 */
static int
write_whole(struct ginode *ip, struct gfs_write *w, uint64_t off)
{
	struct gfs *fs = ip->fs;
	uint64_t size = ip->size, end = off + w->len;
	bool one_hole = false;
	int error = 0;

	if (off < size && w->len > 0 &&
	    (ip->height > 0 || end > stuffed_max(fs)))
		error = fill_holes(ip, off, end, &one_hole);
	if (error == ENOSPC && w->may_be_short(w, end > size))
		return file_write_some(ip, w->buf, w->len, off, &w->put);
	if (error == 0)
		error = file_write_some(ip, w->buf, w->len, off, &w->put);
	if (error != 0 || w->put == w->len || w->may_be_short(w, end > size))
		return error;
	if (one_hole)
		error = bmap_free_range(ip, off >> fs->bshift,
		    (off + w->put + fs->bsize - 1) >> fs->bshift);
	if (error == 0 && ip->size > size)
		error = bmap_truncate(ip, size);
	w->put = 0;
	return error != 0 ? error : ENOSPC;
}

static int
write_locked(struct ginode *ip, struct gfs_write *w)
{
	struct gholder gh;
	uint64_t size, off;
	int error;

	error = fs_writable(ip->fs);
	if (error == 0)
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
		error = w->may_be_short != NULL ?
		    write_whole(ip, w, off) :
		    file_write_some(ip, w->buf, w->len, off, &w->put);
	if (error == 0)
		inorder_written(ip, off, w->put);
	watch_announce(ip, size);
	glock_release(&gh);
	return error;
}

/* WR2.  Readers and other direct writers go on meanwhile. */
static int
write_through(struct ginode *ip)
{
	struct gholder gh;
	int error;

	/* A lock that has left EX has taken the bytes along. */
	if (ip->gl->state != GLS_EX)
		return 0;
	error = inode_lock(ip, GLS_SH, 0, &gh);
	if (error == 0)
		error = cache_write_data(ip->gl);
	glock_release(&gh);
	return error;
}

int
gfs_write_as(struct ginode *ip, struct gfs_write *w)
{
	int error, synced = 0;

	w->put = 0;
	error = write_locked(ip, w);
	if (w->put == 0)
		return error;
	/* chattr +S counts for every writer.  The bytes of some files go through the log. */
	if (w->sync || (ip->diskflags & GFS2_DIF_SYNC) != 0 ||
	    (w->direct && (ip->height == 0 || inode_jdata(ip))))
		synced = gfs_fsync(ip, false);
	else if (w->direct)
		synced = write_through(ip);
	if (synced == 0)
		return error;
	/* Bytes that may not be on the disk are not reported as written. */
	w->put = 0;
	return synced;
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

int
gfs_write_back(struct ginode *ip, const void *buf, size_t len, uint64_t off)
{
	struct gholder gh;
	int error = fs_writable(ip->fs);

	if (error == 0 && ip->watch != NULL && ip->gl->lent != GLS_EX)
		gfs_log(ip->fs,
		    "inode %llu: the kernel has written pages of a mapping after "
		    "their lock had gone; they cover what other nodes have written there "
		    "meanwhile; Linux 6.16 and later do not do that",
		    (unsigned long long)ip->addr);
	if (error == 0)
		error = inode_lock(ip, GLS_EX, 0, &gh);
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
