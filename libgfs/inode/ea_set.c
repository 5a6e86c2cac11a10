/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changes extended attributes.
 *
 * ea_set.1  One transaction removes the old record and adds the new one with
 *           its whole value, so the change is atomic, even across a crash.
 * ea_set.2  All possible checks precede the transaction: the change is made in
 *           copies of the blocks, and the transaction only writes those.
 * ea_set.3  The blocks of an old value are freed afterwards, since they may be
 *           in another rgrp.  Until then an unused record points to them.
 * ea_set.4  All value blocks of a record are in one rgrp; the kernel relies on
 *           that.
 */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "bmap.h"
#include "ea.h"
#include "inode.h"
#include "ops.h"
#include "rgrp.h"

/* An attribute block, and a copy with its new contents. */
struct draft {
	struct bh *bh;
	uint8_t *data;
};

struct change {
	struct ginode *ip;
	const struct ea_item *it;
	struct draft old;   /* holds the old record, if bh is set */
	struct draft other; /* used if old has no space */
	struct draft *at;   /* gets the new record; NULL: a new block */
	struct ea_rec rec;  /* the new record */
	unsigned nblocks;   /* to be allocated */
	bool dropped;	    /* ea_set.3 */
};

static int
begin_draft(struct draft *d, struct bh *bh)
{
	uint32_t bsize = bh->fs->bsize;

	if (d->data == NULL)
		d->data = malloc(bsize);
	if (d->data == NULL)
		return ENOMEM;
	memcpy(d->data, bh->data, bsize);
	return 0;
}

/* Puts the new record into an existing block, if it fits. */
static int
find_space(struct change *c)
{
	struct ginode *ip = c->ip;
	uint32_t bsize = ip->fs->bsize;
	struct bh *bh;
	int error;

	if (c->old.bh != NULL && ea_put(c->old.data, bsize, c->it, &c->rec)) {
		c->at = &c->old;
		return 0;
	}
	for (unsigned i = 0; c->at == NULL; i++) {
		error = ea_block(ip, i, &bh);
		if (error != 0)
			return error == ENOENT ? 0 : error;
		if (c->old.bh != bh) {
			error = begin_draft(&c->other, bh);
			if (error == 0 &&
			    ea_put(c->other.data, bsize, c->it, &c->rec)) {
				c->other.bh = bh;
				c->at = &c->other;
				return 0;
			}
		}
		cache_put(bh);
		if (error != 0)
			return error;
	}
	return 0;
}

/* ea_set.2 */
static int
plan_change(struct change *c)
{
	struct ginode *ip = c->ip;
	struct ea_rec r;
	int error, nvalue;

	error = ea_find(ip, &c->it->name, &c->old.bh, &r);
	if (error == 0)
		error = ea_check_value(ip, c->old.bh, &r);
	if (error == 0)
		error = begin_draft(&c->old, c->old.bh);
	else if (error == ENODATA && c->it->value != NULL)
		error = 0;
	if (error != 0)
		return error;
	if (c->old.bh != NULL) {
		ea_drop(c->old.data, ip->fs->bsize, r.off);
		c->dropped = r.num_ptrs > 0;
	}
	if (c->it->value == NULL)
		return 0;
	nvalue = ea_value_blocks(ip->fs->bsize, c->it);
	if (nvalue < 0)
		return ERANGE;
	error = find_space(c);
	if (error != 0)
		return error;
	c->nblocks = (unsigned)nvalue;
	if (c->at != NULL)
		return 0;
	c->nblocks++;
	if (ip->eattr != 0 && (ip->diskflags & GFS2_DIF_EA_INDIRECT) == 0)
		c->nblocks++;
	return 0;
}

static int
alloc_meta_block(struct ginode *ip, uint32_t type, struct bh **bh)
{
	uint64_t blkno;
	unsigned n = 1;
	int error = rgrp_alloc_blocks(ip->res, ip, ip->goal, &n, &blkno);

	return error != 0 ? error : meta_new(ip, blkno, type, bh);
}

/* Writes the value blocks of record r, which is in block. */
static int
write_value(struct ginode *ip, const struct ea_item *it, uint8_t *block,
    const struct ea_rec *r)
{
	const uint8_t *p = it->value;
	uint8_t *ptrs = block + ea_value_off(r);
	size_t left = it->size, n;
	struct bh *bh;
	int error;

	for (unsigned i = 0; i < r->num_ptrs; i++, p += n, left -= n) {
		error = alloc_meta_block(ip, GFS2_METATYPE_ED, &bh);
		if (error != 0)
			return error;
		n = MIN(left, (size_t)ip->fs->jbsize);
		memcpy(bh->data + OD_META_SIZE, p, n);
		od_put64(ptrs + (size_t)i * 8, bh->blkno);
		cache_put(bh);
	}
	return 0;
}

/* In the transaction: links a new attribute block to the inode. */
static int
add_pointer(struct ginode *ip, uint64_t blkno)
{
	struct bh *bh;
	unsigned i = 0, off;
	int error;

	if (ip->eattr == 0) {
		ip->eattr = blkno;
		return 0;
	}
	if (ip->diskflags & GFS2_DIF_EA_INDIRECT) {
		error = meta_change(ip, ip->eattr, GFS2_METATYPE_IN, &bh);
	} else {
		error = alloc_meta_block(ip, GFS2_METATYPE_IN, &bh);
		if (error == 0) {
			od_put64(bh->data + bmap_ptr_off(1, 0), ip->eattr);
			ip->eattr = bh->blkno;
			ip->diskflags |= GFS2_DIF_EA_INDIRECT;
		}
	}
	if (error != 0)
		return error;
	do
		off = bmap_ptr_off(1, i++);
	while (i < ip->fs->inptrs && od_get64(bh->data + off) != 0);
	od_put64(bh->data + off, blkno);
	cache_put(bh);
	return 0;
}

static int
new_block(struct ginode *ip, const struct ea_item *it)
{
	struct ea_rec r;
	struct bh *bh;
	int error = alloc_meta_block(ip, GFS2_METATYPE_EA, &bh);

	if (error != 0)
		return error;
	ea_clear(bh->data, ip->fs->bsize);
	if (!ea_put(bh->data, ip->fs->bsize, it, &r))
		error = ERANGE;
	if (error == 0)
		error = write_value(ip, it, bh->data, &r);
	if (error == 0)
		error = add_pointer(ip, bh->blkno);
	cache_put(bh);
	return error;
}

static void
write_draft(const struct draft *d)
{
	if (d->bh == NULL)
		return;
	trans_add_meta(d->bh);
	memcpy(d->bh->data + OD_META_SIZE, d->data + OD_META_SIZE,
	    d->bh->fs->bsize - OD_META_SIZE);
}

/* ea_set.1 */
static int
apply_change(struct change *c)
{
	struct ginode *ip = c->ip;
	int error = 0;

	if (c->at != NULL)
		error = write_value(ip, c->it, c->at->data, &c->rec);
	else if (c->it->value != NULL)
		error = new_block(ip, c->it);
	if (error != 0)
		return error;
	write_draft(&c->old);
	write_draft(&c->other);
	return 0;
}

/*
 * Does the indirect block have a free pointer?  A block with a gap must not be
 * written: it may belong to a sparse file, whose indirect blocks have the same
 * type.
 */
static int
check_full(const struct change *c)
{
	struct ginode *ip = c->ip;
	struct bh *bh;
	bool has_free = false;
	int error;

	if (c->at != NULL || c->it->value == NULL ||
	    (ip->diskflags & GFS2_DIF_EA_INDIRECT) == 0)
		return 0;
	error = cache_read_meta(ip->gl, ip->eattr, GFS2_METATYPE_IN, &bh);
	if (error != 0)
		return error;
	for (unsigned i = 0; i < ip->fs->inptrs && error == 0; i++) {
		if (od_get64(bh->data + bmap_ptr_off(1, i)) == 0)
			has_free = true;
		else if (has_free)
			error = damage_found(ip->gl, bh->blkno,
			    "extended attributes have a gap");
	}
	cache_put(bh);
	return error == 0 && !has_free ? ENOSPC : error;
}

static int
commit_change(struct change *c, void (*also)(struct ginode *, void *),
    void *arg)
{
	struct ginode *ip = c->ip;
	struct gfs *fs = ip->fs;
	/* Two attribute blocks and the indirect block. */
	unsigned blocks = 2 * TR_EATTR + 1 + TR_DINODE;
	struct rgrp_hold h;
	int error = 0;

	memset(&h, 0, sizeof(h));
	if (c->nblocks > 0) {
		error = rgrp_reserve(fs, ip, c->nblocks, &h);
		if (error != 0)
			return error;
		blocks += rgrp_log_blocks(&h, c->nblocks) + c->nblocks;
	}
	error = trans_begin(fs, blocks, 0);
	if (error == 0) {
		ip->res = &h;
		error = apply_change(c);
		if (error == 0) {
			if (also != NULL)
				also(ip, arg);
			inode_touch(ip, false);
			error = inode_update(ip);
		}
		ip->res = NULL;
		error = trans_close(fs, error);
	}
	rgrp_release(&h);
	return error;
}

int
ea_set(struct ginode *ip, const struct ea_item *it,
    void (*also)(struct ginode *, void *), void *arg)
{
	struct change c = { .ip = ip, .it = it };
	int error;

	error = plan_change(&c);
	if (error == 0)
		error = check_full(&c);
	if (error == 0)
		error = commit_change(&c, also, arg);
	if (error == 0) {
		ea_cache_drop(ip);
		/*
		 * Failing to free the old value does not undo the change,
		 * unless the mount withdraws: then the journal is not written.
		 */
		if (c.dropped && ea_free_dropped(ip, c.old.bh) != 0 &&
		    gfs_withdrawn(ip->fs, NULL))
			error = EIO;
		(void)ea_cache_load(ip);
	}
	cache_put(c.old.bh);
	cache_put(c.other.bh);
	free(c.old.data);
	free(c.other.data);
	return error;
}

unsigned
ea_new_blocks(uint32_t bsize, const struct ea_item *it, unsigned n)
{
	unsigned blocks = n > 1 ? n + 1 : n;

	for (unsigned i = 0; i < n; i++)
		blocks += (unsigned)MAX(ea_value_blocks(bsize, &it[i]), 0);
	return blocks;
}

int
ea_new(struct ginode *ip, const struct ea_item *it, unsigned n)
{
	uint32_t bsize = ip->fs->bsize;
	struct ea_rec r;
	struct bh *bh;
	int error = 0;

	for (unsigned i = 0; i < n && error == 0; i++) {
		/* Two ACLs usually share a block. */
		if (i == 1 && ea_value_blocks(bsize, &it[1]) == 0) {
			error =
			    meta_change(ip, ip->eattr, GFS2_METATYPE_EA, &bh);
			if (error != 0)
				return error;
			if (ea_put(bh->data, bsize, &it[1], &r)) {
				cache_put(bh);
				continue;
			}
			cache_put(bh);
		}
		error = new_block(ip, &it[i]);
	}
	return error;
}
