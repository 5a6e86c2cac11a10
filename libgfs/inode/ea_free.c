/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Freeing the blocks of extended attributes: all of them, when the inode goes
 * away, or those of values that were replaced or removed.
 *
 * The dinode leads to one attribute block, or to an indirect block of them.
 * A record in an attribute block may lead to value blocks.  Each block goes
 * in a transaction that also clears the pointer to it, so a crash at any
 * point leaves something that the next deleter understands.
 */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "bmap.h"
#include "ea.h"
#include "ops.h"

/* A pointer in a block, to be cleared. */
struct ea_ptr {
	struct bh *bh;
	unsigned off;
	unsigned rec; /* of a value: its record, and how many it keeps */
	unsigned left;
};

static int
clear_ptr(struct ginode *ip, void *arg)
{
	struct ea_ptr *p = arg;

	trans_add_meta(p->bh);
	od_put64(p->bh->data + p->off, 0);
	return 0;
}

static int
clear_value(struct ginode *ip, void *arg)
{
	struct ea_ptr *p = arg;

	clear_ptr(ip, arg);
	ea_set_num_ptrs(p->bh->data, p->rec, p->left);
	return 0;
}

static int
clear_eattr(struct ginode *ip, void *arg)
{
	ip->eattr = 0;
	ip->diskflags &= ~(uint32_t)GFS2_DIF_EA_INDIRECT;
	return 0;
}

/* The value blocks of one record. */
static int
free_values(struct ginode *ip, struct bh *bh, const struct ea_rec *r)
{
	struct ea_ptr p = { .bh = bh, .rec = r->off };
	unsigned i;
	uint64_t ptr;
	int error;

	for (i = r->num_ptrs; i-- > 0;) {
		p.off = ea_value_off(r) + i * 8;
		p.left = i;
		ptr = od_get64(bh->data + p.off);
		if (ptr == 0)
			continue;
		error = ea_check_value_block(ip, bh, ptr);
		if (error == 0)
			error = bmap_free_one(ip, ptr, 1, clear_value, &p);
		if (error != 0)
			return error;
	}
	return 0;
}

/* Walks the records of one attribute block, which tile it. */
static int
free_records(struct ginode *ip, struct bh *bh, bool all)
{
	struct ea_rec r;
	int more, error = 0;

	memset(&r, 0, sizeof(r));
	while (
	    error == 0 && (more = ea_next(bh->data, ip->fs->bsize, &r)) != 0) {
		if (more < 0)
			return damage_found(ip->gl, bh->blkno,
			    "impossible extended attribute");
		if (r.num_ptrs > 0 && (all || r.type == GFS2_EATYPE_UNUSED))
			error = free_values(ip, bh, &r);
	}
	return error;
}

int
ea_free_dropped(struct ginode *ip, struct bh *bh)
{
	return free_records(ip, bh, false);
}

static int
free_block(struct ginode *ip, uint64_t blkno)
{
	struct bh *bh;
	int error;

	error = bmap_check_ptr(ip, ip->addr, blkno);
	if (error == 0)
		error = cache_read_meta(ip->gl, blkno, GFS2_METATYPE_EA, &bh);
	if (error != 0)
		return error;
	error = free_records(ip, bh, true);
	cache_put(bh);
	return error;
}

static int
free_indirect(struct ginode *ip)
{
	struct ea_ptr p = { .off = 0 };
	unsigned i;
	uint64_t ptr;
	int error;

	error = bmap_check_ptr(ip, ip->addr, ip->eattr);
	if (error == 0)
		error =
		    cache_read_meta(ip->gl, ip->eattr, GFS2_METATYPE_IN, &p.bh);
	if (error != 0)
		return error;
	for (i = ip->fs->inptrs; i-- > 0 && error == 0;) {
		p.off = bmap_ptr_off(1, i);
		ptr = od_get64(p.bh->data + p.off);
		if (ptr == 0)
			continue;
		error = free_block(ip, ptr);
		if (error == 0)
			error = bmap_free_one(ip, ptr, 1, clear_ptr, &p);
	}
	cache_put(p.bh);
	return error;
}

int
ea_free(struct ginode *ip)
{
	int error;

	if (ip->eattr == 0)
		return 0;
	if (ip->diskflags & GFS2_DIF_EA_INDIRECT)
		error = free_indirect(ip);
	else
		error = free_block(ip, ip->eattr);
	if (error == 0)
		error = bmap_free_one(ip, ip->eattr, 0, clear_eattr, NULL);
	return error;
}
