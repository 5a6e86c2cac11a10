/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changes bitmaps and allocates blocks for the checker.  One group at a time is
 * in memory; writing it also makes its header and its counts right.
 */

#include "libgfs/format/bitmap.h"
#include "check_int.h"

void
check_flush(struct check *c)
{
	struct walk_group *g = &c->group;
	uint32_t index = c->loaded - 1, done = 0, off, n;
	struct tally *t;
	struct block b;

	if (!c->dirty || c->loaded == 0)
		return;
	c->dirty = false;
	t = &c->tally[index];
	g->hdr.free = t->free = g->count[GFS2_BLKST_FREE];
	t->unlinked = g->count[GFS2_BLKST_UNLINKED];
	g->hdr.dinodes = t->dinodes = g->count[GFS2_BLKST_DINODE] + t->unlinked;
	g->hdr.skip = c->loaded == c->vol.ngroups ?
	    0 :
	    (uint32_t)(c->vol.groups[index + 1].addr - g->ri.addr);
	g->hdr.data0 = g->ri.data0;
	g->hdr.data = g->ri.data;
	g->hdr.bitbytes = g->ri.bitbytes;
	for (uint32_t i = 0; i < g->ri.length; i++, done += n) {
		memset(&b, 0, sizeof(b));
		if (i == 0)
			rgrp_encode(&g->hdr, b.b);
		else
			meta_encode(b.b, GFS2_METATYPE_RB, 0);
		off = i == 0 ? OD_RGRP_SIZE : OD_META_SIZE;
		n = MIN(c->vol.bsize - off, g->ri.bitbytes - done);
		memcpy(b.b + off, g->bits + done, n);
		check_write(c, g->ri.addr + i, &b);
	}
}

/* NULL after an error. */
struct walk_group *
check_group(struct check *c, uint32_t index)
{
	if (c->error == 0 && c->loaded != index + 1) {
		check_flush(c);
		c->loaded = 0;
		if (check_ok(c,
			walk_group_read(&c->vol, &c->vol.groups[index],
			    &c->group)))
			c->loaded = index + 1;
	}
	return c->error == 0 ? &c->group : NULL;
}

/* Deleted files count for the next generation too: handles may name them. */
static bool
search_lost(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	struct walk_group *g = arg;
	uint64_t i = blkno - g->ri.data0;
	bool lost = i >= g->lost_from && i < g->lost_to &&
	    bm_get(g->bits, (uint32_t)i) == GFS2_BLKST_FREE;
	struct dinode di;

	if (lost && meta_check(p, GFS2_METATYPE_LF) == OD_OK)
		PUSH(c, c->loose, blkno);
	if (dinode_decode(&di, p, c->vol.bsize, blkno, c->vol.max_height) !=
	    OD_OK)
		return false;
	if (g->bad_header && di.num.formal < INT64_MAX)
		g->hdr.igeneration = MAX(g->hdr.igeneration, di.num.formal + 1);
	if (lost && di.nlink > 0)
		PUSH(c, c->unlisted, blkno);
	return false;
}

void
check_repair_group(struct check *c, uint32_t index)
{
	struct walk_group *g = check_group(c, index);

	if (g == NULL)
		return;
	check_found(c, 0,
	    "resource group at block %" PRIu64 ": %s; rebuild it "
	    "from the files",
	    g->ri.addr, g->damage);
	c->tally[index].repaired = c->tally[index].stale = true;
	c->tally[index].lost = g->lost_to > 0;
	(void)check_scan(c, g->ri.data0 + g->lost_from,
	    (g->bad_header ? g->ri.data : g->lost_to) - g->lost_from,
	    search_lost, g);
	g->hdr.igeneration = MAX(g->hdr.igeneration, 1u);
	c->dirty = true;
	check_flush(c);
}

struct stale {
	uint64_t generation; /* the group's next one, by its header */
	int64_t made;	     /* the time of mkfs */
	bool missing;	     /* statfs is lost, or counts more inodes */
};

static bool
note_forgotten(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	const struct stale *s = arg;
	struct dinode di;
	bool newer;

	if (dinode_decode(&di, p, c->vol.bsize, blkno, c->vol.max_height) !=
	    OD_OK)
		return false;
	if (di.num.formal >= c->group.hdr.igeneration &&
	    di.num.formal < INT64_MAX) {
		c->group.hdr.igeneration = di.num.formal + 1;
		c->dirty = true;
	}
	if (di.nlink == 0 || check_state(c, blkno) >= GFS2_BLKST_UNLINKED)
		return false;
	newer = di.num.formal >= s->generation && di.ctime >= s->made;
	c->run->forgotten += newer;
	if (newer || s->missing)
		PUSH(c, c->unlisted, blkno);
	return false;
}

void
check_search_stale(struct check *c)
{
	const struct walk_group *g;
	struct stale s = { 0 };
	int64_t listed = 0;

	check_flush(c);
	for (uint32_t i = 0; i < c->vol.ngroups; i++)
		listed += c->tally[i].dinodes;
	s.missing = c->run->expected < 0 || c->run->expected > listed;
	for (uint32_t i = 0; i < c->vol.ngroups; i++) {
		if (!c->tally[i].stale || (g = check_group(c, i)) == NULL)
			continue;
		c->tally[i].stale = false;
		s.made = check_mkfs_time(c);
		s.generation = g->hdr.igeneration;
		(void)check_scan(c, g->ri.data0, g->ri.data, note_forgotten,
		    &s);
	}
}

unsigned
check_state(struct check *c, uint64_t blkno)
{
	struct walk_group *g = check_group(c, walk_group_of(&c->vol, blkno));

	return g == NULL ? GFS2_BLKST_USED :
			   bm_get(g->bits, (uint32_t)(blkno - g->ri.data0));
}

void
check_set_state(struct check *c, uint64_t blkno, unsigned state)
{
	unsigned old = check_state(c, blkno);
	struct walk_group *g = &c->group;

	if (c->error != 0 || old == state)
		return;
	bm_set(g->bits, (uint32_t)(blkno - g->ri.data0), state);
	g->count[old]--;
	g->count[state]++;
	g->hdr.flags &= ~(uint32_t)GFS2_RGF_TRIMMED;
	c->dirty = true;
}

void
check_adopt(struct check *c, uint64_t addr)
{
	struct dinode di;

	if (check_state(c, addr) >= GFS2_BLKST_UNLINKED ||
	    !check_dinode(c, addr, &di))
		return;
	if (!c->tally[c->loaded - 1].lost)
		check_found(c, addr,
		    "the bitmap does not list its dinode; correct the bitmap");
	check_set_state(c, addr, GFS2_BLKST_DINODE);
	c->adopted = c->tally[walk_group_of(&c->vol, addr)].stale = true;
	if (S_ISDIR(di.mode))
		PUSH(c, c->dirs, (struct dirinfo){ .addr = addr });
}

void
check_drop(struct check *c, uint64_t addr)
{
	struct dinode di;

	if (!check_dinode(c, addr, &di))
		return;
	di.nlink = 0;
	check_put_dinode(c, &di);
	check_set_state(c, addr, GFS2_BLKST_FREE);
}

uint64_t
check_free_blocks(struct check *c)
{
	uint64_t n = 0;

	check_flush(c);
	for (uint32_t g = 0; g < c->vol.ngroups; g++)
		n += c->tally[g].free;
	return n;
}

/* Searches from the last allocation on, then from the start. */
int
check_take(void *arg, uint64_t *n, uint64_t *blkno)
{
	struct check *c = arg;
	uint32_t first = walk_group_of(&c->vol, c->goal), index, i;
	struct walk_group *g;

	first = first == WALK_NO_GROUP ? 0 : first;
	for (uint64_t k = 0; k <= c->vol.ngroups; k++, c->goal = 0) {
		index = (uint32_t)((first + k) % c->vol.ngroups);
		if (c->tally[index].free == 0 && c->loaded != index + 1)
			continue;
		if ((g = check_group(c, index)) == NULL)
			return c->error;
		i = bm_find(g->bits,
		    c->goal == 0 ? 0 : (uint32_t)(c->goal - g->ri.data0),
		    g->ri.data, GFS2_BLKST_FREE);
		if (i == BM_NONE || (g->hdr.flags & GFS2_RGF_NOALLOC) != 0)
			continue;
		*n = bm_run(g->bits, i, (uint32_t)MIN(*n, g->ri.data - i),
		    GFS2_BLKST_FREE);
		*blkno = g->ri.data0 + i;
		for (uint64_t b = 0; b < *n; b++)
			check_set_state(c, *blkno + b, GFS2_BLKST_USED);
		c->goal = *blkno + *n - 1;
		return c->error;
	}
	check_fail(c, ENOSPC,
	    "the volume has too few free blocks for the repair: "
	    "mount it read-only and copy the files");
	return c->error;
}

/* Its address is 0 after an error. */
struct inum
check_new_inode(struct check *c)
{
	struct rgrp_hdr *h = &c->group.hdr;
	struct inum num = { 0 };
	uint64_t n = 1;

	if (check_take(c, &n, &num.addr) != 0)
		return (struct inum){ 0 };
	check_set_state(c, num.addr, GFS2_BLKST_DINODE);
	num.formal = MAX(h->igeneration, 1u);
	h->igeneration = num.formal + 1;
	return num;
}
