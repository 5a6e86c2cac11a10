/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tells the group headers of this volume from those that an earlier volume has
 * left in free blocks.  Headers carry no UUID, but rg_skip joins them to
 * chains.  The first of these rules that applies chooses the header behind a
 * gap.
 *
 * chain.1  The names decide.  A bitmap of this volume lists the inodes that the
 *          names lead to, and their blocks.  It lists no other inode, unless a
 *          directory is damaged.
 * chain.2  The journals and system files precede all users' inodes, and
 *          overwrite the start of an earlier volume.  So a chain that begins
 *          with them is foreign if a user's inode lies before it.  Otherwise it
 *          is taken, unless a rival lists an inode that changed later.
 * chain.3  The other groups have equal sizes.  So a header is taken if the gap
 *          is a multiple of its group, or of the group before the gap.
 * chain.4  A chain is foreign if a rival's header has overwritten a block that
 *          it uses.  A chain without a rival is taken, and so is the first of
 *          chains that list no inode.
 * chain.5  Otherwise the check stops, and the user chooses.
 */

#include "libgfs/format/bitmap.h"
#include "check_layout.h"

bool
check_describes(const uint8_t *p, uint32_t bsize, uint64_t addr,
    struct rindex *ri, uint32_t *skip)
{
	uint8_t entry[OD_RINDEX_SIZE];
	struct rgrp_hdr h;

	if (rgrp_decode(&h, p) != OD_OK || h.data0 <= addr ||
	    h.data0 - addr > UINT32_MAX)
		return false;
	*skip = h.skip;
	rindex_encode(&(struct rindex){ addr, (uint32_t)(h.data0 - addr),
			  h.data0, h.data, h.bitbytes },
	    entry);
	return rindex_decode(ri, entry, sizeof(entry), bsize) == OD_OK;
}

bool
check_header(struct check *c, uint64_t addr, struct rindex *ri, uint32_t *skip)
{
	struct block b;

	if (addr == 0 || addr >= dev_size(c->vol.dev) >> c->vol.bshift)
		return false;
	check_read(c, addr, &b);
	return check_describes(b.b, c->vol.bsize, addr, ri, skip);
}

static void
add_run(struct reach *r, uint64_t blkno, uint64_t len)
{
	struct reach_run *last =
	    r->runs.n > 0 ? &r->runs.v[r->runs.n - 1] : NULL;

	if (last != NULL && blkno >= last->from && blkno <= last->to)
		last->to = MAX(last->to, blkno + len);
	else
		PUSH(r->c, r->runs, (struct reach_run){ blkno, blkno + len });
}

static void
note_blocks(struct walk *w, struct walk_ref *ref)
{
	add_run(w->arg, ref->blkno, ref->len);
}

static void
add_name(struct reach *r, uint64_t addr, unsigned type)
{
	if (addr == 0 || map_find(&r->named, addr) != NULL)
		return;
	*check_slot(r->c, &r->named, addr) = type + 1;
	PUSH(r->c, r->inodes, addr);
}

static void
note_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	add_name(w->arg, d->h.num.addr, d->h.type);
}

void
check_reach(struct reach *r)
{
	static const struct walk_ops ops = { note_blocks, note_entry, NULL };
	struct check *c = r->c;
	size_t sound = 0, n;
	struct walk w;
	uint64_t addr;

	if (r->known)
		return;
	r->known = true;
	add_name(r, c->sb.master.addr, DT_DIR);
	add_name(r, c->sb.root.addr, DT_DIR);
	r->whole = r->inodes.n == 2;
	for (size_t i = 0; i < r->inodes.n && c->error == 0; i++) {
		addr = r->inodes.v[i];
		w = check_walk(c, addr, &ops, r);
		if (w.damaged != 0 &&
		    *check_slot(c, &r->named, addr) == DT_DIR + 1)
			r->whole = false;
		if ((w.damaged & 1 << WALK_BAD_DINODE) != 0)
			continue;
		r->inodes.v[sound++] = addr;
		add_run(r, addr, 1);
	}
	r->inodes.n = sound;
	SORT(r->inodes, check_by_addr);
	SORT(r->runs, check_by_addr);
	/* Joins the runs in place. */
	n = r->runs.n;
	r->runs.n = 0;
	for (size_t i = 0; i < n; i++)
		add_run(r, r->runs.v[i].from,
		    r->runs.v[i].to - r->runs.v[i].from);
}

void
check_reach_free(struct reach *r)
{
	map_free(&r->named);
	free(r->inodes.v);
	free(r->runs.v);
}

/* The index of the first run that ends behind this block. */
static size_t
find_run(struct reach *r, uint64_t blkno)
{
	size_t lo = 0, hi, mid;

	check_reach(r);
	for (hi = r->runs.n; lo < hi;) {
		mid = lo + (hi - lo) / 2;
		if (r->runs.v[mid].to <= blkno)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

bool
check_reaches(struct reach *r, uint64_t from, uint64_t to)
{
	size_t i = find_run(r, from);

	return i < r->runs.n && r->runs.v[i].from < to;
}

/* A block in use confirms nothing: the earlier volume may have been full. */
static int64_t
score_bitmap(struct reach *r, const struct walk_group *g)
{
	uint64_t data0 = g->ri.data0, end = data0 + g->ri.data;
	int64_t score = -(int64_t)check_reaches(r, g->ri.addr, data0);
	const struct reach_run *run;
	uint32_t at;

	for (size_t i = find_run(r, data0);
	     i < r->runs.n && (run = &r->runs.v[i])->from < end; i++)
		for (uint64_t b = MAX(run->from, data0); b < MIN(run->to, end);
		     b++) {
			at = (uint32_t)(b - data0);
			score -= bm_get(g->bits, at) == GFS2_BLKST_FREE &&
			    (at < g->lost_from || at >= g->lost_to);
		}
	for (at = 0; (at = walk_group_dinode(g, at)) < g->ri.data; at++)
		if (map_find(&r->named, data0 + at) != NULL)
			score++;
		else if (r->whole && bm_get(g->bits, at) == GFS2_BLKST_DINODE)
			score--;
	return score;
}

/* The groups that rg_skip leads to, until the names decide. */
struct chain {
	uint64_t addr, end;
	int64_t score;
	bool system;  /* it begins with a system file */
	bool used;    /* it lists an inode */
	int64_t time; /* when the first of those changed */
};

static void
add_group(struct reach *r, struct chain *ch, const struct rindex *ri)
{
	struct check *c = r->c;
	struct walk_group g = { 0 };
	struct dinode di;
	uint32_t at;

	/* The survey reports a short device. */
	ch->end = ri->data0 + ri->data;
	if (ch->end <= dev_size(c->vol.dev) >> c->vol.bshift &&
	    check_ok(c, walk_group_read(&c->vol, ri, &g))) {
		ch->score = score_bitmap(r, &g);
		at = walk_group_dinode(&g, 0);
		if (!ch->used && at < ri->data &&
		    check_dinode(c, ri->data0 + at, &di)) {
			ch->time = di.ctime;
			ch->system = ri->addr == ch->addr && at == 0 &&
			    (di.flags & GFS2_DIF_SYSTEM) != 0;
		}
		ch->used |= at < ri->data;
	}
	walk_group_free(&g);
}

int64_t
check_score(struct reach *r, const struct rindex *ri)
{
	struct chain ch = { 0 };

	add_group(r, &ch, ri);
	return ch.score;
}

struct choice {
	struct reach *r;
	const struct gap *gap;
	struct map seen;    /* the headers of all chains so far */
	struct chain first; /* the first that the names leave open */
	uint64_t rival;	    /* of that chain */
	uint64_t chosen;
	unsigned chains;
	unsigned unsummed; /* headers without a valid checksum */
	bool files;	   /* the search has passed a user's inode */
};

static struct chain
follow_chain(struct choice *s, uint64_t addr)
{
	struct check *c = s->r->c;
	struct chain ch = { .addr = addr };
	struct rindex ri;
	uint32_t skip = 1;

	for (; skip != 0 && ch.score == 0 && check_header(c, addr, &ri, &skip);
	     addr += skip) {
		(void)check_slot(c, &s->seen, addr);
		add_group(s->r, &ch, &ri);
	}
	return ch;
}

/* chain.3.  Sizes differ by a block, and lose up to three to rounding. */
static bool
is_multiple(uint64_t gap, uint64_t size)
{
	uint64_t n = size == 0 ? 0 : (gap + size / 2) / size;

	return MAX(gap, n * size) - MIN(gap, n * size) <= (n + 2) * GFS2_NBBY;
}

/* chain.4 */
static bool
uses_block(struct check *c, uint64_t addr, uint64_t blkno)
{
	struct walk_group g = { 0 };
	struct rindex ri;
	uint32_t skip = 1;
	bool used = false;

	for (; skip != 0 && addr < blkno && check_header(c, addr, &ri, &skip);
	     addr += skip)
		if (blkno - ri.data0 < ri.data &&
		    check_ok(c, walk_group_read(&c->vol, &ri, &g)))
			used = bm_get(g.bits, (uint32_t)(blkno - ri.data0)) !=
			    GFS2_BLKST_FREE;
	walk_group_free(&g);
	return used;
}

/* chain.2, chain.4 */
static bool
beats_rival(const struct chain *first, const struct chain *rival)
{
	if (first->system)
		return rival->time <= first->time;
	return !first->used && !rival->used;
}

/* Returns true when the search is over. */
static bool
weigh_header(struct choice *s, const struct rindex *ri, uint32_t skip)
{
	struct check *c = s->r->c;
	uint64_t gap = ri->addr - MIN(ri->addr, s->gap->from);
	struct chain ch;

	s->chains++;
	/* Growing leaves rg_skip 0, or wrong by a few blocks. */
	if (is_multiple(gap, 0) ||
	    ri->addr << c->vol.bshift == c->run->opts->group) {
		s->chosen = ri->addr;
		return true;
	}
	ch = follow_chain(s, ri->addr);
	if (ch.score < 0 ||
	    (ch.score == 0 &&
		(ri->addr >= s->gap->end || (ch.system && s->files))))
		return false;
	if (ch.score > 0 ||
	    (!ch.system &&
		(is_multiple(gap, s->gap->before) ||
		    is_multiple(gap,
			skip != 0 ? skip : ri->length + ri->data))))
		s->chosen = ri->addr;
	else if (s->first.addr == 0 ||
	    (s->rival == 0 && uses_block(c, s->first.addr, ri->addr)))
		s->first = ch;
	else if (s->rival == 0 && !beats_rival(&s->first, &ch))
		s->rival = ri->addr;
	return s->chosen != 0;
}

static bool
weigh_block(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	struct choice *s = arg;
	struct rgrp_hdr h;
	struct rindex ri;
	struct dinode di;
	uint32_t skip;

	/* A rival has a header inside the chain, and within a group's reach. */
	if (s->first.addr != 0 &&
	    blkno >= MIN(s->first.end,
			 s->first.addr + (CHECK_GROUP_MAX >> c->vol.bshift)))
		return true;
	if (dinode_decode(&di, p, c->vol.bsize, blkno, c->vol.max_height) ==
	    OD_OK)
		s->files |= (di.flags & GFS2_DIF_SYSTEM) == 0;
	/* One wrong checksum is a flipped bit. */
	if (rgrp_decode(&h, p) == OD_OK && h.data0 == 0 &&
	    (h.crc == 0 || s->unsummed++ > 0) &&
	    !check_reaches(s->r, blkno, blkno + 1))
		check_fail(c, EINVAL,
		    "the resource groups are lost from the rindex, and "
		    "their headers are too old to describe "
		    "them: use fsck.gfs2");
	return check_describes(p, c->vol.bsize, blkno, &ri, &skip) &&
	    map_find(&s->seen, blkno) == NULL && weigh_header(s, &ri, skip);
}

uint64_t
check_choose(struct reach *r, const struct gap *gap)
{
	struct choice s = { .r = r, .gap = gap };
	struct check *c = r->c;

	(void)check_scan(c, gap->scan, gap->to - gap->scan, weigh_block, &s);
	map_free(&s.seen);
	c->remains |= s.chains > (s.chosen != 0 || s.first.addr != 0);
	if (s.chosen == 0 && s.rival != 0)
		check_refuse_rivals(c, s.first.addr << c->vol.bshift,
		    s.rival << c->vol.bshift);
	return s.chosen != 0 ? s.chosen : s.first.addr;
}

void
check_refuse_rivals(struct check *c, uint64_t first, uint64_t second)
{
	check_fail(c, EINVAL,
	    "the disk has resource groups of two volumes, and nothing shows "
	    "which is the later one: compare the reports of -n --group %" PRIu64
	    " and -n --group %" PRIu64 ", and repair with the right one",
	    first, second);
}
