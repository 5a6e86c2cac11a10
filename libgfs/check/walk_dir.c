/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Walks a directory's hash table, leaves and entries.  An entry is sound if its
 * name matches its hash and its target is in the volume, wherever it is found.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>

#include "walk_int.h"

enum {
	RECORDS_MAX = OD_BSIZE_MAX / OD_DIRENT_SIZE
};

/* Consecutive slots of the table with the same leaf. */
struct slots {
	uint32_t first, n;
};

static void
report_bad_dir(struct walk *w, uint64_t blkno, const char *what)
{
	walk_report(w, WALK_BAD_DIRECTORY, blkno, NULL, what);
}

static const char *
verify_entry(const struct walk *w, const struct dent *d)
{
	if (d->h.hash != od_crc32(d->name, d->h.name_len))
		return "a name does not match its hash";
	if (memchr(d->name, '/', d->h.name_len) != NULL ||
	    memchr(d->name, '\0', d->h.name_len) != NULL)
		return "a name contains '/' or NUL";
	if (d->h.num.formal == 0 || !walk_in_volume(w->vol, d->h.num.addr))
		return "an entry leads to an impossible inode";
	return NULL;
}

/* "." and ".." have a bit each in w->dots. */
static const char *
visit_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	unsigned len = d->h.name_len;

	if (len > 2 || memcmp(d->name, "..", len) != 0) {
		w->subdirs += d->h.type == DT_DIR;
		if (w->error == 0 && w->ops->entry != NULL)
			w->ops->entry(w, in, d);
		return NULL;
	}
	if ((w->dots & len) != 0)
		return "a name occurs twice";
	w->dots |= len;
	if (len == 2) {
		w->parent = d->h.num;
		w->parent_in = in;
		w->parent_off = d->off;
	}
	if (d->h.type != DT_DIR)
		return "\".\" or \"..\" is not a directory";
	if (len == 1 &&
	    (d->h.num.addr != w->di.num.addr ||
		d->h.num.formal != w->di.num.formal))
		return "\".\" leads to another inode";
	return NULL;
}

static bool
is_duplicate(const uint8_t *block, const uint32_t *hashes, const unsigned *offs,
    unsigned n, const struct dent *d)
{
	for (unsigned i = 0; i < n; i++)
		if (hashes[i] == d->h.hash &&
		    od_get16(block + offs[i] +
			offsetof(struct gfs2_dirent, de_name_len)) ==
			d->h.name_len &&
		    memcmp(block + offs[i] + OD_DIRENT_SIZE, d->name,
			d->h.name_len) == 0)
			return true;
	return false;
}

/* Reports one damage at most.  s is NULL unless the block is a table's leaf. */
static void
visit_records(struct walk *w, uint64_t in, const uint8_t *block, unsigned start,
    uint32_t count, const struct slots *s)
{
	uint32_t hashes[RECORDS_MAX];
	unsigned offs[RECORDS_MAX], n = 0;
	const char *what, *damage = NULL;
	struct dirent_it it;
	struct dent d;

	dirent_it_init(&it, block, start, w->vol->bsize);
	while (dirent_it_next(&it, &d)) {
		if (d.h.num.addr == 0)
			continue;
		what = verify_entry(w, &d);
		if (what == NULL && is_duplicate(block, hashes, offs, n, &d))
			what = "a name occurs twice";
		if (what == NULL)
			what = visit_entry(w, in, &d);
		if (what == NULL && s != NULL &&
		    (d.h.hash >> (32 - w->di.depth)) - s->first >= s->n)
			what = "a name is in the wrong leaf";
		if (what != NULL)
			damage = what;
		hashes[n] = d.h.hash;
		offs[n++] = d.off;
	}
	w->entries += n;
	if (it.err != OD_OK)
		damage = od_strerror(it.err);
	else if (damage == NULL && s != NULL && n != count)
		damage = "the leaf's count of entries is wrong";
	if (damage != NULL)
		report_bad_dir(w, in, damage);
}

void
walk_stray_leaf(struct walk *w, uint64_t blkno, const uint8_t *block)
{
	visit_records(w, blkno, block, OD_LEAF_SIZE, 0, NULL);
}

/* As in dir_hash.c, the owner counts only if it is another hashed directory. */
static bool
is_foreign_owner(struct walk *w, uint64_t owner)
{
	const struct walk_volume *v = w->vol;
	const uint8_t *p;
	struct dinode di;

	return owner != w->di.num.addr && walk_in_volume(v, owner) &&
	    (p = walk_fetch(w, BUF_OTHER, &owner, 1)) != NULL &&
	    dinode_decode(&di, p, v->bsize, owner, v->max_height) == OD_OK &&
	    S_ISDIR(di.mode) && (di.flags & GFS2_DIF_EXHASH) != 0;
}

static void
visit_leaf_chain(struct walk *w, const struct slots *s, uint64_t blkno,
    const uint8_t *p)
{
	struct walk_ref ref = { WALK_LEAF, blkno, 1, w->di.num.addr,
		.data = p };
	struct leaf_hdr lf;
	const char *what;
	enum od_error od;

	while (ref.data != NULL) {
		what = walk_verify_block(w, &ref, GFS2_METATYPE_LF);
		if (what != NULL) {
			walk_report(w, WALK_BAD_DIRECTORY, ref.blkno, &ref,
			    what);
			return;
		}
		od = leaf_decode(&lf, ref.data, w->vol->bsize);
		if (is_foreign_owner(w, lf.inode)) {
			walk_report(w, WALK_BAD_DIRECTORY, ref.blkno, &ref,
			    "the leaf belongs to another directory");
			return;
		}
		if (!walk_own(w, &ref))
			return;
		if (od != OD_OK || lf.depth > w->di.depth ||
		    (ref.off == 0 &&
			(s->n != 1u << (w->di.depth - lf.depth) ||
			    (s->first & (s->n - 1)) != 0)))
			report_bad_dir(w, ref.blkno,
			    od != OD_OK ?
				od_strerror(od) :
				"the leaf's depth contradicts the hash table");
		visit_records(w, ref.blkno, ref.data, OD_LEAF_SIZE, lf.entries,
		    s);
		if (lf.next == 0)
			return;
		ref.in = ref.blkno;
		ref.off = offsetof(struct gfs2_leaf, lf_next);
		ref.blkno = lf.next;
		ref.data = walk_fetch(w, BUF_BLOCK, &lf.next, 1);
	}
}

static void
visit_leaves(struct walk *w)
{
	uint32_t total = 1u << w->di.depth,
		 slot = (uint32_t)MIN(w->from, total);
	struct slots runs[WALK_BATCH];
	uint64_t ptrs[WALK_BATCH];
	const uint8_t *blocks;
	bool hole = false;
	unsigned n;

	while (slot < total && !walk_pause(w, slot)) {
		for (n = 0; slot < total && n < WALK_BATCH; n += ptrs[n] != 0) {
			ptrs[n] = w->table[slot];
			runs[n].first = slot;
			while (slot < total && w->table[slot] == ptrs[n])
				slot++;
			runs[n].n = slot - runs[n].first;
			hole |= ptrs[n] == 0;
		}
		blocks = walk_fetch(w, BUF_LIST, ptrs, n);
		for (size_t i = 0; blocks != NULL && i < n; i++)
			visit_leaf_chain(w, &runs[i], ptrs[i],
			    blocks + (i << w->vol->bshift));
	}
	/* walk.4 */
	if (hole && w->di.nlink > 0)
		report_bad_dir(w, w->di.num.addr, "the hash table has a hole");
}

static void
visit_hashed_dir(struct walk *w, const uint8_t *dinode)
{
	size_t total = (size_t)1 << w->di.depth;

	if (w->di.size != 8 * total)
		report_bad_dir(w, w->di.num.addr,
		    "the size contradicts the hash table");
	w->table = calloc(total, sizeof(*w->table));
	if (w->table == NULL) {
		w->error = ENOMEM;
		return;
	}
	for (size_t i = 0; w->di.height == 0 && i < total &&
	     OD_DINODE_SIZE + 8 * i < w->vol->bsize;
	     i++)
		w->table[i] = od_get64(dinode + OD_DINODE_SIZE + 8 * i);
	walk_tree(w, dinode);
	w->reads = 0;
	visit_leaves(w);
	free(w->table);
	w->table = NULL;
}

void
walk_directory(struct walk *w, const uint8_t *dinode)
{
	uint64_t addr = w->di.num.addr;

	if ((w->di.flags & GFS2_DIF_EXHASH) != 0) {
		visit_hashed_dir(w, dinode);
	} else if (w->from == 0) {
		if (w->di.height != 0)
			report_bad_dir(w, addr,
			    "a linear directory has a height");
		visit_records(w, addr, dinode, OD_DINODE_SIZE, 0, NULL);
	}
	if (w->from != 0 || w->next != 0 || w->di.nlink == 0 ||
	    (w->damaged & 1u << WALK_BAD_DIRECTORY) != 0)
		return;
	if (w->dots != 3)
		report_bad_dir(w, addr, "\".\" or \"..\" is missing");
	else if (w->entries != w->di.entries)
		report_bad_dir(w, addr,
		    "the directory's count of entries is wrong");
}
