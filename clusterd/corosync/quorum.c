/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The service of libquorum: the ring's nodes, and whether it has quorum. */

#include "service_internal.h"

enum {
	EVENT_V0 = 3,
	EVENT_V1_QUORUM = 6,
	EVENT_V1_NODES = 7,
	TYPE_SET = 1 /* QUORUM_SET: there is a provider of quorum */
};

static void
send_nodes(struct client *c, const struct ring_nodes *joined,
    const struct ring_nodes *left)
{
	const struct ring *ring = rings_ring(gateway.rings);
	const struct ring_nodes *lists[] = { &ring->nodes, joined, left };
	uint32_t ids[NITEMS(lists) * RING_NODES_MAX];
	size_t n = 0;
	struct nodes_event {
		struct header header;
		WIDE uint32_t first;
		WIDE uint64_t number;
		WIDE uint32_t members;
		WIDE uint32_t joined;
		WIDE uint32_t left;
		uint32_t ids[];
	} e;

	if (!c->model_v1)
		return;
	CLEAR(e);
	e.first = ring->nodes.id[0];
	e.number = ring->number;
	e.members = ring->nodes.n;
	e.joined = joined->n;
	e.left = left->n;
	for (unsigned i = 0; i < NITEMS(lists); n += lists[i++]->n)
		memcpy(ids + n, lists[i]->id, lists[i]->n * sizeof(ids[0]));
	send_event(c, EVENT_V1_NODES, &e, offsetof(struct nodes_event, ids),
	    ids, n * sizeof(ids[0]));
}

static void
send_state(struct client *c)
{
	const struct ring *ring = rings_ring(gateway.rings);
	struct {
		struct header header;
		WIDE uint32_t quorate;
		WIDE uint32_t first; /* not in model 0 */
	} head;
	struct tail {
		uint64_t number;
		uint32_t n, ids[RING_NODES_MAX];
	} tail = { .number = ring->number, .n = ring->nodes.n };

	CLEAR(head);
	head.quorate = ring->quorate;
	head.first = ring->nodes.id[0];
	memcpy(tail.ids, ring->nodes.id, tail.n * sizeof(tail.ids[0]));
	send_event(c, c->model_v1 ? EVENT_V1_QUORUM : EVENT_V0, &head,
	    sizeof(head) - (c->model_v1 ? 0 : 8), &tail,
	    offsetof(struct tail, ids) + tail.n * sizeof(tail.ids[0]));
}

void
quorum_send_nodes(const struct ring_nodes *joined,
    const struct ring_nodes *left)
{
	struct client *c;

	LIST_FOREACH(c, &gateway.clients[SERVICE_QUORUM], entry)
		if (c->tracks)
			send_nodes(c, joined, left);
}

void
quorum_send_state(void)
{
	struct client *c;

	LIST_FOREACH(c, &gateway.clients[SERVICE_QUORUM], entry)
		if (c->tracks)
			send_state(c);
}

static enum cs_error
get_quorate(struct client *c, struct rbuf *r)
{
	return send_reply_u32(c, rings_ring(gateway.rings)->quorate);
}

static enum cs_error
track_start(struct client *c, struct rbuf *r)
{
	static const struct ring_nodes none;
	uint32_t flags;

	if (!TAKE(r, flags))
		return REPLY_SHORT;
	if ((flags & (TRACK_CURRENT | TRACK_CHANGES)) != 0) {
		send_nodes(c, &none, &none);
		send_state(c);
	}
	if (c->tracks)
		return CS_ERR_EXIST;
	c->tracks = (flags & (TRACK_CHANGES | TRACK_CHANGES_ONLY)) != 0;
	return CS_OK;
}

static enum cs_error
track_stop(struct client *c, struct rbuf *r)
{
	c->tracks = false;
	return CS_OK;
}

static enum cs_error
get_type(struct client *c, struct rbuf *r)
{
	return send_reply_u32(c, TYPE_SET);
}

static enum cs_error
set_model(struct client *c, struct rbuf *r)
{
	uint32_t model;

	if (!TAKE(r, model))
		return REPLY_SHORT;
	if (model > 1)
		return CS_ERR_INVALID_PARAM;
	c->model_v1 = model == 1;
	return get_type(c, r);
}

static const struct handler handlers[] = {
	[0] = { get_quorate, 0, false },
	[1] = { track_start, 1, false },
	[2] = { track_stop, 2, false },
	[3] = { get_type, 4, false },
	[4] = { set_model, 5, false },
};

const struct service_ops quorum_service = { "quorum", handlers,
	NITEMS(handlers), NULL };
