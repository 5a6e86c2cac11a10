/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What services on the total order have in common: what becomes of their notes,
 * and requests that go through the order.
 *
 * Invariants:
 *   Q1  what a client has under way in one service is at most
 *       SVC_CLIENT_BYTES, each request counting at least its head.
 *
 * clusterd-protocol(7), section 8.1.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/common/fanout.h"
#include "core/common/version.h"
#include "svc.h"

struct quota {
	RB_ENTRY(quota) entry;
	uint64_t client;
	size_t bytes; /* ordered, not yet back */
};

static int
quota_cmp(const struct quota *a, const struct quota *b)
{
	return a->client < b->client ? -1 : a->client > b->client;
}

RB_GENERATE_INTERNAL(quota_tree, quota, entry, quota_cmp, UNUSED static)

void *
svc_new(const struct svc_ops *ops, uint16_t self, uint64_t inc)
{
	struct svc *s = calloc(1, ops->size);

	if (s == NULL)
		return NULL;
	s->ops = ops;
	s->self = self;
	s->inc = inc;
	RB_INIT(&s->quotas);
	if (ops->init != NULL)
		ops->init(s);
	return s;
}

void
svc_free(struct svc *s)
{
	struct quota *q;

	if (s == NULL)
		return;
	while ((q = RB_ROOT(&s->quotas)) != NULL) {
		RB_REMOVE(quota_tree, &s->quotas, q);
		free(q);
	}
	if (s->ops->clear != NULL)
		s->ops->clear(s);
	freezero(s, s->ops->size);
}

static struct quota *
find(struct svc *s, uint64_t client)
{
	struct quota key = { .client = client };

	return RB_FIND(quota_tree, &s->quotas, &key);
}

void
svc_put(struct wbuf *w, unsigned type, uint64_t client, uint32_t msgid)
{
	wbuf_init(w, ORDER_MSG_MAX);
	wbuf_u8(w, (uint8_t)type);
	wbuf_u64(w, client);
	wbuf_u32(w, msgid);
}

void
svc_say(struct svc *s, struct wbuf *w, enum order_kind kind, struct bus *bus)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(bus, NOTE_ORDER, w->data, w->len);
	n->service = s->ops->id;
	n->order.kind = kind;
	wbuf_free(w);
}

void
svc_order(struct svc *s, const struct note *request, struct wbuf *w,
    struct bus *bus)
{
	struct quota *q = find(s, request->client);

	if (q == NULL) {
		q = calloc(1, sizeof(*q));
		ASSERT(q != NULL);
		q->client = request->client;
		RB_INSERT(quota_tree, &s->quotas, q);
	}
	if (q->bytes + w->len > SVC_CLIENT_BYTES) { /* Q1 */
		svc_refuse(request, bus, EAGAIN,
		    "too many requests are in progress: wait for answers");
		wbuf_free(w);
		return;
	}
	q->bytes += w->len;
	svc_say(s, w, ORDER_SAFE, bus);
}

void
svc_answer(const struct svc_from *from, struct bus *bus, int error,
    const char *fmt, ...)
{
	char text[256];
	va_list ap;

	if (!from->here)
		return;
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	bus_client_result(bus, from->who.client, from->msgid, error, "%s",
	    text);
}

void
svc_refuse(const struct note *request, struct bus *bus, int error,
    const char *text)
{
	bus_client_result(bus, request->client, request->msgid, error, "%s",
	    text);
}

bool
svc_same(const struct svc_client *a, const struct svc_client *b)
{
	return a->node == b->node && a->inc == b->inc && a->client == b->client;
}

bool
svc_here(const struct svc *s, const struct svc_client *c)
{
	return c->node == s->self && c->inc == s->inc;
}

bool
svc_stays(const struct svc *s, const struct svc_client *c)
{
	return view_has(&s->view, c->node, c->inc);
}

void
svc_put_client(struct wbuf *w, const struct svc_client *c)
{
	wbuf_u16(w, c->node);
	wbuf_u64(w, c->inc);
	wbuf_u64(w, c->client);
}

void
svc_get_client(struct rbuf *r, struct svc_client *c)
{
	c->node = rbuf_u16(r);
	c->inc = rbuf_u64(r);
	c->client = rbuf_u64(r);
}

void
svc_check(const struct svc *s)
{
	struct quota_tree *tree = (struct quota_tree *)(uintptr_t)&s->quotas;
	struct quota *q;

	RB_FOREACH(q, quota_tree, tree)
		ASSERT(q->bytes <= SVC_CLIENT_BYTES); /* Q1 */
	if (s->ops->check != NULL)
		s->ops->check((struct svc *)(uintptr_t)s);
}

/* --- notes --------------------------------------------------------------------- */

/* Others' state is ours, too, or nobody has any and it begins here. */
static void
ready(struct svc *s, struct bus *bus)
{
	s->has_state = true;
	if (s->ops->ready != NULL)
		s->ops->ready(s, bus);
}

static void
new_view(struct svc *s, const struct view *v, struct bus *bus)
{
	s->primary = v->primary;
	if (!v->primary)
		return;
	s->view = *v;
	if (view_find(v, s->self)->fresh)
		s->has_state = false;
	else if (!s->has_state)
		ready(s, bus);
	if (s->has_state && s->ops->view != NULL)
		s->ops->view(s, bus);
}

static void
ordered(struct svc *s, const struct note *note, struct bus *bus)
{
	struct svc_from from = { .seq = note->ordered.pos };
	struct fanout_sender who;
	struct quota *q;
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	from.type = rbuf_u8(&r);
	from.who.node = note->node;
	from.who.inc = note->inc;
	from.who.client = rbuf_u64(&r);
	from.msgid = s->ops->brief ? 0 : rbuf_u32(&r);
	from.here = svc_here(s, &from.who);
	q = from.here ? find(s, from.who.client) : NULL;
	if (q != NULL)
		q->bytes -= MIN(q->bytes, note->len);
	if (!s->has_state || r.err)
		return;
	who = (struct fanout_sender){ from.who.node, from.here, from.who.inc,
		from.who.client };
	if (bus->fanout != NULL)
		fanout_set_sender(bus->fanout, &who);
	s->ops->ordered(s, &from, &r, bus);
	if (bus->fanout != NULL)
		fanout_set_sender(bus->fanout, NULL);
}

static void
give_snapshot(struct svc *s, struct bus *bus)
{
	struct note *n;
	struct wbuf w;

	wbuf_init(&w, ORDER_SNAP_MAX);
	s->ops->put(s, &w);
	ASSERT(!w.err);
	n = bus_note(bus, NOTE_SNAP, w.data, w.len);
	n->service = s->ops->id;
	wbuf_free(&w);
}

static void
load_snapshot(struct svc *s, const struct note *note, struct bus *bus)
{
	char why[80];
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	s->ops->get(s, &r);
	if (rbuf_done(&r)) {
		ready(s, bus);
		return;
	}
	snprintf(why, sizeof(why), "it received a corrupt %s snapshot",
	    s->ops->name);
	bus_note(bus, NOTE_DIE, why, strlen(why) + 1);
}

/* closed: by us, and it may not know yet. */
static void
client_gone(struct svc *s, uint64_t client, bool closed, struct bus *bus)
{
	struct quota *q = find(s, client);
	struct wbuf w;

	if (s->ops->client_gone != NULL)
		s->ops->client_gone(s, client, bus);
	if (q == NULL)
		return;
	RB_REMOVE(quota_tree, &s->quotas, q);
	free(q);
	if (s->ops->gone == 0)
		return;
	closed = closed && (s->view.features & FEATURE_HEIRS) != 0;
	svc_put(&w, s->ops->gone, client, closed);
	svc_say(s, &w, ORDER_SAFE, bus);
}

bool
svc_request(struct svc *s, const struct note *note, struct bus *bus)
{
	const struct svc_request *rq = s->ops->requests;

	for (; rq != NULL && rq->msgtype != 0; rq++) {
		if (rq->msgtype == note->msgtype) {
			rq->take(s, note, bus);
			return true;
		}
	}
	return false;
}

void
svc_note(struct svc *s, const struct note *note, struct bus *bus)
{
	switch (note->type) {
	case NOTE_VIEW:
		new_view(s, note->view, bus);
		break;
	case NOTE_ORDERED:
		ordered(s, note, bus);
		break;
	case NOTE_SNAP_WANT:
		give_snapshot(s, bus);
		break;
	case NOTE_SNAP_LOAD:
		load_snapshot(s, note, bus);
		break;
	case NOTE_CLIENT_GONE:
		client_gone(s, note->client, note->client_gone.unaware, bus);
		break;
	default:
		break;
	}
}
