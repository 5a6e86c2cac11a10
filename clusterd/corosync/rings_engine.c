/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rings as a client of the engine: the greeting, views, the lease and the
 * gateways' group.  libclusterd waits for the engine's greeting, and a gateway
 * must answer its clients while the engine hangs, so this file speaks the
 * local protocol itself.
 *
 * clusterd-protocol(7), section 11.
 */

#include <stdio.h>

#include "ipc/hello.h"
#include "ipc/proto.h"
#include "ipc/replies.h"
#include "rings_internal.h"

#define GROUP_ID    1
#define MEMBERS_MAX 128 /* of one group of the engine */

/* Frees w. */
static void
send_request(struct rings *r, uint32_t type, struct wbuf *w)
{
	ASSERT(!w->err);
	r->port->request(r->port_arg, type, GROUP_ID, w);
	wbuf_free(w);
}

static void
request_empty(struct rings *r, uint32_t type)
{
	struct wbuf w;

	wbuf_init(&w, 0);
	send_request(r, type, &w);
}

void
rings_connected(struct rings *r, uint32_t pid)
{
	struct wbuf w;

	ASSERT(r->engine.state == ENGINE_NONE);
	r->engine.state = ENGINE_GREETED;
	hello_put(&w, "clusterd-corosync", pid);
	send_request(r, M_HELLO, &w);
}

/* A ring that one gateway has seen must be known to every later view. */
void
rings_broadcast(struct rings *r, enum rings_msg type, const void *data,
    size_t len)
{
	struct wbuf w;

	wbuf_init(&w, len + 10);
	wbuf_u32(&w, GROUP_ID);
	wbuf_u32(&w, (uint32_t)len + 1);
	wbuf_u8(&w, (uint8_t)type);
	wbuf_bytes(&w, data, len);
	wbuf_u8(&w, type == RM_DATA ? 0 : GROUP_SAFE);
	send_request(r, M_GROUP_SEND, &w);
}

bool
rings_trusted(const struct rings *r)
{
	return r->engine.quorate && r->now < r->engine.trusted_until;
}

static void
update_trust(struct rings *r)
{
	struct rings_engine *e = &r->engine;

	if (e->quorate && e->lease_until != 0)
		e->trusted_until = MAX(e->trusted_until, e->lease_until);
	else
		e->trusted_until = MIN(e->trusted_until, r->now);
}

uint64_t
rings_engine_run(struct rings *r)
{
	struct rings_engine *e = &r->engine;
	struct wbuf w;

	/* Until then we stay alone, and our clients get their own messages. */
	if (e->state == ENGINE_READY && rings_trusted(r)) {
		e->state = ENGINE_JOINED;
		wbuf_init(&w, 64);
		wbuf_u32(&w, GROUP_ID);
		wbuf_str(&w, GATEWAY_GROUP);
		send_request(r, M_GROUP_JOIN, &w);
	}
	if (!e->quorate || e->asking)
		return UINT64_MAX;
	if (r->now < e->ask_at)
		return e->ask_at;
	e->asking = true;
	e->asked_at = r->now;
	request_empty(r, M_LEASE_ASK);
	return UINT64_MAX;
}

bool
rings_stop(struct rings *r)
{
	struct wbuf w;

	if (r->state == RINGS_ALONE || !r->engine.quorate)
		return true;
	if (!r->engine.leaving) {
		r->engine.leaving = true;
		wbuf_init(&w, 4);
		wbuf_u32(&w, GROUP_ID);
		send_request(r, M_GROUP_LEAVE, &w);
	}
	return false;
}

const struct ring_nodes *
rings_get_view(const struct rings *r)
{
	return &r->engine.latest;
}

static void
take_welcome(struct rings *r, struct rbuf *in)
{
	uint32_t version = rbuf_u32(in), node = rbuf_u16(in);
	char cluster[256];

	rbuf_str(in, cluster, sizeof(cluster));
	(void)rbuf_u8(in);
	in->err |= version != PROTO_VERSION || node != r->conf.self ||
	    r->engine.state != ENGINE_GREETED;
	r->engine.client = rbuf_u64(in);
	if (in->err)
		return;
	r->engine.state = ENGINE_READY;
	request_empty(r, M_WATCH_VIEWS);
}

static void
take_view(struct rings *r, struct rbuf *in)
{
	struct ring_nodes view;
	struct view_msg m;

	view_msg_get(in, &m);
	in->err |= m.n > RING_NODES_MAX;
	if (in->err)
		return;
	for (view.n = 0; view.n < m.n; view.n++)
		view.id[view.n] = m.members[view.n].node;
	if (m.quorate)
		r->engine.view = view;
	r->engine.latest = view;
	r->engine.quorate = m.quorate;
	r->engine.ask_at = 0;
	update_trust(r);
}

/* The lease counts from our request, so a late answer only shortens it. */
static void
take_lease(struct rings *r, struct rbuf *in)
{
	struct rings_engine *e = &r->engine;
	struct lease_msg m;

	lease_msg_get(in, &m);
	in->err |= !e->asking || m.left > m.most || m.most > UINT32_MAX;
	if (in->err)
		return;
	e->asking = false;
	e->ask_at = e->asked_at + m.most / 4;
	e->granted |= m.left > 0;
	/*
	 * A cluster that starts without a node may withhold the first grant
	 * until that node is fenced, perhaps by our client pacemaker.
	 */
	if (m.over)
		e->lease_until = 0;
	else if (!e->granted)
		e->lease_until = e->asked_at + m.most;
	else if (m.left > 0)
		e->lease_until = e->asked_at + m.left;
	update_trust(r);
}

static void
get_id(struct rbuf *in, struct gateway_id *id)
{
	id->node = rbuf_u16(in);
	id->client = rbuf_u64(in);
}

static void
take_group_change(struct rings *r, struct rbuf *in)
{
	struct gateway_id id;

	(void)rbuf_u32(in);
	for (unsigned n = rbuf_u16(in); n > 0 && !in->err; n--)
		get_id(in, &id);
	for (unsigned n = rbuf_u16(in); n > 0 && !in->err; n--) {
		get_id(in, &id);
		if (rbuf_u8(in) == GROUP_LEAVES)
			rings_group_leave(r, &id);
	}
}

static void
take_group_view(struct rings *r, struct rbuf *in)
{
	struct gateway_id ids[MEMBERS_MAX];
	unsigned i, n;

	(void)rbuf_u32(in);
	n = rbuf_u16(in);
	in->err |= n > MEMBERS_MAX || r->engine.state != ENGINE_JOINED;
	for (i = 0; i < n && !in->err; i++)
		get_id(in, &ids[i]);
	if (!in->err)
		rings_group_view(r, ids, n);
}

static void
take_group_message(struct rings *r, struct rbuf *in)
{
	struct gateway_id from;
	const uint8_t *data;
	struct rbuf body;
	size_t len;

	(void)rbuf_u32(in);
	get_id(in, &from);
	data = rbuf_blob(in, &len, RINGS_PIECE_MAX);
	if (in->err)
		return;
	rbuf_init(&body, data, len);
	rings_group_message(r, &from, &body);
}

static void
take_refusal(struct rings *r, const char *what, const char *text,
    const struct rbuf *in)
{
	char why[RESULT_TEXT_MAX + 64];

	if (in->err)
		return;
	(void)snprintf(why, sizeof(why), "the engine has %s: %s", what, text);
	rings_drop(r, why);
}

void
rings_input(struct rings *r, uint64_t now, uint32_t type, uint32_t id,
    const void *data, size_t len)
{
	char text[RESULT_TEXT_MAX];
	struct rbuf in;

	ASSERT(r->engine.state != ENGINE_NONE);
	r->now = now;
	rbuf_init(&in, data, len);
	if (type == M_GROUP_MSG)
		take_group_message(r, &in);
	else if (type == M_GROUP_VIEW)
		take_group_view(r, &in);
	else if (type == M_GROUP_CHANGE)
		take_group_change(r, &in);
	else if (type == M_GROUP_LEFT)
		rings_drop(r, "the gateway stops");
	else if (type == M_LEASE)
		take_lease(r, &in);
	else if (type == M_VIEW)
		take_view(r, &in);
	else if (type == M_WELCOME)
		take_welcome(r, &in);
	else if (type == M_CLOSED) {
		rbuf_str(&in, text, sizeof(text));
		take_refusal(r, "closed the connection", text, &in);
	} else if (type == M_RESULT && result_get(&in, text) != 0)
		take_refusal(r, "refused a request", text, &in);
	if (in.err)
		rings_drop(r, "the engine has sent a malformed message");
}
