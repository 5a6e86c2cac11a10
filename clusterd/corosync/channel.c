/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * libqb's protocol: the client sends a hello on the socket, and the welcome
 * names the three buffers.  After that each side writes one byte to the socket
 * for each request or event; replies wake the client through a semaphore.
 *
 * This file uses libqb's buffers, but not its server, qb_ipcs.  That server
 * blocks while a client is stopped between a request and its byte, allocates
 * as much as a client asks for, needs the right to chown(2), and makes a
 * system call for each event.
 *
 * channel.1  A buffer's name is random, its folder cannot be listed, and the
 *            name is removed at the first request.  So only the client that
 *            got the welcome can open it.
 * channel.2  Events arrive in order and without a gap, or the channel closes.
 * channel.3  Only sweep_channels() frees a channel, never under a service.
 */

#include <sys/socket.h>

#include <errno.h>
#include <limits.h>
#include <qb/qbipc_common.h>
#include <qb/qbrb.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "channel.h"
#include "shm_folder.h"

enum {
	CPG_BUFFER = 1024 * 1024, /* libcpg assumes this size */
	OTHER_BUFFER = 64 * 1024,
	REQUEST_BATCH = 512, /* of one client in one turn */
	BYTES_BATCH = 4096,
	REFUSE_SENDS = 2, /* the level of flow control that stops only those */
	/* A reader does not report that it has made space. */
	POLL_MIN_US = 500,
	POLL_MAX_US = 128000
};

enum buffer {
	REQUESTS,
	REPLIES,
	EVENTS,
	NBUFFERS
};

struct qb_hello {
	struct qb_ipc_request_header header;
	uint32_t buffer_size;
};

struct qb_welcome {
	struct qb_ipc_response_header header;
	int32_t type;
	uint32_t buffer_size;
	intptr_t unused;
	char paths[NBUFFERS][PATH_MAX];
};

struct queued {
	STAILQ_ENTRY(queued) entry;
	size_t len;
	uint8_t data[];
};

struct channel {
	LIST_ENTRY(channel) entry;
	enum service service;
	struct client *client;
	pid_t pid;
	int fd;
	struct loop_io *io;
	struct qb_hello hello;
	size_t hello_len; /* received so far */
	qb_ringbuffer_t *buffers[NBUFFERS];
	char path[SHM_FOLDER_LEN + 40]; /* the buffers' prefix; "": removed */
	void *request;			/* not taken yet, or NULL */
	size_t request_len;
	STAILQ_HEAD(, queued) queue; /* events that did not fit */
	size_t behind;		     /* bytes of memory in queue */
	size_t unannounced;	     /* events without their byte */
	bool socket_full;
	bool gone; /* the client; its last requests are still taken */
	bool closing;
};

static struct {
	struct loop *loop;
	const char *folder;
	LIST_HEAD(, channel) channels;
	struct loop_timer *sweep, *poll;
	uint64_t poll_us; /* 0: the timer is not set */
	size_t behind;	  /* of all channels */
	bool congested;
} me;

static size_t
buffer_size(const struct channel *ch)
{
	return ch->service == SERVICE_CPG ? CPG_BUFFER : OTHER_BUFFER;
}

void
channel_retry(void)
{
	loop_timer_set(me.sweep, 0);
}

static void
drop_first_event(struct channel *ch)
{
	struct queued *q = STAILQ_FIRST(&ch->queue);

	STAILQ_REMOVE_HEAD(&ch->queue, entry);
	ch->behind -= sizeof(*q) + q->len;
	me.behind -= sizeof(*q) + q->len;
	free(q);
}

static void
close_later(struct channel *ch)
{
	ch->closing = true;
	while (!STAILQ_EMPTY(&ch->queue))
		drop_first_event(ch);
	loop_io_want(ch->io, 0);
	channel_retry();
}

void
channel_fail(struct channel *ch, const char *why)
{
	if (!ch->closing && service_may_log())
		log_warnx("gateway: process %d is disconnected from %s, "
			  "because %s",
		    (int)ch->pid, service_name(ch->service), why);
	close_later(ch);
}

static bool
write_chunk(qb_ringbuffer_t *rb, const void *head, size_t head_len,
    const void *tail, size_t tail_len)
{
	uint8_t *p = qb_rb_chunk_alloc(rb, head_len + tail_len);

	if (p == NULL)
		return false;
	memcpy(p, head, head_len);
	if (tail_len > 0)
		memcpy(p + head_len, tail, tail_len);
	(void)qb_rb_chunk_commit(rb, head_len + tail_len);
	return true;
}

void
channel_reply(struct channel *ch, const void *head, size_t head_len,
    const void *tail, size_t tail_len)
{
	if (!ch->closing &&
	    !write_chunk(ch->buffers[REPLIES], head, head_len, tail, tail_len))
		channel_fail(ch, "it does not read its replies");
}

/* Moves queued events to the buffer.  True if at least one has fitted. */
static bool
refill_events(struct channel *ch)
{
	size_t before = ch->unannounced;
	const struct queued *q;

	while ((q = STAILQ_FIRST(&ch->queue)) != NULL &&
	    write_chunk(ch->buffers[EVENTS], q->data, q->len, NULL, 0)) {
		drop_first_event(ch);
		ch->unannounced++;
	}
	return ch->unannounced != before;
}

static void
poll_readers(void *arg)
{
	struct channel *ch;

	me.poll_us = MIN(2 * me.poll_us, POLL_MAX_US);
	LIST_FOREACH(ch, &me.channels, entry)
		if (refill_events(ch))
			me.poll_us = POLL_MIN_US;
	if (me.behind > 0)
		loop_timer_set(me.poll, me.poll_us);
	else
		me.poll_us = 0;
}

static void
enforce_limits(struct channel *ch)
{
	struct channel *other;

	if (ch->behind > CHANNEL_BEHIND_MAX)
		channel_fail(ch, "it has not read 64 MiB of events");
	if (me.behind <= CHANNEL_BEHIND_ALL)
		return;
	LIST_FOREACH(other, &me.channels, entry)
		if (other->behind > ch->behind)
			ch = other;
	channel_fail(ch, "it has the most of 256 MiB of unread events");
}

void
channel_event(struct channel *ch, const void *head, size_t head_len,
    const void *tail, size_t tail_len)
{
	struct queued *q;

	if (ch->closing || ch->buffers[EVENTS] == NULL)
		return;
	(void)refill_events(ch);
	if (STAILQ_EMPTY(&ch->queue) &&
	    write_chunk(ch->buffers[EVENTS], head, head_len, tail, tail_len)) {
		ch->unannounced++;
		return;
	}
	q = malloc(sizeof(*q) + head_len + tail_len);
	if (q == NULL) {
		channel_fail(ch, "there is no memory for its events");
		return;
	}
	q->len = head_len + tail_len;
	memcpy(q->data, head, head_len);
	if (tail_len > 0)
		memcpy(q->data + head_len, tail, tail_len);
	STAILQ_INSERT_TAIL(&ch->queue, q, entry);
	ch->behind += sizeof(*q) + q->len;
	me.behind += sizeof(*q) + q->len;
	enforce_limits(ch);
	if (me.poll_us == 0) {
		me.poll_us = POLL_MIN_US;
		loop_timer_set(me.poll, me.poll_us);
	}
}

static void
announce_events(struct channel *ch)
{
	static const uint8_t bytes[BYTES_BATCH];
	ssize_t n;

	while (ch->unannounced > 0) {
		n = send(ch->fd, bytes, MIN(ch->unannounced, sizeof(bytes)),
		    MSG_NOSIGNAL);
		if (n == -1 && errno != EAGAIN) {
			ch->gone = true;
			channel_retry();
			return;
		}
		if (n <= 0)
			break;
		ch->unannounced -= (size_t)n;
	}
	ch->socket_full = ch->unannounced > 0;
	loop_io_want(ch->io, LOOP_READ | (ch->socket_full ? LOOP_WRITE : 0));
}

void
channel_flush(void)
{
	struct channel *ch;

	LIST_FOREACH(ch, &me.channels, entry)
		if (ch->unannounced > 0 && !ch->socket_full && !ch->gone &&
		    !ch->closing)
			announce_events(ch);
}

static void
set_flow_control(struct channel *ch)
{
	if (ch->service == SERVICE_CPG && ch->buffers[REQUESTS] != NULL)
		*(volatile int32_t *)qb_rb_shared_user_data_get(
		    ch->buffers[REQUESTS]) = me.congested ? REFUSE_SENDS : 0;
}

void
channel_congest(bool congested)
{
	struct channel *ch;

	if (congested == me.congested)
		return;
	me.congested = congested;
	LIST_FOREACH(ch, &me.channels, entry)
		set_flow_control(ch);
	if (!congested)
		channel_retry();
}

/* channel.1 */
static void
remove_names(struct channel *ch)
{
	char path[sizeof(ch->path) + 24];

	for (unsigned i = 0; i < 2 * NBUFFERS; i++) {
		(void)snprintf(path, sizeof(path), "%s-%u-%s", ch->path, i / 2,
		    i % 2 == 0 ? "header" : "data");
		(void)unlink(path);
	}
	ch->path[0] = '\0';
}

/* True: more requests may be ready. */
static bool
take_batch(struct channel *ch)
{
	qb_ringbuffer_t *rb = ch->buffers[REQUESTS];
	void *data;
	ssize_t n;

	for (unsigned i = 0; i < REQUEST_BATCH; i++) {
		if (rb == NULL || ch->closing)
			return false;
		if (ch->request == NULL) {
			if ((n = qb_rb_chunk_peek(rb, &data, 0)) == 0)
				return false;
			if (n < 0 || (size_t)n > buffer_size(ch)) {
				channel_fail(ch, "its buffer is corrupt");
				return false;
			}
			ch->request = data;
			ch->request_len = (size_t)n;
		}
		if (ch->path[0] != '\0')
			remove_names(ch);
		if (!service_request(ch->client, ch->request, ch->request_len))
			return false;
		qb_rb_chunk_reclaim(rb);
		ch->request = NULL;
	}
	return true;
}

static void
take_requests(struct channel *ch)
{
	if (take_batch(ch))
		channel_retry();
	else if (ch->gone && ch->request != NULL && ch->service == SERVICE_CPG)
		loop_io_want(ch->io, 0); /* its sends have returned CS_OK */
	else if (ch->gone)
		close_later(ch);
}

void
channel_refuse(int fd, int error)
{
	struct qb_welcome w = { .header = { QB_IPC_MSG_AUTHENTICATE, sizeof(w),
				    -error } };

	(void)send(fd, &w, sizeof(w), MSG_NOSIGNAL);
}

static void
send_welcome(struct channel *ch)
{
	struct qb_welcome w;
	uint8_t random[16];
	char name[2 * sizeof(random) + 1];

	memset(&w, 0, sizeof(w));
	w.header.id = QB_IPC_MSG_AUTHENTICATE;
	w.header.size = sizeof(w);
	w.type = QB_IPC_SHM;
	w.buffer_size = (uint32_t)buffer_size(ch);
	randombytes_buf(random, sizeof(random));
	(void)snprintf(ch->path, sizeof(ch->path), "%s/%s", me.folder,
	    sodium_bin2hex(name, sizeof(name), random, sizeof(random)));
	for (unsigned i = 0; i < NBUFFERS; i++) {
		(void)snprintf(w.paths[i], PATH_MAX, "%s-%u", ch->path, i);
		ch->buffers[i] = qb_rb_open(w.paths[i], w.buffer_size,
		    QB_RB_FLAG_CREATE | QB_RB_FLAG_SHARED_PROCESS,
		    sizeof(int32_t));
		if (ch->buffers[i] == NULL ||
		    qb_rb_chmod(ch->buffers[i], 0666) != 0) {
			channel_refuse(ch->fd, ENOMEM);
			channel_fail(ch,
			    "its buffers cannot be created: check the free "
			    "space of /run");
			return;
		}
	}
	set_flow_control(ch);
	if (send(ch->fd, &w, sizeof(w), MSG_NOSIGNAL) != sizeof(w))
		close_later(ch);
}

static void
read_hello(struct channel *ch)
{
	ssize_t n = recv(ch->fd, (uint8_t *)&ch->hello + ch->hello_len,
	    sizeof(ch->hello) - ch->hello_len, 0);

	if (n == 0 || (n == -1 && errno != EAGAIN))
		close_later(ch);
	if (n <= 0 || (ch->hello_len += (size_t)n) < sizeof(ch->hello))
		return;
	if (ch->hello.header.id == QB_IPC_MSG_AUTHENTICATE)
		send_welcome(ch);
	else
		channel_fail(ch, "it does not use the protocol of libqb");
}

static void
on_socket_ready(void *arg, unsigned what)
{
	struct channel *ch = arg;
	uint8_t bytes[BYTES_BATCH];
	ssize_t n;

	if ((what & LOOP_WRITE) != 0)
		announce_events(ch);
	if ((what & LOOP_READ) == 0)
		return;
	if (ch->hello_len < sizeof(ch->hello)) {
		read_hello(ch);
		return;
	}
	/* Also when no request can be taken: libqb spins on a full socket. */
	n = recv(ch->fd, bytes, sizeof(bytes), 0);
	ch->gone |= n == 0 || (n == -1 && errno != EAGAIN);
	take_requests(ch);
}

void
channel_open(int fd, enum service service, const struct ucred *cred)
{
	struct channel *ch = calloc(1, sizeof(*ch));

	if (ch == NULL)
		fatal("gateway");
	ch->service = service;
	ch->pid = cred->pid;
	ch->fd = fd;
	STAILQ_INIT(&ch->queue);
	ch->io = loop_io_new(me.loop, fd, LOOP_READ, on_socket_ready, ch);
	LIST_INSERT_HEAD(&me.channels, ch, entry);
	ch->client = service_open(ch, service, cred);
}

static void
sweep_channels(void *arg)
{
	struct channel *ch, *next;

	LIST_FOREACH_SAFE(ch, &me.channels, entry, next) {
		take_requests(ch);
		if (!ch->closing)
			continue;
		service_close(ch->client);
		LIST_REMOVE(ch, entry);
		loop_io_free(ch->io);
		close(ch->fd);
		for (unsigned i = 0; i < NBUFFERS; i++)
			qb_rb_close(ch->buffers[i]);
		free(ch);
	}
}

void
channel_init(struct loop *loop, const char *folder)
{
	me.loop = loop;
	me.folder = folder;
	me.sweep = loop_timer_new(loop, sweep_channels, NULL);
	me.poll = loop_timer_new(loop, poll_readers, NULL);
}
