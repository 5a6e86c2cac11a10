/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Grows a mounted volume: appends resource groups in the new space at the end
 * of its device.
 *
 * grow.1  Growing holds the rindex glock in EX.  So one node grows at a time,
 *         and the others reread the index before their next allocation.
 * grow.2  A group's header and bitmaps are written before the transaction that
 *         adds it to the rindex, whose commit flushes the device first.  No
 *         node reads the group until then, so a crash leaves nothing harmful.
 * grow.3  One transaction adds the entries of a batch, the rindex blocks for
 *         them, and the new size of the volume.  After a crash a group exists
 *         completely or not at all, and the next attempt continues from there.
 * grow.4  Those blocks come from the first group of the batch, so a full volume
 *         can grow too.
 * grow.5  A node that still sees the smaller device would withdraw, so the
 *         other nodes are asked first (device_check.c).  A node of the first
 *         version measures its device only once, so it prevents growing.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/format/layout.h"
#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"

enum {
	BATCH = 8 /* groups per transaction */
};

#define SPACE_MIN (8ull << 20)	  /* less is not worth a group */
#define RGRP_MAX  (2048ull << 20) /* as in mkfs.gfs2 */

/* In blocks.  The size of a group includes its header and bitmaps. */
struct plan {
	uint64_t at, space;
	uint64_t each;
	unsigned n;
};

/* Plans groups of equal size, about as large as the existing ones. */
static void
make_plan(const struct gfs *fs, struct plan *p)
{
	const struct rgrps *rs = fs->rgrps;
	const struct rindex *ri = &rs->byindex[rs->n - 1]->ri;
	uint64_t max = RGRP_MAX >> fs->bshift, usual = 1;
	uint64_t end = dev_measure(fs->dev) >> fs->bshift;
	unsigned i;

	p->at = ri->data0 + ri->data;
	p->space = end > p->at ? end - p->at : 0;
	p->n = 0;
	if (p->space < SPACE_MIN >> fs->bshift)
		return;
	for (i = 0; i < rs->n; i++) {
		ri = &rs->byindex[i]->ri;
		usual = MAX(usual, (uint64_t)ri->length + ri->data);
	}
	usual = MIN(usual, max);
	p->n = (unsigned)MAX((p->space + usual / 2) / usual, (uint64_t)1);
	if (p->space / p->n >= max)
		p->n++;
	p->each = p->space / p->n;
}

/* grow.2.  Bypasses the cache: no node has ever read these blocks. */
static int
write_empty(struct gfs *fs, const struct rindex *ri, uint32_t skip)
{
	size_t len = (size_t)ri->length << fs->bshift;
	uint8_t *p = dev_alloc(len);
	int error;

	if (p == NULL)
		return ENOMEM;
	layout_empty_rgrp(ri, fs->bsize, skip, p);
	error = dev_write(fs->dev, ri->addr << fs->bshift, p, len);
	dev_free(p);
	/* The write may still complete later, when the group is in use. */
	if (error != 0)
		error = disk_write_failed(fs->rindex->gl,
		    "write a new resource group", error);
	return error;
}

/* Reads the last block of the rindex before the transaction changes it. */
static int
hold_end(struct ginode *ip, struct bh **bh)
{
	struct extent ext;
	int error;

	*bh = NULL;
	if (ip->height == 0)
		return inode_bh(ip, bh);
	error = bmap_map(ip, (ip->size - 1) >> ip->fs->bshift, 1, false, &ext);
	if (error == 0 && ext.blkno != 0)
		error = cache_read(ip->gl, ext.blkno, BH_JDATA, bh);
	return error;
}

struct batch {
	struct rindex ri[BATCH];
	uint8_t entries[BATCH * OD_RINDEX_SIZE];
	unsigned n;
	uint64_t blocks; /* data blocks */
};

/* grow.3, grow.4.  Sets *named once the first group is in fs->rgrps. */
static int
rindex_append_locked(struct gfs *fs, const struct batch *b, struct rgrp_hold *h,
    bool *named)
{
	struct ginode *ip = fs->rindex;
	size_t len = (size_t)b->n * OD_RINDEX_SIZE;
	unsigned need;
	int error;

	need = bmap_need(ip, ip->size >> fs->bshift,
		   ((len + OD_RINDEX_SIZE) >> fs->bshift) + 2) +
	    1;
	error =
	    trans_begin(fs, rgrp_log_blocks(h, need) + need + 2 * TR_DINODE, 0);
	if (error != 0)
		return error;
	error = rgrp_insert(h->rg);
	if (error == 0) {
		*named = true;
		ip->res = h;
		error = file_append(ip, b->entries, len, OD_RINDEX_SIZE);
		ip->res = NULL;
		statfs_change(fs, (int64_t)b->blocks, (int64_t)b->blocks, 0);
	}
	return trans_close(fs, error);
}

static int
rindex_append(struct gfs *fs, const struct batch *b)
{
	struct rgrp_hold h = { 0 };
	struct bh *end = NULL;
	struct rgrp *rg;
	bool named = false;
	int error;

	error = rgrp_new(fs, &b->ri[0], &rg);
	if (error != 0)
		return error;
	/* The next attempt must not find cached blocks of a failed one. */
	error = rgrp_lock(rg, GLS_EX, GLF_NOCACHE, &h.gh);
	if (error == 0) {
		h.rg = rg;
		error = hold_end(fs->rindex, &end);
		if (error == 0)
			error = rindex_append_locked(fs, b, &h, &named);
		cache_put(end);
		rgrp_release(&h);
	}
	if (!named)
		rgrp_destroy_one(rg);
	/* Loads the other groups of the batch. */
	return error != 0 ? error : rgrp_read_index(fs);
}

/* Adds one batch, under the rindex glock.  *added is 0 if no space is left. */
static int
grow_locked(struct gfs *fs, uint64_t *added)
{
	struct batch *b;
	struct plan p;
	uint64_t len;
	int error;

	*added = 0;
	error = rgrp_read_index(fs);
	if (error != 0)
		return error;
	make_plan(fs, &p);
	if (p.n == 0)
		return 0;
	b = calloc(1, sizeof(*b));
	if (b == NULL)
		return ENOMEM;
	for (; error == 0 && b->n < BATCH && p.n > 0; b->n++, p.n--) {
		len = p.n > 1 ? p.each : p.space;
		layout_rgrp(&b->ri[b->n], fs->bsize, p.at, len);
		rindex_encode(&b->ri[b->n], b->entries + b->n * OD_RINDEX_SIZE);
		error =
		    write_empty(fs, &b->ri[b->n], p.n > 1 ? (uint32_t)len : 0);
		b->blocks += b->ri[b->n].data;
		p.at += len;
		p.space -= len;
	}
	if (error == 0)
		error = rindex_append(fs, b);
	if (error == 0)
		*added = b->blocks << fs->bshift;
	free(b);
	return error;
}

/* grow.5 */
static int
check_other_nodes(struct gfs *fs, char *why, size_t whylen)
{
	if (fs->lmops->all_look != NULL && !fs->lmops->all_look(fs->lm)) {
		snprintf(why, whylen,
		    "a node of the cluster runs a version of clusterd that "
		    "cannot grow volumes: update it first");
		return EOPNOTSUPP;
	}
	return device_check_sizes(fs, dev_measure(fs->dev), why, whylen);
}

static int
grow_volume(struct gfs *fs, uint64_t *added, char *why, size_t whylen)
{
	struct gholder gh;
	uint64_t n = 1;
	int error;

	error = check_other_nodes(fs, why, whylen);
	while (error == 0 && n > 0) {
		error = inode_lock(fs->rindex, GLS_EX, 0, &gh);
		if (error != 0)
			break;
		error = grow_locked(fs, &n);
		glock_release(&gh);
		*added += n;
	}
	if (*added > 0) {
		gfs_log(fs, "the volume has grown by %llu MB",
		    (unsigned long long)(*added >> 20));
		/* Makes the new size visible to df(1) on all nodes. */
		if (error == 0)
			error = log_flush(fs, LHF_NORMAL);
		if (error == 0)
			error = statfs_sync(fs);
		stats_grown(fs);
	}
	return error;
}

int
gfs_grow(struct gfs *fs, uint64_t *added, char *why, size_t whylen)
{
	int error = gate_enter(fs, NULL);

	*added = 0;
	why[0] = '\0';
	if (error == 0) {
		error = grow_volume(fs, added, why, whylen);
		gate_leave(fs);
	}
	if (error != 0 && why[0] == '\0')
		snprintf(why, whylen, "%s",
		    fs->withdrawn ? fs->withdraw_why : strerror(error));
	return error;
}
