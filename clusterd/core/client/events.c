/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The stored events arrive shortly after startup.  Events recorded by then are
 * appended to them and renumbered: sequence numbers never decrease, even if the
 * disk has lost some events.
 */

#include "core/common/names.h"
#include "events.h"

/* The i-th oldest is at (first + i) % EVENTS_KEPT. */
struct ring {
	unsigned first, n;
	struct node_event e[EVENTS_KEPT];
};

struct events {
	uint64_t inc;
	uint64_t epoch;
	uint64_t of_kind[EVK_KEY + 1];
	struct ring ring;
	struct ring *old; /* stored events while loading, else NULL */
};

const char *
ev_kind_name(enum ev_kind kind)
{
	static const char *const names[] = { "?", "node", "link", "view",
		"quorum", "fence", "lockspace", "group", "fs", "client",
		"reject", "key" };

	return (unsigned)kind < NITEMS(names) ? names[kind] : names[0];
}

static const struct node_event *
get_ring_entry(const struct ring *r, unsigned i)
{
	return i < r->n ? &r->e[(r->first + i) % EVENTS_KEPT] : NULL;
}

/*
 * Appends, replacing the oldest if full, with a number above all earlier ones.
 */
static struct node_event *
push_event(struct ring *r, const struct node_event *e)
{
	const struct node_event *last =
	    r->n > 0 ? get_ring_entry(r, r->n - 1) : NULL;
	uint64_t least = last == NULL ? 1 : last->seq + 1;
	struct node_event *to;

	if (r->n == EVENTS_KEPT)
		r->first = (r->first + 1) % EVENTS_KEPT;
	else
		r->n++;
	to = &r->e[(r->first + r->n - 1) % EVENTS_KEPT];
	*to = *e;
	to->seq = MAX(e->seq, least);
	return to;
}

struct events *
events_new(uint64_t inc)
{
	struct events *ev = calloc(1, sizeof(*ev));

	if (ev != NULL)
		ev->inc = inc;
	return ev;
}

void
events_free(struct events *ev)
{
	if (ev == NULL)
		return;
	free(ev->old);
	free(ev);
}

/* The disk. */

static void
encode_event(const struct node_event *e, struct wbuf *w)
{
	wbuf_u64(w, e->seq);
	wbuf_u64(w, e->inc);
	wbuf_u64(w, e->kind_seq);
	wbuf_u64(w, e->epoch);
	wbuf_u64(w, e->wall);
	wbuf_u8(w, (uint8_t)e->kind);
	wbuf_u8(w, (uint8_t)e->level);
	wbuf_str(w, e->text);
}

/* Fields added by later versions are ignored. */
static bool
decode_event(struct node_event *e, const void *data, size_t len)
{
	struct rbuf r;

	memset(e, 0, sizeof(*e));
	rbuf_init(&r, data, len);
	e->seq = rbuf_u64(&r);
	e->inc = rbuf_u64(&r);
	e->kind_seq = rbuf_u64(&r);
	e->epoch = rbuf_u64(&r);
	e->wall = rbuf_u64(&r);
	e->kind = (enum ev_kind)rbuf_u8(&r);
	e->level = (enum ev_level)rbuf_u8(&r);
	rbuf_str(&r, e->text, sizeof(e->text));
	return !r.err;
}

void
events_start(struct events *ev, struct bus *bus)
{
	ev->old = calloc(1, sizeof(*ev->old));
	if (ev->old != NULL)
		actions_add(bus->out, ACT_PAST, NULL, 0)->code = PAST_EVENT;
}

void
events_loaded(struct events *ev, const void *data, size_t len)
{
	struct ring *old = ev->old;
	const struct node_event *e;
	struct node_event one;
	unsigned i;

	if (old == NULL)
		return;
	if (len > 0) {
		if (decode_event(&one, data, len))
			(void)push_event(old, &one);
		return;
	}
	for (i = 0; (e = get_ring_entry(&ev->ring, i)) != NULL; i++)
		(void)push_event(old, e);
	ev->ring = *old;
	ev->old = NULL;
	free(old);
}

static void
store_event(const struct node_event *e, struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, EVENTS_BYTES);
	encode_event(e, &w);
	ASSERT(!w.err);
	actions_add(bus->out, ACT_PAST, w.data, w.len)->code = PAST_EVENT;
	wbuf_free(&w);
}

void
events_epoch(struct events *ev, uint64_t epoch)
{
	ev->epoch = epoch;
}

void
events_add(struct events *ev, enum ev_kind kind, enum ev_level level,
    const char *text, struct bus *bus)
{
	struct node_event e = { .inc = ev->inc,
		.epoch = ev->epoch,
		.wall = bus->wall,
		.kind = kind,
		.level = level };

	/* Debug events are only logged. */
	if (level == EVL_DEBUG)
		return;
	if ((unsigned)kind < NITEMS(ev->of_kind))
		e.kind_seq = ++ev->of_kind[kind];
	names_fit(text, e.text, sizeof(e.text));
	store_event(push_event(&ev->ring, &e), bus);
}

const struct node_event *
events_at(const struct events *ev, unsigned i)
{
	return get_ring_entry(&ev->ring, i);
}

const struct node_event *
events_after(const struct events *ev, uint64_t seq)
{
	unsigned low = 0, high = ev->ring.n, i;

	while (low < high) {
		i = (low + high) / 2;
		if (get_ring_entry(&ev->ring, i)->seq <= seq)
			low = i + 1;
		else
			high = i;
	}
	return get_ring_entry(&ev->ring, low);
}
