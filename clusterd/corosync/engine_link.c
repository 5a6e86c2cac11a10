/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The I/O of the rings: the connection to the engine, one timer, and the file
 * with the ring number.  Nothing here waits for the engine.
 */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "engine_link.h"
#include "ipc/ipc.h"

#define RETRY_US   50000
#define QUEUE_MAX  (1u << 20) /* bytes; the rings send far less at a time */
#define NUMBER_LEN 21	      /* 20 digits and a newline */

struct engine_link {
	struct loop *loop;
	struct rings *rings;
	struct ipc *ipc; /* or NULL */
	int send_error;	 /* of a request on ipc */
	struct loop_timer *timer, *retry;
	uint64_t timer_at;
	int number_fd;
	void (*connect)(void *);
	void *arg;
};

/* An empty file is new.  After a loss the other gateways raise the number. */
static uint64_t
load_number(int fd)
{
	char text[NUMBER_LEN + 1] = "";
	const char *why;
	long long number;

	if (fd == -1 || pread(fd, text, NUMBER_LEN, 0) <= 0)
		return 0;
	text[strcspn(text, "\n")] = '\0';
	number = strtonum(text, 0, RING_NUMBER_MAX / 2, &why);
	if (why != NULL)
		log_warnx("the stored ring number is %s: starting at 0", why);
	return (uint64_t)number;
}

/* The length is fixed, so that one write replaces the number. */
static void
store_number(void *arg, uint64_t number)
{
	const struct engine_link *l = arg;
	char text[NUMBER_LEN + 1];

	(void)snprintf(text, sizeof(text), "%020llu\n",
	    (unsigned long long)number);
	if (l->number_fd != -1 &&
	    pwrite(l->number_fd, text, NUMBER_LEN, 0) != NUMBER_LEN)
		log_warn("cannot store the ring number, so a restarted "
			 "gateway may repeat it");
}

/* The rings are not reentrant: engine_link_flush() reports a failure. */
static void
send_request(void *arg, uint32_t type, uint32_t id, const struct wbuf *w)
{
	struct engine_link *l = arg;

	if (l->send_error == 0 &&
	    ipc_send(l->ipc, type, id, w->data, w->len, -1) == -1)
		l->send_error = errno;
}

static void
disconnect_engine(void *arg)
{
	struct engine_link *l = arg;

	ipc_free(l->ipc);
	l->ipc = NULL;
	l->send_error = 0;
	loop_timer_set(l->retry, RETRY_US);
}

static void
log_line(void *arg, bool warning, const char *line)
{
	if (warning)
		log_warnx("%s", line);
	else
		log_info("%s", line);
}

static void
on_engine_lost(void *arg, int error)
{
	struct engine_link *l = arg;
	char why[160] = "the engine has closed the connection";

	if (error != 0)
		(void)snprintf(why, sizeof(why),
		    "the connection to the engine has failed: %s",
		    strerror(error));
	disconnect_engine(l);
	rings_disconnected(l->rings, why);
}

static void
on_engine_message(void *arg, const struct msg *m)
{
	struct engine_link *l = arg;

	if (m->fd != -1)
		close(m->fd);
	rings_input(l->rings, clock_steady_us(), m->type, m->id, m->data,
	    m->len);
}

void
engine_link_flush(struct engine_link *l)
{
	uint64_t now = clock_steady_us(), at = rings_run(l->rings, now);

	if (l->send_error != 0) {
		on_engine_lost(l, l->send_error);
		at = now;
	}
	/* A timer that fires too early is set again. */
	if (at < l->timer_at) {
		l->timer_at = at;
		loop_timer_set(l->timer, at > now ? at - now : 0);
	}
}

static void
on_rings_timer(void *arg)
{
	struct engine_link *l = arg;

	l->timer_at = UINT64_MAX;
	engine_link_flush(l);
}

static void
retry_connection(void *arg)
{
	const struct engine_link *l = arg;

	l->connect(l->arg);
}

void
engine_link_adopt(struct engine_link *l, int fd)
{
	static const struct ipc_ops ops = { .message = on_engine_message,
		.lost = on_engine_lost };

	if (l->ipc != NULL) {
		if (fd != -1)
			close(fd);
	} else if (fd == -1) {
		loop_timer_set(l->retry, RETRY_US);
	} else {
		loop_timer_stop(l->retry);
		l->ipc = ipc_new(l->loop, fd, QUEUE_MAX, &ops, l);
		rings_connected(l->rings, (uint32_t)getpid());
	}
}

struct engine_link *
engine_link_new(struct loop *loop, const struct rings_conf *conf, int number_fd,
    const struct rings_ops *ops, void (*connect)(void *), void *arg)
{
	static const struct rings_port port = { .request = send_request,
		.close = disconnect_engine,
		.store = store_number,
		.log = log_line };
	struct engine_link *l = calloc(1, sizeof(*l));

	ASSERT(l != NULL);
	l->loop = loop;
	l->number_fd = number_fd;
	l->connect = connect;
	l->arg = arg;
	l->timer = loop_timer_new(loop, on_rings_timer, l);
	l->timer_at = UINT64_MAX;
	l->retry = loop_timer_new(loop, retry_connection, l);
	l->rings = rings_new(conf, load_number(number_fd), ops, arg, &port, l);
	ASSERT(l->rings != NULL);
	loop_timer_set(l->retry, 0);
	return l;
}

void
engine_link_free(struct engine_link *l)
{
	if (l == NULL)
		return;
	ipc_free(l->ipc);
	loop_timer_free(l->timer);
	loop_timer_free(l->retry);
	rings_free(l->rings);
	free(l);
}

struct rings *
engine_link_rings(const struct engine_link *l)
{
	return l->rings;
}
