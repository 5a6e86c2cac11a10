/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The connection: greeting, sending, and the dispatch of what arrives.  The
 * descriptor that callers poll is an epoll instance over the socket and an
 * event counter, so that it becomes readable also when queued output can go
 * out or when a synchronous call put messages aside.
 *
 * No call returns in the middle of an M_AST_BATCH, because the descriptor would
 * not show the rest: cl_dispatch() finishes it, and cl_await() puts it aside.
 */

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "cl.h"
#include "ipc/hello.h"
#include "ipc/lock_batch.h"

#define CL_QUEUE_MAX (4u << 20) /* bytes of requests not yet sent */
#define CL_HELLO_MS  5000
#define CL_TURN_MAX  256 /* messages of one dispatch */

int64_t
cl_now_ms(void)
{
	return (int64_t)(clock_read_us(CLOCK_MONOTONIC) / 1000);
}

static void
note_used_id(struct cl *cl, uint32_t id)
{
	if (id > cl->next_id && (cl->used_id == 0 || id < cl->used_id))
		cl->used_id = id;
}

/* Finds the lowest id in use above next_id; without one, 0 is skipped next. */
static void
find_used_id(struct cl *cl)
{
	const struct cl_subscription *s;
	const struct cl_lockspace *ls;
	const struct cl_plock_ask *p;
	const struct cl_group *g;
	const struct cl_level *l;
	const struct cl_watch *w;
	const struct cl_ask *a;

	cl->used_id = 0;
	note_used_id(cl, cl->lease.id);
	LIST_FOREACH(ls, &cl->lockspaces, entry) {
		note_used_id(cl, ls->lsid);
		LIST_FOREACH(p, &ls->plocks, entry)
			note_used_id(cl, p->id);
	}
	LIST_FOREACH(g, &cl->groups, entry)
		note_used_id(cl, g->gid);
	LIST_FOREACH(s, &cl->subscriptions, entry)
		note_used_id(cl, s->sid);
	LIST_FOREACH(l, &cl->levels, entry)
		note_used_id(cl, l->lid);
	LIST_FOREACH(w, &cl->watches, entry)
		note_used_id(cl, w->wid);
	LIST_FOREACH(a, &cl->asks, entry)
		note_used_id(cl, a->id);
}

/* The ids wrap after 2^32 requests. */
uint32_t
cl_new_id(struct cl *cl)
{
	while (++cl->next_id == cl->used_id)
		find_used_id(cl);
	return cl->next_id;
}

static void
update_poll(struct cl *cl)
{
	struct epoll_event ev = { .events = EPOLLIN };
	bool want = msg_pending(&cl->chan);

	if (want == cl->wants_write || cl->dead)
		return;
	if (want)
		ev.events |= EPOLLOUT;
	if (epoll_ctl(cl->epoll, EPOLL_CTL_MOD, cl->chan.fd, &ev) == 0)
		cl->wants_write = want;
}

static void
lost(struct cl *cl, const char *why)
{
	if (cl->dead)
		return;
	cl->dead = true;
	strlcpy(cl->why, why, sizeof(cl->why));
}

/* Makes cl_fd() readable. */
static int
wake_up(struct cl *cl)
{
	uint64_t one = 1;

	cl->woken = true;
	if (write(cl->wake, &one, sizeof(one)) == -1 && errno != EAGAIN)
		return errno;
	return 0;
}

/* The socket stays open: its end would say that the locks are unused. */
static void
give_up(struct cl *cl, const char *why)
{
	lost(cl, why);
	(void)wake_up(cl);
}

/* Only cl_dispatch() tells, and after all that was said before. */
static void
tell_lost(struct cl *cl)
{
	if (!cl->dead || cl->told)
		return;
	cl->told = true;
	cl_lease_end(cl);
	if (cl->lost != NULL)
		cl->lost(cl->lost_arg, cl->why);
}

/* The callers were promised that their requests go out: no limit applies. */
void
cl_mount_flush(struct cl *cl)
{
	size_t max = cl->chan.queue_max;

	if (cl->batched == 0)
		return;
	cl->chan.queue_max = SIZE_MAX;
	/*
	 * A gap in the requests would leave locks waiting for ever.  If the
	 * daemon has gone, receive() reports that after its last messages.
	 */
	if (cl->batch.err ||
	    (msg_send(&cl->chan, M_LOCK_BATCH, 0, cl->batch.data, cl->batch.len,
		 -1) == -1 &&
		errno != EPIPE && errno != ECONNRESET))
		give_up(cl, "lock requests could not be sent");
	cl->chan.queue_max = max;
	cl->batched = 0;
	wbuf_reset(&cl->batch);
	update_poll(cl);
}

/* A request waits for others only while more are expected at once. */
static bool
collects(const struct cl *cl)
{
	return cl->batch_begun != NULL ||
	    (cl->batches && (cl->batch_depth > 0 || rbuf_left(&cl->asts) > 0));
}

static bool
add_to_batch(struct cl *cl, uint32_t type, const struct wbuf *w)
{
	if ((!collects(cl) && cl->batched == 0) || cl->dead || w->err ||
	    !lock_batch_takes(M_LOCK_BATCH, type) ||
	    cl->chan.queued > CL_QUEUE_MAX / 2)
		return false;
	lock_batch_put(&cl->batch, type, w->data, w->len);
	if (++cl->batched == LOCK_BATCH_MAX || !collects(cl))
		cl_mount_flush(cl);
	else if (cl->batched == 1 && cl->batch_begun != NULL)
		cl->batch_begun(cl->batch_arg);
	return true;
}

void
cl_batch_begin(struct cl *cl)
{
	cl->batch_depth++;
}

void
cl_batch_end(struct cl *cl)
{
	if (cl->batch_depth > 0 && --cl->batch_depth == 0)
		cl_mount_flush(cl);
}

/* An earlier daemon refuses the empty batch. */
int
cl_mount_batch(struct cl *cl, void (*begun)(void *), void *arg)
{
	uint32_t id = cl_new_id(cl);
	struct wbuf w;
	struct msg m;
	int error;

	wbuf_init(&w, 0);
	error = cl_send(cl, M_LOCK_BATCH, id, &w);
	if (error == 0)
		error = cl_await(cl, id, cl_now_ms() + CL_HELLO_MS, &m);
	if (error == 0)
		error = m.type == M_RESULT ? cl_result(&m, NULL, 0) : EPROTO;
	if (error == 0) {
		cl->batch_begun = begun;
		cl->batch_arg = arg;
	}
	return error;
}

int
cl_send(struct cl *cl, uint32_t type, uint32_t id, struct wbuf *w)
{
	int error = 0;

	if (add_to_batch(cl, type, w)) {
		wbuf_free(w);
		return 0;
	}
	cl_mount_flush(cl);
	if (cl->dead)
		error = ENOTCONN;
	else if (w->err)
		error = EMSGSIZE;
	else if (msg_send(&cl->chan, type, id, w->data, w->len, -1) == -1)
		error = errno == EOVERFLOW ? EAGAIN :
		    errno == EMSGSIZE	   ? EMSGSIZE :
					     ENOTCONN;
	wbuf_free(w);
	update_poll(cl);
	return error;
}

int
cl_send_end(struct cl *cl, uint32_t type, struct wbuf *w)
{
	size_t max = cl->chan.queue_max;
	int error;

	cl->chan.queue_max = SIZE_MAX;
	/* Not the number of the object: an answer concerns nobody any more. */
	error = cl_send(cl, type, cl_new_id(cl), w);
	cl->chan.queue_max = max;
	return error;
}

static int
connect_socket(const char *path)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd, error;

	if (strlcpy(sun.sun_path, path, sizeof(sun.sun_path)) >=
	    sizeof(sun.sun_path)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return -1;
	if (connect(fd, (struct sockaddr *)&sun, sizeof(sun)) == -1) {
		error = errno;
		close(fd);
		errno = error;
		return -1;
	}
	return fd;
}

static int
greet(struct cl *cl)
{
	struct wbuf w;
	struct rbuf r;
	struct msg m;
	uint32_t id = cl_new_id(cl);
	int error;

	hello_put(&w, "libclusterd", (uint32_t)getpid());
	wbuf_u32(&w, HELLO_BATCHES);
	error = cl_send(cl, M_HELLO, id, &w);
	if (error == 0)
		error = cl_await(cl, id, cl_now_ms() + CL_HELLO_MS, &m);
	if (error != 0)
		return error;
	if (m.type == M_RESULT) {
		error = cl_result(&m, NULL, 0);
		return error != 0 ? error : EPROTO;
	}
	if (m.type != M_WELCOME)
		return EPROTO;
	rbuf_init(&r, m.data, m.len);
	if (rbuf_u32(&r) != PROTO_VERSION)
		return EPROTONOSUPPORT;
	cl->node = rbuf_u16(&r);
	rbuf_str(&r, cl->cluster, sizeof(cl->cluster));
	(void)rbuf_u8(&r);
	cl->client = rbuf_u64(&r);
	return rbuf_done(&r) ? 0 : EPROTO;
}

int
cl_open(const char *path, struct cl **out)
{
	int fd;

	*out = NULL;
	fd = connect_socket(path == NULL ? CL_SOCKET : path);
	return fd == -1 ? errno : cl_adopt(fd, out);
}

int
cl_adopt(int fd, struct cl **out)
{
	struct epoll_event ev = { .events = EPOLLIN };
	struct cl *cl;
	int error;

	*out = NULL;
	cl = calloc(1, sizeof(*cl));
	if (cl == NULL) {
		close(fd);
		return ENOMEM;
	}
	msgchan_init(&cl->chan, fd, CL_QUEUE_MAX);
	wbuf_init(&cl->batch, MSG_MAX - MSG_HDR_LEN);
	cl->lease.timer = cl->timeouts.timer = -1;
	STAILQ_INIT(&cl->deferred);
	LIST_INIT(&cl->lockspaces);
	LIST_INIT(&cl->groups);
	LIST_INIT(&cl->subscriptions);
	LIST_INIT(&cl->levels);
	LIST_INIT(&cl->watches);
	LIST_INIT(&cl->ports);
	LIST_INIT(&cl->asks);
	cl->epoll = epoll_create1(EPOLL_CLOEXEC);
	cl->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (cl->epoll == -1 || cl->wake == -1 ||
	    epoll_ctl(cl->epoll, EPOLL_CTL_ADD, fd, &ev) == -1 ||
	    epoll_ctl(cl->epoll, EPOLL_CTL_ADD, cl->wake, &ev) == -1)
		error = errno;
	else
		error = greet(cl);
	if (error != 0) {
		cl_close(cl);
		return error;
	}
	*out = cl;
	return 0;
}

void
cl_interrupt(const struct cl *cl)
{
	(void)shutdown(cl->chan.fd, SHUT_RDWR);
}

void
cl_close(struct cl *cl)
{
	struct cl_deferred *d;

	if (cl == NULL)
		return;
	cl_mount_flush(cl);
	cl_group_free_all(cl);
	cl_lock_free_all(cl);
	cl_deleg_free(cl);
	cl_event_free_all(cl);
	cl_dgram_free_all(cl);
	cl_kv_free_all(cl);
	cl_level_free_all(cl);
	cl_ask_free_all(cl);
	free(cl->change);
	wbuf_free(&cl->batch);
	while ((d = STAILQ_FIRST(&cl->deferred)) != NULL) {
		STAILQ_REMOVE_HEAD(&cl->deferred, entry);
		free(d);
	}
	msgchan_close(&cl->chan);
	if (cl->epoll != -1)
		close(cl->epoll);
	if (cl->wake != -1)
		close(cl->wake);
	if (cl->lease.timer != -1)
		close(cl->lease.timer);
	if (cl->timeouts.timer != -1)
		close(cl->timeouts.timer);
	free(cl);
}

int
cl_fd(const struct cl *cl)
{
	return cl->epoll;
}

uint32_t
cl_node(const struct cl *cl)
{
	return cl->node;
}

uint64_t
cl_client(const struct cl *cl)
{
	return cl->client;
}

const char *
cl_cluster(const struct cl *cl)
{
	return cl->cluster;
}

void
cl_on_lost(struct cl *cl, void (*fn)(void *, const char *), void *arg)
{
	cl->lost = fn;
	cl->lost_arg = arg;
}

static void
handle(struct cl *cl, const struct msg *m)
{
	/* An unknown type comes from a newer daemon and is not for us. */
	(void)(cl_lease_message(cl, m) || cl_lock_message(cl, m) ||
	    cl_group_message(cl, m) || cl_event_message(cl, m) ||
	    cl_level_message(cl, m) || cl_kv_message(cl, m) ||
	    cl_dgram_message(cl, m) || cl_plock_message(cl, m) ||
	    cl_ask_message(cl, m) || cl_member_message(cl, m));
}

static void
handle_deferred(struct cl *cl)
{
	struct cl_deferred *d;
	struct msg m = { .fd = -1 };
	uint64_t count;

	if (!cl->woken)
		return;
	cl->woken = false;
	if (read(cl->wake, &count, sizeof(count)) == -1 && errno != EAGAIN)
		lost(cl, "the event counter failed");
	/* A callback may make a synchronous call, which puts more aside. */
	while ((d = STAILQ_FIRST(&cl->deferred)) != NULL) {
		STAILQ_REMOVE_HEAD(&cl->deferred, entry);
		m.type = d->type;
		m.id = d->id;
		m.data = d->data;
		m.len = d->len;
		handle(cl, &m);
		free(d);
	}
}

/* The daemon is about to close the connection, and says why. */
static bool
is_goodbye(struct cl *cl, const struct msg *m)
{
	struct rbuf r;

	if (m->type != M_CLOSED)
		return false;
	rbuf_init(&r, m->data, m->len);
	rbuf_str(&r, cl->bye, sizeof(cl->bye));
	return true;
}

/* 1: *m is a packet; 0: nothing now; -1: the daemon has gone. */
static int
receive_packet(struct cl *cl, struct msg *m)
{
	int n;

	if (cl->dead)
		return -1;
	do {
		n = msg_recv(&cl->chan, m);
		/* It died with requests unread: what it said still counts. */
		if (n == -1 && errno == ECONNRESET)
			n = msg_recv(&cl->chan, m);
	} while (n == 1 && is_goodbye(cl, m));
	if (n == 1) {
		if (m->fd != -1)
			close(m->fd);
		return 1;
	}
	if (n == -1 && (errno == EAGAIN || errno == EINTR))
		return 0;
	lost(cl,
	    cl->bye[0] != '\0' ? cl->bye :
		n == 0	       ? "clusterd closed the connection" :
				 strerror(errno));
	return -1;
}

/* The same for one message, which may be part of a batch. */
static int
receive(struct cl *cl, struct msg *m)
{
	int n;

	while (!lock_batch_next(&cl->asts, m)) {
		n = receive_packet(cl, m);
		if (n != 1 || m->type != M_AST_BATCH)
			return n;
		cl->batches = true;
		if (!lock_batch_open(&cl->asts, m))
			give_up(cl, "clusterd sent a malformed batch");
	}
	return 1;
}

int
cl_dispatch(struct cl *cl)
{
	struct msg m;
	int n, turn;

	if (cl->told)
		return ENOTCONN;
	/* An error here is seen below, after the daemon's last words. */
	(void)msg_flush(&cl->chan);
	cl_lease_go_on(cl);
	cl_group_go_on(cl);
	cl_level_go_on(cl);
	/* Bounded, so that a caller's other descriptors get their turn. */
	for (turn = 0; turn < CL_TURN_MAX || rbuf_left(&cl->asts) > 0; turn++) {
		/* What a callback's synchronous call put aside is older. */
		handle_deferred(cl);
		n = receive(cl, &m);
		if (n != 1)
			break;
		handle(cl, &m);
		if (!collects(cl))
			cl_mount_flush(cl);
	}
	/* Last, so that a grant that has arrived wins. */
	cl_timeout_go_on(cl);
	update_poll(cl);
	tell_lost(cl);
	return cl->dead ? ENOTCONN : 0;
}

static int
defer(struct cl *cl, const struct msg *m)
{
	struct cl_deferred *d = malloc(sizeof(*d) + m->len);

	if (d == NULL)
		return ENOMEM;
	d->type = m->type;
	d->id = m->id;
	d->len = m->len;
	memcpy(d->data, m->data, m->len);
	STAILQ_INSERT_TAIL(&cl->deferred, d, entry);
	return wake_up(cl);
}

int
cl_await(struct cl *cl, uint32_t id, int64_t deadline_ms, struct msg *m)
{
	struct pollfd pfd = { .fd = cl->chan.fd };
	int64_t left;
	int n, error;

	for (;;) {
		(void)msg_flush(&cl->chan);
		n = receive(cl, m);
		if (n == -1)
			return ENOTCONN;
		if (n == 1 && m->id == id)
			return 0;
		if (n == 1 && (error = defer(cl, m)) != 0)
			return error;
		left = deadline_ms - cl_now_ms();
		if (left <= 0 && rbuf_left(&cl->asts) == 0)
			return ETIMEDOUT;
		if (n == 1)
			continue;
		pfd.events = POLLIN;
		if (msg_pending(&cl->chan))
			pfd.events |= POLLOUT;
		if (poll(&pfd, 1, (int)MIN(left, (int64_t)INT32_MAX)) == -1 &&
		    errno != EINTR)
			return errno;
	}
}
