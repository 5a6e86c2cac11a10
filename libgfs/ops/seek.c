/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * SEEK_DATA and SEEK_HOLE.  A search reads 515 indirect blocks per GiB, and
 * must not stop the file's writers for that long.
 *
 * seek.1  The glock is released between parts of about eight batches of reads.
 *     Each part advances, even if another node has taken the cache away.
 * seek.2  A tree with no pointer past the file's last block is a subset of the
 *     complete tree.  If both have as many blocks, the file has no hole.
 * seek.3  The kernel holds its inode lock for the whole call, and this node's
 *     writes and syncs need that lock.  So a brief search has BRIEF_PARTS,
 *     and counts the rest as data, which lseek(2) allows.  Data is never
 *     reported as a hole.
 */

#include <errno.h>
#include <limits.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/ea.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/cache_int.h"

enum {
	MISS_COST = 512, /* a cached indirect block costs 1 */
	PART_COST = 10 * MISS_COST,
	BRIEF_PARTS = 6
};

struct search {
	struct ginode *ip;
	bool data;		 /* is wanted, not a hole */
	uint64_t began, at, end; /* logical blocks; began: this part */
	unsigned cost;		 /* of this part */
	bool found;
};

/* Do the extended attributes take exactly one block? */
static bool
single_ea_block(struct ginode *ip)
{
	struct ea_rec r = { 0 };
	struct bh *bh;
	int more;

	if ((ip->diskflags & GFS2_DIF_EA_INDIRECT) != 0 ||
	    ea_block(ip, 0, &bh) != 0)
		return 0;
	do
		more = ea_next(bh->data, ip->fs->bsize, &r);
	while (more == 1 && r.num_ptrs == 0);
	cache_put(bh);
	return more == 0;
}

static int
read_level(struct ginode *ip, uint64_t blkno, unsigned level, struct bh **bh)
{
	return cache_read_meta(ip->gl, blkno,
	    level == 0 ? GFS2_METATYPE_DI : GFS2_METATYPE_IN, bh);
}

/* seek.2 for a file of n blocks.  False if in doubt. */
static bool
is_complete(struct ginode *ip, uint64_t n)
{
	uint64_t ptr = ip->addr, blocks = 1 + (ip->eattr != 0);
	struct metapath mp;
	struct bh *bh;
	bool is;

	if (!bmap_path(ip->fs, n - 1, ip->height, &mp))
		return false;
	for (unsigned level = 0; level < mp.height; level++) {
		blocks += n;
		n = (n - 1) / ip->fs->inptrs + 1;
	}
	is = ip->blocks == blocks && (ip->eattr == 0 || single_ea_block(ip));
	for (unsigned level = 0; is && level < mp.height; level++) {
		if (read_level(ip, ptr, level, &bh) != 0)
			return false;
		ptr = od_get64(bh->data + bmap_ptr_off(level, mp.idx[level]));
		is = rgrp_block_ok(ip->fs, ptr);
		for (unsigned i = mp.idx[level] + 1;
		     is && i < bmap_nptrs(ip->fs, level); i++)
			is = od_get64(bh->data + bmap_ptr_off(level, i)) == 0;
		cache_put(bh);
	}
	return is;
}

/* seek.1: charges the visit of an indirect block.  EAGAIN: the part is over. */
static int
charge_visit(struct search *s, uint64_t blkno)
{
	s->cost += cache_find(s->ip->fs->cache, blkno) != NULL ? 1 : MISS_COST;
	(void)env_pace(s->ip->fs->env);
	return s->cost > PART_COST && s->at > s->began ? EAGAIN : 0;
}

/*
 * Advances s->at within the pointer block that maps it; a pointer covers span
 * blocks.  The height of the tree bounds the recursion.
 */
static int
scan_pointers(struct search *s, uint64_t blkno, unsigned level, uint64_t span)
{
	struct ginode *ip = s->ip;
	unsigned n = bmap_nptrs(ip->fs, level), unread = 0;
	uint64_t ptr, slot = s->at / span;
	struct bh *bh = NULL;
	int error = read_level(ip, blkno, level, &bh);

	for (unsigned i = (unsigned)(slot % n);
	     error == 0 && i < n && !s->found && s->at < s->end; i++, slot++) {
		ptr = od_get64(bh->data + bmap_ptr_off(level, i));
		if (ptr == 0 || span == 1) {
			s->found = (ptr != 0) == s->data;
			if (!s->found)
				s->at = (slot + 1) * span;
			continue;
		}
		error = bmap_check_ptr(ip, blkno, ptr);
		if (error == 0)
			error = charge_visit(s, ptr);
		/* Most searches end in their first leaf. */
		if (error == 0 && i >= unread && s->at > s->began &&
		    span == ip->fs->inptrs)
			unread = i + 1 + bmap_ahead(ip, bh, level, i, n);
		if (error == 0)
			error = scan_pointers(s, ptr, level + 1,
			    span / ip->fs->inptrs);
	}
	cache_put(bh);
	return error;
}

/* One part, under the glock.  EAGAIN: *out is the answer of seek.3. */
static int
search_part(struct search *s, uint64_t off, uint64_t *out)
{
	struct ginode *ip = s->ip;
	const struct gfs *fs = ip->fs;
	uint64_t mapped = bmap_capacity(fs, ip->height);
	int error = 0;

	if (off >= ip->size)
		return ENXIO;
	s->began = s->at;
	s->end = (ip->size + fs->bsize - 1) >> fs->bshift;
	s->cost = 0;
	if (ip->height == 0 || !inode_is(ip, S_IFREG) ||
	    is_complete(ip, s->end)) {
		*out = s->data ? off : ip->size;
		return 0;
	}
	if (s->at < mapped)
		error = scan_pointers(s, ip->addr, 0, mapped / fs->diptrs);
	if (error == 0 && s->data && !s->found)
		return ENXIO;
	*out = s->at >= s->end || (error != 0 && !s->data) ?
	    ip->size :
	    MAX(off, s->at << fs->bshift);
	return error;
}

static int
seek_in_parts(struct ginode *ip, uint64_t off, bool data, unsigned parts,
    uint64_t *out)
{
	struct search s = { .ip = ip,
		.data = data,
		.at = off >> ip->fs->bshift };
	struct gholder gh;
	int error;

	for (; parts > 0; parts--) {
		error = env_stopped() ? EINTR : inode_lock(ip, GLS_SH, 0, &gh);
		if (error != 0)
			return error;
		error = search_part(&s, off, out);
		glock_release(&gh);
		if (error != EAGAIN)
			return error;
	}
	return 0;
}

int
gfs_seek(struct ginode *ip, uint64_t off, bool data, uint64_t *out)
{
	return seek_in_parts(ip, off, data, UINT_MAX, out);
}

int
gfs_seek_briefly(struct ginode *ip, uint64_t off, bool data, uint64_t *out)
{
	return seek_in_parts(ip, off, data, BRIEF_PARTS, out);
}
