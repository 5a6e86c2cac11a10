/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * libevent's server times out silent clients, but limits neither slow clients
 * nor their number.  So we rotate servers: ROTATE_S after its first client a
 * server stops accepting, and after another ROTATE_S it is freed with its
 * remaining connections.  Each connection gets one immediate reply, so prompt
 * clients are never cut off.
 */

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <unistd.h>

#include "base/log.h"
#include "http.h"

enum {
	ROTATE_S = 10,
	SILENT_S = 5,
	CLIENTS_MAX = 100, /* per server; then rotate at once */
	HEADER_MAX = 8192,
	BODY_MAX = 8192
};

struct http {
	struct event_base *base;
	const char *(*page)(bool);
	int fd;
	struct evhttp *now, *before; /* before: draining, or NULL */
	struct evhttp_bound_socket *listener;
	struct event *next;
	unsigned clients; /* accepted by `now` */
};

static void
send_reply(struct evhttp_request *r, int code, const char *reason,
    const char *type, const char *text)
{
	struct evkeyvalq *out = evhttp_request_get_output_headers(r);
	struct evbuffer *body = evbuffer_new();

	if (body == NULL)
		fatalx("no memory");
	(void)evhttp_add_header(out, "Content-Type", type);
	(void)evhttp_add_header(out, "Connection", "close");
	if (code == HTTP_BADMETHOD)
		(void)evhttp_add_header(out, "Allow", "GET");
	(void)evbuffer_add(body, text, strlen(text));
	evhttp_send_reply(r, code, reason, body);
	evbuffer_free(body);
}

static bool
wants_openmetrics(struct evhttp_request *r)
{
	const char *accept =
	    evhttp_find_header(evhttp_request_get_input_headers(r), "Accept");

	return accept != NULL &&
	    strstr(accept, "application/openmetrics-text") != NULL;
}

/* Handles every request; proxy requests are not forwarded. */
static void
on_request(struct evhttp_request *r, void *arg)
{
	static const char plain[] = "text/plain; charset=utf-8";
	const char *uri = evhttp_request_get_uri(r);
	struct http *h = arg;
	bool open;

	if (evhttp_request_get_command(r) != EVHTTP_REQ_GET) {
		send_reply(r, HTTP_BADMETHOD, "Method Not Allowed", plain,
		    "Only GET /metrics is supported\n");
		return;
	}
	if (uri == NULL || strncmp(uri, "/metrics", 8) != 0 ||
	    (uri[8] != '\0' && uri[8] != '?')) {
		send_reply(r, HTTP_NOTFOUND, "Not Found", plain,
		    "Not found; use /metrics\n");
		return;
	}
	open = wants_openmetrics(r);
	send_reply(r, HTTP_OK, "OK",
	    open ?
		"application/openmetrics-text; version=1.0.0; charset=utf-8" :
		"text/plain; version=0.0.4; charset=utf-8",
	    h->page(open));
}

static void
schedule_rotation(struct http *h, time_t seconds)
{
	const struct timeval tv = { .tv_sec = seconds };

	(void)evtimer_add(h->next, &tv);
}

/* Counts each new client; NULL selects libevent's default bufferevent. */
static struct bufferevent *
on_client(struct event_base *base, void *arg)
{
	struct http *h = arg;

	if (++h->clients >= CLIENTS_MAX)
		schedule_rotation(h, 0);
	else if (!evtimer_pending(h->next, NULL))
		schedule_rotation(h, ROTATE_S);
	return NULL;
}

static void
start_accepting(struct http *h)
{
	int fd = h->fd == -1 ? -1 : dup(h->fd);

	if (fd == -1)
		return;
	/* The server closes its copy. */
	h->listener = evhttp_accept_socket_with_handle(h->now, fd);
	if (h->listener == NULL)
		fatalx("no memory");
}

static void
stop_accepting(struct http *h)
{
	if (h->listener != NULL)
		evhttp_del_accept_socket(h->now, h->listener);
	h->listener = NULL;
}

static void
start_server(struct http *h)
{
	h->now = evhttp_new(h->base);
	if (h->now == NULL)
		fatalx("no memory");
	h->clients = 0;
	evhttp_set_timeout(h->now, SILENT_S);
	evhttp_set_max_headers_size(h->now, HEADER_MAX);
	evhttp_set_max_body_size(h->now, BODY_MAX);
	/* Allow all methods, so that we send the error replies ourselves. */
	evhttp_set_allowed_methods(h->now,
	    EVHTTP_REQ_GET | EVHTTP_REQ_POST | EVHTTP_REQ_HEAD |
		EVHTTP_REQ_PUT | EVHTTP_REQ_DELETE | EVHTTP_REQ_OPTIONS |
		EVHTTP_REQ_TRACE | EVHTTP_REQ_CONNECT | EVHTTP_REQ_PATCH);
	evhttp_set_gencb(h->now, on_request, h);
	evhttp_set_bevcb(h->now, on_client, h);
	start_accepting(h);
}

static void
rotate_servers(evutil_socket_t fd, short what, void *arg)
{
	struct http *h = arg;

	if (h->before != NULL)
		evhttp_free(h->before);
	h->before = NULL;
	if (h->clients == 0)
		return;
	stop_accepting(h);
	h->before = h->now;
	start_server(h);
	schedule_rotation(h, ROTATE_S);
}

struct http *
http_new(struct event_base *base, const char *(*page)(bool))
{
	struct http *h = calloc(1, sizeof(*h));

	if (h == NULL)
		fatal("http");
	h->base = base;
	h->page = page;
	h->fd = -1;
	h->next = evtimer_new(base, rotate_servers, h);
	if (h->next == NULL)
		fatalx("no memory");
	start_server(h);
	return h;
}

void
http_listen(struct http *h, int fd)
{
	stop_accepting(h);
	if (h->fd != -1)
		close(h->fd);
	h->fd = fd;
	start_accepting(h);
}
