/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A scrub walks all groups and inodes by address while nodes write, so a pass
 * is no snapshot.  Blocks and names that disagree are only suspects, and only
 * proofs are reported.  A block changes its owner only by being free, and a
 * dinode never moves.
 *
 * The first pass keeps two keyed sums for each group: owned against used
 * blocks, and entries against links.  Groups that disagree get a map in the
 * second pass, which yields suspects.  Later passes track some of those
 * (scrub_prove.c).
 *
 * S1  One inode or group is exact under its lock.  Before a walk counts as
 *     proof, the bitmap must confirm that the block is still a dinode.
 * S2  A block that was seen twice may have moved.  It is damage only if two
 *     pointers lead to it while both inodes are locked.  Likewise for a free
 *     block and its owner, and for an entry and its target.
 * S3  A used block without an owner may have moved to an inode that was visited
 *     already.  One pass in which a block agrees clears it for good; but
 *     repetition proves nothing, because short-lived files reuse their blocks.
 * S4  So one such block in each group is watched through the group's value
 *     block.  It has leaked if no node has freed it during a whole pass without
 *     an owner.
 * S5  No leak is proved after a recovery, a skipped or damaged inode, or a
 *     change of the group by an earlier version.  Suspects that remain after
 *     MAP_PASSES are undecided, which is no alarm.
 * S6  A count of names is wrong if the inode's generation and ctime were the
 *     same before and after the pass: link, unlink and rename all set the
 *     ctime.
 * S7  What was read under a broken loan is discarded.  From the third try on
 *     the mount keeps the lock for a moment, and large inodes go in smaller
 *     parts.
 * S8  The change files of the nodes are locked for good, and are walked without
 *     a lock.  One scrub runs at a time, because there is one watch for a
 *     group.
 */

#include <errno.h>

#include "libgfs/format/bitmap.h"
#include "scrub_int.h"

enum {
	MAP_PASSES = 4,
	PASSES_MAX = 12, /* when groups have to wait for memory */
	BATCH_PART = 64	 /* larger inodes are visited alone */
};

static uint64_t
extent_sum(const struct scrub *s, uint64_t blkno, uint32_t n)
{
	return map_mix((blkno + n) ^ s->key) - map_mix(blkno ^ s->key);
}

static void
add_claim(struct suspect *t, struct claim c)
{
	if (t != NULL && t->nclaims < NITEMS(t->claims))
		t->claims[t->nclaims++] = c;
}

static void
count_blocks(struct scrub *s, uint8_t *cells, const struct fact *f,
    struct claim c)
{
	for (uint32_t i = 0; i < f->n; i++) {
		cells[i] += (cells[i] & CELL_OWNERS) < 2;
		if ((cells[i] & CELL_TRACKED) != 0)
			add_claim(scrub_suspect(s, f->addr + i, false), c);
	}
}

static void
count_fact(struct scrub *s, const struct fact *f, struct claim c)
{
	uint32_t g = walk_group_of(&s->vol, f->addr);
	struct scrub_group *sg = &s->groups[g];
	uint64_t i = f->addr - s->vol.groups[g].data0;
	uint64_t term = f->kind == FACT_ENTRY ? f->value : -f->value * f->n;
	struct suspect *t;

	if (f->kind == FACT_BLOCKS) {
		sg->block_sum += extent_sum(s, f->addr, f->n);
		if (sg->cells != NULL)
			count_blocks(s, sg->cells + i, f, c);
		return;
	}
	sg->name_sum += term;
	if (sg->names != NULL)
		sg->names[i] += (uint16_t)term;
	t = f->kind == FACT_ENTRY ? scrub_suspect(s, f->addr, true) : NULL;
	if (t != NULL && f->value == t->before.identity)
		t->names++;
	else
		add_claim(t, c);
}

/* S1.  Otherwise the remains of a freed dinode can only cause suspects. */
static bool
needs_confirming(const struct scrub *s, size_t first, bool unlinked)
{
	if (s->found || unlinked != (s->walk.di.nlink == 0))
		return true;
	for (size_t i = first; i < s->nfacts && s->nsuspects > 0; i++)
		if (s->facts[i].kind == FACT_ENTRY &&
		    scrub_suspect(s, s->facts[i].addr, true) != NULL)
			return true;
	return false;
}

struct visit {
	struct claim part;
	bool unlinked; /* in the pass's bitmap */
};

static int
part_step(struct scrub *s, void *arg)
{
	const struct visit *v = arg;
	int error = scrub_examine(s, v->part);

	if (error == 0 && needs_confirming(s, 0, v->unlinked))
		error = scrub_confirm(s);
	return error;
}

static int
visit_alone(struct scrub *s, struct visit v)
{
	const struct dinode *di = &s->walk.di;
	int error;

	s->limit = s->o->part;
	do {
		error = scrub_attempt(s, part_step, &v);
		if (error != 0 || s->found)
			return error;
		if (!claim_fits(&v.part, di))
			return ETIMEDOUT;
		for (size_t i = 0; i < s->nfacts; i++)
			count_fact(s, &s->facts[i], v.part);
		v.part.from = s->walk.next;
		v.part.formal = di->num.formal;
		v.part.depth = di->depth;
	} while (v.part.from != 0);
	return 0;
}

/* Up to SCRUB_LOANS dinodes of one group. */
struct batch {
	struct visit visits[SCRUB_LOANS];
	size_t end[SCRUB_LOANS]; /* of each one's facts */
	unsigned n;
	uint64_t plain; /* a bit for each that is small, and seems sound */
	uint8_t *blocks;
};

static int
read_dinodes(struct scrub *s, struct batch *b)
{
	const unsigned shift = s->vol.bshift;
	struct iobatch io;
	size_t n;
	int error = 0;

	iobatch_init(&io);
	for (size_t i = 0; i < b->n; i += n) {
		for (n = 1; i + n < b->n &&
		     b->visits[i + n].part.inode ==
			 b->visits[i].part.inode + n;)
			n++;
		dev_submit(s->vol.dev, IO_READ,
		    b->visits[i].part.inode << shift, b->blocks + (i << shift),
		    n << shift, &io);
	}
	if (env_io_wait(s->vol.env, &io) != 0)
		for (size_t i = 0; i < b->n && error == 0; i++)
			error = walk_read(&s->vol, b->visits[i].part.inode,
			    b->blocks + (i << shift), 1);
	return error;
}

static int
walk_batch(struct scrub *s, struct batch *b)
{
	size_t first;
	int error;

	s->call = (struct scrub_call){ .op = SCRUB_LEND_INODES, .n = b->n };
	for (unsigned i = 0; i < b->n; i++)
		s->call.number[i] = b->visits[i].part.inode;
	error = s->o->ops->call(s->o->arg, &s->call);
	if (error == 0)
		error = read_dinodes(s, b);
	s->nfacts = 0;
	s->limit = MIN(s->o->part, (unsigned)BATCH_PART);
	b->plain = 0;
	for (size_t i = 0; i < b->n && error == 0; i++) {
		first = s->nfacts;
		s->found = false;
		error = scrub_walk(s, b->visits[i].part,
		    b->blocks + (i << s->vol.bshift));
		if (error == 0 && s->walk.next == 0 &&
		    !needs_confirming(s, first, b->visits[i].unlinked))
			b->plain |= 1ULL << i;
		b->end[i] = s->nfacts;
	}
	return error == EAGAIN || error == RETRY ? 0 : error;
}

/* S5 */
static int
count_skipped(struct scrub *s, int error)
{
	s->result->skipped += error == ETIMEDOUT;
	return error == ETIMEDOUT ? 0 : error;
}

static int
visit_batch(struct scrub *s, struct batch *b)
{
	int error = walk_batch(s, b);

	if (error == 0)
		error = scrub_ask(s, SCRUB_RETURN, 0);
	if (error != 0)
		return error;
	b->plain &= s->call.result; /* S7 */
	for (unsigned i = 0; i < b->n; i++) {
		if ((b->plain >> i & 1) == 0)
			continue;
		for (size_t k = i == 0 ? 0 : b->end[i - 1]; k < b->end[i]; k++)
			count_fact(s, &s->facts[k], b->visits[i].part);
	}
	scrub_rest(s);
	for (unsigned i = 0; i < b->n && error == 0; i++)
		if ((b->plain >> i & 1) == 0)
			error = count_skipped(s, visit_alone(s, b->visits[i]));
	s->result->inodes += b->n;
	return error;
}

static void
report_advance(const struct scrub *s, uint32_t done)
{
	if (s->o->ops->advance != NULL)
		s->o->ops->advance(s->o->arg, s->result, done, s->vol.ngroups);
}

struct group_visit {
	uint32_t g;
	struct walk_group bitmap;
};

static int
group_step(struct scrub *s, void *arg)
{
	struct group_visit *v = arg;
	int error = scrub_read_group(s, v->g, s->keep, &v->bitmap);

	if (error == 0 && v->bitmap.damage != NULL)
		scrub_found(s, SCRUB_BAD_GROUP, 0, v->bitmap.ri.addr,
		    "resource group: %s", v->bitmap.damage);
	return error;
}

static int
visit_group(struct scrub *s, struct group_visit *v, struct batch *b)
{
	const struct walk_group *bm = &v->bitmap;
	struct scrub_group *sg;
	uint32_t i, n;
	int error = scrub_attempt(s, group_step, v);

	if (error != 0 || s->found)
		return count_skipped(s, error);
	sg = &s->groups[v->g];
	for (i = 0; (n = walk_group_used(bm, &i)) > 0; i += n) {
		sg->block_sum -= extent_sum(s, bm->ri.data0 + i, n);
		for (uint32_t k = 0; k < n && sg->cells != NULL; k++)
			sg->cells[i + k] |= CELL_USED;
	}
	i = walk_group_dinode(bm, 0);
	while (i < bm->ri.data && error == 0) {
		for (b->n = 0; b->n < SCRUB_LOANS && i < bm->ri.data; b->n++) {
			b->visits[b->n] =
			    (struct visit){ .part.inode = bm->ri.data0 + i,
				    .unlinked = bm_get(bm->bits, i) ==
					GFS2_BLKST_UNLINKED };
			i = walk_group_dinode(bm, i + 1);
		}
		error = visit_batch(s, b);
		report_advance(s, v->g);
	}
	return error;
}

static int
visit_all(struct scrub *s)
{
	struct batch b = { .blocks = dev_alloc(
			       (size_t)SCRUB_LOANS << s->vol.bshift) };
	struct group_visit v = { .g = 0 };
	int error = b.blocks == NULL ? ENOMEM : 0;

	for (; v.g < s->vol.ngroups && error == 0; v.g++) {
		error = visit_group(s, &v, &b);
		report_advance(s, v.g + 1);
	}
	walk_group_free(&v.bitmap);
	dev_free(b.blocks);
	return error;
}

static size_t
map_size(const struct scrub *s, uint32_t g)
{
	return s->vol.groups[g].data * (sizeof(uint8_t) + sizeof(uint16_t));
}

static void
drop_map(struct scrub *s, uint32_t g)
{
	struct scrub_group *sg = &s->groups[g];

	if (sg->cells != NULL)
		s->memory += map_size(s, g);
	free(sg->cells);
	free(sg->names);
	sg->cells = NULL;
	sg->names = NULL;
}

/* S3.  Returns whether a suspect is left. */
static bool
clear_cells(struct scrub_group *sg, uint32_t n)
{
	const uint8_t both = CELL_BLOCK_CLEARED | CELL_NAMES_CLEARED;
	bool left = false;

	for (uint32_t i = 0; i < n; i++) {
		if (!block_disagrees(sg->cells[i]))
			sg->cells[i] |= CELL_BLOCK_CLEARED;
		if (sg->names[i] == 0)
			sg->cells[i] |= CELL_NAMES_CLEARED;
		left |= (sg->cells[i] & both) != both;
	}
	return left;
}

static bool
wants_map(const struct scrub_group *sg)
{
	return !sg->sound && sg->age == 0 &&
	    (sg->block_sum != 0 || sg->name_sum != 0);
}

/* Returns whether another pass can decide more. */
static bool
judge_groups(struct scrub *s)
{
	struct scrub_group *sg;
	bool more = false;

	s->result->undecided = 0;
	for (uint32_t g = 0; g < s->vol.ngroups; g++) {
		sg = &s->groups[g];
		if (!sg->sound && s->result->skipped == 0)
			sg->sound = sg->cells != NULL ?
			    !clear_cells(sg, s->vol.groups[g].data) :
			    sg->block_sum == 0 && sg->name_sum == 0;
		sg->age += sg->cells != NULL;
		if (sg->sound || sg->age == MAP_PASSES)
			drop_map(s, g);
		s->result->undecided += !sg->sound;
		more |= wants_map(sg) || sg->cells != NULL;
	}
	return more ||
	    (s->result->skipped > 0 && s->result->passes <= MAP_PASSES);
}

static int
begin_pass(struct scrub *s)
{
	struct scrub_group *sg;
	uint32_t n;
	int error = scrub_track(s);

	for (uint32_t g = 0; g < s->vol.ngroups && error == 0; g++) {
		sg = &s->groups[g];
		n = s->vol.groups[g].data;
		if (sg->cells != NULL) {
			memset(sg->names, 0, n * sizeof(*sg->names));
			for (uint32_t i = 0; i < n; i++)
				sg->cells[i] &=
				    (uint8_t) ~(CELL_OWNERS | CELL_USED);
		} else if (wants_map(sg) && map_size(s, g) <= s->memory) {
			s->memory -= map_size(s, g);
			sg->cells = calloc(n, sizeof(*sg->cells));
			sg->names = calloc(n, sizeof(*sg->names));
			if (sg->cells == NULL || sg->names == NULL)
				error = ENOMEM;
		}
		sg->block_sum = sg->name_sum = 0;
	}
	s->result->inodes = s->result->skipped = 0;
	s->result->passes++;
	/* The owner of a watched block may be in a new group. */
	return error != 0 ? error : scrub_read_rindex(s);
}

/* Ends after the first pass with damage: fsck.gfs has to run anyway. */
static int
run_passes(struct scrub *s)
{
	struct scrub_result *r = s->result;
	bool more = true;
	int error = scrub_start(s);

	while (
	    error == 0 && more && r->damaged == 0 && r->passes < PASSES_MAX) {
		error = begin_pass(s);
		if (error == 0)
			error = visit_all(s);
		if (error == 0 && r->damaged == 0) /* S5 */
			error = scrub_prove(s);
		if (error == 0) {
			more = judge_groups(s);
			s->o->ops->progress(s->o->arg, r);
		}
	}
	return error == EUCLEAN && r->damaged > 0 ? 0 : error;
}

int
scrub_run(const struct scrub_options *o, struct scrub_result *r)
{
	struct scrub s = { .o = o,
		.result = r,
		.key = map_mix(o->seed),
		.random = o->seed,
		.rested = env_now(o->env),
		.memory = o->memory };
	int error;

	*r = (struct scrub_result){ 0 };
	error = run_passes(&s);
	if (error != 0 && r->unreadable != 0) {
		s.call.number[1] = (uint64_t)error;
		(void)scrub_ask(&s, SCRUB_UNREADABLE, r->unreadable);
	}
	for (uint32_t g = 0; g < s.vol.ngroups; g++)
		drop_map(&s, g);
	free(s.groups);
	free(s.vol.groups);
	free(s.facts);
	free(s.suspects);
	map_free(&s.tracked);
	walk_free(&s.walk);
	walk_group_free(&s.bitmap);
	return error;
}
