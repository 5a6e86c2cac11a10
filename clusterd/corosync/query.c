/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/gateway_status.h"
#include "ipc/hello.h"
#include "ipc/ipc.h"
#include "query.h"
#include "ipc/replies.h"

#define RETRY_US   UINT64_C(200000)
#define SHOW_US	   UINT64_C(2000000)
#define COMMAND_US UINT64_C(120000000)
#define QUEUE_MAX  ((size_t)256 * 1024)

struct query {
	LIST_ENTRY(query) entry;
	uint32_t id; /* 0: no answer can come */
	unsigned rows;
	struct loop_timer *timer;
	void (*row)(void *, const struct query_row *);
	void (*done)(void *, int, const char *);
	void *arg;
};

static struct {
	struct loop *loop;
	struct ipc *ipc; /* NULL: not connected */
	struct loop_timer *retry;
	void (*connect)(void);
	void (*view)(void);
	LIST_HEAD(, query) queries;
	uint32_t last_id;
} me;

void
query_cancel(struct query *q)
{
	if (q == NULL)
		return;
	LIST_REMOVE(q, entry);
	loop_timer_free(q->timer);
	free(q);
}

static void
finish_query(struct query *q, int error, const char *text)
{
	if (q->done != NULL)
		q->done(q->arg, error, text);
	query_cancel(q);
}

static void
on_query_timeout(void *arg)
{
	struct query *q = arg;

	if (q->id == 0)
		finish_query(q, ENOTCONN,
		    "the engine is not running; see: status");
	else
		finish_query(q, ETIMEDOUT,
		    "the engine does not answer; see: status");
}

static struct query *
start_query(uint32_t type, const char *name, const char *argument,
    uint64_t timeout)
{
	struct query *q = calloc(1, sizeof(*q));
	struct wbuf w;

	if (q == NULL)
		fatal("gateway");
	wbuf_init(&w, MSG_MAX);
	wbuf_str(&w, name);
	wbuf_str(&w, argument);
	me.last_id = me.last_id % UINT32_MAX + 1;
	if (me.ipc != NULL && !w.err &&
	    ipc_send(me.ipc, type, me.last_id, w.data, w.len, -1) == 0)
		q->id = me.last_id;
	wbuf_free(&w);
	q->timer = loop_timer_new(me.loop, on_query_timeout, q);
	loop_timer_set(q->timer, q->id == 0 ? 0 : timeout);
	LIST_INSERT_HEAD(&me.queries, q, entry);
	return q;
}

struct query *
query_show(const char *what, void (*row)(void *, const struct query_row *),
    void (*done)(void *, int, const char *), void *arg)
{
	struct query *q = start_query(M_SHOW, what, "", SHOW_US);

	q->row = row;
	q->done = done;
	q->arg = arg;
	return q;
}

struct query *
query_command(const char *command, const char *argument,
    void (*done)(void *, int, const char *), void *arg)
{
	struct query *q = start_query(M_COMMAND, command, argument, COMMAND_US);

	q->done = done;
	q->arg = arg;
	return q;
}

static void
on_engine_message(void *arg, const struct msg *m)
{
	struct query_row row;
	char text[RESULT_TEXT_MAX];
	struct query *q;
	struct rbuf r;

	if (m->fd != -1)
		close(m->fd);
	if (m->type == M_VIEW)
		me.view();
	LIST_FOREACH(q, &me.queries, entry)
		if (q->id == m->id && q->id != 0)
			break;
	if (q != NULL && m->type == M_ROW && q->row != NULL) {
		row.index = q->rows++;
		row.n = cl_row_decode(m->data, m->len, row.f);
		q->row(q->arg, &row);
	} else if (q != NULL && m->type == M_RESULT) {
		rbuf_init(&r, m->data, m->len);
		finish_query(q, result_get(&r, text), text);
	}
}

static void
on_engine_lost(void *arg, int error)
{
	struct query *q;

	ipc_free(me.ipc);
	me.ipc = NULL;
	LIST_FOREACH(q, &me.queries, entry) {
		q->id = 0;
		loop_timer_set(q->timer, 0);
	}
	loop_timer_set(me.retry, RETRY_US);
}

void
query_adopt(int fd)
{
	static const struct ipc_ops ops = { .message = on_engine_message,
		.lost = on_engine_lost };
	struct wbuf w;

	ASSERT(me.ipc == NULL);
	if (fd == -1) {
		loop_timer_set(me.retry, RETRY_US);
		return;
	}
	me.ipc = ipc_new(me.loop, fd, QUEUE_MAX, &ops, NULL);
	hello_put(&w, GATEWAY_PROGRAM, (uint32_t)getpid());
	/* A failure shows as the loss of the connection. */
	(void)ipc_send(me.ipc, M_HELLO, 0, w.data, w.len, -1);
	(void)ipc_send(me.ipc, M_WATCH_VIEWS, 0, NULL, 0, -1);
	wbuf_free(&w);
}

static void
retry_connection(void *arg)
{
	me.connect();
}

void
query_init(struct loop *loop, void (*connect)(void), void (*view)(void))
{
	me.loop = loop;
	me.connect = connect;
	me.view = view;
	me.retry = loop_timer_new(loop, retry_connection, NULL);
	loop_timer_set(me.retry, 0);
}
