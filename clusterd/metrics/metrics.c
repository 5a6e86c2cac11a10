/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-metrics serves this node's view of the cluster to Prometheus.
 *
 * metrics.1  It holds the listening socket, a channel to the parent, and an
 *            observer connection.  It cannot open files or connect.
 * metrics.2  It queries the engine at most once per FRESH_MS.
 * metrics.3  An engine that has exited or does not reply is reported as down.
 *            The parent supplies a connection to the next engine.
 */

#include <err.h>
#include <errno.h>
#include <event2/event.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "process/proc.h"
#include "process/sandbox.h"
#include "base/usage.h"
#include "process/std_fds.h"
#include "count.h"
#include "families.h"
#include "http.h"
#include "libclusterd/cl.h"

#define FRESH_MS  1000
#define PARENT_MS 1000
#define PAGE_MAX  (16 * 1024 * 1024)

static struct {
	struct msgchan parent;
	struct http *http;
	struct cl *cl; /* NULL: not connected */
	struct count *count;
	bool made;
	int64_t made_at;
	struct wbuf page[2]; /* Prometheus text, OpenMetrics */
} me;

/* 0: no message; 1: a listening socket; 2: *engine is a connection, or -1. */
static int
take_message(int *engine)
{
	struct msg m;
	int n = msg_recv(&me.parent, &m);

	if (n == 0 || (n == -1 && errno != EAGAIN && errno != EINTR))
		_exit(0);
	if (n == -1)
		return 0;
	*engine = -1;
	if (m.type == M_METRICS_FD && m.fd != -1)
		http_listen(me.http, m.fd);
	else if (m.type == M_OBSERVER)
		*engine = m.fd;
	else
		fatalx("parent: unexpected message %u", m.type);
	return m.type == M_OBSERVER ? 2 : 1;
}

static void
on_parent(evutil_socket_t fd, short what, void *arg)
{
	int engine;

	while (take_message(&engine) != 0)
		if (engine != -1)
			close(engine); /* a late reply */
}

/* Returns a connection to the engine, or -1. */
static int
ask_parent(void)
{
	struct pollfd p = { .fd = PROC_FD, .events = POLLIN };
	int64_t until = cl_now_ms() + PARENT_MS, left = PARENT_MS;
	int engine;

	if (msg_send(&me.parent, M_OBSERVER, 0, NULL, 0, -1) == -1)
		return -1;
	for (; left > 0; left = until - cl_now_ms()) {
		(void)poll(&p, 1, (int)left);
		if (take_message(&engine) == 2)
			return engine;
	}
	return -1;
}

static int
connect_engine(void)
{
	int fd;

	if (me.cl != NULL)
		return 0;
	fd = ask_parent();
	return fd == -1 ? ECONNREFUSED : cl_adopt(fd, &me.cl);
}

static void
disconnect_engine(void)
{
	cl_close(me.cl);
	me.cl = NULL;
}

/* Omits queries that the engine does not know or denies to observers. */
static int
query_engine(struct answers *a)
{
	const char *question;
	int error = connect_engine();
	unsigned i;

	for (i = 0; i < Q_ASKED && error == 0; i++) {
		question = answers_question(i);
		if (question == NULL)
			continue;
		a->t[i] = table_new();
		if (a->t[i] == NULL)
			fatalx("no memory");
		error = cl_show(me.cl, question, "", table_row, a->t[i]);
		if (error == 0)
			continue;
		table_free(a->t[i]);
		a->t[i] = NULL;
		if (error == ENOENT || error == EPERM || error == EAGAIN)
			error = 0;
	}
	if (error != 0) {
		disconnect_engine();
		answers_free(a);
	}
	return error;
}

static const char *
get_page(bool open)
{
	struct answers a = { .t = { NULL } };
	bool had = me.cl != NULL;
	unsigned i;
	int error;

	if (me.made && cl_now_ms() - me.made_at < FRESH_MS)
		return (const char *)me.page[open].data;
	error = query_engine(&a);
	/* The engine may have restarted since the last query. */
	if (error != 0 && error != ETIMEDOUT && had)
		error = query_engine(&a);
	answers_complete(&a,
	    error == 0 ? NULL : "clusterd does not answer on this machine",
	    me.count);
	for (i = 0; i < NITEMS(me.page); i++) {
		wbuf_reset(&me.page[i]);
		expose_metrics(&a, i == 1, me.count, &me.page[i]);
		if (me.page[i].err)
			fatalx("no memory");
	}
	answers_free(&a);
	me.made = true;
	me.made_at = cl_now_ms();
	return (const char *)me.page[open].data;
}

/* Errors of HTTP clients are worth only a debug message. */
static void
libevent_log(int severity, const char *text)
{
	log_debug("%s", text);
}

int
main(int argc, char **argv, char **envp)
{
	struct proc_opts o;
	struct event_base *base;
	struct event *parent;

	std_fds();
	handle_version("clusterd-metrics", argc, argv);
	handle_help("usage: none; clusterd starts clusterd-metrics if "
		    "cluster.yaml has metrics.listen\n",
	    "clusterd-metrics", argc, argv);
	setproctitle_init(argc, argv, envp);
	if (!proc_parse_options(&o, argc, argv))
		errx(64,
		    "do not run this program by hand: clusterd(8) starts it if "
		    "cluster.yaml(5) has metrics.listen");
	proc_child_init(ROLE_METRICS, &o);
	event_set_log_callback(libevent_log);
	base = event_base_new();
	if (base == NULL)
		fatalx("cannot create the event loop");
	msgchan_init(&me.parent, PROC_FD, MSG_MAX);
	wbuf_init(&me.page[0], PAGE_MAX);
	wbuf_init(&me.page[1], PAGE_MAX);
	me.count = count_new();
	me.http = http_new(base, get_page);
	parent =
	    event_new(base, PROC_FD, EV_READ | EV_PERSIST, on_parent, NULL);
	if (parent == NULL || event_add(parent, NULL) == -1)
		fatalx("no memory");
	proc_drop(o.user, o.empty);
	if (sandbox_metrics() == -1)
		fatal("seccomp");
	(void)event_base_dispatch(base);
	fatalx("the loop ended");
}
