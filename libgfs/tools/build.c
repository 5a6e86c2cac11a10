/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * See build.h.  A tree is allocated from the top down, so the data of a journal
 * is one extent.  It is written in large requests, the dinode last.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>

#include "base/array.h"
#include "libgfs/format/dirent.h"
#include "build.h"

#define CHUNK ((size_t)4 << 20)

/* The blocks of one level of a tree: their numbers in it, and addresses. */
struct level {
	size_t n;
	uint64_t *index, *addr;
};

static uint64_t
dinode_pointers(uint32_t bsize)
{
	return (bsize - OD_DINODE_SIZE) / 8;
}

static uint64_t
indirect_pointers(uint32_t bsize)
{
	return (bsize - OD_META_SIZE) / 8;
}

static uint64_t
divide_up(uint64_t n, uint64_t unit)
{
	return n / unit + (n % unit != 0);
}

/* The index of a new level counts from 0. */
static int
level_new(struct level *l, size_t n)
{
	l->index = calloc(n + 1, 2 * sizeof(*l->index));
	if (l->index == NULL)
		return ENOMEM;
	l->addr = l->index + n;
	for (l->n = 0; l->n < n; l->n++)
		l->index[l->n] = l->n;
	return 0;
}

static int
level_above(const struct builder *b, const struct level *below, struct level *l)
{
	int error = level_new(l, below->n);

	l->n = 0;
	for (size_t i = 0; error == 0 && i < below->n; i++) {
		uint64_t parent = below->index[i] / indirect_pointers(b->bsize);

		if (l->n == 0 || l->index[l->n - 1] != parent)
			l->index[l->n++] = parent;
	}
	return error;
}

static int
level_take(const struct builder *b, struct level *l, struct dinode *d)
{
	uint64_t n, blkno;
	int error;

	for (size_t i = 0; i < l->n;) {
		n = l->n - i;
		error = b->take(b->arg, &n, &blkno);
		if (error != 0)
			return error;
		ASSERT(n > 0 && n <= l->n - i);
		while (n-- > 0)
			l->addr[i++] = blkno++;
	}
	d->blocks += l->n;
	return 0;
}

static int
level_write(const struct builder *b, const struct level *l, build_fill *fill,
    const void *arg)
{
	size_t max = MIN(l->n, CHUNK / b->bsize), n;
	uint8_t *buf, *p;
	int error = 0;

	if (b->dev == NULL)
		return 0;
	buf = dev_alloc(max * b->bsize);
	if (buf == NULL)
		return ENOMEM;
	for (size_t i = 0; error == 0 && i < l->n; i += n) {
		for (n = 0;
		     n < MIN(max, l->n - i) && l->addr[i + n] == l->addr[i] + n;
		     n++) {
			p = memset(buf + n * b->bsize, 0, b->bsize);
			fill(b, arg, l->index[i + n], l->addr[i + n], p);
		}
		error =
		    dev_write(b->dev, l->addr[i] * b->bsize, buf, n * b->bsize);
	}
	dev_free(buf);
	return error;
}

/* The pointers to the blocks of a level from number first on. */
static void
put_pointers(const struct level *l, uint64_t first, uint64_t n, uint8_t *p)
{
	size_t lo = 0, hi = l->n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (l->index[mid] < first)
			lo = mid + 1;
		else
			hi = mid;
	}
	for (; lo < l->n && l->index[lo] - first < n; lo++)
		od_put64(p + 8 * (l->index[lo] - first), l->addr[lo]);
}

static void
fill_indirect(const struct builder *b, const void *below, uint64_t index,
    uint64_t addr, uint8_t *p)
{
	meta_encode(p, GFS2_METATYPE_IN, 0);
	put_pointers(below, index * indirect_pointers(b->bsize),
	    indirect_pointers(b->bsize), p + OD_META_SIZE);
}

/* top is NULL for a stuffed file. */
static int
write_dinode(const struct builder *b, const struct dinode *d,
    const struct level *top, build_fill *fill, const void *arg)
{
	uint8_t *p;
	int error;

	if (b->dev == NULL)
		return 0;
	/* fill() may write a whole block. */
	p = dev_alloc((size_t)2 * b->bsize);
	if (p == NULL)
		return ENOMEM;
	dinode_encode(d, p);
	if (top != NULL)
		put_pointers(top, 0, dinode_pointers(b->bsize),
		    p + OD_DINODE_SIZE);
	else if (d->size > 0)
		fill(b, arg, 0, 0, p + OD_DINODE_SIZE);
	error = dev_write(b->dev, d->num.addr * b->bsize, p, b->bsize);
	dev_free(p);
	return error;
}

/* A directory's blocks begin with a header. */
static uint32_t
payload_size(const struct builder *b, const struct dinode *d)
{
	return S_ISDIR(d->mode) ? b->bsize - OD_META_SIZE : b->bsize;
}

int
build_tree(const struct builder *b, struct dinode *d, const uint64_t *lblks,
    size_t n, build_fill *fill, const void *arg)
{
	struct level l[GFS2_MAX_META_HEIGHT] = { 0 }; /* the data first */
	uint64_t span = divide_up(d->size, payload_size(b, d));
	unsigned i;
	int error;

	d->height = 0;
	if (d->size <= b->bsize - OD_DINODE_SIZE)
		return write_dinode(b, d, NULL, fill, arg);
	error = level_new(&l[0], lblks != NULL ? n : (size_t)span);
	if (error == 0 && lblks != NULL)
		memcpy(l[0].index, lblks, n * sizeof(*lblks));
	for (i = 1; error == 0 && span > dinode_pointers(b->bsize); i++) {
		error =
		    i < NITEMS(l) ? level_above(b, &l[i - 1], &l[i]) : EFBIG;
		span = divide_up(span, indirect_pointers(b->bsize));
	}
	d->height = (uint16_t)i;
	while (error == 0 && i-- > 0)
		error = level_take(b, &l[i], d);
	if (error == 0)
		error = level_write(b, &l[0], fill, arg);
	for (i = 1; error == 0 && i < d->height; i++)
		error = level_write(b, &l[i], fill_indirect, &l[i - 1]);
	if (error == 0)
		error = write_dinode(b, d, &l[d->height - 1], NULL, NULL);
	for (i = 0; i < NITEMS(l); i++)
		free(l[i].index);
	return error;
}

void
build_dinode(const struct builder *b, struct dinode *d, const struct inum *num,
    uint32_t mode, uint32_t flags)
{
	*d = (struct dinode){ .num = *num,
		.mode = mode,
		.nlink = 1,
		.blocks = 1,
		.atime = b->now,
		.mtime = b->now,
		.ctime = b->now,
		.goal_meta = num->addr,
		.goal_data = num->addr,
		.flags = flags };
}

/* System files. */

uint64_t
build_journal_blocks(uint32_t bsize, uint64_t bytes)
{
	uint64_t n = bytes / bsize, all = n + 1;

	while (n > dinode_pointers(bsize)) {
		n = divide_up(n, indirect_pointers(bsize));
		all += n;
	}
	return all;
}

/* The first block is the head, so the search for it ends at once. */
static void
fill_journal(const struct builder *b, const void *arg, uint64_t lblk,
    uint64_t addr, uint8_t *p)
{
	const struct dinode *d = arg;
	const struct log_header h = { .seq =
					  lblk == 0 ? d->size / b->bsize : lblk,
		.flags = GFS2_LOG_HEAD_UNMOUNT | GFS2_LOG_HEAD_USERSPACE,
		.blkno = (uint32_t)lblk,
		.addr = addr,
		.jinode = d->num.addr };

	lh_encode(&h, p, b->bsize, 0);
}

static void
fill_quota_change(const struct builder *b, const void *arg, uint64_t lblk,
    uint64_t addr, uint8_t *p)
{
	meta_encode(p, GFS2_METATYPE_QC, 0);
}

static int
build_unlogged(const struct builder *b, const struct inum *num, uint64_t bytes,
    build_fill *fill)
{
	struct dinode d;

	build_dinode(b, &d, num, S_IFREG | 0600, GFS2_DIF_SYSTEM);
	d.size = bytes;
	return build_tree(b, &d, NULL, 0, fill, &d);
}

int
build_journal(const struct builder *b, const struct inum *num, uint64_t bytes)
{
	return build_unlogged(b, num, bytes, fill_journal);
}

int
build_quota_change(const struct builder *b, const struct inum *num,
    uint64_t bytes)
{
	return build_unlogged(b, num, bytes, fill_quota_change);
}

struct bytes {
	const struct dinode *d;
	const uint8_t *data; /* NULL: zeroes */
};

static void
fill_bytes(const struct builder *b, const void *arg, uint64_t lblk,
    uint64_t addr, uint8_t *p)
{
	const struct bytes *s = arg;
	uint64_t each = payload_size(b, s->d), off = lblk * each;

	if (S_ISDIR(s->d->mode) && addr != 0) {
		meta_encode(p, GFS2_METATYPE_JD, 0);
		p += OD_META_SIZE;
	}
	if (s->data != NULL)
		memcpy(p, s->data + off, (size_t)MIN(each, s->d->size - off));
}

int
build_file(const struct builder *b, const struct inum *num, uint32_t format,
    const void *data, size_t len)
{
	struct dinode d;
	const struct bytes s = { &d, data };

	build_dinode(b, &d, num, S_IFREG | 0600,
	    GFS2_DIF_SYSTEM | GFS2_DIF_JDATA);
	d.size = len;
	d.payload_format = format;
	return build_tree(b, &d, NULL, 0, fill_bytes, &s);
}

/* Directories. */

struct name {
	struct dname dname;
	const struct build_entry *entry;
};

struct leaf {
	size_t first, n; /* of the names */
	uint16_t depth;
	uint32_t dist; /* 1, or its place in a chain */
};

struct hashed {
	struct dinode *d;
	struct name *names; /* by hash */
	size_t n, nleaves;
	struct leaf *leaves;
	struct level blocks;
};

static int
by_hash(const void *a, const void *b)
{
	const struct name *x = a, *y = b;

	if (x->dname.hash != y->dname.hash)
		return x->dname.hash < y->dname.hash ? -1 : 1;
	return (x->entry > y->entry) - (x->entry < y->entry);
}

/* How many names from first on, with hashes below end, fit into room bytes. */
static size_t
count_fitting(const struct hashed *h, size_t first, uint64_t end, unsigned room)
{
	size_t i;

	for (i = first; i < h->n && h->names[i].dname.hash < end &&
	     dirent_need(h->names[i].dname.len) <= room;
	     i++)
		room -= dirent_need(h->names[i].dname.len);
	return i - first;
}

static void
put_names(const struct name *names, size_t n, uint8_t *p, unsigned start,
    unsigned end)
{
	struct dent room;
	bool found;

	dirent_clear(p, start, end);
	for (const struct name *s = names; s < names + n; s++) {
		(void)dirent_room(p, start, end, dirent_need(s->dname.len),
		    &room, &found);
		ASSERT(found);
		dirent_put(p, &room, &s->dname, &s->entry->num, s->entry->type);
	}
}

/* The number of hashes that a leaf of this depth covers. */
static uint64_t
hashes_per_leaf(unsigned depth)
{
	return (uint64_t)1 << (32 - depth);
}

/* Each leaf covers as many hashes as it can; only the deepest form chains. */
static int
plan_leaves(const struct builder *b, struct hashed *h)
{
	struct leaf l = { .dist = 1 };
	size_t size = 0;
	bool more;

	for (uint64_t at = 0; at < hashes_per_leaf(0);) {
		uint64_t end = at + hashes_per_leaf(l.depth);

		l.n = count_fitting(h, l.first, end, b->bsize - OD_LEAF_SIZE);
		more = l.first + l.n < h->n &&
		    h->names[l.first + l.n].dname.hash < end;
		if (at % hashes_per_leaf(l.depth) != 0 ||
		    (more && l.depth < GFS2_DIR_MAX_DEPTH)) {
			l.depth++;
			continue;
		}
		if (!ARRAY_GROW(h->leaves, size, h->nleaves))
			return ENOMEM;
		h->leaves[h->nleaves++] = l;
		h->d->depth = MAX(h->d->depth, l.depth);
		l.first += l.n;
		l.dist++;
		if (!more) {
			at = end;
			l.depth = 0;
			l.dist = 1;
		}
	}
	return 0;
}

static void
fill_leaf(const struct builder *b, const void *arg, uint64_t i, uint64_t addr,
    uint8_t *p)
{
	const struct hashed *h = arg;
	const struct leaf *l = &h->leaves[i];
	bool chained = i + 1 < h->nleaves && l[1].dist > 1;
	const struct leaf_hdr hdr = { .depth = l->depth,
		.entries = (uint16_t)l->n,
		.dirent_format = GFS2_FORMAT_DE,
		.next = chained ? h->blocks.addr[i + 1] : 0,
		.inode = h->d->num.addr,
		.dist = l->dist,
		.sec = (uint64_t)b->now };

	leaf_encode(&hdr, p);
	put_names(h->names + l->first, l->n, p, OD_LEAF_SIZE, b->bsize);
}

static int
write_table(const struct builder *b, const struct hashed *h)
{
	struct dinode *d = h->d;
	uint8_t *table = malloc((size_t)d->size), *p = table;
	const struct bytes s = { d, table };
	int error;

	if (table == NULL)
		return ENOMEM;
	for (size_t i = 0; i < h->nleaves; i++) {
		size_t n = (size_t)1 << (d->depth - h->leaves[i].depth);

		for (; h->leaves[i].dist == 1 && n > 0; n--, p += 8)
			od_put64(p, h->blocks.addr[i]);
	}
	error = build_tree(b, d, NULL, 0, fill_bytes, &s);
	free(table);
	return error;
}

static int
write_hashed(const struct builder *b, struct hashed *h)
{
	struct dinode *d = h->d;
	int error;

	qsort(h->names, h->n, sizeof(*h->names), by_hash);
	/* The smallest table fills half a block. */
	while (16u << d->depth < b->bsize)
		d->depth++;
	error = plan_leaves(b, h);
	if (error == 0)
		error = level_new(&h->blocks, h->nleaves);
	if (error == 0)
		error = level_take(b, &h->blocks, d);
	if (error == 0)
		error = level_write(b, &h->blocks, fill_leaf, h);
	d->flags |= GFS2_DIF_EXHASH;
	d->payload_format = 0;
	d->size = (uint64_t)8 << d->depth;
	if (error == 0)
		error = write_table(b, h);
	free(h->blocks.index);
	free(h->leaves);
	return error;
}

static void
fill_linear(const struct builder *b, const void *arg, uint64_t lblk,
    uint64_t addr, uint8_t *p)
{
	const struct hashed *h = arg;

	put_names(h->names, h->n, p, 0, b->bsize - OD_DINODE_SIZE);
}

int
build_entries(const struct builder *b, struct dinode *d,
    const struct build_entry *e, size_t n)
{
	struct hashed h = { .d = d, .n = n };
	int error;

	h.names = calloc(n + 1, sizeof(*h.names));
	if (h.names == NULL)
		return ENOMEM;
	d->nlink = 0;
	for (size_t i = 0; i < n; i++) {
		ASSERT(e[i].len > 0 && e[i].len <= GFS2_FNAMESIZE);
		h.names[i].dname = (struct dname){ e[i].name, e[i].len,
			od_crc32(e[i].name, e[i].len) };
		h.names[i].entry = &e[i];
		d->nlink += e[i].type == DT_DIR;
	}
	d->entries = (uint32_t)n;
	d->flags = (d->flags | GFS2_DIF_JDATA) & ~(uint32_t)GFS2_DIF_EXHASH;
	d->depth = 0;
	d->payload_format = GFS2_FORMAT_DE;
	d->size = b->bsize - OD_DINODE_SIZE;
	if (count_fitting(&h, 0, hashes_per_leaf(0), (unsigned)d->size) == n)
		error = build_tree(b, d, NULL, 0, fill_linear, &h);
	else
		error = write_hashed(b, &h);
	free(h.names);
	return error;
}

int
build_dir(const struct builder *b, const struct inum *num,
    const struct inum *parent, bool system, const struct build_entry *entries,
    size_t n)
{
	struct build_entry *all = calloc(n + 2, sizeof(*all));
	bool top = num->addr == parent->addr;
	struct dinode d;
	int error;

	if (all == NULL)
		return ENOMEM;
	all[0] = (struct build_entry){ ".", 1, DT_DIR, *num };
	all[1] = (struct build_entry){ "..", 2, DT_DIR, *parent };
	for (size_t i = 0; i < n; i++)
		all[i + 2] = entries[i];
	build_dinode(b, &d, num, S_IFDIR | (top ? 0755 : 0700),
	    system ? GFS2_DIF_SYSTEM : 0);
	error = build_entries(b, &d, all, n + 2);
	free(all);
	return error;
}
