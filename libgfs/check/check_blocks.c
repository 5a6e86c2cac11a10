/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Makes the bitmaps from the blocks' owners, and gives each block one owner.
 * An exact map has a byte for each block: the best claim to it, and whether
 * there is another.
 */

#include "libgfs/format/bitmap.h"
#include "check_int.h"

/* The block's contents confirm a claim to metadata, but none to data. */
enum claim {
	CLAIM_NONE,
	CLAIM_DATA_DAMAGED, /* of an inode with other damage */
	CLAIM_DATA,
	CLAIM_META_DAMAGED,
	CLAIM_META,
	CLAIM_DINODE,
	CLAIM_MASK = 7,
	CLAIM_TWICE = 8,
	/* In check.shared. */
	CLAIM_SETTLED = 16, /* the best owner has been seen */
	CLAIM_WAS_FREE = 32 /* its only owner may have a wrong pointer */
};

enum {
	SHARED_BYTES = 4 * sizeof(struct map_slot) /* for each block, at most */
};

static enum claim
claim_of(const struct check *c, const struct dinode *di, enum walk_kind kind)
{
	const uint64_t *journal = map_find(&c->journals, di->num.addr);
	bool damaged = di->nlink == 0 || check_damage_of(c, di->num.addr) != 0;

	if (journal != NULL && *journal == JOURNAL_CONTIGUOUS)
		return CLAIM_META;
	if (kind == WALK_DATA)
		return damaged ? CLAIM_DATA_DAMAGED : CLAIM_DATA;
	return damaged ? CLAIM_META_DAMAGED : CLAIM_META;
}

static void
claim_run(struct check *c, uint64_t blkno, uint32_t len, enum claim how)
{
	uint32_t g = walk_group_of(&c->vol, blkno);
	uint8_t *p = c->tally[g].claims;

	if (p == NULL)
		return;
	for (p += blkno - c->vol.groups[g].data0; len > 0; len--, p++)
		*p = (uint8_t)(*p == CLAIM_NONE ?
			how :
			MAX(*p & (unsigned)CLAIM_MASK, how) | CLAIM_TWICE);
}

static void
claim_blocks(struct walk *w, struct walk_ref *ref)
{
	claim_run(w->arg, ref->blkno, ref->len,
	    claim_of(w->arg, &w->di, ref->kind));
}

static void
claim_dinode(struct walk *w, uint64_t addr, const uint8_t *p, unsigned state)
{
	if (check_ok(w->arg, walk_inode(w, addr, p)) && w->di.mode != 0)
		claim_run(w->arg, addr, 1, CLAIM_DINODE);
}

static bool
note_leaf(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	if (meta_check(p, GFS2_METATYPE_LF) == OD_OK)
		PUSH(c, c->loose, blkno);
	return false;
}

/* Does a directory wait for leaves that its table has lost? */
static bool
leaves_wanted(const struct check *c)
{
	for (size_t i = 0; i < c->damaged.size; i++)
		if ((c->damaged.slots[i].value & DAMAGED_TREE) != 0 &&
		    check_dir(c, c->damaged.slots[i].key) != NULL)
			return true;
	return c->sb.root.addr == 0;
}

static void
report_blocks(struct check *c, uint32_t index, uint32_t n, const char *what)
{
	if (n > 0)
		check_found(c, 0,
		    "resource group at block %" PRIu64 ": blocks %s (%u)",
		    c->vol.groups[index].addr, what, n);
}

/* check_unshare() will look for the block's owners. */
static void
suspect_sharing(struct check *c, uint32_t index, uint32_t i, unsigned value)
{
	if (c->shared.used > c->run->opts->memory / SHARED_BYTES)
		return;
	*check_slot(c, &c->shared, c->vol.groups[index].data0 + i) = value;
	c->tally[index].shared = true;
}

static void
correct_bitmap(struct check *c, uint32_t index, bool leaves)
{
	struct tally *t = &c->tally[index];
	const struct walk_group *g = check_group(c, index);
	uint32_t leaked = 0, unmarked = 0, destroyed = 0, run = 0;
	unsigned is, want;

	for (uint32_t i = 0; g != NULL && i < g->ri.data && c->error == 0;
	     i++) {
		is = bm_get(g->bits, i);
		if ((t->claims[i] & CLAIM_TWICE) != 0)
			suspect_sharing(c, index, i, t->claims[i] & CLAIM_MASK);
		else if (is == GFS2_BLKST_FREE && !t->repaired &&
		    t->claims[i] != CLAIM_NONE && t->claims[i] <= CLAIM_DATA)
			suspect_sharing(c, index, i, CLAIM_WAS_FREE);
		want = t->claims[i] == CLAIM_NONE ? GFS2_BLKST_FREE :
						    GFS2_BLKST_USED;
		if (is == want || (t->claims[i] & CLAIM_MASK) == CLAIM_DINODE)
			continue;
		leaked += is == GFS2_BLKST_USED;
		unmarked += is == GFS2_BLKST_FREE;
		destroyed += is >= GFS2_BLKST_UNLINKED;
		check_set_state(c, g->ri.data0 + i, want);
		if (!leaves || is != GFS2_BLKST_USED)
			continue;
		run++;
		if (i + 1 == g->ri.data || t->claims[i + 1] != CLAIM_NONE ||
		    bm_get(g->bits, i + 1) != GFS2_BLKST_USED) {
			(void)check_scan(c, g->ri.data0 + i + 1 - run, run,
			    note_leaf, NULL);
			run = 0;
		}
	}
	t->stale |= unmarked > 0 && !c->bitmaps_right;
	c->run->bad_dinodes += destroyed;
	c->run->leaked += c->bitmaps_right ? 0 : leaked;
	if (c->bitmaps_right || t->lost)
		return;
	report_blocks(c, index, leaked, "in use that no inode owns; free them");
	report_blocks(c, index, unmarked, "that are owned but free; mark them");
	report_blocks(c, index, destroyed,
	    "that are listed as dinodes but are none; correct the bitmap");
}

void
check_bitmaps(struct check *c)
{
	static const struct sweep_ops ops = { NULL, claim_dinode,
		.walk = { .blocks = claim_blocks } };
	uint32_t first = 0, end;
	size_t bytes;

	map_free(&c->shared);
	for (; first < c->vol.ngroups && c->error == 0; first = end) {
		bytes = 0;
		for (end = first;
		     end < c->vol.ngroups && bytes < c->run->opts->memory;
		     end++) {
			if (!c->tally[end].odd_blocks)
				continue;
			bytes += c->vol.groups[end].data;
			c->tally[end].claims =
			    calloc(c->vol.groups[end].data, 1);
			if (c->tally[end].claims == NULL)
				(void)check_ok(c, ENOMEM);
		}
		if (bytes > 0)
			check_sweep(c, &ops, NULL);
		for (uint32_t g = first; g < end; g++) {
			if (c->tally[g].claims != NULL)
				correct_bitmap(c, g, leaves_wanted(c));
			free(c->tally[g].claims);
			c->tally[g].claims = NULL;
		}
	}
	c->bitmaps_right = true;
}

struct salvage {
	struct check *c;
	bool take, conflict;
};

static void
salvage_blocks(struct walk *w, struct walk_ref *ref)
{
	struct salvage *s = w->arg;

	for (uint32_t i = 0; i < ref->len; i++)
		if (s->take)
			check_set_state(s->c, ref->blkno + i, GFS2_BLKST_USED);
		else if (check_state(s->c, ref->blkno + i) != GFS2_BLKST_FREE)
			s->conflict = true;
}

/* check.4 */
void
check_salvage(struct check *c)
{
	static const struct walk_ops ops = { .blocks = salvage_blocks };
	struct salvage s;
	struct walk w;
	uint64_t addr;

	check_search_stale(c);
	SORT(c->unlisted, check_by_addr);
	for (size_t i = 0; i < c->unlisted.n; i++) {
		addr = c->unlisted.v[i];
		if ((i > 0 && addr == c->unlisted.v[i - 1]) ||
		    check_state(c, addr) >= GFS2_BLKST_UNLINKED)
			continue;
		s = (struct salvage){ c, false,
			check_state(c, addr) != GFS2_BLKST_FREE };
		w = check_walk(c, addr, &ops, &s);
		if (w.di.nlink == 0 || (w.di.flags & GFS2_DIF_SYSTEM) != 0)
			continue;
		if (s.conflict || !c->run->opts->salvage) {
			c->run->res->salvageable += !s.conflict;
			c->run->bad_dinodes += s.conflict;
			c->run->unlisted_bytes += check_stored(c, &w.di);
			check_lose(c, 0, NULL, 0,
			    "(inode %" PRIu64 "): it has neither a name nor a "
			    "bitmap%s; the repair loses its %" PRIu64 " bytes",
			    addr,
			    s.conflict ?
				", and another inode has some of its blocks" :
				"",
			    w.di.size);
			continue;
		}
		s.take = true;
		(void)check_walk(c, addr, &ops, &s);
		check_set_state(c, addr, GFS2_BLKST_DINODE);
	}
	c->unlisted.n = 0;
}

static void
note_sharer(struct walk *w, struct walk_ref *ref)
{
	struct check *c = w->arg;

	if (!c->tally[walk_group_of(&c->vol, ref->blkno)].shared)
		return;
	for (uint32_t i = 0; i < ref->len; i++)
		if (map_find(&c->shared, ref->blkno + i) != NULL)
			(void)check_slot(c, sweep_arg(w), w->di.num.addr);
}

static void
find_sharer(struct walk *w, uint64_t addr, const uint8_t *p, unsigned state)
{
	(void)check_ok(w->arg, walk_inode(w, addr, p));
}

struct sharer {
	struct check *c;
	uint64_t kept, copied, was_free, first;
};

/* Returns the block that the inode has from now on, or 0. */
static uint64_t
unshare_block(struct walk *w, const struct walk_ref *ref, uint64_t *best)
{
	struct sharer *s = w->arg;
	struct check *c = s->c;
	enum claim mine = claim_of(c, &w->di, ref->kind);
	uint64_t n = 1, copy = 0;
	struct block b;

	if (s->first == 0)
		s->first = ref->blkno;
	if (*best == CLAIM_WAS_FREE) {
		s->was_free++;
		return ref->blkno;
	}
	if (*best == mine) {
		*best |= CLAIM_SETTLED;
		s->kept +=
		    mine < CLAIM_META_DAMAGED || ref->kind >= WALK_EA_LIST;
		return ref->blkno;
	}
	/* A directory is rebuilt in new blocks, and needs no copy. */
	if (((*best & CLAIM_MASK) >= CLAIM_META &&
		mine < (*best & CLAIM_MASK)) ||
	    (S_ISDIR(w->di.mode) && ref->kind < WALK_EA_LIST)) {
		check_cut(c, &w->di, ref, "another inode owns the block");
		return 0;
	}
	if (check_take(c, &n, &copy) != 0)
		return 0;
	check_read(c, ref->blkno, &b);
	check_write(c, copy, &b);
	check_set_pointer(c, ref->in, ref->off, copy);
	s->copied++;
	return copy;
}

static void
unshare_blocks(struct walk *w, struct walk_ref *ref)
{
	struct sharer *s = w->arg;
	struct walk_ref one = *ref;
	uint64_t *best, now;

	one.span /= one.len;
	for (uint32_t i = 0; i < ref->len;
	     i++, one.blkno++, one.lblk++, one.off += 8) {
		best = map_find(&s->c->shared, one.blkno);
		if (best == NULL)
			continue;
		now = unshare_block(w, &one, best);
		if (ref->kind != WALK_DATA) {
			ref->blkno = now;
			ref->skip = now == 0;
		}
	}
}

void
check_unshare(struct check *c)
{
	static const struct sweep_ops find = { NULL, find_sharer,
		.walk = { .blocks = note_sharer } };
	static const struct walk_ops ops = { .blocks = unshare_blocks };
	struct map found = { 0 };
	struct addrs owners;
	struct sharer s;
	const uint64_t *journal;

	if (c->shared.used == 0)
		return;
	check_sweep(c, &find, &found);
	owners = check_keys(c, &found);
	for (size_t i = 0; i < owners.n; i++) {
		/* Its replay may have used other files' blocks as the log. */
		journal = map_find(&c->journals, owners.v[i]);
		if (journal != NULL && *journal == JOURNAL_SCATTERED &&
		    (*check_slot(c, &c->run->distrusted, owners.v[i]))++ == 0)
			check_fail(c, ERESTART,
			    "a journal has blocks of another file");
		s = (struct sharer){ .c = c };
		(void)check_walk(c, owners.v[i], &ops, &s);
		if (s.was_free > 0)
			check_found(c, owners.v[i],
			    "%" PRIu64 " of its blocks were free in "
			    "the bitmap, so its contents may be a "
			    "deleted file's; keep them",
			    s.was_free);
		c->run->res->losses += s.was_free + s.kept + s.copied > 0;
		if (s.kept + s.copied == 0)
			continue;
		check_found(c, owners.v[i],
		    "%" PRIu64 " of its blocks, such as %" PRIu64
		    ", have two owners, so its contents may "
		    "be another file's; %s",
		    s.kept + s.copied, s.first,
		    s.copied > 0 ? "copy them" : "keep them");
	}
	check_rebuild_directories(c);
	free(owners.v);
	map_free(&found);
}
