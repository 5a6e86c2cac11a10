/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Any bytes on a socket of clusterd-corosync, mixed with requests in the ring
 * buffer, reads, and the client's exit.  Input: u8 service, then records of
 * u8 enum step and u8 argument; SEND has that many bytes behind it.
 *
 * Only a hello gets buffers.  Requests and events arrive in order and without
 * a gap (channel.2).  A closed channel leaves no file and no client behind.
 */

#include <sys/socket.h>

#include <limits.h>
#include <qb/qbipc_common.h>
#include <qb/qbrb.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "corosync/channel.h"
#include "fuzz.h"

enum step {
	SEND,
	HELLO,
	REQUEST,
	READ,
	CONGEST,
	SHUTDOWN,
	NSTEPS
};

struct welcome {
	struct qb_ipc_response_header header;
	int32_t type;
	uint32_t buffer_size;
	intptr_t unused;
	char paths[3][PATH_MAX];
};

/* Both sides of the one connection.  Each message begins with its number. */
static struct client {
	struct channel *channel; /* NULL: closed */
	int fd;
	qb_ringbuffer_t *requests, *replies, *events;
	uint32_t written, taken, read;
	bool congested;
} peer;

static struct loop *loop;
static struct loop_timer *at_once;
static uint8_t message[4 + 255 * 128];

struct client *
service_open(struct channel *ch, enum service service, const struct ucred *cred)
{
	peer.channel = ch;
	return &peer;
}

/* Answers with a reply and with the request as an event. */
bool
service_request(struct client *c, const void *data, size_t len)
{
	if (c->congested)
		return false;
	ASSERT(len >= 4 && memcmp(data, &c->taken, 4) == 0);
	c->taken++;
	channel_reply(c->channel, data, 4, NULL, 0);
	channel_event(c->channel, data, 4, (const uint8_t *)data + 4, len - 4);
	return true;
}

void
service_close(struct client *c)
{
	ASSERT(c->channel != NULL);
	c->channel = NULL;
}

const char *
service_name(enum service service)
{
	return "service";
}

bool
service_may_log(void)
{
	return false;
}

static void
ignore(void *arg)
{
}

static qb_ringbuffer_t *
attach(const struct welcome *w, unsigned i)
{
	return qb_rb_open(w->paths[i], w->buffer_size,
	    QB_RB_FLAG_SHARED_PROCESS, sizeof(int32_t));
}

static void
turn(void)
{
	struct welcome w;

	loop_timer_set(at_once, 0);
	loop_once(loop);
	channel_flush();
	if (peer.requests != NULL || peer.channel == NULL ||
	    recv(peer.fd, &w, sizeof(w), 0) != sizeof(w))
		return;
	ASSERT(w.header.error == 0);
	peer.requests = attach(&w, 0);
	peer.replies = attach(&w, 1);
	peer.events = attach(&w, 2);
	ASSERT(peer.requests != NULL && peer.replies != NULL &&
	    peer.events != NULL);
}

static void
read_messages(unsigned n)
{
	uint8_t byte;

	for (; n > 0 && peer.events != NULL && peer.channel != NULL; n--) {
		(void)qb_rb_chunk_read(peer.replies, message, 4, 0);
		if (recv(peer.fd, &byte, 1, 0) != 1)
			continue;
		ASSERT(qb_rb_chunk_read(peer.events, message, sizeof(message),
			   0) >= 4);
		ASSERT(memcmp(message, &peer.read, 4) == 0);
		peer.read++;
	}
}

static void
run_step(struct rbuf *r)
{
	static const struct qb_ipc_request_header hello[2] = {
		{ .id = QB_IPC_MSG_AUTHENTICATE }
	};
	enum step step = rbuf_u8(r) % NSTEPS;
	size_t n = rbuf_u8(r);

	if (step == SEND) {
		rbuf_bytes(r, message, n);
		(void)send(peer.fd, message, n, MSG_NOSIGNAL);
	} else if (step == HELLO) {
		(void)send(peer.fd, hello, MIN(n, sizeof(hello)), MSG_NOSIGNAL);
	} else if (step == REQUEST && peer.requests != NULL &&
	    peer.channel != NULL) {
		memcpy(message, &peer.written, 4);
		if (qb_rb_chunk_write(peer.requests, message, 4 + n * 128) > 0)
			peer.written++;
		if (n % 2 == 0)
			(void)send(peer.fd, "", 1, MSG_NOSIGNAL);
	} else if (step == READ) {
		read_messages((unsigned)n);
	} else if (step == CONGEST) {
		peer.congested = n % 2 == 1;
		channel_congest(peer.congested);
	} else if (step == SHUTDOWN) {
		(void)shutdown(peer.fd, (int)(n % 3));
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct ucred cred;
	static char folder[32];
	struct rbuf r;
	int fds[2];

	strlcpy(folder, "/dev/shm/channel_fuzz.XXXXXX", sizeof(folder));
	ASSERT(mkdtemp(folder) != NULL);
	if (loop == NULL) {
		loop = loop_new();
		at_once = loop_timer_new(loop, ignore, NULL);
		channel_init(loop, folder);
	}
	ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	peer = (struct client){ .fd = fds[0] };
	rbuf_init(&r, data, len);
	channel_open(fds[1], rbuf_u8(&r) % NSERVICES, &cred);
	while (rbuf_left(&r) > 0 && !r.err) {
		run_step(&r);
		turn();
	}
	peer.congested = false;
	channel_congest(false);
	close(peer.fd);
	peer.fd = -1;
	for (unsigned i = 0; i < 16 && peer.channel != NULL; i++)
		turn();
	ASSERT(peer.channel == NULL);
	qb_rb_close(peer.requests);
	qb_rb_close(peer.replies);
	qb_rb_close(peer.events);
	ASSERT(rmdir(folder) == 0);
	return 0;
}
