/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Allocating and freeing blocks.
 *
 * A4  A block freed in a transaction is not used again before that
 *     transaction is on disk, or a crash could leave two owners: from its
 *     first free on, a bitmap block has a clone in which such blocks stay in
 *     use; searches look at the clone, and a commit refreshes it.
 * A5  States change 0 -> 1, 0 -> 3, 3 -> 2 and 1, 2 -> 0; and 2 -> 3 for a
 *     file that was made without a name and gets its first one.  Anything else
 *     means that the volume is damaged.
 * A6  Header, bitmaps and value block change together, in one transaction,
 *     under the rgrp's lock in EX; the statfs change goes with them.
 * A7  Free blocks that are set aside are neither allocated nor discarded.  Only
 *     this node knows of them, so the rgrp's lock stays here in EX, and serves
 *     local holders meanwhile (S7 of glock_state.c).  While another node waits
 *     for that, no more blocks are set aside.
 */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "inode.h"
#include "quota.h"
#include "rgrp.h"
#include "rgrp_int.h"
#include "statfs.h"

unsigned
rgrp_available(const struct rgrp_hold *h)
{
	return h->rg->hdr.free - h->rg->pending - h->rg->naside;
}

void
rgrp_release(struct rgrp_hold *h)
{
	if (h->rg == NULL)
		return;
	glock_release(&h->gh);
	quota_release(h->claim);
	h->rg = NULL;
	h->claim = NULL;
}

bool
rgrp_contains(const struct rgrp_hold *h, uint64_t blkno)
{
	return blkno >= h->rg->ri.data0 &&
	    blkno - h->rg->ri.data0 < h->rg->ri.data;
}

unsigned
rgrp_log_blocks(const struct rgrp_hold *h, unsigned nblocks)
{
	/* The header is in the first bitmap block. */
	return MIN(h->rg->nbits, nblocks + 1) + TR_STATFS +
	    (h->rg->fs->quota != NULL ? TR_QUOTA : 0);
}

int
rgrp_hold_block(struct gfs *fs, uint64_t blkno, struct rgrp_hold *h)
{
	struct rgrp *rg;
	int error;

	memset(h, 0, sizeof(*h));
	error = rgrp_fresh(fs);
	if (error != 0)
		return error;
	rg = rgrp_of(fs, blkno);
	if (rg == NULL)
		return fs_corrupt(fs, blkno, "block in no resource group");
	error = rgrp_lock(rg, GLS_EX, 0, &h->gh);
	if (error == 0)
		h->rg = rg;
	return error;
}

int
rgrp_expect(const struct rgrp_hold *h, struct ginode *ip, uint64_t blkno,
    uint64_t n, unsigned state)
{
	struct rgrp_bits *bi;
	uint32_t i, good;

	for (; n > 0; n -= good, blkno += good) {
		if (!rgrp_contains(h, blkno))
			return damage_found(ip->gl, blkno,
			    "in no resource group");
		i = (uint32_t)(blkno - h->rg->ri.data0);
		bi = rgrp_bits_of(h->rg, i);
		i -= bi->start;
		good = bm_run(bi->bh->data + bi->off, i,
		    (uint32_t)MIN(n, bi->nblocks - i), state);
		if (good == 0)
			return damage_found(ip->gl, blkno,
			    "its state in the bitmap is %u, not %u",
			    bm_get(bi->bh->data + bi->off, i), state);
	}
	return 0;
}

/* The header and the value block, from hdr; RGRP_LVB_WATCH stays. */
static void
write_header(struct rgrp *rg)
{
	const struct rgrps *rs = rg->fs->rgrps;
	uint8_t *lvb = rg->gl->lm.lvb;

	trans_add_meta(rg->bits[0].bh);
	/* The last one may have got a successor. */
	if (rg->index + 1 < rs->n)
		rg->hdr.skip = (uint32_t)(rs->byindex[rg->index + 1]->ri.addr -
		    rg->ri.addr);
	rgrp_encode(&rg->hdr, rg->bits[0].bh->data);
	od_put32(lvb, GFS2_MAGIC);
	od_put32(lvb + 4, rg->hdr.flags);
	od_put32(lvb + 8, rg->hdr.free);
	od_put32(lvb + 12, rg->hdr.dinodes);
	od_put64(lvb + 16, rg->hdr.igeneration);
	od_put32(lvb + 24, rg->unlinked);
}

static uint8_t *
real_bits(struct rgrp_bits *bi)
{
	return bi->bh->data + bi->off;
}

void
rgrp_set_trimmed(struct rgrp *rg)
{
	ASSERT(trans_active(rg->fs));
	rg->hdr.flags |= GFS2_RGF_TRIMMED;
	write_header(rg);
}

uint32_t
rgrp_find_run(const struct rgrp *rg, const struct rgrp_bits *bi,
    const uint8_t *bits, unsigned state, uint32_t from, uint32_t to,
    uint32_t *n)
{
	const uint64_t base = rg->ri.data0 + bi->start;
	const struct rgrp_aside *a;
	uint64_t max;
	uint32_t at;

	while (from < to && (at = bm_find(bits, from, to, state)) != BM_NONE) {
		max = MIN(*n, to - at);
		from = at;
		LIST_FOREACH(a, &rg->aside, entry) {
			if (a->blkno > base + at)
				max = MIN(max, a->blkno - (base + at));
			else if (a->blkno + a->n > base + at)
				from = (uint32_t)(a->blkno + a->n - base);
		}
		if (from == at) {
			*n = bm_run(bits, at, (uint32_t)max, state);
			return at;
		}
	}
	return BM_NONE;
}

/* A7 */
int
rgrp_set_aside(struct rgrp_hold *h, uint64_t goal, unsigned min, unsigned max,
    struct rgrp_aside *a)
{
	struct rgrp *rg = h->rg;
	uint32_t i;

	a->n = MIN(max, rgrp_available(h));
	if ((rg->naside > 0 && rg->gl->demand) ||
	    rgrp_find_free(rg, RGRP_ZEROED, goal, &a->n, &i) == NULL ||
	    a->n < min)
		return EAGAIN;
	a->rg = rg;
	a->blkno = rg->ri.data0 + i;
	LIST_INSERT_HEAD(&rg->aside, a, entry);
	rg->naside += a->n;
	glock_lend(rg->gl, GLS_EX);
	return 0;
}

int
rgrp_hold_aside(const struct rgrp_aside *a, struct rgrp_hold *h)
{
	int error = rgrp_lock(a->rg, GLS_EX, 0, &h->gh);

	h->rg = error == 0 ? a->rg : NULL;
	/* rgrp_window.3 */
	rgrp_window_clear(a->rg, (uint32_t)(a->blkno - a->rg->ri.data0), a->n);
	return error;
}

void
rgrp_put_back(struct rgrp_aside *a)
{
	LIST_REMOVE(a, entry);
	a->rg->naside -= a->n;
	if (a->rg->naside == 0)
		glock_lend(a->rg->gl, GLS_UN);
}

/* To a state in use: the clone, where it exists, must know at once. */
static void
set_state(struct rgrp_bits *bi, uint32_t i, unsigned n, unsigned state)
{
	unsigned k;

	trans_add_meta(bi->bh);
	for (k = 0; k < n; k++) {
		bm_set(real_bits(bi), i - bi->start + k, state);
		if (bi->clone != NULL)
			bm_set(bi->clone, i - bi->start + k, state);
		if (bi->freed != NULL)
			bm_set(bi->freed, i - bi->start + k, GFS2_BLKST_FREE);
	}
}

int
rgrp_alloc_blocks(struct rgrp_hold *h, struct ginode *ip, uint64_t goal,
    unsigned *n, uint64_t *blkno)
{
	struct rgrp *rg = h->rg;
	struct rgrp_bits *bi;
	uint32_t i;

	ASSERT(trans_active(rg->fs));
	bi = ip != NULL ? rgrp_find_for(rg, ip, goal, n, &i) :
			  rgrp_find_free(rg, RGRP_NO_FILE, goal, n, &i);
	if (bi == NULL)
		return ENOSPC;
	set_state(bi, i, *n, GFS2_BLKST_USED);
	rg->hdr.free -= *n;
	write_header(rg);
	*blkno = rg->ri.data0 + i;
	if (ip != NULL) {
		rgrp_window_note(rg, ip, i, *n);
		ip->goal = *blkno + *n - 1;
		ip->blocks += *n;
		quota_charge(ip, *n);
	}
	statfs_change(rg->fs, 0, -(int64_t)*n, 0);
	return 0;
}

int
rgrp_pick_dinode(struct rgrp_hold *h, uint64_t goal, uint64_t avoid,
    uint64_t *blkno)
{
	/* rgrp_window.2: repeated picks must reach every free block. */
	uint64_t owner = avoid == 0 ? RGRP_NO_FILE : RGRP_ANYWHERE;
	unsigned tries, n;
	uint32_t i;

	for (tries = 0; tries < 2; tries++) {
		n = 1;
		if (rgrp_find_free(h->rg, owner, goal, &n, &i) == NULL)
			return ENOSPC;
		*blkno = h->rg->ri.data0 + i;
		if (*blkno != avoid)
			return 0;
		goal = *blkno + 1;
	}
	return ENOSPC;
}

int
rgrp_alloc_dinode(struct rgrp_hold *h, struct ginode *dir, uint64_t *blkno,
    uint64_t *generation)
{
	struct rgrp *rg = h->rg;
	struct rgrp_bits *bi;
	unsigned n = 1;
	uint32_t i;

	ASSERT(trans_active(rg->fs));
	/* From the block that was picked: it is free, so it is found. */
	bi = rgrp_find_free(rg, RGRP_ANYWHERE, *blkno, &n, &i);
	if (bi == NULL)
		return ENOSPC;
	*blkno = rg->ri.data0 + i;
	set_state(bi, i, 1, GFS2_BLKST_DINODE);
	rg->hdr.free--;
	rg->hdr.dinodes++;
	*generation = rg->hdr.igeneration++;
	if (*generation == 0)
		*generation = rg->hdr.igeneration++;
	write_header(rg);
	statfs_change(rg->fs, 0, -1, 1);
	return 0;
}

/* The blocks of a bitmap's byte that have become free, as blocks in use. */
static uint8_t
find_freed(unsigned before, unsigned now)
{
	return (uint8_t)((before | before >> 1) & ~(now | now >> 1) & 0x55u);
}

/* A4: free in the log as committed and free now, and nothing else. */
static void
committed(struct bh *bh, const uint8_t *image)
{
	struct rgrp *rg = bh->gl == NULL ? NULL : bh->gl->object;
	struct rgrp_bits *bi = NULL;
	uint32_t i = 0, len;
	unsigned b;

	for (b = 0; rg != NULL && b < rg->nbits && bi == NULL; b++)
		if (rg->bits[b].bh == bh)
			bi = &rg->bits[b];
	if (bi == NULL || bi->clone == NULL)
		return;
	rg->pending -= bi->pending;
	bi->pending = 0;
	rg->no_run = 0; /* rgrp_window.6 */
	/* One commit can free thousands of bitmaps, and nothing else runs. */
	len = (bi->nblocks + 3) / 4;
	if (!rg->fs->opts.discard &&
	    memcmp(image + bi->off, real_bits(bi), len) == 0)
		i = len;
	for (; i < len; i++) {
		uint8_t now = real_bits(bi)[i];
		uint8_t kept = find_freed(image[bi->off + i], now);

		bi->pending += (uint32_t)__builtin_popcount(kept);
		trim_note(rg, bi, i, find_freed(bi->clone[i], now | kept));
		bi->clone[i] = now | kept;
	}
	rg->pending += bi->pending;
	if (bi->pending == 0) {
		free(bi->clone);
		bi->clone = NULL;
		rgrp_cache_settle(rg);
	}
}

static bool
make_clone(struct rgrp_bits *bi)
{
	size_t len = (bi->nblocks + 3) / 4;

	if (bi->clone != NULL)
		return true;
	bi->clone = malloc(len);
	if (bi->clone == NULL)
		return false;
	memcpy(bi->clone, real_bits(bi), len);
	return true;
}

/*
 * Frees up to n blocks of one bitmap block, which must be in the state "from".
 * Returns their number; 0 means that the mount has withdrawn.
 */
static uint32_t
free_bits(struct rgrp *rg, uint64_t blkno, uint32_t n, unsigned from)
{
	uint32_t i = (uint32_t)(blkno - rg->ri.data0);
	uint32_t watched = od_get32(rg->gl->lm.lvb + RGRP_LVB_WATCH);
	struct rgrp_bits *bi = rgrp_bits_of(rg, i);

	n = bm_run(real_bits(bi), i - bi->start,
	    MIN(n, bi->start + bi->nblocks - i), from);
	if (n == 0) {
		(void)fs_corrupt(rg->fs, blkno,
		    "block to be freed is in state %u, not %u",
		    bm_get(real_bits(bi), i - bi->start), from);
		return 0;
	}
	trans_add_meta(bi->bh);
	if (!make_clone(bi)) {
		/* A4 cannot be kept, nor the transaction be taken back. */
		gfs_withdraw(rg->fs, "out of memory");
		return 0;
	}
	bm_fill(real_bits(bi), i - bi->start, n, GFS2_BLKST_FREE);
	if (watched > i && watched <= i + n)
		od_put32(rg->gl->lm.lvb + RGRP_LVB_WATCH, RGRP_WATCH_FREED);
	bi->pending += n;
	rg->pending += n;
	rg->hdr.free += n;
	log_on_commit_image(bi->bh, committed);
	return n;
}

void
rgrp_free_blocks(struct rgrp_hold *h, struct ginode *ip, uint64_t blkno,
    unsigned n, bool meta)
{
	struct rgrp *rg = h->rg;
	unsigned k, freed = 0;

	ASSERT(trans_active(rg->fs));
	do {
		k = free_bits(rg, blkno + freed, n - freed, GFS2_BLKST_USED);
		freed += k;
	} while (k > 0 && freed < n);
	for (k = 0; k < freed; k++) {
		if (meta)
			trans_add_revoke(ip->gl, blkno + k);
		else
			cache_forget(rg->fs, blkno + k);
	}
	ip->blocks -= MIN(ip->blocks, freed);
	quota_charge(ip, -(int64_t)freed);
	/* There is something to discard again. */
	rg->hdr.flags &= ~(uint32_t)GFS2_RGF_TRIMMED;
	write_header(rg);
	statfs_change(rg->fs, 0, freed, 0);
}

/* Between a dinode that has names, and one that has none. */
static void
change_dinode(struct rgrp_hold *h, uint64_t blkno, unsigned from, unsigned to)
{
	struct rgrp *rg = h->rg;
	uint32_t i = (uint32_t)(blkno - rg->ri.data0);
	struct rgrp_bits *bi = rgrp_bits_of(rg, i);
	unsigned state = bm_get(real_bits(bi), i - bi->start);

	ASSERT(trans_active(rg->fs));
	if (state != from) {
		fs_corrupt(rg->fs, blkno, "dinode is in state %u, not %u",
		    state, from);
		return;
	}
	set_state(bi, i, 1, to);
	if (to == GFS2_BLKST_UNLINKED)
		rg->unlinked++;
	else
		rg->unlinked--;
	write_header(rg);
}

void
rgrp_unlink_dinode(struct rgrp_hold *h, uint64_t blkno)
{
	change_dinode(h, blkno, GFS2_BLKST_DINODE, GFS2_BLKST_UNLINKED);
}

void
rgrp_name_dinode(struct rgrp_hold *h, uint64_t blkno)
{
	change_dinode(h, blkno, GFS2_BLKST_UNLINKED, GFS2_BLKST_DINODE);
}

void
rgrp_free_dinode(struct rgrp_hold *h, struct ginode *ip)
{
	struct rgrp *rg = h->rg;

	ASSERT(trans_active(rg->fs));
	if (free_bits(rg, ip->addr, 1, GFS2_BLKST_UNLINKED) == 0)
		return;
	/*
	 * The block's next inode must get a higher formal number, although
	 * fsck.gfs2 and gfs2_convert start the counter at 0.
	 */
	rg->hdr.igeneration = MAX(rg->hdr.igeneration, ip->formal + 1);
	rg->hdr.dinodes--;
	rg->unlinked--;
	rg->hdr.flags &= ~(uint32_t)GFS2_RGF_TRIMMED;
	write_header(rg);
	trans_add_revoke(ip->gl, ip->addr);
	quota_charge(ip, -1);
	statfs_change(rg->fs, 0, 1, -1);
}
