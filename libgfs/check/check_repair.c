/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Repairs the damage within one inode.  A bad pointer becomes a hole.  A
 * directory is built anew from its sound entries, in new blocks, so that the
 * old ones stay intact until the dinode is written.  The next sweep frees what
 * is left over.
 */

#include "libgfs/inode/ea.h"
#include "check_int.h"

enum {
	SPARE_BLOCKS = 16,
	PENDING_MIN = 16 << 20 /* bytes, whatever the limit */
};

void
check_add_entry(struct check *c, uint64_t dir, const struct build_entry *e,
    unsigned rank)
{
	struct pending p = { dir, *e, rank };
	char *name = strndup(e->name, e->len);
	size_t n = c->pending.n;

	p.e.name = name;
	if (c->pending_bytes > MAX(c->run->opts->memory, (size_t)PENDING_MIN))
		check_fail(c, E2BIG,
		    "the names to rebuild need more memory: "
		    "raise the limit with -m");
	if (name != NULL && c->error == 0)
		PUSH(c, c->pending, p);
	if (c->pending.n > n) {
		c->pending_bytes += sizeof(p) + e->len;
	} else {
		free(name);
		(void)check_ok(c, ENOMEM);
	}
}

static void
free_pending(struct check *c, const struct pending *p)
{
	c->pending_bytes -= sizeof(*p) + p->e.len;
	free((void *)(uintptr_t)p->e.name);
}

/* Any pending entry causes a rebuild. */
static void
want_rebuild(struct check *c, const struct inum *dir)
{
	check_add_entry(c, dir->addr,
	    &(struct build_entry){ ".", 1, DT_DIR, *dir }, RANK_SYSTEM);
}

/* The attribute blocks of a list must not have a gap between them. */
static void
close_gaps(struct check *c, struct dinode *di)
{
	unsigned to = OD_META_SIZE;
	struct block b;
	uint64_t ptr;

	check_read(c, di->eattr, &b);
	for (unsigned from = to; from < c->vol.bsize; from += 8) {
		ptr = od_get64(b.b + from);
		od_put64(b.b + from, 0);
		od_put64(b.b + to, ptr);
		to += ptr != 0 ? 8 : 0;
	}
	check_write(c, di->eattr, &b);
	if (to == OD_META_SIZE)
		di->eattr = 0;
}

/* The list's pointers move, so the one to remove is found by its value. */
static void
drop_attribute(struct check *c, uint64_t inode, const struct walk_ref *ref)
{
	struct ea_rec r = { 0 };
	struct dinode di;
	struct block b;
	unsigned off = c->vol.bsize - 8;

	if (!check_dinode(c, inode, &di))
		return;
	if (ref == NULL || ref->in == inode) {
		di.eattr = 0;
	} else if (ref->kind == WALK_EA_VALUE) {
		check_read(c, ref->in, &b);
		while (ea_next(b.b, c->vol.bsize, &r) > 0)
			if (ref->off - r.off < r.rec_len)
				ea_set_num_ptrs(b.b, r.off, 0);
		check_write(c, ref->in, &b);
	} else if (di.eattr == ref->in) {
		check_read(c, ref->in, &b);
		while (off > OD_META_SIZE && od_get64(b.b + off) != ref->blkno)
			off -= 8;
		check_set_pointer(c, ref->in, off, 0);
		close_gaps(c, &di);
	}
	if (di.eattr == 0)
		di.flags &= ~(uint32_t)GFS2_DIF_EA_INDIRECT;
	/* The lost attribute may be an ACL that denied access. */
	if (!S_ISLNK(di.mode))
		di.mode &= S_IFMT | S_IRWXU;
	check_put_dinode(c, &di);
}

void
check_cut(struct check *c, const struct dinode *di, const struct walk_ref *ref,
    const char *why)
{
	uint64_t addr = di->num.addr, limit = UINT64_MAX >> c->vol.bshift;

	c->run->res->losses++;
	if (ref == NULL || ref->kind >= WALK_EA_LIST) {
		check_found(c, addr,
		    "attribute block %" PRIu64 ": %s; drop its "
		    "attributes, and allow access only to the owner",
		    ref != NULL ? ref->blkno : 0, why);
		drop_attribute(c, addr, ref);
	} else if (S_ISDIR(di->mode)) {
		check_found(c, addr,
		    "block %" PRIu64 ": %s; rebuild the directory", ref->blkno,
		    why);
		want_rebuild(c, &di->num);
	} else {
		check_found(c, addr,
		    "block %" PRIu64 ": %s; make bytes %" PRIu64 " to %" PRIu64
		    " a hole",
		    ref->blkno, why, MIN(ref->lblk, limit) << c->vol.bshift,
		    (MIN(ref->lblk + ref->span, limit) << c->vol.bshift) - 1);
		check_set_pointer(c, ref->in, ref->off, 0);
	}
}

static void
stop_walk(struct walk *w, const struct walk_damage *d)
{
	w->error = ECANCELED;
}

/* Do the tree, the size and the count of blocks agree with this height? */
static bool
confirms_height(struct check *c, uint64_t addr, struct block *b,
    unsigned height)
{
	static const struct walk_ops ops = { .damage = stop_walk };
	struct walk w = { &c->vol, &ops, .arg = c };
	uint64_t room = (c->vol.bsize - OD_DINODE_SIZE) / 8, need;
	int error;

	od_put16(b->b + offsetof(struct gfs2_dinode, di_height),
	    (uint16_t)height);
	error = walk_inode(&w, addr, b->b);
	walk_free(&w);
	if (error == ECANCELED || !check_ok(c, error) || w.di.nlink == 0)
		return false;
	need = (w.di.size + c->vol.bsize - 1) >> c->vol.bshift;
	for (unsigned h = 1; h < height && room < need; h++)
		room *= (c->vol.bsize - OD_META_SIZE) / 8;
	return room >= need;
}

/*
 * With a wrong height, all of a file's blocks look lost.  A sound tree is never
 * made lower: then the count is the more likely damage.
 */
bool
check_repair_height(struct check *c, uint64_t addr, uint64_t damaged)
{
	unsigned was, height = 0;
	struct block b;

	check_read(c, addr, &b);
	was = od_get16(b.b + offsetof(struct gfs2_dinode, di_height));
	if ((damaged & (DAMAGED_TREE | 1 << WALK_BAD_DINODE)) == 0)
		height = was;
	while (height <= c->vol.max_height &&
	    !confirms_height(c, addr, &b, height))
		height++;
	if (height == was || height > c->vol.max_height)
		return false;
	check_found(c, addr,
	    "its height is %u, but its size and its blocks confirm %u; correct it",
	    was, height);
	check_set_height(c, addr, height);
	return true;
}

void
check_repair_heights(struct check *c)
{
	struct addrs damaged = check_keys(c, &c->damaged);

	for (size_t i = 0; i < damaged.n && !c->bitmaps_right; i++)
		(void)check_repair_height(c, damaged.v[i],
		    check_damage_of(c, damaged.v[i]));
	free(damaged.v);
}

struct inode_repair {
	struct check *c;
	bool told; /* of the directory's damage */
};

static void
repair_damage(struct walk *w, const struct walk_damage *d)
{
	struct inode_repair *m = w->arg;

	if (d->class == WALK_BAD_ATTRIBUTE ||
	    (d->class == WALK_BAD_POINTER && !S_ISDIR(w->di.mode))) {
		check_cut(m->c, &w->di, d->ref, d->what);
	} else if (d->class == WALK_BAD_BLOCK_COUNT &&
	    w->blocks < w->di.blocks && m->c->run->leaked > 0) {
		check_found(m->c, w->di.num.addr,
		    "it counts %" PRIu64
		    " blocks, but its pointers lead only to %" PRIu64
		    "; free the others",
		    w->di.blocks, w->blocks);
		m->c->run->res->losses++;
	} else if (d->class == WALK_BAD_BLOCK_COUNT ||
	    d->class == WALK_BAD_LINK_COUNT) {
		check_found(m->c, w->di.num.addr, "%s; correct it", d->what);
	} else if (d->class != WALK_BAD_DINODE && !m->told) {
		check_found(m->c, w->di.num.addr,
		    "block %" PRIu64 ": %s; rebuild the "
		    "directory",
		    d->blkno, d->what);
		want_rebuild(m->c, &w->di.num);
		m->told = true;
	}
}

void
check_repair_inodes(struct check *c)
{
	static const struct walk_ops ops = { .damage = repair_damage };
	struct addrs damaged = check_keys(c, &c->damaged);
	struct walk w;

	for (size_t i = 0; i < damaged.n; i++) {
		(void)check_walk(c, damaged.v[i], &ops,
		    &(struct inode_repair){ c, false });
		w = check_walk(c, damaged.v[i], NULL, NULL);
		if (w.di.mode == 0)
			continue;
		if ((check_damage_of(c, damaged.v[i]) & DAMAGED_GOAL) != 0) {
			check_found(c, damaged.v[i],
			    "its goal for new blocks is outside "
			    "the volume; reset it");
			w.di.goal_meta = w.di.goal_data = damaged.v[i];
		}
		w.di.blocks = w.blocks;
		if (S_ISDIR(w.di.mode) && w.di.nlink > 0)
			w.di.nlink = 2 + w.subdirs;
		check_put_dinode(c, &w.di);
	}
	free(damaged.v);
}

static void
write_directory(struct check *c, struct dinode *di, const struct build_entry *v,
    size_t n)
{
	c->changes++;
	if (c->error == 0)
		(void)check_ok(c, build_entries(&c->builder, di, v, n));
}

struct inum
check_mkdir(struct check *c, const struct inum *parent, uint32_t mode,
    uint32_t flags)
{
	struct inum num = check_new_inode(c);
	const struct build_entry dots[] = { { ".", 1, DT_DIR, num },
		{ "..", 2, DT_DIR, parent != NULL ? *parent : num } };
	struct dinode di;

	build_dinode(&c->builder, &di, &num, S_IFDIR | mode, flags);
	write_directory(c, &di, dots, NITEMS(dots));
	return num;
}

/* The leaf may be stale, so only an entry that matches its inode counts. */
static void
loose_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct check *c = w->arg;
	struct dinode di;

	if (!check_dinode(c, d->h.num.addr, &di) || di.nlink == 0 ||
	    di.num.formal != d->h.num.formal)
		return;
	check_adopt(c, di.num.addr);
	check_add_entry(c, w->di.num.addr,
	    &(struct build_entry){ d->name, d->h.name_len, IFTODT(di.mode),
		di.num },
	    RANK_FOUND);
}

void
check_loose_leaves(struct check *c)
{
	static const struct walk_ops ops = { .entry = loose_entry };
	struct walk w = { &c->vol, &ops, .arg = c };
	struct leaf_hdr lf;
	struct block b;

	for (size_t i = 0; i < c->loose.n; i++) {
		if (check_state(c, c->loose.v[i]) != GFS2_BLKST_FREE)
			continue;
		check_read(c, c->loose.v[i], &b);
		if (leaf_decode(&lf, b.b, c->vol.bsize) != OD_OK ||
		    lf.inode == 0)
			continue;
		if ((c->sb.root.addr != 0 || lf.inode != c->old_root) &&
		    ((check_damage_of(c, lf.inode) & DAMAGED_TREE) == 0 ||
			!check_dinode(c, lf.inode, &w.di) ||
			!S_ISDIR(w.di.mode)))
			continue;
		w.di.num.addr = lf.inode;
		walk_stray_leaf(&w, c->loose.v[i], b.b);
	}
	c->loose.n = 0;
}

struct collector {
	struct check *c;
	uint64_t kept; /* attribute blocks */
};

static void
collect_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct collector *k = w->arg;

	check_add_entry(k->c, w->di.num.addr,
	    &(struct build_entry){ d->name, d->h.name_len, d->h.type,
		d->h.num },
	    RANK_DIRECTORY);
}

static void
collect_blocks(struct walk *w, struct walk_ref *ref)
{
	struct collector *k = w->arg;

	k->kept += ref->kind >= WALK_EA_LIST;
}

static int
by_name(const void *va, const void *vb)
{
	const struct pending *a = va, *b = vb;
	int order = check_by_addr(a, b);

	if (order == 0)
		order = strcmp(a->e.name, b->e.name);
	return order != 0 ? order : (int)a->rank - (int)b->rank;
}

/*
 * The directory's entries are the pending ones from index "first" on.  If the
 * volume is too full, they stay pending until its old blocks are free.
 */
static void
rebuild_directory(struct check *c, uint64_t addr, size_t first)
{
	static const struct walk_ops ops = { collect_blocks, collect_entry,
		NULL };
	struct collector k = { .c = c };
	struct walk w = check_walk(c, addr, &ops, &k);
	VEC(struct build_entry) list = { 0 };
	const struct pending *p;
	bool later, deleted;

	if (!S_ISDIR(w.di.mode) || c->error != 0)
		return;
	later = w.blocks > 1 + k.kept &&
	    check_free_blocks(c) < 2 * w.blocks + SPARE_BLOCKS;
	qsort(c->pending.v + first, c->pending.n - first, sizeof(*p), by_name);
	PUSH(c, list, (struct build_entry){ ".", 1, DT_DIR, w.di.num });
	PUSH(c, list,
	    (struct build_entry){ "..", 2, DT_DIR,
		w.parent.addr != 0 ? w.parent : w.di.num });
	for (size_t i = first; i < c->pending.n && !later; i++) {
		p = &c->pending.v[i];
		if (strcmp(p->e.name, ".") != 0 &&
		    (i == first || strcmp(p->e.name, p[-1].e.name) != 0))
			PUSH(c, list, p->e);
	}
	w.di.blocks = 1 + k.kept;
	deleted = w.di.nlink == 0;
	write_directory(c, &w.di, list.v, list.n);
	if (deleted) {
		w.di.nlink = 0;
		check_put_dinode(c, &w.di);
	}
	free(list.v);
	while (!later && c->pending.n > first)
		free_pending(c, &c->pending.v[--c->pending.n]);
}

void
check_rebuild_directories(struct check *c)
{
	VEC(struct pending) todo = { c->pending.v, c->pending.n, 0 };
	size_t first;

	memset(&c->pending, 0, sizeof(c->pending));
	SORT(todo, check_by_addr);
	for (size_t i = 0; i < todo.n;) {
		uint64_t dir = todo.v[i].dir;

		for (first = c->pending.n; i < todo.n && todo.v[i].dir == dir;
		     i++) {
			check_add_entry(c, dir, &todo.v[i].e, todo.v[i].rank);
			free_pending(c, &todo.v[i]);
		}
		rebuild_directory(c, dir, first);
	}
	free(todo.v);
}
