/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares names with inodes.  An exact map lists the inodes of some groups
 * whose sums disagree; a walk of all directories then finds the entries that
 * lead into those groups.  check_entries() deals with entries that match no
 * inode.  check_links() counts the rest, once all directories are sound.
 */

#include "check_int.h"

#define LOST_FOUND "lost+found"

enum {
	NAME_SIZE = 48
};

struct node {
	uint64_t addr, formal;
	uint32_t nlink, names;
	uint8_t type, state;
	bool system;
};

/* An entry of a directory whose ".." does not confirm it. */
struct doubt {
	struct inum dir;
	uint64_t in, target;
	unsigned off;
};

struct names {
	struct check *c;
	VEC(struct node) nodes;
	VEC(struct doubt) doubts;
	struct inum lost_found;
	struct map taken; /* hashes + 1 of the names there */
};

/* Finds the record again, since its predecessor may have gone. */
static bool
load_entry(struct check *c, uint64_t in, unsigned off, struct block *b,
    struct dent *d)
{
	struct dirent_it it;

	check_read(c, in, b);
	dirent_it_init(&it, b->b,
	    meta_check(b->b, GFS2_METATYPE_LF) == OD_OK ? OD_LEAF_SIZE :
							  OD_DINODE_SIZE,
	    c->vol.bsize);
	while (dirent_it_next(&it, d))
		if (d->off == off)
			return d->h.num.addr != 0;
	return false;
}

static void
adjust_dir_counts(struct check *c, uint64_t dir, int entries, int links)
{
	struct dinode di;

	if (!check_dinode(c, dir, &di))
		return;
	di.entries += (uint32_t)entries;
	if (di.nlink > 2 || (links > 0 && di.nlink > 0))
		di.nlink += (uint32_t)links;
	check_put_dinode(c, &di);
}

static void
remove_entry(struct check *c, uint64_t dir, uint64_t in, unsigned off,
    const char *why)
{
	struct leaf_hdr lf;
	struct block b;
	struct dent d;

	if (!load_entry(c, in, off, &b, &d))
		return;
	if (why != NULL)
		check_found_entry(c, dir, &d, "%s; remove the name", why);
	dirent_del(b.b, &d);
	if (leaf_decode(&lf, b.b, c->vol.bsize) == OD_OK && lf.entries > 0) {
		lf.entries--;
		leaf_encode(&lf, b.b);
	}
	check_write(c, in, &b);
	adjust_dir_counts(c, dir, -1, -(d.h.type == DT_DIR));
}

static void
retarget_entry(struct check *c, uint64_t in, unsigned off,
    const struct inum *num, unsigned type)
{
	struct block b;
	struct dent d;

	if (!load_entry(c, in, off, &b, &d))
		return;
	dirent_retarget(b.b, &d, num, type);
	check_write(c, in, &b);
}

static void
set_parent(struct check *c, uint64_t dir, const struct inum *parent)
{
	struct walk w = check_walk(c, dir, NULL, NULL);

	if (w.parent.addr != 0)
		retarget_entry(c, w.parent_in, w.parent_off, parent, DT_DIR);
}

static void
list_dinode(struct walk *w, uint64_t addr, const uint8_t *p, unsigned state)
{
	struct names *n = sweep_arg(w);
	struct dinode di;

	if (dinode_decode(&di, p, w->vol->bsize, addr, w->vol->max_height) ==
		OD_OK &&
	    di.num.formal != 0)
		PUSH(n->c, n->nodes,
		    (struct node){ addr, di.num.formal, di.nlink, 0,
			(uint8_t)IFTODT(di.mode), (uint8_t)state,
			(di.flags & GFS2_DIF_SYSTEM) != 0 });
}

static struct node *
node_of(const struct names *n, uint64_t addr)
{
	return n->nodes.n == 0 ? NULL :
				 bsearch(&addr, n->nodes.v, n->nodes.n,
				     sizeof(*n->nodes.v), check_by_addr);
}

/* Walks all directories once for each map that fits the memory. */
static void
compare_names(struct check *c, const struct walk_ops *ops,
    void (*finish)(struct names *))
{
	static const struct sweep_ops list = { NULL, list_dinode,
		.chosen_only = true };
	struct names n = { .c = c };
	struct tally *t = c->tally, *end = t + c->vol.ngroups, *first;
	size_t bytes;

	while (t < end && c->error == 0) {
		for (first = t, bytes = 0;
		     t < end && bytes < c->run->opts->memory; t++) {
			t->chosen = t->odd_names;
			bytes += t->chosen ?
			    (t->dinodes + (size_t)1) * sizeof(struct node) :
			    0;
		}
		if (bytes == 0)
			break;
		n.nodes.n = n.doubts.n = 0;
		check_sweep(c, &list, &n);
		SORT(n.nodes, check_by_addr);
		/* Adopted directories join the list meanwhile. */
		for (size_t i = 0; i < c->dirs.n; i++)
			(void)check_walk(c, c->dirs.v[i].addr, ops, &n);
		if (finish != NULL)
			finish(&n);
		for (; first < t; first++)
			first->chosen = false;
	}
	free(n.nodes.v);
	free(n.doubts.v);
	map_free(&n.taken);
}

bool
check_is_system(const struct check *c, uint64_t addr)
{
	for (size_t i = 0; i < c->sys.n; i++)
		if (c->sys.v[i].num.addr == addr && c->sys.v[i].damage == NULL)
			return true;
	return false;
}

/* Is it the name of a system file that has been reported, and will be made? */
static bool
is_replaced(const struct check *c, uint64_t dir, const struct dent *d)
{
	bool system = false;

	for (const struct sysfile *s = c->sys.v; s < c->sys.v + c->sys.n; s++) {
		system |= s->role <= SYS_PER_NODE && s->num.addr == dir;
		if (system && s->damage != NULL &&
		    strlen(s->name) == d->h.name_len &&
		    memcmp(s->name, d->name, d->h.name_len) == 0)
			return true;
	}
	return false;
}

/*
 * check.3.  A free dinode without links was deleted: two witnesses against one.
 */
static void
match_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct names *n = w->arg;
	struct check *c = n->c;
	uint64_t addr = d->h.num.addr, dir = w->di.num.addr;
	const struct node *node;
	struct dinode di;
	unsigned type;

	if (!c->tally[walk_group_of(&c->vol, addr)].chosen)
		return;
	node = node_of(n, addr);
	if (node != NULL && node->system && check_is_system(c, addr) &&
	    !check_is_system(c, dir)) {
		remove_entry(c, dir, in, d->off, "it leads to a system file");
		return;
	}
	if (node != NULL && node->formal == d->h.num.formal) {
		type = node->type;
	} else if (node == NULL && check_dinode(c, addr, &di) &&
	    di.num.formal == d->h.num.formal && di.nlink > 0) {
		type = IFTODT(di.mode);
		check_adopt(c, addr);
	} else if (is_replaced(c, dir, d)) {
		remove_entry(c, dir, in, d->off, NULL);
		return;
	} else {
		remove_entry(c, dir, in, d->off,
		    "its inode is destroyed or deleted");
		check_keep_leftover(c, &d->h.num);
		(void)check_slot(c, &c->run->unnamed, addr);
		c->run->res->losses++;
		return;
	}
	if (type == d->h.type)
		return;
	check_found_entry(c, dir, d,
	    "the entry has the wrong type; correct it");
	retarget_entry(c, in, d->off, &d->h.num, type);
	adjust_dir_counts(c, dir, 0, (type == DT_DIR) - (d->h.type == DT_DIR));
}

void
check_entries(struct check *c)
{
	static const struct walk_ops ops = { .entry = match_entry };

	/* A repair also frees the files that were deleted but still open. */
	for (uint32_t g = 0; g < c->vol.ngroups; g++)
		c->tally[g].odd_names |=
		    c->tally[g].unlinked > 0 && c->run->res->findings > 0;
	compare_names(c, &ops, NULL);
}

static bool
is_top(const struct check *c, uint64_t addr)
{
	return addr == c->sb.root.addr || addr == c->sb.master.addr;
}

static void
count_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct names *n = w->arg;
	struct node *node = node_of(n, d->h.num.addr);
	const struct dirinfo *dir;

	if (node == NULL)
		return;
	dir = node->type == DT_DIR ? check_dir(n->c, node->addr) : NULL;
	if (dir == NULL ||
	    (node->names == 0 && !is_top(n->c, node->addr) &&
		dir->parent.addr == w->di.num.addr &&
		dir->parent.formal == w->di.num.formal))
		node->names++;
	else
		PUSH(n->c, n->doubts,
		    (struct doubt){ w->di.num, in, node->addr, d->off });
}

static void
note_taken(struct walk *w, uint64_t in, const struct dent *d)
{
	struct names *n = w->arg;

	(void)check_slot(n->c, &n->taken, (uint64_t)d->h.hash + 1);
}

/* A user may have taken the name, and must not get other users' files. */
static void
open_lost_found(struct names *n)
{
	static const struct walk_ops ops = { .entry = note_taken };
	struct check *c = n->c;
	char name[NAME_SIZE] = LOST_FOUND;
	struct dinode di;

	for (unsigned i = 1; check_lookup(c, c->sb.root.addr, name, &di); i++) {
		if (S_ISDIR(di.mode) && di.uid == 0 &&
		    (di.mode & (S_IRWXG | S_IRWXO)) == 0 &&
		    !is_top(c, di.num.addr)) {
			n->lost_found = di.num;
			(void)check_walk(c, di.num.addr, &ops, n);
			return;
		}
		(void)snprintf(name, sizeof(name), LOST_FOUND ".%u", i);
	}
	if (!check_dinode(c, c->sb.root.addr, &di))
		return;
	n->lost_found = check_mkdir(c, &di.num, 0700, 0);
	check_add_entry(c, di.num.addr,
	    &(struct build_entry){ name, (unsigned)strlen(name), DT_DIR,
		n->lost_found },
	    RANK_FOUND);
}

static void
reconnect_inode(struct names *n, struct node *node)
{
	struct check *c = n->c;
	const struct dirinfo *dir = check_dir(c, node->addr);
	bool root =
	    dir != NULL && c->old_root != 0 && dir->parent.addr == c->old_root;
	const struct inum *to = root ? &c->sb.root : &n->lost_found;
	char name[NAME_SIZE];
	int len;

	if (to->addr == 0)
		open_lost_found(n);
	len = snprintf(name, sizeof(name), "#%" PRIu64, node->addr);
	for (unsigned i = 1;
	     map_find(&n->taken, (uint64_t)od_crc32(name, (size_t)len) + 1) !=
	     NULL;
	     i++)
		len = snprintf(name, sizeof(name), "#%" PRIu64 ".%u",
		    node->addr, i);
	check_add_entry(c, to->addr,
	    &(struct build_entry){ name, (unsigned)len, node->type,
		{ node->formal, node->addr } },
	    RANK_FOUND);
	if (dir != NULL)
		set_parent(c, node->addr, to);
	check_found(c, node->addr,
	    "no name leads to the inode; give it this one");
	c->run->res->losses++;
	node->names = 1;
}

static void
drop_nameless(struct check *c, const struct node *node)
{
	struct dinode di;

	if (node->nlink > 0 || node->state != GFS2_BLKST_UNLINKED)
		check_found(c, 0,
		    "inode %" PRIu64 ": no name leads to this %s; free it",
		    node->addr,
		    node->nlink > 0 ? "system file" : "deleted file");
	/* Only a journal has that much data that is not journaled. */
	if (node->nlink > 0 && check_dinode(c, node->addr, &di) &&
	    di.size >= 8 << 20 && (di.flags & GFS2_DIF_JDATA) == 0)
		c->run->res->lost_journal = true;
	c->run->expected -= c->run->expected > 0;
	check_drop(c, node->addr);
}

static void
settle_node(struct names *n, struct node *node)
{
	struct check *c = n->c;
	const struct dirinfo *dir = check_dir(c, node->addr);
	struct dinode di;
	uint32_t links;

	if (is_top(c, node->addr)) {
		if (dir != NULL && dir->parent.addr != node->addr) {
			check_found(c, node->addr,
			    "\"..\" leads elsewhere; correct it");
			set_parent(c, node->addr,
			    &(struct inum){ node->formal, node->addr });
		}
	} else if (node->names == 0 && (node->nlink == 0 || node->system)) {
		if (node->state != GFS2_BLKST_UNLINKED || node->nlink > 0 ||
		    c->run->res->findings > 0)
			drop_nameless(c, node);
		return;
	} else if (node->names == 0) {
		reconnect_inode(n, node);
	}
	/* The next sweep counts a directory's links. */
	links = dir == NULL ? node->names : node->nlink > 0 ? node->nlink : 2;
	if (links != node->nlink && check_dinode(c, node->addr, &di)) {
		check_found(c, node->addr, "it counts %u links; make that %u",
		    di.nlink, links);
		di.nlink = links;
		check_put_dinode(c, &di);
	}
	if (node->state != GFS2_BLKST_DINODE) {
		check_found(c, node->addr,
		    "the bitmap says that it is deleted; correct the bitmap");
		check_set_state(c, node->addr, GFS2_BLKST_DINODE);
	}
}

static void
settle_links(struct names *n)
{
	struct check *c = n->c;
	struct node *node;

	for (size_t i = 0; i < n->doubts.n; i++) {
		const struct doubt *d = &n->doubts.v[i];

		node = node_of(n, d->target);
		if (node->names > 0 || is_top(c, d->target)) {
			remove_entry(c, d->dir.addr, d->in, d->off,
			    "the directory has another name");
			continue;
		}
		check_found(c, d->target,
		    "\"..\" does not lead to its parent; correct it");
		set_parent(c, d->target, &d->dir);
		node->names = 1;
	}
	for (size_t i = 0; i < n->nodes.n && c->error == 0; i++)
		settle_node(n, &n->nodes.v[i]);
}

void
check_links(struct check *c)
{
	static const struct walk_ops ops = { .entry = count_entry };

	compare_names(c, &ops, settle_links);
	c->old_root = 0;
	check_rebuild_directories(c);
}

struct cut {
	struct check *c;
	uint64_t child;
};

static void
cut_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct cut *cut = w->arg;

	if (d->h.num.addr == cut->child)
		remove_entry(cut->c, w->di.num.addr, in, d->off,
		    "the directory is its own ancestor");
}

/* By now each directory has one name, in the directory that ".." leads to. */
void
check_loops(struct check *c)
{
	static const struct walk_ops ops = { .entry = cut_entry };
	size_t *visitor = calloc(c->dirs.n + 1, sizeof(*visitor));
	const struct dirinfo *d;

	if (visitor == NULL) {
		(void)check_ok(c, ENOMEM);
		return;
	}
	for (size_t i = 0; i < c->dirs.n; i++) {
		for (d = &c->dirs.v[i];
		     d != NULL && visitor[d - c->dirs.v] == 0;
		     d = is_top(c, d->addr) ? NULL :
					      check_dir(c, d->parent.addr))
			visitor[d - c->dirs.v] = i + 1;
		if (d != NULL && visitor[d - c->dirs.v] == i + 1)
			(void)check_walk(c, d->parent.addr, &ops,
			    &(struct cut){ c, d->addr });
	}
	free(visitor);
}
