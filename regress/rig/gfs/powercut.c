/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <unistd.h>

#include "powercut.h"

/* A write that a power cut may still undo. */
struct pending {
	uint64_t id;
	uint64_t off;
	size_t len;
	uint8_t *old;
	bool ended;   /* the device has reported it done */
	bool covered; /* ... before the flush in flight began */
	bool kept;
};

int
plug_hook(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	struct plug *p = arg;

	if (op == IO_READ)
		return 0;
	if (!p->dead && op != IO_FLUSH && p->countdown-- == 0)
		p->dead = true;
	return p->dead ? EIO : 0;
}

static void
write_starts(struct plug *p, uint64_t id, uint64_t off, size_t len)
{
	struct pending *w;

	p->v = reallocarray(p->v, p->n + 1, sizeof(*p->v));
	ATF_REQUIRE(p->v != NULL);
	w = &p->v[p->n++];
	memset(w, 0, sizeof(*w));
	w->id = id;
	w->off = off;
	w->len = len;
	w->old = malloc(len);
	ATF_REQUIRE(pread(p->fd, w->old, len, (off_t)off) == (ssize_t)len);
}

/* A flush has completed: writes that completed before it began are durable. */
static void
flushed(struct plug *p)
{
	unsigned i, k = 0;

	for (i = 0; i < p->n; i++) {
		if (p->v[i].covered)
			free(p->v[i].old);
		else
			p->v[k++] = p->v[i];
	}
	p->n = k;
}

static void
tracer(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	struct plug *p = arg;
	size_t piece = p->torn ? 512 : len;
	unsigned i;

	if (op == IO_ZERO)
		op = IO_WRITE;
	if (op == IO_WRITE && !ended)
		for (size_t at = 0; at < len; at += piece)
			write_starts(p, id, off + at, piece);
	for (i = 0; i < p->n; i++) {
		if (op == IO_WRITE && ended && p->v[i].id == id)
			p->v[i].ended = true;
		if (op == IO_FLUSH && !ended && p->v[i].ended)
			p->v[i].covered = true;
	}
	if (op == IO_FLUSH && ended)
		flushed(p);
}

static bool
overwritten(const struct plug *p, unsigned i)
{
	unsigned k;

	for (k = i + 1; k < p->n; k++)
		if (p->v[k].kept && p->v[k].off < p->v[i].off + p->v[i].len &&
		    p->v[i].off < p->v[k].off + p->v[k].len)
			return true;
	return false;
}

void
plug_lose_some(struct plug *p, struct rnd *r)
{
	unsigned i, odds = 1 + rnd_below(r, 4);

	for (i = p->n; i-- > 0;) {
		p->v[i].kept = rnd_below(r, 4) >= odds || overwritten(p, i);
		if (!p->v[i].kept)
			ATF_REQUIRE(
			    pwrite(p->fd, p->v[i].old, p->v[i].len,
				(off_t)p->v[i].off) == (ssize_t)p->v[i].len);
	}
	for (i = 0; i < p->n; i++)
		free(p->v[i].old);
	free(p->v);
	p->v = NULL;
	p->n = 0;
}

void
plug_in(struct plug *p, struct dev *dev)
{
	dev_set_hook(dev, plug_hook, p);
	env_sim_trace(vol_env(), tracer, p);
}
