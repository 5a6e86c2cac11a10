/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lets the device zero long runs of blocks, for fallocate(2).
 *
 * zero.1  For a hole, free blocks are set aside in memory (A7 of rgrp_alloc.c),
 *         zeroed, and only then allocated and linked.  The commit flushes the
 *         device before its header, so no crash links a block with old data.
 * zero.2  No transaction and no holder of an rgrp waits for the device.
 * zero.3  For blocks that exist, dirty buffers are written first: they could
 *         land on the zeroes, and a commit relies on them if they are new.
 *         All buffers of the run are dropped afterwards.
 * zero.4  A mount has one request in flight, so that helper threads remain for
 *         other files.  While programs use direct I/O, it pauses after each
 *         request, which leaves them half of the device's time.
 * zero.5  A failed request withdraws the mount, unless held.c retries it: it
 *         may still reach the disk.
 */

#include <errno.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/quota.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "zero.h"

enum {
	RUN_MIN = 64,	/* blocks; shorter runs go through the cache */
	RUN_MAX = 2048, /* blocks in one request and one transaction */
	PAUSE_MAX_US = 100000
};

/* zero.4 */
static void
share_device(struct gfs *fs, uint64_t began)
{
	uint64_t took = env_now(fs->env) - began;

	if (fs->zero.direct_used) {
		fs->zero.direct_used = false;
		env_sleep(fs->env, MIN(took, (uint64_t)PAUSE_MAX_US));
	}
}

/* zero.4, zero.5 */
static int
zero_run(struct ginode *ip, uint64_t blkno, uint64_t n)
{
	struct gfs *fs = ip->fs;
	struct rgrps *rs = fs->rgrps;
	unsigned ticket = rs->zero_next++;
	struct iobatch batch;
	uint64_t began;
	int error;

	while (ticket != rs->zero_turn)
		(void)env_wait(fs->env, &rs->zeroed, UINT64_MAX);
	error = mmp_check_journal(fs);
	began = env_now(fs->env);
	if (error == 0) {
		iobatch_init(&batch);
		held_submit(fs, ip->gl, IO_ZERO, blkno, NULL, (size_t)n,
		    &batch);
		error = env_io_wait(fs->env, &batch);
	}
	if (error == 0)
		share_device(fs, began);
	rs->zero_turn++;
	env_wake_all(fs->env, &rs->zeroed);
	if (error != 0)
		gfs_disk_failed(fs, "write zeroes to the device", error);
	cache_wrote_direct(ip->gl);
	return fs->withdrawn ? EIO : 0;
}

/* zero.3 */
static int
zero_mapped(struct ginode *ip, const struct extent *ext)
{
	int error = rgrp_confirm(ip, ext->blkno, ext->len);

	if (error == 0)
		error = cache_write_range(ip->gl, ext->blkno, ext->len);
	if (error != 0)
		return error;
	error = zero_run(ip, ext->blkno, ext->len);
	cache_drop_range(ip->fs, ext->blkno, ext->len);
	return error != 0 ? error : file_touch(ip);
}

/*
 * Maps n blocks from lblk on.  The allocator takes data and indirect blocks in
 * ascending order from the goal, so all come from the zeroed run.  No window
 * diverts it (rgrp_window.3).
 */
static int
link_run(struct ginode *ip, struct rgrp_hold *h, const struct rgrp_aside *run,
    uint64_t lblk, unsigned n)
{
	struct gfs *fs = ip->fs;
	unsigned need = bmap_need(ip, lblk, n);
	uint64_t end = lblk + n;
	struct extent ext;
	int error;

	error = trans_begin(fs,
	    rgrp_log_blocks(h, need) + (need - n) + 1 + TR_DINODE, 0);
	if (error != 0)
		return error;
	ip->res = h;
	ip->goal = run->blkno;
	for (; error == 0 && lblk < end; lblk += ext.len) {
		error = bmap_map(ip, lblk, end - lblk, true, &ext);
		if (error == 0 &&
		    (ext.blkno < run->blkno ||
			ext.blkno + ext.len > run->blkno + run->n))
			error = fs_corrupt(fs, ext.blkno,
			    "a new block of inode %llu was not zeroed",
			    (unsigned long long)ip->addr);
	}
	ip->res = NULL;
	if (error == 0) {
		inode_touch(ip, true);
		error = inode_update(ip);
	}
	return trans_close(fs, error);
}

/* zero.1.  Reduces *n to the blocks that it has mapped. */
static int
zero_hole(struct ginode *ip, uint64_t lblk, uint64_t *n)
{
	struct gfs *fs = ip->fs;
	struct rgrp_aside run;
	struct rgrp_hold h;
	int error;

	error = rgrp_reserve_claimed(fs, ip, bmap_need(ip, lblk, 1), &h);
	if (error != 0)
		return error;
	error = rgrp_set_aside(&h, ip->goal, RUN_MIN, bmap_need(ip, lblk, *n),
	    &run);
	rgrp_release(&h);
	if (error != 0)
		return error;
	while (bmap_need(ip, lblk, *n) > run.n)
		--*n;
	error = zero_run(ip, run.blkno, run.n);
	if (error == 0)
		error = rgrp_hold_aside(&run, &h);
	rgrp_put_back(&run);
	if (error == 0)
		error = link_run(ip, &h, &run, lblk, (unsigned)*n);
	rgrp_release(&h);
	return error;
}

/* EAGAIN: a quota has no room for the whole run. */
static int
zero_claimed(struct ginode *ip, uint64_t lblk, uint64_t *n)
{
	struct quota_claim *claim;
	int error = quota_claim(ip, ip->uid, ip->gid, bmap_need(ip, lblk, *n),
	    true, &claim);

	if (error == 0)
		error = zero_hole(ip, lblk, n);
	quota_release(claim);
	return error == EDQUOT ? EAGAIN : error;
}

int
zero_some(struct ginode *ip, uint64_t off, uint64_t len, uint64_t *done)
{
	struct gfs *fs = ip->fs;
	uint64_t lblk = off >> fs->bshift, n = len >> fs->bshift;
	struct extent ext;
	int error;

	if (n < RUN_MIN || lblk << fs->bshift != off || inode_jdata(ip))
		return file_write_zeroes(ip, off, len, done);
	/* Ends with an indirect block, so that the next hole is long too. */
	if (n > RUN_MAX)
		n = RUN_MAX - (lblk + RUN_MAX) % fs->inptrs;
	error = bmap_map(ip, lblk, n, false, &ext);
	if (error == 0 && ext.len < RUN_MIN)
		error = EAGAIN;
	if (error == 0)
		error = ext.blkno != 0 ? zero_mapped(ip, &ext) :
					 zero_claimed(ip, lblk, &ext.len);
	if (error == EAGAIN)
		return file_write_zeroes(ip, off, len, done);
	*done = error == 0 ? ext.len << fs->bshift : 0;
	return error;
}
