/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An overlay keeps the writes to a device, and shows them to later reads.  It
 * stores pages of DEV_ALIGN bytes, each with a bit for every written sector.
 *
 * Invariants
 *	overlay.1  only reads reach the device below;
 *	overlay.2  a sector reads as its last write, or as on the device below;
 *	overlay.3  pages beyond the memory limit are in an unlinked scratch
 *	    file, and cost only their struct page;
 *	overlay.4  a read of the device below succeeds only if the watched
 *	    ranges were unchanged after that read had ended.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "overlay.h"

enum {
	SECTOR = 512,
	PAGE = DEV_ALIGN,
	WATCHES = 2
};

struct page {
	RB_ENTRY(page) node;
	uint64_t off;
	uint8_t *data;	 /* NULL: in the scratch file, */
	uint64_t place;	 /* at this offset */
	uint8_t sectors; /* a bit for each written one */
};

struct watch {
	uint64_t off;
	size_t len;
	uint8_t *was;
};

struct overlay {
	struct env *env;
	struct dev *below;
	RB_HEAD(pages, page) pages;
	size_t room; /* bytes of memory left */
	int scratch; /* -1 until it is needed */
	uint64_t scratch_end;
	struct watch watch[WATCHES];
	unsigned nwatches;
	bool outdated;
	void (*on_change)(void *);
	void *arg;
};

/* A read of the device below that overlay.4 applies to. */
struct watched_read {
	struct overlay *o;
	uint64_t off;
	void *buf;
	size_t len;
	struct iobatch *batch;
};

static int
page_cmp(const struct page *a, const struct page *b)
{
	return (a->off > b->off) - (a->off < b->off);
}

RB_GENERATE_INTERNAL(pages, page, node, page_cmp, UNUSED static)

struct overlay *
overlay_new(struct env *env, struct dev *below, size_t memory)
{
	struct overlay *o = calloc(1, sizeof(*o));

	if (o == NULL)
		return NULL;
	o->env = env;
	o->below = dev_hold(below);
	RB_INIT(&o->pages);
	o->room = memory;
	o->scratch = -1;
	return o;
}

void
overlay_free(struct overlay *o)
{
	struct page *p;

	while ((p = RB_ROOT(&o->pages)) != NULL) {
		RB_REMOVE(pages, &o->pages, p);
		free(p->data);
		free(p);
	}
	for (unsigned i = 0; i < o->nwatches; i++)
		dev_free(o->watch[i].was);
	if (o->scratch != -1)
		close(o->scratch);
	dev_close(o->below);
	free(o);
}

/* The page that holds this byte, or else the next page. */
static struct page *
page_from(struct overlay *o, uint64_t off)
{
	struct page key = { .off = off - off % PAGE };

	return RB_NFIND(pages, &o->pages, &key);
}

static bool
is_written(const struct page *p, uint64_t off)
{
	return (p->sectors >> (off - p->off) / SECTOR & 1) != 0;
}

/* Finds the first written sectors in a row from *off on, within one page. */
static struct page *
next_run(struct overlay *o, uint64_t *off, size_t *len)
{
	struct page *p;
	uint64_t at, end;

	for (p = page_from(o, *off); p != NULL;
	     p = RB_NEXT(pages, &o->pages, p)) {
		at = MAX(*off, p->off);
		while (at < p->off + PAGE && !is_written(p, at))
			at += SECTOR;
		for (end = at; end < p->off + PAGE && is_written(p, end);)
			end += SECTOR;
		if (end > at) {
			*off = at;
			*len = (size_t)(end - at);
			return p;
		}
	}
	return NULL;
}

bool
dev_next_change(const struct dev *d, uint64_t *off, size_t *len, size_t max)
{
	struct overlay *o = overlay_of(d);
	uint64_t next;
	size_t more;

	if (next_run(o, off, len) == NULL)
		return false;
	while (*len < max) {
		next = *off + *len;
		if (next_run(o, &next, &more) == NULL || next != *off + *len)
			break;
		*len += more;
	}
	*len = MIN(*len, max);
	return true;
}

static bool
open_scratch(struct overlay *o)
{
	const char *dir = getenv("TMPDIR");
	char path[PATH_MAX];

	if (o->scratch != -1)
		return true;
	if (snprintf(path, sizeof(path), "%s/gfs.XXXXXX",
		dir != NULL && dir[0] != '\0' ? dir : "/var/tmp") >=
	    (int)sizeof(path))
		return false;
	o->scratch = mkostemp(path, O_CLOEXEC);
	if (o->scratch == -1)
		return false;
	(void)unlink(path);
	return true;
}

/* overlay.3 */
static int
page_get(struct overlay *o, uint64_t off, struct page **out)
{
	struct page *p = page_from(o, off);

	if (p != NULL && p->off <= off) {
		*out = p;
		return 0;
	}
	if (o->room < PAGE && !open_scratch(o))
		return ENOSPC;
	p = calloc(1, sizeof(*p));
	if (p == NULL)
		return ENOMEM;
	p->off = off - off % PAGE;
	if (o->room < PAGE) {
		p->place = o->scratch_end;
		o->scratch_end += PAGE;
	} else if ((p->data = malloc(PAGE)) != NULL) {
		o->room -= PAGE;
	} else {
		free(p);
		return ENOMEM;
	}
	RB_INSERT(pages, &o->pages, p);
	*out = p;
	return 0;
}

/* Stores zeroes if buf is NULL. */
static int
store_range(struct overlay *o, uint64_t off, const uint8_t *buf, size_t len)
{
	static const uint8_t zeroes[PAGE];
	const uint8_t *from;
	struct page *p;
	size_t n, at;
	int error;

	for (size_t done = 0; done < len; done += n) {
		error = page_get(o, off + done, &p);
		if (error != 0)
			return error;
		at = (size_t)(off + done - p->off);
		n = MIN(len - done, PAGE - at);
		from = buf != NULL ? buf + done : zeroes;
		if (p->data != NULL)
			memcpy(p->data + at, from, n);
		else if (pwrite(o->scratch, from, n, (off_t)(p->place + at)) !=
		    (ssize_t)n)
			return ENOSPC;
		p->sectors |=
		    (uint8_t)(((1u << n / SECTOR) - 1) << at / SECTOR);
	}
	return 0;
}

int
dev_watch(struct dev *d, uint64_t off, size_t len)
{
	struct overlay *o = overlay_of(d);
	uint8_t *was = dev_alloc(len);
	int error = was == NULL ? ENOMEM : dev_read(o->below, off, was, len);

	ASSERT(o->nwatches < WATCHES);
	if (error != 0)
		dev_free(was);
	else
		o->watch[o->nwatches++] = (struct watch){ off, len, was };
	return error;
}

void
dev_on_change(struct dev *d, void (*fn)(void *), void *arg)
{
	struct overlay *o = overlay_of(d);

	o->on_change = fn;
	o->arg = arg;
}

static int
compare_watch(struct overlay *o, const struct watch *w)
{
	uint8_t *now = dev_alloc(w->len);
	int error;

	error = now == NULL ? ENOMEM : dev_read(o->below, w->off, now, w->len);
	if (error == 0 && memcmp(now, w->was, w->len) != 0)
		o->outdated = true;
	dev_free(now);
	if (o->outdated && o->on_change != NULL)
		o->on_change(o->arg);
	return o->outdated ? EIO : error;
}

/* overlay.4 */
static void
read_watched(void *arg)
{
	struct watched_read *r = arg;
	struct overlay *o = r->o;
	int error = dev_read(o->below, r->off, r->buf, r->len);

	for (unsigned i = 0; i < o->nwatches && error == 0; i++)
		error = compare_watch(o, &o->watch[i]);
	env_io_done(o->env, r->batch, error);
	free(r);
}

static int
read_below(struct overlay *o, uint64_t off, void *buf, size_t len,
    struct iobatch *b)
{
	struct watched_read *r;

	if (o->nwatches == 0) {
		dev_submit(o->below, IO_READ, off, buf, len, b);
		return 0;
	}
	r = malloc(sizeof(*r));
	if (r == NULL || env_spawn(o->env, read_watched, r, "read") == NULL) {
		free(r);
		return ENOMEM;
	}
	*r = (struct watched_read){ o, off, buf, len, b };
	b->pending++;
	return 0;
}

/* overlay.2: copies the written runs, and requests the gaps between them. */
static int
load_range(struct overlay *o, uint64_t off, uint8_t *buf, size_t len,
    struct iobatch *b)
{
	const uint64_t end = off + len;
	const struct page *p;
	uint64_t at, run;
	size_t n = 0;
	int error = 0;

	for (at = off; at < end && error == 0; at = run + n) {
		run = at;
		p = next_run(o, &run, &n);
		if (p == NULL || run >= end)
			return read_below(o, at, buf + (at - off), end - at, b);
		if (run > at)
			error =
			    read_below(o, at, buf + (at - off), run - at, b);
		n = (size_t)MIN(n, end - run);
		if (p->data != NULL)
			memcpy(buf + (run - off), p->data + (run - p->off), n);
		else if (pread(o->scratch, buf + (run - off), n,
			     (off_t)(p->place + run - p->off)) != (ssize_t)n)
			error = EIO;
	}
	return error;
}

void
overlay_submit(struct overlay *o, enum io_op op, uint64_t off, void *buf,
    size_t len, struct iobatch *b)
{
	int error = 0;

	b->pending++;
	switch (op) {
	case IO_READ:
		error = load_range(o, off, buf, len, b);
		break;
	case IO_WRITE:
	case IO_WRITE_FUA:
		error = store_range(o, off, buf, len);
		break;
	case IO_ZERO:
		error = store_range(o, off, NULL, len);
		break;
	case IO_FLUSH:
	case IO_DISCARD:
	case IO_UNCACHE:
		break;
	}
	env_io_done(o->env, b, error);
}
