/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Walks an inode's tree of blocks and its attributes.  See walk.h. */

#include <sys/stat.h>

#include <errno.h>

#include "libgfs/inode/ea.h"
#include "walk_int.h"

static const char outside[] = "the block is in no resource group";

void
walk_report(struct walk *w, enum walk_class class, uint64_t blkno,
    const struct walk_ref *ref, const char *what)
{
	struct walk_damage d = { class, blkno, what, ref };

	if (w->error != 0)
		return;
	w->damaged |= 1u << class;
	if (w->ops->damage != NULL)
		w->ops->damage(w, &d);
}

/* How many blocks from this one on may belong to an inode? */
static uint64_t
room_at(const struct walk_volume *v, uint64_t blkno)
{
	uint64_t end = dev_size(v->dev) >> v->bshift;
	uint32_t g;

	if (v->ngroups == 0)
		return blkno > (uint64_t)OD_SB_OFFSET >> v->bshift &&
			blkno < end ?
		    end - blkno :
		    0;
	g = walk_group_of(v, blkno);
	return g == WALK_NO_GROUP ?
	    0 :
	    v->groups[g].data0 + v->groups[g].data - blkno;
}

bool
walk_in_volume(const struct walk_volume *v, uint64_t blkno)
{
	return room_at(v, blkno) > 0;
}

int
walk_read(const struct walk_volume *v, uint64_t blkno, uint8_t *p, size_t n)
{
	int error = dev_read(v->dev, blkno << v->bshift, p, n << v->bshift);

	if (error == 0 || v->unreadable == NULL)
		return error;
	for (; n > 0; n--, blkno++, p += v->bsize) {
		error = dev_read(v->dev, blkno << v->bshift, p, v->bsize);
		if (error != 0) {
			*v->unreadable = blkno;
			break;
		}
	}
	return error;
}

uint8_t *
walk_fetch(struct walk *w, unsigned buf, const uint64_t *ptrs, unsigned n)
{
	const struct walk_volume *v = w->vol;
	struct iobatch batch;
	uint64_t room, at;
	uint8_t *p;
	size_t len;
	int error;

	if (w->buf[buf] == NULL)
		w->buf[buf] =
		    aligned_alloc(DEV_ALIGN, (size_t)WALK_BATCH << v->bshift);
	if (w->buf[buf] == NULL)
		w->error = ENOMEM;
	if (w->error != 0)
		return NULL;
	iobatch_init(&batch);
	for (size_t i = 0; i < n; i += len) {
		p = w->buf[buf] + (i << v->bshift);
		room = room_at(v, ptrs[i]);
		at = ptrs[i] - w->near_blkno;
		len = 1;
		if (room == 0)
			continue;
		if (at < w->nnear) {
			memcpy(p, w->near + (at << v->bshift), v->bsize);
			continue;
		}
		while (
		    i + len < n && len < room && ptrs[i + len] == ptrs[i] + len)
			len++;
		dev_submit(v->dev, IO_READ, ptrs[i] << v->bshift, p,
		    len << v->bshift, &batch);
	}
	error = env_io_wait(v->env, &batch);
	if (error != 0 && v->unreadable == NULL)
		w->error = error;
	for (size_t i = 0; error != 0 && w->error == 0 && i < n; i++)
		if (room_at(v, ptrs[i]) != 0)
			w->error = walk_read(v, ptrs[i],
			    w->buf[buf] + (i << v->bshift), 1);
	return w->error == 0 ? w->buf[buf] : NULL;
}

const char *
walk_verify_block(struct walk *w, const struct walk_ref *ref, uint32_t type)
{
	enum od_error od;
	uint64_t *seen;

	w->reads++;
	if (!walk_in_volume(w->vol, ref->blkno))
		return outside;
	od = meta_check(ref->data, type);
	if (od != OD_OK)
		return od_strerror(od);
	/* walk.1 */
	seen = map_add(&w->seen, ref->blkno);
	if (seen == NULL) {
		w->error = ENOMEM;
		return "out of memory";
	}
	return (*seen)++ > 0 ? "the inode uses the block twice" : NULL;
}

bool
walk_own(struct walk *w, struct walk_ref *ref)
{
	w->blocks += ref->len;
	if (w->error == 0 && w->ops->blocks != NULL)
		w->ops->blocks(w, ref);
	return w->error == 0 && !ref->skip;
}

bool
walk_pause(struct walk *w, uint64_t next)
{
	if (w->next == 0 && w->limit != 0 && w->reads >= w->limit &&
	    next > w->from)
		w->next = next;
	return w->next != 0 || w->error != 0;
}

/* The pointers of one block. */
struct node {
	uint64_t blkno;
	const uint8_t *data;
	unsigned level;
	unsigned off, n;     /* of the pointers */
	uint64_t lblk, span; /* span: blocks below each pointer */
};

static struct walk_ref
read_pointer(const struct node *node, unsigned i, enum walk_kind kind)
{
	return (struct walk_ref){ .kind = kind,
		.blkno = od_get64(node->data + node->off + (size_t)8 * i),
		.len = 1,
		.in = node->blkno,
		.off = node->off + 8 * i,
		.lblk = node->lblk + i * node->span,
		.span = node->span };
}

/* Reports runs of consecutive blocks. */
static void
data_pointers(struct walk *w, const struct node *node)
{
	const uint8_t *ptrs = node->data + node->off;
	struct walk_ref ref;
	uint64_t room;

	for (size_t i = 0, len; i < node->n && w->error == 0; i += len) {
		len = 1;
		if (od_get64(ptrs + 8 * i) == 0)
			continue;
		ref = read_pointer(node, (unsigned)i, WALK_DATA);
		room = room_at(w->vol, ref.blkno);
		while (i + len < node->n && len < room &&
		    od_get64(ptrs + 8 * (i + len)) == ref.blkno + len)
			len++;
		ref.span = ref.len = (uint32_t)len;
		if (room == 0)
			walk_report(w, WALK_BAD_POINTER, ref.blkno, &ref,
			    outside);
		else
			(void)walk_own(w, &ref);
	}
}

static void
table_block(struct walk *w, const struct walk_ref *ref)
{
	uint64_t each = (w->vol->bsize - OD_META_SIZE) / 8;
	uint64_t slots = (uint64_t)1 << w->di.depth;

	for (uint64_t i = 0;
	     i < each && ref->lblk < slots && ref->lblk * each + i < slots; i++)
		w->table[ref->lblk * each + i] =
		    od_get64(ref->data + OD_META_SIZE + 8 * i);
}

static void visit_pointers(struct walk *, const struct node *);

/*
 * Each partial walk of a directory reads its whole hash table, so only the
 * first walk reports the table's damage.
 */
static void
visit_child(struct walk *w, const struct node *node, struct walk_ref *ref)
{
	bool first = S_ISDIR(w->di.mode) ? w->from == 0 : ref->lblk >= w->from;
	unsigned inptrs = (w->vol->bsize - OD_META_SIZE) / 8;
	const char *what = walk_verify_block(w, ref,
	    ref->kind == WALK_TABLE ? GFS2_METATYPE_JD : GFS2_METATYPE_IN);

	if (what != NULL && first)
		walk_report(w, WALK_BAD_POINTER, ref->blkno, ref, what);
	if (what != NULL || (first && !walk_own(w, ref)))
		return;
	if (ref->kind == WALK_TABLE)
		table_block(w, ref);
	else
		visit_pointers(w,
		    &(struct node){ ref->blkno, ref->data, node->level + 1,
			OD_META_SIZE, inptrs, ref->lblk, node->span / inptrs });
}

/* The height of the tree bounds the recursion. */
static void
visit_pointers(struct walk *w, const struct node *node)
{
	bool dir = S_ISDIR(w->di.mode), last = node->span == 1;
	struct walk_ref ref;
	uint64_t ptrs[WALK_BATCH];
	unsigned at[WALK_BATCH], i = 0, n;
	const uint8_t *blocks;

	if (last && !dir) {
		if (node->lblk >= w->from)
			data_pointers(w, node);
		return;
	}
	while (i < node->n) {
		for (n = 0; i < node->n && n < WALK_BATCH; i++) {
			ref = read_pointer(node, i, WALK_INDIRECT);
			if (ref.blkno != 0 &&
			    (dir || ref.lblk + ref.span > w->from)) {
				ptrs[n] = ref.blkno;
				at[n++] = i;
			}
		}
		blocks =
		    n == 0 ? NULL : walk_fetch(w, node->level + 1, ptrs, n);
		for (unsigned k = 0; blocks != NULL && k < n; k++) {
			ref = read_pointer(node, at[k],
			    last ? WALK_TABLE : WALK_INDIRECT);
			ref.data = blocks + ((size_t)k << w->vol->bshift);
			/* A part ends before an unreported block. */
			if (!dir && ref.lblk > node->lblk &&
			    walk_pause(w, ref.lblk))
				return;
			visit_child(w, node, &ref);
		}
		if (w->error != 0 || w->next != 0)
			return;
	}
}

void
walk_tree(struct walk *w, const uint8_t *dinode)
{
	uint32_t bsize = w->vol->bsize;
	struct node top = { .blkno = w->di.num.addr,
		.data = dinode,
		.off = OD_DINODE_SIZE,
		.n = (bsize - OD_DINODE_SIZE) / 8,
		.span = 1 };

	for (unsigned h = 1; h < w->di.height; h++)
		top.span *= (bsize - OD_META_SIZE) / 8;
	if (w->di.height > 0)
		visit_pointers(w, &top);
}

/* Reads a block of attributes, and reports it as the inode's or as damage. */
static bool
ea_follow(struct walk *w, struct walk_ref *ref, unsigned buf, uint32_t type)
{
	struct ea_rec r = { 0 };
	const char *what;
	int more = 0;

	ref->len = 1;
	ref->data = walk_fetch(w, buf, &ref->blkno, 1);
	if (ref->data == NULL)
		return false;
	what = walk_verify_block(w, ref, type);
	while (what == NULL && type == GFS2_METATYPE_EA &&
	    (more = ea_next(ref->data, w->vol->bsize, &r)) > 0)
		continue;
	if (more < 0)
		what = "impossible attribute record";
	if (what == NULL)
		return walk_own(w, ref);
	walk_report(w, WALK_BAD_ATTRIBUTE, ref->blkno, ref, what);
	return false;
}

static void
ea_records(struct walk *w, struct walk_ref *ref)
{
	struct ea_rec r = { 0 };
	struct walk_ref value;

	if (!ea_follow(w, ref, BUF_BLOCK, GFS2_METATYPE_EA))
		return;
	while (ea_next(ref->data, w->vol->bsize, &r) > 0)
		for (unsigned i = 0; i < r.num_ptrs; i++) {
			value = (struct walk_ref){ .kind = WALK_EA_VALUE,
				.in = ref->blkno,
				.off = ea_value_off(&r) + 8 * i };
			value.blkno = od_get64(ref->data + value.off);
			/* walk.4 */
			if (value.blkno != 0 ||
			    (r.type != GFS2_EATYPE_UNUSED && w->di.nlink > 0))
				(void)ea_follow(w, &value, BUF_OTHER,
				    GFS2_METATYPE_ED);
		}
}

static void
visit_attributes(struct walk *w)
{
	struct walk_ref list = { .kind = WALK_EA,
		.blkno = w->di.eattr,
		.in = w->di.num.addr,
		.off = offsetof(struct gfs2_dinode, di_eattr) },
			ref;
	bool indirect = (w->di.flags & GFS2_DIF_EA_INDIRECT) != 0,
	     ended = false;
	const uint8_t *p;

	/* walk.4: the kernel clears the flag before it frees the list. */
	if (w->di.nlink == 0 && walk_in_volume(w->vol, list.blkno) &&
	    (p = walk_fetch(w, BUF_LIST, &list.blkno, 1)) != NULL)
		indirect = meta_check(p, GFS2_METATYPE_IN) == OD_OK;
	if (!indirect) {
		ea_records(w, &list);
		return;
	}
	list.kind = WALK_EA_LIST;
	if (!ea_follow(w, &list, BUF_LIST, GFS2_METATYPE_IN))
		return;
	for (unsigned off = OD_META_SIZE; off < w->vol->bsize; off += 8) {
		ref = (struct walk_ref){ .kind = WALK_EA,
			.blkno = od_get64(list.data + off),
			.in = list.blkno,
			.off = off };
		if (ref.blkno == 0)
			ended = w->di.nlink > 0;
		else if (ended)
			walk_report(w, WALK_BAD_ATTRIBUTE, ref.blkno, &ref,
			    "it follows the end of the list");
		else
			ea_records(w, &ref);
	}
}

static void
verify_counts(struct walk *w)
{
	uint64_t addr = w->di.num.addr;

	if (w->from != 0 || w->next != 0 || w->damaged != 0 || w->di.nlink == 0)
		return;
	if (w->blocks != w->di.blocks)
		walk_report(w, WALK_BAD_BLOCK_COUNT, addr, NULL,
		    "the dinode's count of blocks is wrong");
	if (S_ISDIR(w->di.mode) && w->di.nlink != 2 + w->subdirs)
		walk_report(w, WALK_BAD_LINK_COUNT, addr, NULL,
		    "the directory's count of links is wrong");
}

int
walk_inode(struct walk *w, uint64_t addr, const uint8_t *block)
{
	const struct walk_volume *v = w->vol;
	enum od_error od = OD_ADDR;

	w->error = 0;
	w->next = 0;
	w->blocks = 1;
	w->entries = w->subdirs = w->damaged = w->reads = w->dots = 0;
	w->parent = (struct inum){ 0 };
	map_free(&w->seen);
	if (block == NULL && walk_in_volume(v, addr))
		block = walk_fetch(w, 0, &addr, 1);
	if (block != NULL)
		od =
		    dinode_decode(&w->di, block, v->bsize, addr, v->max_height);
	if (od != OD_OK || w->di.num.formal == 0) {
		w->di = (struct dinode){ .num.addr = addr };
		walk_report(w, WALK_BAD_DINODE, addr, NULL,
		    od != OD_OK ? od_strerror(od) : "its generation is 0");
		return w->error;
	}
	if (w->from == 0 && w->di.eattr != 0)
		visit_attributes(w);
	else if (w->from == 0 && (w->di.flags & GFS2_DIF_EA_INDIRECT) != 0)
		walk_report(w, WALK_BAD_ATTRIBUTE, addr, NULL,
		    "the list of attribute blocks is missing");
	if (S_ISDIR(w->di.mode))
		walk_directory(w, block);
	else
		walk_tree(w, block);
	verify_counts(w);
	return w->error;
}

void
walk_free(struct walk *w)
{
	for (size_t i = 0; i < NITEMS(w->buf); i++) {
		free(w->buf[i]);
		w->buf[i] = NULL;
	}
	map_free(&w->seen);
}
