/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * fallocate(2).
 *
 * The format has no unwritten extents, so new blocks are filled with zeroes
 * (zero.c).  That takes long for a large file, so:
 *
 * falloc.1  The glock is released between passes, to let other users of the
 *           file run.  If the file lost blocks meanwhile, the scan restarts.
 * falloc.2  The size changes last, when all blocks exist.  A crash or a signal
 *           leaves blocks past the end, which no reader sees and the next
 *           truncation frees.  Without room, those that the call has added are
 *           freed at once.
 * falloc.3  A block past the end may hold data from a mount that died before it
 *           committed the new size.  So the block is zeroed before the file
 *           grows over it, unless this mount has zeroed it and no mount has
 *           left since.
 * falloc.4  Zeroes in the cache are written out continuously.  A commit writes
 *           all dirty data, so writers of other files would wait for them.
 * falloc.5  A call whose holes exceed the free space or a quota fails before it
 *           zeroes anything, which would fill a thin disk for nothing.
 * falloc.6  A freeze ends a pass (gate.6).  A hole grows from its end, and the
 *           next pass frees no block in the finished part, which may be new.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/quota.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/log.h"
#include "attr.h"
#include "falloc.h"
#include "readahead.h"
#include "size_watch.h"

enum {
	PASS_BYTES = 32 << 20, /* falloc.1: written in one pass */
	DIRTY_BYTES = 4 << 20, /* falloc.4: limit per file */
	SMALL_BYTES = 1 << 20  /* falloc.5: such a call just tries */
};

/* Logical blocks. */
struct range {
	uint64_t from, end;
};

/* One fallocate(2).  It holds no lock between passes. */
struct request {
	struct ginode *ip;
	uint64_t off, end;
	uint64_t pos;	 /* done so far */
	uint64_t blocks; /* of the file, after the last pass; or 0 */
	bool keep_size;	 /* FALLOC_FL_KEEP_SIZE */
	bool overwrite;	 /* zero the existing data too */
	bool done;
	int failed;	     /* for lack of room; the added blocks go */
	uint64_t left;	     /* falloc.6: start of the finished part, or 0 */
	struct range *added; /* falloc.2: the holes filled past the end */
	size_t nadded;
};

static uint64_t
round_up(const struct gfs *fs, uint64_t off)
{
	return (off + fs->bsize - 1) & ~(uint64_t)(fs->bsize - 1);
}

/* falloc.3: the first block past the end that is not known to be zero. */
static uint64_t
first_unknown(struct ginode *ip)
{
	const struct gfs *fs = ip->fs;

	if (ip->zeroed_in != fs->generation)
		ip->zeroed_to = 0;
	ip->zeroed_in = fs->generation;
	return MAX(ip->zeroed_to, round_up(fs, ip->size) >> fs->bshift);
}

/* Zeroes a prefix of the range, and returns its length in *done. */
static int
write_zeroes(struct ginode *ip, uint64_t off, uint64_t len, uint64_t *done)
{
	struct gfs *fs = ip->fs;
	int error = zero_some(ip, off, len, done);

	if (error != 0)
		return error;
	if (off <= first_unknown(ip) << fs->bshift)
		ip->zeroed_to = MAX(ip->zeroed_to, (off + *done) >> fs->bshift);
	/* falloc.4 */
	if (ip->gl->ndirty > 0)
		readahead_written(ip, off, (size_t)*done);
	if (ip->gl->ndirty > (unsigned)DIRTY_BYTES >> fs->bshift)
		error = cache_write_data(ip->gl);
	return error;
}

static bool
zero_up_to(struct ginode *ip, uint64_t end)
{
	return ip->height == 0 || end <= first_unknown(ip) << ip->fs->bshift;
}

/* falloc.3 for the next extent or hole before end. */
static int
clear_next(struct ginode *ip, uint64_t end, uint64_t *written)
{
	struct gfs *fs = ip->fs;
	uint64_t lblk = first_unknown(ip);
	struct extent ext;
	int error;

	*written = 0;
	error = bmap_map(ip, lblk, (round_up(fs, end) >> fs->bshift) - lblk,
	    false, &ext);
	if (error != 0)
		return error;
	if (ext.blkno != 0)
		return write_zeroes(ip, lblk << fs->bshift,
		    ext.len << fs->bshift, written);
	ip->zeroed_to = lblk + ext.len;
	return 0;
}

int
falloc_clear(struct ginode *ip, uint64_t end)
{
	uint64_t blocks = MIN(ip->blocks, (end - ip->size) >> ip->fs->bshift);
	uint64_t written;
	int error = 0;

	while (error == 0 && !zero_up_to(ip, end)) {
		error = clear_next(ip, end, &written);
		if (error == 0 && written > 0) {
			env_halfway(false);
			error =
			    env_stopped() ? EINTR : gate_check(ip->fs, blocks);
		}
		(void)env_pace(ip->fs->env);
	}
	return error;
}

/*
 * Serves the request inside a stuffed file if it fits; else unstuffs the file.
 */
static int
keep_stuffed(struct request *r, bool *stays)
{
	struct ginode *ip = r->ip;
	struct bh *bh;
	int error;

	*stays = ip->height == 0 && r->end <= stuffed_max(ip->fs) &&
	    (!r->keep_size || r->end <= ip->size);
	if (ip->height > 0)
		return 0;
	if (!*stays)
		return file_unstuff(ip);
	if (!r->overwrite || r->off >= ip->size)
		return 0;
	error = trans_begin(ip->fs, TR_DINODE, 0);
	if (error != 0)
		return error;
	error = inode_bh(ip, &bh);
	if (error == 0) {
		trans_add_meta(bh);
		memset(bh->data + OD_DINODE_SIZE + r->off, 0,
		    (size_t)(MIN(r->end, ip->size) - r->off));
		cache_put(bh);
		inode_touch(ip, true);
		error = inode_update(ip);
	}
	return trans_close(ip->fs, error);
}

/* falloc.2.  Without memory, the blocks stay until the next truncation. */
static void
note_added(struct request *r, uint64_t from, uint64_t end)
{
	struct range *v = r->added;

	if (end << r->ip->fs->bshift <= r->ip->size)
		return;
	if (r->nadded > 0 && v[r->nadded - 1].end == from) {
		v[r->nadded - 1].end = end;
	} else if ((v = reallocarray(v, r->nadded + 1, sizeof(*v))) != NULL) {
		v[r->nadded++] = (struct range){ from, end };
		r->added = v;
	}
}

/* Allocates blocks for the holes, up to PASS_BYTES. */
static int
alloc_blocks(struct request *r)
{
	struct ginode *ip = r->ip;
	struct gfs *fs = ip->fs;
	uint64_t lblk, n, written = 0;
	struct extent ext;
	int error;

	while (r->pos < r->end && written < PASS_BYTES) {
		/* falloc.2 */
		env_halfway(false);
		if (env_stopped())
			return EINTR;
		(void)env_pace(fs->env);
		error = gate_check(fs, (r->end - r->pos) >> fs->bshift);
		if (error != 0)
			return error;
		/* falloc.3; this counts against the pass too. */
		if (!r->keep_size && !zero_up_to(ip, r->pos)) {
			error = clear_next(ip, r->pos, &n);
			if (error != 0)
				return error;
			written += n;
			continue;
		}
		lblk = r->pos >> fs->bshift;
		n = (round_up(fs, r->end) >> fs->bshift) - lblk;
		error = bmap_map(ip, lblk, n, false, &ext);
		if (error == 0 && ext.blkno != 0 && !r->overwrite) {
			r->pos = (lblk + ext.len) << fs->bshift;
			continue;
		}
		if (error == 0)
			error = write_zeroes(ip, r->pos, r->end - r->pos, &n);
		if (error != 0)
			return error;
		r->pos += n;
		written += n;
		if (ext.blkno == 0)
			note_added(r, lblk, round_up(fs, r->pos) >> fs->bshift);
	}
	return 0;
}

static int
may_change(const struct ginode *ip, int mode)
{
	if (!inode_is(ip, S_IFREG))
		return ENODEV;
	if (ip->diskflags & GFS2_DIF_IMMUTABLE)
		return EPERM;
	/* Preallocation destroys no data. */
	if ((ip->diskflags & GFS2_DIF_APPENDONLY) != 0 &&
	    (mode & ~FALLOC_FL_KEEP_SIZE) != 0)
		return EPERM;
	return 0;
}

/* falloc.2.  The file may have grown over some of the blocks meanwhile. */
static int
free_added(const struct request *r)
{
	const struct gfs *fs = r->ip->fs;
	uint64_t from, eof = round_up(fs, r->ip->size) >> fs->bshift;
	int error = 0;

	for (size_t i = 0; i < r->nadded && error == 0; i++) {
		from = MAX(r->added[i].from, eof);
		error = bmap_check_range(r->ip, from, r->added[i].end);
		if (error == 0)
			error =
			    bmap_free_range(r->ip, from, r->added[i].end, NULL);
	}
	return error == ERESTART ? error : r->failed;
}

/* falloc.5 */
static int
check_room(const struct request *r)
{
	struct ginode *ip = r->ip;
	struct gfs *fs = ip->fs;
	uint64_t end = round_up(fs, r->end) >> fs->bshift, need = 0;
	struct quota_claim *claim;
	struct extent ext;
	int error;

	env_halfway(false);
	for (uint64_t at = r->off >> fs->bshift; at < end; at += ext.len) {
		(void)env_pace(fs->env);
		error = gate_check(fs, end - at);
		if (error == 0)
			error = bmap_map(ip, at, end - at, false, &ext);
		if (error != 0)
			return error;
		/* Only a long hole is sure to lack its indirect blocks. */
		if (ext.blkno == 0)
			need += ext.len + (ext.len - 1) / fs->inptrs;
	}
	if (need == 0)
		return 0;
	error = quota_claim(ip, ip->uid, ip->gid, need, false, &claim);
	quota_release(claim);
	return error != 0 ? error : rgrp_check_room(fs, need);
}

/* One pass of allocation, under the file's glock. */
static int
alloc_pass(struct request *r)
{
	struct ginode *ip = r->ip;
	bool stays;
	int error;

	/* falloc.1.  Zeroing never restarts: it could destroy newer data. */
	if (ip->blocks < r->blocks && !r->overwrite)
		r->pos = r->off;
	/* The blocks may be another call's by now. */
	if (ip->blocks < r->blocks)
		r->nadded = 0;
	error = keep_stuffed(r, &stays);
	if (error == 0 && !stays && r->blocks == 0 &&
	    r->end - r->off > SMALL_BYTES)
		error = check_room(r);
	if (error != 0)
		return error;
	if (!stays) {
		error = r->failed != 0 ? r->failed : alloc_blocks(r);
		if (no_room(error)) {
			r->failed = error;
			error = free_added(r);
		}
		r->done = r->pos >= r->end;
	} else {
		r->done = true;
	}
	if (error == 0 && r->done && !r->keep_size && r->end > ip->size)
		error = bmap_truncate(ip, r->end);
	r->blocks = ip->blocks;
	return error;
}

/* Zeroes part of one block, unless the block is a hole. */
static int
zero_part(struct ginode *ip, uint64_t off, uint64_t end)
{
	struct extent ext;
	uint64_t done;
	int error;

	if (off >= end)
		return 0;
	error = bmap_map(ip, off >> ip->fs->bshift, 1, false, &ext);
	if (error == 0 && ext.blkno != 0)
		error = file_write_zeroes(ip, off, end - off, &done);
	return error;
}

static int
update_times(struct ginode *ip)
{
	int error = trans_begin(ip->fs, TR_DINODE, 0);

	if (error != 0)
		return error;
	inode_touch(ip, true);
	return trans_close(ip->fs, inode_update(ip));
}

/* falloc.6.  The rest includes the hole behind it, for the indirect blocks. */
static int
resume_hole(struct request *r, uint64_t last)
{
	struct ginode *ip = r->ip;
	uint64_t from = round_up(ip->fs, r->off) >> ip->fs->bshift;
	uint64_t end = r->left;
	int error;

	error = bmap_skip_hole(ip, &end, last);
	if (error == 0)
		error = bmap_check_range(ip, from, end);
	if (error == 0)
		error = update_times(ip);
	return error != 0 ? error : bmap_free_range(ip, from, end, &r->left);
}

/* T4 of bmap_trunc.c: frees whole blocks, and zeroes the partial ones. */
static int
punch_hole(struct request *r)
{
	struct ginode *ip = r->ip;
	struct gfs *fs = ip->fs;
	uint64_t first = round_up(fs, r->off), end = r->end, last;
	bool stays;
	int error;

	r->done = true;
	if (ip->height == 0) {
		r->end = MIN(r->end, ip->size);
		return r->off < r->end ? keep_stuffed(r, &stays) : 0;
	}
	/* A hole that reaches the end of the file includes the last block. */
	if (end >= ip->size)
		end = MAX(end, round_up(fs, ip->size));
	last = end & ~(uint64_t)(fs->bsize - 1);
	/* falloc.6.  That block may have got appended bytes since. */
	if (r->left > last >> fs->bshift)
		r->left = 0;
	if (r->left != 0)
		return resume_hole(r, last >> fs->bshift);
	error = bmap_check_tail(ip, r->off);
	if (error == 0)
		error = bmap_check_tail(ip, end);
	if (error == 0)
		error = bmap_check_range(ip, first >> fs->bshift,
		    last >> fs->bshift);
	if (error != 0)
		return error;
	error = update_times(ip);
	if (error == 0)
		error = zero_part(ip, r->off, MIN(first, end));
	if (error == 0 && last >= first)
		error = zero_part(ip, last, end);
	r->off = first;
	if (error == 0)
		error = bmap_free_range(ip, first >> fs->bshift,
		    last >> fs->bshift, &r->left);
	/* A failed read leaves a part of the hole. */
	return error == EIO ? error : fs_halfway(fs, error);
}

static int
run_pass(struct request *r, int mode)
{
	struct gholder gh;
	uint64_t size;
	int error;

	error = inode_begin(r->ip, &gh);
	if (error != 0)
		return error;
	size = r->ip->size;
	error = may_change(r->ip, mode);
	if (error == 0)
		error = attr_end_setid(r->ip);
	if (error == 0)
		error =
		    mode & FALLOC_FL_PUNCH_HOLE ? punch_hole(r) : alloc_pass(r);
	size_watch_announce(r->ip, size);
	inode_end(r->ip, &gh);
	return error;
}

int
gfs_fallocate(struct ginode *ip, int mode, uint64_t off, uint64_t len)
{
	struct gfs *fs = ip->fs;
	struct request r = { .ip = ip, .off = off, .end = off + len };
	uint64_t max = bmap_capacity(fs, fs->max_height);
	int error;

	r.pos = off;
	r.keep_size = (mode & FALLOC_FL_KEEP_SIZE) != 0;
	r.overwrite =
	    (mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) != 0;
	switch (mode & ~FALLOC_FL_KEEP_SIZE) {
	case 0:
	case FALLOC_FL_ZERO_RANGE:
		break;
	case FALLOC_FL_PUNCH_HOLE:
		if (r.keep_size)
			break;
		/* FALLTHROUGH */
	default:
		return EOPNOTSUPP;
	}
	if (len == 0)
		return EINVAL;
	if (len > INT64_MAX || off > INT64_MAX - len ||
	    (r.end - 1) >> fs->bshift >= max)
		return EFBIG;
	error = fs_writable(fs);
	while (error == 0 && !r.done) {
		do
			error = run_pass(&r, mode);
		while (gate_restart(fs, ip, &error));
		env_yield(fs->env);
	}
	free(r.added);
	return error;
}
