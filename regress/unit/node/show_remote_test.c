/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests queries to another node.  The client gets one result, whatever that
 * node sends.  Clients that disconnect or do not read neither fill the queue to
 * that node nor block other clients.
 */

#include <atf-c.h>
#include <errno.h>

#include "ipc/shares.h"
#include "regress/rig/core/rig.h"

/* Clients of node 2 query node 1. */
#define ASKED  1
#define HERE   2
#define CLIENT 100
#define KEYS   600

/* The replies that a client has received. */
struct replies {
	uint64_t client;
	unsigned rows, results;
	uint32_t error;
	char text[512];
};

static void
on_action(void *arg, const struct action *a)
{
	struct replies *h = arg;
	struct rbuf r;

	if (a->client != h->client)
		return;
	h->rows += a->msgtype == M_ROW;
	if (a->msgtype != M_RESULT)
		return;
	h->results++;
	rbuf_init(&r, a->data, a->len);
	h->error = rbuf_u32(&r);
	rbuf_str(&r, h->text, sizeof(h->text));
}

static struct rig *
begin(struct replies *h)
{
	struct rig *r = rig_new(0);

	memset(h, 0, sizeof(*h));
	r->hear = on_action;
	r->hear_arg = h;
	return r;
}

static void
ask(struct rig *r, uint64_t client, const char *what)
{
	struct wbuf w;

	rig_client(r, HERE, client, RIGHT_OBSERVE);
	wbuf_init(&w, 256);
	wbuf_str(&w, what);
	wbuf_str(&w, "");
	rig_request(r, HERE, client, M_SHOW, w.data, w.len);
	wbuf_free(&w);
}

static void
listen_to(struct replies *h, uint64_t client)
{
	memset(h, 0, sizeof(*h));
	h->client = client;
}

static void
disconnect(struct rig *r, uint64_t client)
{
	struct event ev = { .type = EV_CLIENT_CLOSE, .client = client };

	rig_step(r, HERE, &ev);
}

/* Stores so many keys that listing them takes several messages. */
static void
put_keys(struct rig *r)
{
	char key[32];
	struct wbuf w;
	unsigned i;

	rig_client(r, HERE, 50, RIGHT_USE);
	wbuf_init(&w, 256);
	for (i = 0; i < KEYS; i++) {
		snprintf(key, sizeof(key), "a key with number %u", i);
		wbuf_reset(&w);
		wbuf_u8(&w, 0);
		wbuf_u64(&w, 0);
		wbuf_str(&w, key);
		wbuf_blob(&w, "v", 1);
		rig_request(r, HERE, 50, M_KV_PUT, w.data, w.len);
	}
	wbuf_free(&w);
	rig_run(r, 200 * RIG_MS);
}

ATF_TC_WITHOUT_HEAD(answers);
ATF_TC_BODY(answers, tc)
{
	struct replies h;
	struct rig *r = begin(&h);

	put_keys(r);
	listen_to(&h, CLIENT);
	ask(r, CLIENT, "@node1 kv");
	rig_run(r, 200 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(0, h.error);
	ATF_CHECK_EQ(KEYS, h.rows);
	/* A remote query cannot be forwarded again, or read files. */
	listen_to(&h, CLIENT + 1);
	ask(r, CLIENT + 1, "@node1 @node2 kv");
	rig_run(r, 20 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(ENOENT, h.error);
	listen_to(&h, CLIENT + 2);
	ask(r, CLIENT + 2, "@node1 config");
	rig_run(r, 20 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(ENOENT, h.error);
	rig_free(r);
}

ATF_TC_WITHOUT_HEAD(come_and_go);
ATF_TC_BODY(come_and_go, tc)
{
	struct replies h;
	struct rig *r = begin(&h);
	size_t before = link_queued(r->node[HERE]->link);
	uint64_t i;

	/* No time passes, so nothing is delivered meanwhile. */
	for (i = 0; i < 1000; i++) {
		ask(r, CLIENT + i, "@node1 kv");
		disconnect(r, CLIENT + i);
	}
	ATF_CHECK(link_queued(r->node[HERE]->link) < before + 1000);
	rig_run(r, 100 * RIG_MS);
	listen_to(&h, CLIENT + i);
	ask(r, CLIENT + i, "@node1 nodes");
	rig_run(r, 20 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(RIG_NODES, h.rows);
	rig_free(r);
}

ATF_TC_WITHOUT_HEAD(unread);
ATF_TC_BODY(unread, tc)
{
	struct event full = { .type = EV_CLIENT_ROOM };
	struct replies h;
	struct rig *r = begin(&h);
	uint64_t i;

	put_keys(r);
	for (i = 0; i < 8; i++) {
		ask(r, CLIENT + i, "@node1 kv");
		full.client = CLIENT + i;
		rig_step(r, HERE, &full);
	}
	rig_run(r, 100 * RIG_MS);
	listen_to(&h, CLIENT + i);
	ask(r, CLIENT + i, "@node1 nodes");
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(EAGAIN, h.error);
	/* A new query displaces a client that has not read for this long. */
	rig_run(r, 4000 * RIG_MS);
	ask(r, CLIENT + i + 1, "@node1 nodes");
	rig_run(r, 20 * RIG_MS);
	listen_to(&h, CLIENT + i + 2);
	ask(r, CLIENT + i + 2, "@node1 nodes");
	rig_run(r, 20 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(0, h.error);
	rig_free(r);
}

/* A malformed reply fails the query, and does not reach the client. */
ATF_TC_WITHOUT_HEAD(malformed_reply);
ATF_TC_BODY(malformed_reply, tc)
{
	static const uint8_t rows[] = { 6, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2,
		1, 9 };
	struct replies h;
	struct rig *r = begin(&h);
	struct note *n;

	listen_to(&h, CLIENT);
	ask(r, CLIENT, "@node1 nodes");
	n = rig_note(r, ASKED, NOTE_SEND, rows, sizeof(rows));
	n->node = HERE;
	n->chan = CHAN_CLIENT;
	rig_route(r, ASKED);
	rig_run(r, 50 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(EPROTO, h.error);
	ATF_CHECK_EQ(0, h.rows);
	rig_free(r);
}

/* An older node forwards an observer's query without checking its rights. */
ATF_TC_WITHOUT_HEAD(program);
ATF_TC_BODY(program, tc)
{
	struct replies h;
	struct rig *r = begin(&h);
	struct note *n;
	struct wbuf w;

	listen_to(&h, CLIENT);
	ask(r, CLIENT, "@node1 " SHOW_PROGRAM);
	rig_run(r, 20 * RIG_MS);
	ATF_CHECK_EQ(EPERM, h.error);
	listen_to(&h, CLIENT + 2);
	ask(r, CLIENT + 2, "@node1 " SHOW_EXPIRE);
	rig_run(r, 20 * RIG_MS);
	ATF_CHECK_EQ(EPERM, h.error);

	/*
	 * Forge a query with the next id, so that our next client gets its
	 * reply.
	 */
	wbuf_init(&w, 64);
	wbuf_u8(&w, 3);
	wbuf_u64(&w, 1);
	wbuf_str(&w, SHOW_PROGRAM);
	wbuf_str(&w, "1");
	n = rig_note(r, HERE, NOTE_SEND, w.data, w.len);
	n->node = ASKED;
	n->chan = CHAN_CLIENT;
	rig_route(r, HERE);
	wbuf_free(&w);
	listen_to(&h, CLIENT + 1);
	ask(r, CLIENT + 1, "@node1 nodes");
	rig_run(r, 50 * RIG_MS);
	ATF_CHECK_EQ(1, h.results);
	ATF_CHECK_EQ(ENOENT, h.error);
	rig_free(r);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, program);
	ATF_TP_ADD_TC(tp, answers);
	ATF_TP_ADD_TC(tp, come_and_go);
	ATF_TP_ADD_TC(tp, unread);
	ATF_TP_ADD_TC(tp, malformed_reply);
	return atf_no_error();
}
