/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The checker's errors, memory, and access to blocks and files. */

#include <stdarg.h>

#include "check_int.h"

enum {
	SCAN_BYTES = 1 << 20
};

void
check_fail(struct check *c, int error, const char *fmt, ...)
{
	va_list ap;

	if (c->error != 0)
		return;
	c->error = error;
	va_start(ap, fmt);
	(void)vsnprintf(c->run->res->why, sizeof(c->run->res->why), fmt, ap);
	va_end(ap);
}

bool
check_ok(struct check *c, int error)
{
	if (error == ENOMEM)
		check_fail(c, error, "out of memory: lower the limit with -m");
	else if (error == ENOSPC)
		check_fail(c, error,
		    "no space for the plan: set TMPDIR, or "
		    "raise the limit with -m");
	else if (error != 0)
		check_fail(c, error,
		    "cannot read the device: %s; fix the disk or its path, or "
		    "copy it to another disk, and check again",
		    strerror(error));
	return c->error == 0;
}

uint64_t *
check_slot(struct check *c, struct map *m, uint64_t key)
{
	static uint64_t nowhere;
	uint64_t *value = map_add(m, key);

	if (value != NULL)
		return value;
	(void)check_ok(c, ENOMEM);
	return &nowhere;
}

int
check_by_addr(const void *va, const void *vb)
{
	const uint64_t *a = va, *b = vb;

	return (*a > *b) - (*a < *b);
}

struct addrs
check_keys(struct check *c, const struct map *m)
{
	struct addrs keys = { 0 };

	for (size_t i = 0; i < m->size; i++)
		if (m->slots[i].key != 0)
			PUSH(c, keys, m->slots[i].key);
	SORT(keys, check_by_addr);
	return keys;
}

void
check_read(struct check *c, uint64_t blkno, struct block *b)
{
	if (c->error != 0 ||
	    !check_ok(c,
		dev_read(c->vol.dev, blkno << c->vol.bshift, b->b,
		    c->vol.bsize)))
		memset(b, 0, sizeof(*b));
}

void
check_write(struct check *c, uint64_t blkno, const struct block *b)
{
	c->changes++;
	if (c->error == 0)
		(void)check_ok(c,
		    dev_write(c->vol.dev, blkno << c->vol.bshift, b->b,
			c->vol.bsize));
}

void
check_set_pointer(struct check *c, uint64_t in, unsigned off, uint64_t value)
{
	struct block b;

	check_read(c, in, &b);
	od_put64(b.b + off, value);
	check_write(c, in, &b);
}

bool
check_dinode(struct check *c, uint64_t addr, struct dinode *di)
{
	struct block b;

	if (!walk_in_volume(&c->vol, addr))
		return false;
	check_read(c, addr, &b);
	return dinode_decode(di, b.b, c->vol.bsize, addr, c->vol.max_height) ==
	    OD_OK &&
	    di->num.formal != 0;
}

void
check_put_dinode(struct check *c, const struct dinode *di)
{
	struct block b;

	check_read(c, di->num.addr, &b);
	dinode_encode(di, b.b);
	check_write(c, di->num.addr, &b);
}

void
check_set_height(struct check *c, uint64_t addr, unsigned height)
{
	struct block b;

	check_read(c, addr, &b);
	od_put16(b.b + offsetof(struct gfs2_dinode, di_height),
	    (uint16_t)height);
	check_write(c, addr, &b);
}

uint64_t
check_change_time(const struct dinode *di)
{
	return (uint64_t)di->ctime * 1000000000 + di->ctime_nsec;
}

uint64_t
check_stored(const struct check *c, const struct dinode *di)
{
	uint64_t blocks =
	    MIN(di->blocks, dev_size(c->vol.dev) >> c->vol.bshift);

	return MIN(di->size, blocks << c->vol.bshift);
}

uint64_t
check_scan(struct check *c, uint64_t from, uint64_t n,
    bool (*fn)(struct check *, uint64_t, const uint8_t *, void *), void *arg)
{
	unsigned shift = c->vol.bshift;
	uint64_t each = MIN(n, (uint64_t)SCAN_BYTES >> shift), found = 0;
	uint8_t *buf = dev_alloc((size_t)each << shift);

	if (buf == NULL) {
		(void)check_ok(c, ENOMEM);
		return 0;
	}
	for (uint64_t i = 0; i < n && found == 0 && c->error == 0; i++) {
		if (i % each == 0 &&
		    !check_ok(c,
			dev_read(c->vol.dev, (from + i) << shift, buf,
			    (size_t)MIN(each, n - i) << shift)))
			break;
		if (fn(c, from + i, buf + (i % each << shift), arg))
			found = from + i;
	}
	dev_free(buf);
	return found;
}

struct walk
check_walk(struct check *c, uint64_t addr, const struct walk_ops *ops,
    void *arg)
{
	static const struct walk_ops none;
	struct walk w = { &c->vol, ops != NULL ? ops : &none, arg,
		.damaged = 1 << WALK_BAD_DINODE };

	if (c->error == 0)
		(void)check_ok(c, walk_inode(&w, addr, NULL));
	walk_free(&w);
	return w;
}

struct reader {
	struct check *c;
	check_data_fn *fn;
	void *arg;
	const struct walk_ref *ref;
};

static bool
data_block(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	struct reader *r = arg;

	r->fn(c, r->ref->lblk + (blkno - r->ref->blkno), blkno, p, r->arg);
	return false;
}

static void
data_run(struct walk *w, struct walk_ref *ref)
{
	uint64_t end = (w->di.size + w->vol->bsize - 1) >> w->vol->bshift;
	struct reader *r = w->arg;

	r->ref = ref;
	if (ref->kind == WALK_DATA && ref->lblk < end)
		(void)check_scan(r->c, ref->blkno,
		    MIN(ref->len, end - ref->lblk), data_block, r);
}

unsigned
check_data(struct check *c, uint64_t addr, check_data_fn *fn, void *arg)
{
	static const struct walk_ops ops = { .blocks = data_run };
	struct reader r = { c, fn, arg, NULL };
	struct walk w = check_walk(c, addr, &ops, &r);
	struct block b;

	if (S_ISREG(w.di.mode) && w.di.height == 0) {
		check_read(c, addr, &b);
		memmove(b.b, b.b + OD_DINODE_SIZE, w.di.size);
		memset(b.b + w.di.size, 0, sizeof(b) - w.di.size);
		fn(c, 0, 0, b.b, arg);
	}
	return w.damaged;
}

struct lookup {
	const char *name;
	struct inum num;
};

static void
compare_name(struct walk *w, uint64_t in, const struct dent *d)
{
	struct lookup *l = w->arg;

	if (d->h.name_len == strlen(l->name) &&
	    memcmp(d->name, l->name, d->h.name_len) == 0)
		l->num = d->h.num;
}

bool
check_lookup(struct check *c, uint64_t dir, const char *name, struct dinode *di)
{
	static const struct walk_ops ops = { .entry = compare_name };
	struct lookup l = { .name = name };

	(void)check_walk(c, dir, &ops, &l);
	return check_dinode(c, l.num.addr, di) &&
	    di->num.formal == l.num.formal;
}
