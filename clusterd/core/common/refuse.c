/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Refuses a client's request before any module has seen it.  A join, leave or
 * lock request carries an id chosen by the client, which must get the reply
 * that completes that id.
 */

#include "bus.h"
#include "ipc/proto.h"
#include "ipc/replies.h"

static void
send_done(struct bus *b, const struct refused *q, uint32_t type,
    uint32_t number)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u32(&w, number);
	bus_client_send(b, q->client, type, q->id, &w);
	wbuf_free(&w);
}

static void
refuse_join(struct bus *b, const struct refused *q, uint32_t lsid, int error,
    const char *why)
{
	struct wbuf w;

	wbuf_init(&w, 1024);
	wbuf_u32(&w, lsid);
	wbuf_u32(&w, (uint32_t)error);
	wbuf_str(&w, why);
	bus_client_send(b, q->client, M_LS_FAILED, q->id, &w);
	wbuf_free(&w);
}

static void
refuse_lock(struct bus *b, const struct refused *q, uint32_t lsid,
    uint32_t lkid, int error)
{
	const struct ast_msg m = { .lsid = lsid,
		.lkid = lkid,
		.error = error,
		.over = AST_OVER };
	struct wbuf w;

	ast_put(&w, &m);
	bus_client_send(b, q->client, M_AST, 0, &w);
	wbuf_free(&w);
}

void
bus_client_refuse(struct bus *b, const struct refused *q, int error,
    const char *why)
{
	uint32_t number, lkid;
	struct rbuf r;

	rbuf_init(&r, q->data, q->len);
	number = rbuf_u32(&r);
	switch (r.err ? 0 : q->type) {
	case M_LS_JOIN:
		refuse_join(b, q, number, error, why);
		break;
	case M_LS_LEAVE:
		send_done(b, q, M_LS_LEFT, number);
		break;
	case M_LOCK:
		lkid = rbuf_u32(&r);
		refuse_lock(b, q, number, lkid, error);
		break;
	case M_GROUP_JOIN:
		bus_client_result(b, q->client, q->id, error, "%s", why);
		send_done(b, q, M_GROUP_LEFT, number);
		break;
	case M_GROUP_LEAVE:
		send_done(b, q, M_GROUP_LEFT, number);
		break;
	default:
		bus_client_result(b, q->client, q->id, error, "%s", why);
		break;
	}
}
