/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tracks suspects through a pass, and proves them.  scrub.c has the rules. */

#include <sys/stat.h>

#include <errno.h>

#include "scrub_int.h"

enum {
	TRACKED = 8 /* for each group and kind; but only one leak (S4) */
};

static uint64_t
key_of(uint64_t addr, bool names)
{
	return addr * 2 + names;
}

struct suspect *
scrub_suspect(const struct scrub *s, uint64_t addr, bool names)
{
	const uint64_t *index = map_find(&s->tracked, key_of(addr, names));

	return index == NULL ? NULL : &s->suspects[*index];
}

static uint8_t *
cell_of(const struct scrub *s, uint64_t addr)
{
	uint32_t g = walk_group_of(&s->vol, addr);

	return &s->groups[g].cells[addr - s->vol.groups[g].data0];
}

/* RETRY: the walk has not reached the directory's "..". */
static int
read_target(struct scrub *s, uint64_t addr, struct target *t)
{
	const struct dinode *di = &s->walk.di;
	const struct fact *last;
	int error = scrub_examine(s, (struct claim){ .inode = addr });

	if (error == 0)
		error = scrub_confirm(s);
	*t = (struct target){ 0, 0, di->ctime, di->ctime_nsec };
	last = s->nfacts > 0 ? &s->facts[s->nfacts - 1] : NULL;
	if (last != NULL && last->kind == FACT_LINKS) {
		t->identity = last->value;
		t->names = last->n;
	} else if (error == 0 && S_ISDIR(di->mode) && s->walk.next != 0) {
		error = RETRY;
	}
	return error;
}

static int
before_step(struct scrub *s, void *arg)
{
	struct suspect *t = arg;

	return read_target(s, t->addr, &t->before);
}

/* Leaves out a suspect that is too busy, or that was freed. */
static int
add_suspect(struct scrub *s, struct suspect t)
{
	struct suspect *more;
	uint64_t *index;
	int error = 0;

	s->limit = s->o->part;
	if (t.kind == SUSPECT_NAMES)
		error = scrub_attempt(s, before_step, &t);
	if (t.kind == SUSPECT_LEAK) {
		error = scrub_ask_patiently(s, SCRUB_WATCH, t.addr);
		t.generation = s->call.generation;
		if (error == 0 && s->call.result == WATCH_FREED)
			*cell_of(s, t.addr) |= CELL_BLOCK_CLEARED;
		if (error == 0 && s->call.result != WATCH_IN_USE)
			error = ETIMEDOUT;
	}
	if (error != 0)
		return error == ETIMEDOUT ? 0 : error;
	more = reallocarray(s->suspects, s->nsuspects + 1, sizeof(*more));
	if (more != NULL)
		s->suspects = more;
	index = map_add(&s->tracked, key_of(t.addr, t.kind == SUSPECT_NAMES));
	if (more == NULL || index == NULL)
		return ENOMEM;
	*cell_of(s, t.addr) |= CELL_TRACKED;
	*index = s->nsuspects;
	s->suspects[s->nsuspects++] = t;
	return 0;
}

static bool
is_suspect(const struct scrub_group *sg, uint32_t i, enum suspect_kind kind)
{
	uint8_t cell = sg->cells[i];

	if (kind == SUSPECT_NAMES)
		return (cell & CELL_NAMES_CLEARED) == 0 && sg->names[i] != 0;
	return (cell & CELL_BLOCK_CLEARED) == 0 && block_disagrees(cell) &&
	    ((cell & CELL_OWNERS) == 0) == (kind == SUSPECT_LEAK);
}

/* Draws suspects at random; of leaks, the first that is still in use. */
static int
track_group(struct scrub *s, uint32_t g, enum suspect_kind kind)
{
	const size_t had = s->nsuspects;
	uint32_t chosen[TRACKED], n = 0, at;
	int error = 0;

	for (uint32_t i = 0; i < s->vol.groups[g].data; i++) {
		if (!is_suspect(&s->groups[g], i, kind))
			continue;
		at = (uint32_t)(map_mix(++s->random) % (n + 1));
		if (n < TRACKED && at < n)
			chosen[n] = chosen[at];
		if (at < TRACKED)
			chosen[at] = i;
		n++;
	}
	for (uint32_t k = 0; k < MIN(n, (uint32_t)TRACKED) && error == 0; k++)
		if (kind != SUSPECT_LEAK || s->nsuspects == had)
			error = add_suspect(s,
			    (struct suspect){ .addr = s->vol.groups[g].data0 +
				    chosen[k],
				.kind = kind });
	return error;
}

int
scrub_track(struct scrub *s)
{
	int error = 0;

	s->nsuspects = 0;
	map_free(&s->tracked);
	for (uint32_t g = 0; g < s->vol.ngroups; g++)
		for (enum suspect_kind kind = SUSPECT_LEAK; error == 0 &&
		     kind <= SUSPECT_NAMES && s->groups[g].cells != NULL;
		     kind++)
			error = track_group(s, g, kind);
	return error;
}

/* S2.  Two parts of one inode may overlap by now, so pointers are compared. */
static int
owners_step(struct scrub *s, void *arg)
{
	const struct suspect *t = arg;
	const struct fact *f;
	uint64_t owner = 0, pointer = 0, place;
	unsigned state = GFS2_BLKST_USED;
	int error = 0;

	for (unsigned c = 0; c < t->nclaims && error == 0; c++) {
		error = scrub_examine(s, t->claims[c]);
		if (error == 0)
			error = scrub_confirm(s);
		for (size_t i = 0; i < s->nfacts; i++) {
			f = &s->facts[i];
			if (f->kind != FACT_BLOCKS || t->addr - f->addr >= f->n)
				continue;
			place = f->value + 8 * (t->addr - f->addr);
			if (owner != 0 &&
			    (owner != t->claims[c].inode || place != pointer))
				scrub_found(s, SCRUB_TWO_OWNERS,
				    t->claims[c].inode, t->addr,
				    "it also belongs to inode %llu",
				    (unsigned long long)owner);
			owner = t->claims[c].inode;
			pointer = place;
		}
	}
	if (error == 0 && owner != 0)
		error = scrub_state(s, t->addr, &state);
	if (state != GFS2_BLKST_USED)
		scrub_found(s, SCRUB_BAD_STATE, owner, t->addr,
		    "the inode uses it, but the bitmap calls it %s",
		    state == GFS2_BLKST_FREE ? "free" : "an inode");
	return error;
}

/* S2 */
static int
entry_step(struct scrub *s, void *arg)
{
	const struct suspect *t = arg;
	struct target now;
	int error = read_target(s, t->addr, &now);

	if (error == 0)
		error = scrub_examine(s, t->claims[0]);
	if (error == 0)
		error = scrub_confirm(s);
	for (size_t i = 0; i < s->nfacts && error == 0; i++)
		if (s->facts[i].kind == FACT_ENTRY &&
		    s->facts[i].addr == t->addr &&
		    s->facts[i].value != now.identity)
			scrub_found(s, SCRUB_BAD_ENTRY, t->claims[0].inode,
			    t->addr, "an entry of the directory leads here, %s",
			    now.identity == 0 ?
				"where no inode with a name is" :
				"but the generation, type or parent differs");
	return error;
}

/* S6.  A skipped directory may have the missing names. */
static int
links_step(struct scrub *s, void *arg)
{
	const struct suspect *t = arg;
	struct target now;
	int error = read_target(s, t->addr, &now);

	if (error == 0 && now.identity == t->before.identity &&
	    now.names == t->before.names && now.ctime == t->before.ctime &&
	    now.ctime_nsec == t->before.ctime_nsec &&
	    (t->names > now.names || s->result->skipped == 0))
		scrub_found(s, SCRUB_BAD_LINKS, t->addr, t->addr,
		    "%u names lead to the inode, instead of %u", t->names,
		    now.names);
	return error;
}

static int
leak_step(struct scrub *s, void *arg)
{
	const struct suspect *t = arg;
	int error = scrub_ask(s, SCRUB_UNWATCH, t->addr);

	if (error == 0 && s->call.result == WATCH_FREED)
		*cell_of(s, t->addr) |= CELL_BLOCK_CLEARED;
	/* S4, S5 */
	if (error == 0 && s->call.result == WATCH_IN_USE &&
	    s->call.generation == t->generation && s->result->skipped == 0)
		scrub_found(s, SCRUB_LEAK, 0, t->addr,
		    "it is in use, but no inode has it");
	return error;
}

static int
prove_one(struct scrub *s, struct suspect *t)
{
	uint8_t cell = *cell_of(s, t->addr);

	if (t->kind == SUSPECT_NAMES && t->nclaims > 0)
		return scrub_attempt(s, entry_step, t);
	if (t->kind == SUSPECT_NAMES)
		return t->names == t->before.names ?
		    0 :
		    scrub_attempt(s, links_step, t);
	if (!block_disagrees(cell))
		return 0;
	if (t->nclaims > 0)
		return scrub_attempt(s, owners_step, t);
	return t->kind == SUSPECT_LEAK ? scrub_attempt(s, leak_step, t) : 0;
}

int
scrub_prove(struct scrub *s)
{
	int error = 0;

	for (size_t i = 0; i < s->nsuspects && error == 0; i++) {
		s->limit = s->o->part;
		error = prove_one(s, &s->suspects[i]);
		if (error == ETIMEDOUT)
			error = 0;
	}
	return error;
}
