/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Allocates the holes of a direct write beside the file's other transfers.  The
 * caller shares the glock with readers and direct writers (direct.2).
 *
 * fill.1  Only empty pointers change.  The size and the height stay, and no
 *     block is freed, so a block that another holder has mapped stays valid.
 * fill.2  One fiber at a time allocates for a file: the one that has set
 *     ip->res.  Holes that an earlier fiber has filled are left alone, since
 *     their blocks may be in a transfer.
 * fill.3  Space and quota for all holes are reserved first, and one transaction
 *     allocates them, so nothing is ever undone.  If one resource group or a
 *     quota has no room for all, nothing changes here, and write.1 applies.
 * fill.4  No fiber runs between the setting of a pointer and the dirtying of
 *     its buffer: a free block has no buffer that cache_new() could wait for.
 *     Cached reads find that buffer.  Transfers (direct.4) and commits (F2 of
 *     file.c) write it first.  So none of them exposes the old contents.
 * fill.5  An allocation breaks a scrub's loan, as a sole holder does.
 */

#include <errno.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/log.h"
#include "fill.h"

enum {
	FILL_MAX = 1 << 20 /* bytes in one transaction */
};

struct fill {
	struct ginode *ip;
	const struct gfs_write *w;
	uint64_t from, end; /* logical blocks */
	unsigned holes;	    /* among them */
};

/* Also caches the indirect blocks: in a transaction a failed read withdraws. */
static int
count_holes(struct fill *f)
{
	struct extent ext;
	int error = 0;

	for (uint64_t at = f->from; error == 0 && at < f->end; at += ext.len) {
		error = bmap_map(f->ip, at, f->end - at, false, &ext);
		if (ext.blkno == 0)
			f->holes += (unsigned)ext.len;
	}
	return error;
}

/* fill.4.  The bytes of a block that the write does not cover are zero. */
static int
copy_run(const struct fill *f, uint64_t lblk, const struct extent *ext)
{
	const struct gfs *fs = f->ip->fs;
	const struct gfs_write *w = f->w;
	uint64_t pos = lblk << fs->bshift, from;
	struct bh *bh;
	int error;

	for (uint64_t i = 0; i < ext->len; i++, pos += fs->bsize) {
		error = cache_new(f->ip->gl, ext->blkno + i, BH_DATA, &bh);
		if (error != 0)
			return error;
		from = MAX(pos, w->off);
		memcpy(bh->data + (from - pos),
		    (const uint8_t *)w->buf + (from - w->off),
		    (size_t)(MIN(pos + fs->bsize, w->off + w->len) - from));
		cache_dirty_data(bh);
		cache_put(bh);
	}
	cache_behind(f->ip->gl, ext->blkno, ext->len, false);
	return 0;
}

/* fill.3 */
static int
allocate_and_copy(const struct fill *f)
{
	struct ginode *ip = f->ip;
	unsigned n = (unsigned)(f->end - f->from);
	unsigned indirect = bmap_need(ip, f->from, n) - n;
	unsigned need = f->holes + indirect;
	struct extent ext;
	int error = rgrp_reserve_part(ip->fs, ip, need, true, ip->res);

	if (error == 0)
		error = trans_begin(ip->fs,
		    rgrp_log_blocks(ip->res, need) + indirect + TR_DINODE, 0);
	if (error != 0)
		return no_room(error) ? EAGAIN : error;
	for (uint64_t at = f->from; error == 0 && at < f->end; at += ext.len) {
		error = bmap_map(ip, at, f->end - at, true, &ext);
		if (error == 0 && ext.new)
			error = copy_run(f, at, &ext);
	}
	if (error == 0) {
		inode_touch(ip, true);
		error = inode_update(ip);
	}
	ip->gl->changed = true; /* fill.5 */
	return trans_close(ip->fs, error);
}

int
direct_fill(struct ginode *ip, const struct gfs_write *w, bool *all)
{
	struct gfs *fs = ip->fs;
	struct fill f = { .ip = ip,
		.w = w,
		.from = w->off >> fs->bshift,
		.end = (w->off + w->len + fs->bsize - 1) >> fs->bshift };
	struct rgrp_hold h = { .rg = NULL };
	int error;

	if (w->len > FILL_MAX || f.end > bmap_capacity(fs, ip->height))
		return EAGAIN;
	while (ip->res != NULL) { /* fill.2 */
		if (env_stopped())
			return EINTR;
		(void)env_wait(fs->env, &ip->gl->wq, UINT64_MAX);
	}
	ip->res = &h;
	error = count_holes(&f);
	if (error == 0 && f.holes > 0)
		error = allocate_and_copy(&f);
	rgrp_release(&h);
	ip->res = NULL;
	env_wake_all(fs->env, &ip->gl->wq);
	*all = f.holes == f.end - f.from;
	return error;
}
