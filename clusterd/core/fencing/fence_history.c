/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Each member records every fence that it sees complete, and misses those that
 * happen while it is away.  After a full restart each has only its own disk's
 * entries.  So when a node joins, the leader sends all its entries, and then
 * the others send those that the leader lacked.
 *
 * Two members' entries for one fence differ only in their times.
 */

#include "fencing_msg.h"
#include "fence_history.h"

#define SAME_US UINT64_C(300000000) /* tolerated clock difference */
#define BATCH	64		    /* entries per message */

enum history_part {
	PART_MORE = 0, /* more follow, or not sent by the leader */
	PART_LAST      /* the end of the leader's list */
};

struct history {
	uint16_t self;
	bool synced;
	bool loaded;	  /* the disk's entries are all read */
	bool has_joiners; /* the leader must send its list */
	bool owed;	  /* we must send what the leader lacks */
	struct view view;
	unsigned n;
	struct fence_record *p;	      /* sorted by time */
	bool sent[FENCE_HISTORY_MAX]; /* sent by any member in this view */
};

void
fence_record_put(const struct fence_record *p, struct wbuf *w)
{
	wbuf_u64(w, p->wall);
	wbuf_u64(w, p->took_us);
	wbuf_u16(w, p->node);
	wbuf_u64(w, p->inc);
	wbuf_u8(w, p->evidence);
	wbuf_u32(w, p->failed);
	wbuf_str(w, p->name);
	wbuf_str(w, p->by);
	wbuf_str(w, p->devices);
	wbuf_str(w, p->asked);
	wbuf_str(w, p->text);
}

bool
fence_record_get(struct fence_record *p, const void *data, size_t len)
{
	struct rbuf r;

	memset(p, 0, sizeof(*p));
	rbuf_init(&r, data, len);
	p->wall = rbuf_u64(&r);
	p->took_us = rbuf_u64(&r);
	p->node = rbuf_u16(&r);
	p->inc = rbuf_u64(&r);
	p->evidence = rbuf_u8(&r);
	p->failed = rbuf_u32(&r);
	rbuf_str(&r, p->name, sizeof(p->name));
	rbuf_str(&r, p->by, sizeof(p->by));
	rbuf_str(&r, p->devices, sizeof(p->devices));
	rbuf_str(&r, p->asked, sizeof(p->asked));
	rbuf_str(&r, p->text, sizeof(p->text));
	return !r.err;
}

static bool
is_same_fence(const struct fence_record *a, const struct fence_record *b)
{
	uint64_t apart = MAX(a->wall, b->wall) - MIN(a->wall, b->wall);

	return a->node == b->node && a->inc == b->inc &&
	    a->evidence == b->evidence && apart < SAME_US;
}

struct history *
history_new(uint16_t self)
{
	struct history *h = calloc(1, sizeof(*h));

	if (h == NULL)
		return NULL;
	h->self = self;
	h->p = calloc(FENCE_HISTORY_MAX, sizeof(*h->p));
	if (h->p != NULL)
		return h;
	free(h);
	return NULL;
}

void
history_free(struct history *h)
{
	if (h == NULL)
		return;
	free(h->p);
	free(h);
}

unsigned
history_count(const struct history *h)
{
	return h->n;
}

const struct fence_record *
history_at(const struct history *h, unsigned i)
{
	return i < h->n ? &h->p[i] : NULL;
}

static void
drop_oldest(struct history *h)
{
	h->n--;
	memmove(&h->p[0], &h->p[1], h->n * sizeof(h->p[0]));
	memmove(&h->sent[0], &h->sent[1], h->n * sizeof(h->sent[0]));
}

/* Returns false if the table is full and the entry is older than all. */
static bool
add_record(struct history *h, const struct fence_record *p, bool sent)
{
	unsigned i;

	if (h->n == FENCE_HISTORY_MAX) {
		if (p->wall <= h->p[0].wall)
			return false;
		drop_oldest(h);
	}
	for (i = h->n; i > 0 && h->p[i - 1].wall > p->wall; i--) {
		h->p[i] = h->p[i - 1];
		h->sent[i] = h->sent[i - 1];
	}
	h->p[i] = *p;
	h->sent[i] = sent;
	h->n++;
	return true;
}

static int
find_record(const struct history *h, const struct fence_record *p)
{
	unsigned i;

	for (i = 0; i < h->n; i++)
		if (is_same_fence(&h->p[i], p))
			return (int)i;
	return -1;
}

void
fence_record_store(const struct fence_record *p, struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, FENCE_RECORD_BYTES);
	fence_record_put(p, &w);
	ASSERT(!w.err);
	actions_add(bus->out, ACT_PAST, w.data, w.len);
	wbuf_free(&w);
}

/* Between members. */

static void
order_records(const struct history *h, const unsigned *which, unsigned n,
    enum history_part part, struct bus *bus)
{
	struct wbuf w, one;
	struct note *note;
	unsigned i;

	wbuf_init(&w, BATCH * (FENCE_RECORD_BYTES + 4) + 32);
	wbuf_u8(&w, FM_PAST);
	wbuf_u16(&w, 0);
	wbuf_u64(&w, 0);
	wbuf_u8(&w, (uint8_t)part);
	wbuf_u16(&w, (uint16_t)n);
	for (i = 0; i < n; i++) {
		wbuf_init(&one, FENCE_RECORD_BYTES);
		fence_record_put(&h->p[which[i]], &one);
		wbuf_blob(&w, one.data, one.len);
		wbuf_free(&one);
	}
	ASSERT(!w.err);
	note = bus_note(bus, NOTE_ORDER, w.data, w.len);
	note->service = SVC_FENCE;
	wbuf_free(&w);
}

/* Sends all entries, or those that no member has sent yet. */
static void
send_entries(const struct history *h, bool all, struct bus *bus)
{
	unsigned i, n = 0, which[BATCH];

	for (i = 0; i < h->n; i++) {
		if (!all && h->sent[i])
			continue;
		which[n++] = i;
		if (n < BATCH)
			continue;
		order_records(h, which, n, PART_MORE, bus);
		n = 0;
	}
	if (all || n > 0)
		order_records(h, which, n, all ? PART_LAST : PART_MORE, bus);
}

/* Sends the entries that are due, once the disk's entries are loaded. */
static void
send_due(struct history *h, struct bus *bus)
{
	if (!h->synced || !h->loaded)
		return;
	if (h->has_joiners && h->view.leader == h->self)
		send_entries(h, true, bus);
	else if (h->owed)
		send_entries(h, false, bus);
	h->has_joiners = h->owed = false;
}

static void
receive_records(struct history *h, const struct note *note, struct bus *bus)
{
	const uint8_t *data;
	unsigned n, part;
	struct fence_record p;
	struct rbuf r;
	size_t len;
	int i;

	rbuf_init(&r, note->data, note->len);
	if (rbuf_u8(&r) != FM_PAST)
		return;
	(void)rbuf_u16(&r);
	(void)rbuf_u64(&r);
	part = rbuf_u8(&r);
	for (n = rbuf_u16(&r); n > 0; n--) {
		data = rbuf_blob(&r, &len, FENCE_RECORD_BYTES * 4);
		if (r.err || !fence_record_get(&p, data, len) || p.node == 0)
			return;
		i = find_record(h, &p);
		if (i >= 0)
			h->sent[i] = true;
		else if (add_record(h, &p, true))
			fence_record_store(&p, bus);
	}
	if (part == PART_LAST && note->node != h->self)
		h->owed = true;
	send_due(h, bus);
}

void
history_start(struct history *h, struct bus *bus)
{
	h->loaded = false;
	actions_add(bus->out, ACT_PAST, NULL, 0);
}

void
history_loaded(struct history *h, const void *data, size_t len, struct bus *bus)
{
	struct fence_record p;

	if (len == 0)
		h->loaded = true;
	else if (fence_record_get(&p, data, len) && p.node != 0 &&
	    find_record(h, &p) < 0)
		(void)add_record(h, &p, false);
	send_due(h, bus);
}

static void
new_view(struct history *h, const struct view *v)
{
	unsigned i;

	for (i = 0; i < v->n; i++)
		h->has_joiners |=
		    !view_has(&h->view, v->members[i].node, v->members[i].inc);
	h->view = *v;
	h->synced = h->owed = false;
	memset(h->sent, 0, sizeof(h->sent));
}

void
history_note(struct history *h, const struct note *note, struct bus *bus)
{
	struct fence_record p;

	switch (note->type) {
	case NOTE_FENCE_OVER:
		if (fence_record_get(&p, note->data, note->len) &&
		    add_record(h, &p, false))
			fence_record_store(&p, bus);
		break;
	case NOTE_VIEW:
		new_view(h, note->view);
		break;
	case NOTE_WEDGE:
		h->synced = false;
		break;
	case NOTE_SYNCED:
		h->synced =
		    h->view.primary && note->synced.epoch == h->view.epoch;
		send_due(h, bus);
		break;
	case NOTE_ORDERED:
		receive_records(h, note, bus);
		break;
	default:
		break;
	}
}
