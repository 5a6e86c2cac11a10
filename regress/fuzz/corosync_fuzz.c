/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Any bytes as requests to the five services of clusterd-corosync, on a ring of
 * one.  Input: records of u8 client, u8 request number, u8 runs, and runs of
 * { u8 offset / 8; u8 length; bytes }, which are written over a request of
 * zeros.  A client number above 127 closes that client instead.
 *
 * Each reply and event states its own length and fits the client's buffer, a
 * request gets at most one reply, and only root admits users or stops the
 * gateway.
 */

#include <sys/socket.h>

#include "corosync/channel.h"
#include "corosync/query.h"
#include "corosync/service_internal.h"
#include "fuzz.h"

#define USER	 7
#define NCLIENTS (3 * NSERVICES) /* the last NSERVICES are not root */

struct channel {
	struct client *client;
	bool failed;
	unsigned replies;
};

static struct channel channels[NCLIENTS];
static struct loop *loop;
static struct loop_timer *at_once;
static bool root_has_sent;

static void
check(const struct channel *ch, const void *head, size_t len, const void *tail,
    size_t tail_len)
{
	static uint8_t buffer[64 * 1024];
	const struct header *h = head;

	ASSERT(ch->client != NULL && len >= sizeof(*h));
	ASSERT((size_t)h->size == len + tail_len && h->error > 0);
	ASSERT(len + tail_len <= sizeof(buffer) - 1024);
	/* The sanitizer checks these reads. */
	memcpy(buffer, head, len);
	if (tail_len > 0)
		memcpy(buffer + len, tail, tail_len);
}

void
channel_reply(struct channel *ch, const void *head, size_t len,
    const void *tail, size_t tail_len)
{
	check(ch, head, len, tail, tail_len);
	ASSERT(ch->replies-- > 0);
}

void
channel_event(struct channel *ch, const void *head, size_t len,
    const void *tail, size_t tail_len)
{
	check(ch, head, len, tail, tail_len);
}

void
channel_fail(struct channel *ch, const char *why)
{
	ch->failed = true;
}

void
channel_retry(void)
{
}

void
channel_congest(bool on)
{
}

static void
nothing(void)
{
}

static void
ignore(void *arg)
{
}

static void
store(void *arg, uint64_t number)
{
}

static void
log_line(void *arg, bool warning, const char *line)
{
}

static void
stop(void)
{
	ASSERT(root_has_sent);
}

static void
close_channel(struct channel *ch)
{
	if (ch->client != NULL)
		service_close(ch->client);
	memset(ch, 0, sizeof(*ch));
}

static void
request(unsigned index, struct rbuf *r)
{
	struct ucred cred = { .uid = index < 2 * NSERVICES ? 0 : USER };
	struct channel *ch = &channels[index];
	uint8_t all[16 + 8 * 256 + 256] = { 0 }, *exact;
	int32_t id = rbuf_u8(r);
	size_t at, n, len = 16;

	memcpy(all, &id, sizeof(id));
	for (unsigned runs = rbuf_u8(r) % 8; runs > 0; runs--) {
		at = 16 + 8 * (size_t)rbuf_u8(r);
		n = rbuf_u8(r);
		rbuf_bytes(r, all + at, n);
		len = MAX(len, at + n);
	}
	if (ch->client == NULL)
		ch->client = service_open(ch, index % NSERVICES, &cred);
	root_has_sent |= cred.uid == 0;
	exact = malloc(len);
	ASSERT(exact != NULL);
	memcpy(exact, all, len);
	ch->replies++;
	if (!service_request(ch->client, exact, len))
		ch->replies--;
	free(exact);
	if (ch->failed)
		close_channel(ch);
}

static struct conf *
two_nodes(void)
{
	struct conf *conf = conf_new();

	conf->nnodes = 2;
	conf->nodes[0] = (struct conf_node){ .name = "alpha",
		.id = 1,
		.votes = 1,
		.nlinks = 1,
		.links = { "10.0.0.1" } };
	conf->nodes[1] = (struct conf_node){ .name = "beta",
		.id = 2,
		.votes = 1,
		.nlinks = 1,
		.links = { "fd00::2" } };
	return conf;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct rings_port port = { .store = store,
		.log = log_line };
	static const struct ucred outsider = { .uid = 8, .gid = 8 };
	static struct conf *conf;
	struct rings_conf rc;
	struct rings *rings;
	struct rbuf r;
	unsigned index;

	if (conf == NULL) {
		conf = two_nodes();
		loop = loop_new();
		at_once = loop_timer_new(loop, ignore, NULL);
		query_init(loop, nothing, nothing);
	}
	root_has_sent = false;
	service_configure(conf, 1);
	service_rings_conf(&rc);
	rings = rings_new(&rc, 0, &service_rings_ops, NULL, &port, NULL);
	service_start(loop, rings, stop);
	for (rbuf_init(&r, data, len); rbuf_left(&r) > 0 && !r.err;) {
		index = rbuf_u8(&r);
		if (index > 127)
			close_channel(&channels[index % NCLIENTS]);
		else
			request(index % NCLIENTS, &r);
		/* Sometimes the next request comes before the delivery. */
		if ((index & 64) != 0)
			continue;
		(void)rings_run(rings, 1);
		loop_timer_set(at_once, 0);
		loop_once(loop);
	}
	ASSERT(root_has_sent || !cmap_admits(&outsider));
	for (index = 0; index < NCLIENTS; index++)
		close_channel(&channels[index]);
	service_free();
	rings_free(rings);
	return 0;
}
