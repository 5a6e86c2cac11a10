/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Visits all dinodes by address, and pass 1 (check.2).  Each worker is a fiber.
 * It reads a window of dinodes from any group that a worker has open, or else
 * opens the next group.
 */

#include "libgfs/format/bitmap.h"
#include "check_int.h"

enum {
	WORKERS = 16,
	WINDOW = 1 << 20,
	GAP = 128 << 10 /* bytes between dinodes that one read may include */
};

struct worker {
	struct walk walk; /* first, for sweep_arg() */
	struct sweep *sweep;
	struct walk_group group;
	uint32_t next, end; /* dinodes of the group that are left */
	uint8_t *window;
};

struct sweep {
	struct check *c;
	const struct sweep_ops *ops;
	void *arg;
	uint32_t next; /* group */
	unsigned running, opening;
	struct waitq changed;
	struct worker workers[WORKERS];
};

void *
sweep_arg(struct walk *w)
{
	return ((struct worker *)w)->sweep->arg;
}

static void
read_window(struct worker *me, struct worker *from)
{
	struct check *c = me->sweep->c;
	const struct walk_group *g = &from->group;
	unsigned shift = c->vol.bshift;
	uint8_t states[WINDOW / OD_BSIZE_MIN] = { 0 };
	uint32_t first = from->next, n = 0;
	uint64_t blkno = g->ri.data0 + first;

	/* The group's owner may reuse its bitmap once this fiber waits. */
	while (from->next < from->end &&
	    from->next - first < (unsigned)WINDOW >> shift &&
	    from->next - first - n <= (unsigned)GAP >> shift) {
		n = from->next - first + 1;
		states[n - 1] = (uint8_t)bm_get(g->bits, from->next);
		from->next = walk_group_dinode(g, from->next + 1);
	}
	if (me->window == NULL)
		me->window = aligned_alloc(DEV_ALIGN, WINDOW);
	if (!check_ok(c,
		me->window == NULL ? ENOMEM :
				     dev_read(c->vol.dev, blkno << shift,
					 me->window, (size_t)n << shift)))
		return;
	me->walk.near = me->window;
	me->walk.near_blkno = blkno;
	me->walk.nnear = n;
	for (size_t i = 0; i < n && c->error == 0; i++)
		if (states[i] != 0)
			me->sweep->ops->dinode(&me->walk, blkno + i,
			    me->window + (i << shift), states[i]);
}

static void
open_group(struct worker *me)
{
	struct sweep *s = me->sweep;
	struct check *c = s->c;
	const struct check_opts *o = c->run->opts;
	uint32_t g = s->next++;

	if (o->progress != NULL)
		o->progress(o->arg, c->run->sweeps, g + 1, c->vol.ngroups);
	if (s->ops->chosen_only && !c->tally[g].chosen)
		return;
	s->opening++;
	if (check_ok(c,
		walk_group_read(&c->vol, &c->vol.groups[g], &me->group))) {
		if (s->ops->group != NULL)
			s->ops->group(c, g, &me->group);
		me->next = walk_group_dinode(&me->group, 0);
		me->end = me->group.ri.data;
	}
	s->opening--;
	env_wake_all(c->vol.env, &s->changed);
}

static void
sweep_main(void *arg)
{
	struct worker *me = arg, *from;
	struct sweep *s = me->sweep;
	struct check *c = s->c;

	while (c->error == 0) {
		for (from = s->workers;
		     from < s->workers + WORKERS && from->next == from->end;
		     from++)
			continue;
		if (from < s->workers + WORKERS)
			read_window(me, from);
		else if (s->next < c->vol.ngroups)
			open_group(me);
		else if (s->opening > 0)
			(void)env_wait(c->vol.env, &s->changed, UINT64_MAX);
		else
			break;
	}
	s->running--;
	env_wake_all(c->vol.env, &s->changed);
}

void
check_sweep(struct check *c, const struct sweep_ops *ops, void *arg)
{
	struct sweep s = { .c = c, .ops = ops, .arg = arg };
	struct worker *w;

	check_flush(c);
	c->run->sweeps++;
	waitq_init(&s.changed);
	for (w = s.workers; w < s.workers + WORKERS; w++) {
		w->walk = (struct walk){ .vol = &c->vol,
			.ops = &ops->walk,
			.arg = c };
		w->sweep = &s;
		if (env_spawn(c->vol.env, sweep_main, w, "sweep") != NULL)
			s.running++;
		else
			(void)check_ok(c, ENOMEM);
	}
	while (s.running > 0)
		(void)env_wait(c->vol.env, &s.changed, UINT64_MAX);
	for (w = s.workers; w < s.workers + WORKERS; w++) {
		walk_free(&w->walk);
		walk_group_free(&w->group);
		free(w->window);
	}
}

static uint64_t
keyed_hash(const struct check *c, uint64_t x)
{
	return map_mix(map_mix(x ^ c->key[0]) + c->key[1]);
}

/* A directory's name must also be in the directory that its ".." leads to. */
static uint64_t
name_hash(const struct check *c, const struct inum *num, unsigned type,
    const struct inum *dir)
{
	uint64_t h = keyed_hash(c,
	    keyed_hash(c, keyed_hash(c, num->addr) ^ num->formal) ^ type);

	return type == DT_DIR ?
	    keyed_hash(c, keyed_hash(c, h ^ dir->addr) ^ dir->formal) :
	    h;
}

static struct tally *
tally_of(const struct check *c, uint64_t blkno)
{
	return &c->tally[walk_group_of(&c->vol, blkno)];
}

static void
sum_group(struct check *c, uint32_t index, const struct walk_group *g)
{
	struct tally *t = &c->tally[index];
	uint32_t n;

	t->damaged = g->damage != NULL;
	t->generation = g->hdr.igeneration;
	t->free = g->count[GFS2_BLKST_FREE];
	t->unlinked = g->count[GFS2_BLKST_UNLINKED];
	t->dinodes = g->count[GFS2_BLKST_DINODE] + t->unlinked;
	for (uint32_t i = 0; (n = walk_group_used(g, &i)) > 0; i += n)
		t->blocks -= keyed_hash(c, g->ri.data0 + i + n) -
		    keyed_hash(c, g->ri.data0 + i);
}

static void
sum_blocks(struct walk *w, struct walk_ref *ref)
{
	struct check *c = w->arg;

	if (c->run->res->replayed > 0 && check_logs_data(c->vol.dev, w, ref))
		c->run->data_logged = true;
	check_guesses(c, w, ref);
	tally_of(c, ref->blkno)->blocks +=
	    keyed_hash(c, ref->blkno + ref->len) - keyed_hash(c, ref->blkno);
}

static void
sum_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct check *c = w->arg;

	tally_of(c, d->h.num.addr)->names +=
	    name_hash(c, &d->h.num, d->h.type, &w->di.num);
}

static void
note_damage(struct walk *w, const struct walk_damage *d)
{
	check_guess(w->arg, d->blkno);
	/* A guess may have changed the type of the block. */
	if (d->ref != NULL)
		check_guesses(w->arg, w,
		    &(struct walk_ref){ WALK_INDIRECT, d->blkno, .len = 1 });
}

static void
sum_dinode(struct walk *w, uint64_t addr, const uint8_t *p, unsigned state)
{
	struct check *c = w->arg;
	const struct rindex *last = &c->vol.groups[c->vol.ngroups - 1];
	const struct dinode *di = &w->di;
	struct tally *t = tally_of(c, addr);
	uint64_t damaged, links;

	if (!check_ok(c, walk_inode(w, addr, p)))
		return;
	damaged = w->damaged;
	if (damaged == 1 << WALK_BAD_DINODE) {
		t->odd_blocks = true;
		/* Only its height may be wrong. */
		if (meta_check(p, GFS2_METATYPE_DI) == OD_OK)
			*check_slot(c, &c->damaged, addr) = damaged;
		return;
	}
	/* The inodes that a repair makes have the present time. */
	if (!c->bitmaps_right && c->found_before == 0 &&
	    (di->flags & GFS2_DIF_SYSTEM) == 0)
		c->run->changed = MAX(c->run->changed, check_change_time(di));
	if (di->num.formal >= t->generation)
		check_suspect_leftover(c, &di->num);
	if (di->goal_meta > last->data0 + last->data)
		damaged |= DAMAGED_GOAL;
	if (damaged != 0)
		*check_slot(c, &c->damaged, addr) = damaged;
	t->odd_names |= (di->nlink == 0) != (state == GFS2_BLKST_UNLINKED);
	links = S_ISDIR(di->mode) ? di->nlink > 0 : di->nlink;
	if (addr == c->sb.root.addr || addr == c->sb.master.addr)
		t->odd_names |= w->parent.addr != addr;
	else
		t->names -= links *
		    name_hash(c, &di->num, IFTODT(di->mode), &w->parent);
	if (S_ISDIR(di->mode))
		PUSH(c, c->dirs, (struct dirinfo){ addr, w->parent });
	if (c->count_usage && (di->flags & GFS2_DIF_SYSTEM) == 0) {
		*check_slot(c, &c->usage, 2 * (uint64_t)di->uid + 1) +=
		    di->blocks;
		*check_slot(c, &c->usage, 2 * (uint64_t)di->gid + 2) +=
		    di->blocks;
	}
}

void
check_pass1(struct check *c)
{
	static const struct sweep_ops ops = { sum_group, sum_dinode,
		.walk = { sum_blocks, sum_entry, note_damage } };
	struct tally *t, *end = c->tally + c->vol.ngroups;

	check_flush(c);
	for (t = c->tally; t < end; t++)
		*t = (struct tally){ .repaired = t->repaired,
			.lost = t->lost,
			.stale = t->stale };
	c->dirs.n = 0;
	map_free(&c->damaged);
	map_free(&c->usage);
	check_sweep(c, &ops, NULL);
	SORT(c->dirs, check_by_addr);
	for (t = c->tally; t < end; t++) {
		t->odd_blocks |= t->blocks != 0;
		/* A directory that is adopted may have names there. */
		t->odd_names |= t->names != 0 || (t->lost && !c->bitmaps_right);
	}
}

uint64_t
check_damage_of(const struct check *c, uint64_t addr)
{
	const uint64_t *damaged = map_find(&c->damaged, addr);

	return damaged != NULL ? *damaged : 0;
}

struct dirinfo *
check_dir(const struct check *c, uint64_t addr)
{
	return c->dirs.n == 0 ? NULL :
				bsearch(&addr, c->dirs.v, c->dirs.n,
				    sizeof(*c->dirs.v), check_by_addr);
}
