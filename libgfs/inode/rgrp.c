/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Resource groups: the index of them, their locks, and reading them.
 *
 * The rindex file is read at mount and again whenever its lock had been
 * given up in between, since a volume grows while it is mounted.  Rgrps are
 * only ever added; one that is known stays until the end of the mount.
 *
 * R1  while loaded, hdr and the bitmaps agree: free counts the blocks in
 *     state free, dinodes those in states dinode and unlinked;
 * R2  pending <= hdr.free, and what may be allocated is their difference;
 * R3  loaded implies current, and current implies the lock in SH or better: both
 *     are cleared, with the clones and the buffers, when the lock goes;
 * R4  the known rgrps are the first ones of the rindex.  Allocating and freeing
 *     read the rest first.  Checking a pointer never waits for that, because
 *     transactions and recovery check pointers too: while the rindex may have
 *     changed, a block behind the last known rgrp only has to be on the device.
 *     So a call that will overwrite or free such a block uses rgrp_confirm().
 */

#include <errno.h>

#include "libgfs/journal/cache.h"
#include "libgfs/ops/readahead.h"
#include "file.h"
#include "inode.h"
#include "rgrp.h"
#include "rgrp_int.h"

int
rgrp_cmp(const struct rgrp *a, const struct rgrp *b)
{
	if (a->ri.addr == b->ri.addr)
		return 0;
	return a->ri.addr < b->ri.addr ? -1 : 1;
}

RB_GENERATE(rgrp_tree, rgrp, node, rgrp_cmp)

/* The last rgrp that begins at or before the block. */
static struct rgrp *
rgrp_before(struct rgrps *rs, uint64_t blkno)
{
	unsigned lo = 0, hi = rs->n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (rs->byindex[mid]->ri.addr <= blkno)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo == 0 ? NULL : rs->byindex[lo - 1];
}

struct rgrp *
rgrp_of(struct gfs *fs, uint64_t blkno)
{
	struct rgrp *rg;

	if (fs->rgrps == NULL)
		return NULL;
	rg = rgrp_before(fs->rgrps, blkno);
	if (rg == NULL || blkno < rg->ri.data0 ||
	    blkno - rg->ri.data0 >= rg->ri.data)
		return NULL;
	return rg;
}

/*
 * While the lock is cached no node can have grown the volume.  If a request is
 * in flight, the lock manager may have passed the lock on already.
 */
static bool
index_current(const struct gfs *fs)
{
	const struct glock *gl = fs->rindex->gl;

	return gl->state != GLS_UN && !gl->busy &&
	    gl->grant_gen == fs->rgrps->grant_gen;
}

bool
rgrp_range_ok(struct gfs *fs, uint64_t blkno, uint64_t n)
{
	uint64_t sb = OD_SB_OFFSET >> fs->bshift;
	struct rgrp *rg;

	if (blkno <= sb || !dev_has(fs->dev, blkno, n, fs->bshift))
		return false;
	/* Early in the mount only the size of the volume is known. */
	if (fs->rgrps == NULL || fs->rgrps->n == 0)
		return true;
	rg = rgrp_of(fs, blkno);
	if (rg != NULL)
		return n <= rg->ri.data - (blkno - rg->ri.data0);
	/* R4 */
	rg = fs->rgrps->byindex[fs->rgrps->n - 1];
	return blkno >= rg->ri.data0 + rg->ri.data && !index_current(fs);
}

bool
rgrp_block_ok(struct gfs *fs, uint64_t blkno)
{
	return rgrp_range_ok(fs, blkno, 1);
}

struct rgrp_bits *
rgrp_bits_of(struct rgrp *rg, uint32_t i)
{
	uint32_t first = rg->bits[0].nblocks, each;

	if (i < first)
		return &rg->bits[0];
	each = (rg->fs->bsize - OD_META_SIZE) * 4;
	return &rg->bits[1 + (i - first) / each];
}

/* Cuts the data area into what each bitmap block describes. */
static int
layout(struct rgrp *rg)
{
	uint32_t left = rg->ri.data, start = 0, fits;
	struct rgrp_bits *bi;
	unsigned i;

	rg->nbits = rg->ri.length;
	rg->bits = calloc(rg->nbits, sizeof(*rg->bits));
	if (rg->bits == NULL)
		return ENOMEM;
	for (i = 0; i < rg->nbits; i++) {
		bi = &rg->bits[i];
		bi->off = i == 0 ? OD_RGRP_SIZE : OD_META_SIZE;
		fits = (rg->fs->bsize - bi->off) * 4;
		bi->start = start;
		bi->nblocks = MIN(left, fits);
		start += bi->nblocks;
		left -= bi->nblocks;
	}
	if (left != 0)
		return fs_corrupt(rg->fs, rg->ri.addr,
		    "rindex: %u blocks of bitmap cannot describe %u blocks",
		    rg->nbits, rg->ri.data);
	return 0;
}

/* The lock may stay cached; it must not find its way back here. */
void
rgrp_destroy_one(struct rgrp *rg)
{
	if (rg->gl != NULL) {
		rgrp_inval(rg->gl);
		rg->gl->object = NULL;
		rg->gl->instantiated = false;
		glock_put(rg->gl);
	}
	free(rg->bits);
	free(rg);
}

int
rgrp_new(struct gfs *fs, const struct rindex *ri, struct rgrp **out)
{
	struct rgrp *rg;
	int error;

	rg = calloc(1, sizeof(*rg));
	if (rg == NULL)
		return ENOMEM;
	rg->fs = fs;
	rg->ri = *ri;
	error = layout(rg);
	if (error == 0)
		error = glock_get(fs, GL_RGRP, ri->addr, &rg->gl);
	if (error != 0) {
		rgrp_destroy_one(rg);
		return error;
	}
	rg->gl->object = rg;
	rg->gl->instantiated = false;
	*out = rg;
	return 0;
}

int
rgrp_insert(struct rgrp *rg)
{
	struct rgrps *rs = rg->fs->rgrps;
	struct rgrp **grown;

	grown = reallocarray(rs->byindex, rs->n + 1, sizeof(*grown));
	if (grown == NULL)
		return ENOMEM;
	rs->byindex = grown;
	rs->recent_max = MAX(rs->recent_max, (size_t)rg->nbits);
	rg->index = rs->n;
	rs->byindex[rs->n++] = rg;
	RB_INSERT(rgrp_tree, &rs->tree, rg);
	return 0;
}

/*
 * Takes one entry of the rindex.  Known ones must not have changed: buffers,
 * clones and reservations refer to them.  Entries are in ascending order
 * and do not overlap, on which rgrp_before() relies.
 */
static int
rindex_entry(struct gfs *fs, unsigned i, const struct rindex *ri)
{
	struct rgrps *rs = fs->rgrps;
	struct rgrp *rg;
	int error;

	if (i < rs->n) {
		rg = rs->byindex[i];
		if (rg->ri.addr != ri->addr || rg->ri.data0 != ri->data0 ||
		    rg->ri.data != ri->data)
			return fs_corrupt(fs, ri->addr,
			    "rindex: entry %u was moved", i);
		return 0;
	}
	if (!dev_has(fs->dev, ri->data0, ri->data, fs->bshift)) {
		gfs_withdraw(fs,
		    "rindex: entry %u ends beyond the device: if it was grown "
		    "on another node, rescan the device on this one",
		    i);
		return EIO;
	}
	if (i > 0 &&
	    ri->addr <
		rs->byindex[i - 1]->ri.data0 + rs->byindex[i - 1]->ri.data)
		return fs_corrupt(fs, ri->addr,
		    "rindex: entry %u overlaps the one before", i);
	error = rgrp_new(fs, ri, &rg);
	if (error == 0) {
		error = rgrp_insert(rg);
		if (error != 0)
			rgrp_destroy_one(rg);
	}
	return error;
}

/* A batch of entries at a time; the rindex lock is held. */
static int
rindex_read(struct gfs *fs)
{
	struct ginode *ip = fs->rindex;
	uint8_t buf[OD_RINDEX_SIZE * 32];
	struct rindex ri;
	enum od_error od;
	uint64_t off = 0;
	size_t got, at;
	unsigned i = 0;
	int error;

	if (ip->size % OD_RINDEX_SIZE != 0 || ip->size == 0)
		return fs_corrupt(fs, ip->addr,
		    "rindex: size %llu is not a multiple of %u",
		    (unsigned long long)ip->size, OD_RINDEX_SIZE);
	for (; off < ip->size; off += got) {
		error = file_read(ip, buf, sizeof(buf), off, &got);
		if (error != 0)
			return error;
		if (got == 0 || got % OD_RINDEX_SIZE != 0)
			return EIO;
		readahead_read(ip, off, got);
		for (at = 0; at < got; at += OD_RINDEX_SIZE) {
			od = rindex_decode(&ri, buf + at, OD_RINDEX_SIZE,
			    fs->bsize);
			if (od != OD_OK)
				return fs_corrupt(fs, ip->addr,
				    "rindex: entry %u: %s", i, od_strerror(od));
			error = rindex_entry(fs, i++, &ri);
			if (error != 0)
				return error;
		}
	}
	return 0;
}

int
rgrp_read_index(struct gfs *fs)
{
	struct rgrps *rs = fs->rgrps;
	int error;

	error = rindex_read(fs);
	if (error == 0)
		rs->grant_gen = fs->rindex->gl->grant_gen;
	return error;
}

int
rgrp_fresh(struct gfs *fs)
{
	struct rgrps *rs = fs->rgrps;
	struct glock *gl = fs->rindex->gl;
	struct gholder gh;
	int error;

	if (index_current(fs))
		return 0;
	gholder_init(&gh);
	error = inode_lock(fs->rindex, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	if (gl->grant_gen != rs->grant_gen || rs->n == 0)
		error = rgrp_read_index(fs);
	glock_release(&gh);
	return error;
}

int
rgrp_confirm(struct ginode *ip, uint64_t blkno, uint64_t n)
{
	struct rgrp *rg = rgrp_of(ip->fs, blkno);
	int error;

	if (rg == NULL) {
		error = rgrp_fresh(ip->fs);
		if (error != 0)
			return error;
		rg = rgrp_of(ip->fs, blkno);
	}
	if (rg == NULL || n > rg->ri.data - (blkno - rg->ri.data0))
		return damage_found(ip->gl, blkno, "in no resource group");
	return 0;
}

int
rgrp_init(struct gfs *fs)
{
	int error;

	fs->rgrps = calloc(1, sizeof(*fs->rgrps));
	if (fs->rgrps == NULL)
		return ENOMEM;
	RB_INIT(&fs->rgrps->tree);
	TAILQ_INIT(&fs->rgrps->recent);
	fs->rgrps->recent_max = fs->opts.cache_bytes / 8 >> fs->bshift;
	waitq_init(&fs->rgrps->zeroed);
	fs->rgrps->grant_gen = UINT64_MAX;
	error = rgrp_fresh(fs);
	if (error != 0) {
		rgrp_destroy(fs);
		return error;
	}
	/* Nodes start at different places, so that they rarely meet. */
	fs->rgrps->next = fs->jid % fs->rgrps->n;
	return 0;
}

void
rgrp_destroy(struct gfs *fs)
{
	struct rgrps *rs = fs->rgrps;
	unsigned i;

	if (rs == NULL)
		return;
	for (i = 0; i < rs->n; i++)
		rgrp_destroy_one(rs->byindex[i]);
	free(rs->byindex);
	free(rs);
	fs->rgrps = NULL;
}

/* R3 */
void
rgrp_inval(struct glock *gl)
{
	struct rgrp *rg = gl->object;

	if (rg == NULL)
		return;
	rgrp_cache_drop(rg);
	rg->current = false;
	rg->lost = env_now(rg->fs->env);
}

/* R1, on what the disk says. */
static int
verify(struct rgrp *rg, struct rgrp_hdr *h)
{
	uint32_t count[4] = { 0, 0, 0, 0 };
	unsigned i;

	if ((h->data0 != 0 && h->data0 != rg->ri.data0) ||
	    (h->data != 0 && h->data != rg->ri.data))
		return damage_found(rg->gl, rg->ri.addr,
		    "rgrp: %u data blocks at %llu, rindex says %u at %llu",
		    h->data, (unsigned long long)h->data0, rg->ri.data,
		    (unsigned long long)rg->ri.data0);
	for (i = 0; i < rg->nbits; i++)
		bm_count(rg->bits[i].bh->data + rg->bits[i].off,
		    rg->bits[i].nblocks, count);
	/* The bitmaps may call a block free that is in use. */
	if (h->free != count[GFS2_BLKST_FREE])
		return damage_found(rg->gl, rg->ri.addr,
		    "rgrp: header counts %u free blocks, its bitmaps %u",
		    h->free, count[GFS2_BLKST_FREE]);
	if (rg->current && h->free != rg->hdr.free) /* rgrp_cache.4 */
		rg->outdated = true;
	if (rg->outdated)
		return damage_found(rg->gl, rg->ri.addr,
		    "rgrp: header counts %u free blocks, but %u when last used",
		    h->free, rg->hdr.free);
	/* No decision rests on these fields; the next write corrects them. */
	h->dinodes = count[GFS2_BLKST_DINODE] + count[GFS2_BLKST_UNLINKED];
	h->data0 = rg->ri.data0;
	h->data = rg->ri.data;
	h->bitbytes = rg->ri.bitbytes;
	rg->unlinked = count[GFS2_BLKST_UNLINKED];
	return 0;
}

static int
load(struct rgrp *rg)
{
	struct rgrp_hdr hdr;
	enum od_error od;
	unsigned i;
	int error = 0;

	/* All bitmap blocks lie together: one request for the disk. */
	rgrp_cache_drop(rg);
	cache_readahead(rg->gl, rg->ri.addr, rg->nbits, 0);
	for (i = 0; i < rg->nbits && error == 0; i++)
		error = cache_read_meta(rg->gl, rg->ri.addr + i,
		    i == 0 ? GFS2_METATYPE_RG : GFS2_METATYPE_RB,
		    &rg->bits[i].bh);
	if (error == 0) {
		od = rgrp_decode(&hdr, rg->bits[0].bh->data);
		if (od != OD_OK)
			error = damage_found(rg->gl, rg->ri.addr, "rgrp: %s",
			    od_strerror(od));
		else
			error = verify(rg, &hdr);
	}
	rg->failed = error != 0;
	if (error != 0) {
		rgrp_cache_drop(rg);
		return error;
	}
	if (!rg->current)
		rg->check = rg->unlinked != 0;
	if (hdr.free > rg->hdr.free)
		rg->no_run = 0; /* rgrp_window.6 */
	rg->hdr = hdr;
	rg->loaded = rg->current = rg->seen = true;
	return 0;
}

int
rgrp_instantiate(struct glock *gl)
{
	struct rgrp *rg = gl->object;

	return rg == NULL ? 0 : load(rg);
}

int
rgrp_lock_until(struct rgrp *rg, enum glock_state state, unsigned flags,
    uint64_t deadline, struct gholder *gh)
{
	int error;

	rgrp_cache_shrink(rg->fs->rgrps);
	gholder_init(gh);
	error = glock_acquire_until(rg->gl, state, flags, deadline, gh);
	if (error != 0)
		return error;
	if (!rg->loaded)
		error = load(rg);
	if (error != 0)
		glock_release(gh);
	else
		rgrp_cache_touch(rg);
	return error;
}

int
rgrp_lock(struct rgrp *rg, enum glock_state state, unsigned flags,
    struct gholder *gh)
{
	return rgrp_lock_until(rg, state, flags, UINT64_MAX, gh);
}

/* For handles and orphans, which say nothing about their block today. */
int
rgrp_read_state(struct gfs *fs, uint64_t blkno, unsigned *state)
{
	struct rgrp *rg;
	struct rgrp_bits *bi;
	struct gholder gh;
	uint32_t i;
	int error;

	error = rgrp_fresh(fs);
	if (error != 0)
		return error;
	rg = rgrp_of(fs, blkno);
	if (rg == NULL)
		return ESTALE;
	error = rgrp_lock(rg, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	i = (uint32_t)(blkno - rg->ri.data0);
	bi = rgrp_bits_of(rg, i);
	*state = bm_get(bi->bh->data + bi->off, i - bi->start);
	glock_release(&gh);
	return 0;
}
