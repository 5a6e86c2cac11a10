/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The service of libcfg: addresses, links, reload, and the exit of a gateway.
 *
 * Before a shutdown the clients that track are asked.  pacemaker says no,
 * because its resources would lose their cluster.
 *
 * cfg.1  A plain shutdown needs a yes from each of them that is still
 *        connected.  Silence counts as no.
 */

#include <netinet/in.h>

#include "base/log.h"
#include "channel.h"
#include "ipc/proto.h"
#include "query.h"
#include "service_internal.h"

#define SHUTDOWN_US UINT64_C(5000000) /* the wait for the clients' votes */

enum {
	EVENT_SHUTDOWN = 10,
	STATUS_VERSION = 1
};

enum {
	SHUTDOWN_REQUEST,
	SHUTDOWN_REGARDLESS, /* asks, and ignores the votes */
	SHUTDOWN_IMMEDIATE
};

struct node_status {
	struct header header;
	uint32_t version, node;
	uint8_t reachable, unused[5];
	struct link_status {
		uint8_t enabled, connected, unused;
		uint32_t mtu;
		char from[256], to[256];
	} links[8];
};

_Static_assert(CONF_LINKS_MAX <= 8, "a status has an entry for each link");

static struct {
	struct client *requester; /* NULL: no shutdown is under way */
	uint32_t flags;
} shutdown_request;

static void
request_vote(struct client *c)
{
	struct {
		struct header header;
		WIDE uint32_t flags;
	} e;

	if (!c->tracks || c->vote != VOTE_UNASKED)
		return;
	CLEAR(e);
	e.flags = shutdown_request.flags;
	c->vote = VOTE_AWAITED;
	send_event(c, EVENT_SHUTDOWN, &e, sizeof(e), NULL, 0);
}

static void
end_shutdown(void)
{
	struct client *c;

	shutdown_request.requester = NULL;
	loop_timer_stop(gateway.shutdown_timer);
	LIST_FOREACH(c, &gateway.clients[SERVICE_CFG], entry)
		c->vote = VOTE_UNASKED;
	channel_retry();
}

static void
shut_down(struct client *c)
{
	log_info("gateway: exits, because process %d has requested it",
	    (int)c->cred.pid);
	send_result(c, CS_OK);
	gateway.stop();
}

static void
count_votes(bool timeout)
{
	struct client *c, *veto = NULL, *requester = shutdown_request.requester;

	if (requester == NULL)
		return;
	LIST_FOREACH(c, &gateway.clients[SERVICE_CFG], entry) {
		if (c->vote == VOTE_AWAITED && !timeout)
			return;
		if (c->vote == VOTE_AWAITED || c->vote == VOTE_NO) /* cfg.1 */
			veto = c;
	}
	end_shutdown();
	if (veto == NULL || shutdown_request.flags == SHUTDOWN_REGARDLESS) {
		shut_down(requester);
		return;
	}
	if (service_may_log())
		log_warnx("gateway: the shutdown is refused, because process "
			  "%d has not agreed: stop that program first",
		    (int)veto->cred.pid);
	send_result(requester, CS_ERR_BUSY);
}

void
cfg_shutdown_timeout(void *arg)
{
	count_votes(true);
}

static enum cs_error
try_shutdown(struct client *c, struct rbuf *r)
{
	struct client *other;
	uint32_t flags;

	if (!TAKE(r, flags))
		return REPLY_SHORT;
	if (flags > SHUTDOWN_IMMEDIATE)
		return CS_ERR_INVALID_PARAM;
	if (flags == SHUTDOWN_IMMEDIATE) {
		shut_down(c);
		return REPLY_NONE;
	}
	if (shutdown_request.requester != NULL)
		return CS_ERR_EXIST;
	shutdown_request.requester = c;
	c->vote = VOTE_REQUESTER;
	shutdown_request.flags = flags;
	loop_timer_set(gateway.shutdown_timer, SHUTDOWN_US);
	LIST_FOREACH(other, &gateway.clients[SERVICE_CFG], entry)
		request_vote(other);
	count_votes(false);
	return REPLY_NONE;
}

static enum cs_error
record_vote(struct client *c, struct rbuf *r)
{
	uint32_t yes;

	if (!TAKE(r, yes))
		return REPLY_SHORT;
	if (c->vote != VOTE_AWAITED)
		return CS_ERR_ACCESS;
	c->vote = yes != 0 ? VOTE_YES : VOTE_NO;
	send_result(c, CS_OK); /* before the exit */
	count_votes(false);
	return REPLY_NONE;
}

static enum cs_error
track_start(struct client *c, struct rbuf *r)
{
	c->tracks = true;
	if (shutdown_request.requester != NULL)
		request_vote(c);
	return CS_OK;
}

static enum cs_error
track_stop(struct client *c, struct rbuf *r)
{
	c->tracks = false;
	c->vote = VOTE_UNASKED;
	send_result(c, CS_OK);
	count_votes(false);
	return REPLY_NONE;
}

static void
close_client(struct client *c)
{
	free(c->status);
	if (c == shutdown_request.requester)
		end_shutdown();
	count_votes(false);
}

static enum cs_error
kill_node(struct client *c, struct rbuf *r)
{
	char reason[RING_REASON_MAX + 1] = "";
	struct {
		WIDE uint32_t node;
		WIDE uint16_t len;
		uint8_t reason[256];
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	/* The other node logs it. */
	for (unsigned i = 0; i < MIN(q.len, RING_REASON_MAX); i++)
		reason[i] = (char)(q.reason[i] == 0 ||
			    (q.reason[i] >= ' ' && q.reason[i] <= '~') ?
			q.reason[i] :
			'?');
	if (!ring_has(&rings_ring(gateway.rings)->nodes, q.node))
		return CS_ERR_NOT_EXIST;
	return rings_kill(gateway.rings, q.node, reason) == 0 ? CS_OK :
								REPLY_HOLD;
}

static const struct conf_node *
find_node(uint32_t id)
{
	return id > UINT16_MAX ? NULL : conf_node(gateway.conf, (uint16_t)id);
}

/* One address only: the kernel's DLM refuses several unless it uses SCTP. */
static enum cs_error
get_addresses(struct client *c, struct rbuf *r)
{
	const struct conf_node *node;
	struct sockaddr_storage ss;
	uint32_t id;
	struct {
		struct header header;
		uint32_t family, n;
		uint8_t address[16];
	} a;

	if (!TAKE(r, id))
		return REPLY_SHORT;
	node = find_node(id == 0 ? gateway.self : id);
	CLEAR(a);
	if (node == NULL || node_address(node, 0, &ss) == NULL) {
		/* libcfg reads the count also after an error. */
		a.header =
		    (struct header){ c->reply_id, sizeof(a), CS_ERR_NOT_EXIST };
		channel_reply(c->channel, &a, sizeof(a), NULL, 0);
		return REPLY_NONE;
	}
	a.family = ss.ss_family;
	a.n = 1;
	if (ss.ss_family == AF_INET)
		memcpy(a.address, &((struct sockaddr_in *)&ss)->sin_addr, 4);
	else
		memcpy(a.address, &((struct sockaddr_in6 *)&ss)->sin6_addr, 16);
	return send_reply(c, &a, sizeof(a), NULL, 0);
}

static enum cs_error
get_local(struct client *c, struct rbuf *r)
{
	return send_reply_u32(c, gateway.self);
}

static void
take_link_row(void *arg, const struct query_row *row)
{
	struct node_status *s = ((struct client *)arg)->status;
	const struct conf_node *node = find_node(s->node);
	const struct cl_field *link = field_find(row->f, row->n, "link");
	bool up = strcmp(field_str(row->f, row->n, "state"), "down") != 0;

	if (node == NULL ||
	    strcmp(field_str(row->f, row->n, "peer"), node->name) != 0)
		return;
	s->reachable |= up;
	/* The row of a relay has no link. */
	if (link == NULL || link->type == CL_F_NULL ||
	    link->num >= NITEMS(s->links))
		return;
	s->links[link->num].connected = up;
	s->links[link->num].mtu =
	    (uint32_t)field_num(row->f, row->n, "datagram_max");
}

/* Without an answer of the engine no link is connected. */
static void
links_done(void *arg, int error, const char *text)
{
	struct client *c = arg;

	(void)send_reply(c, c->status, sizeof(*c->status), NULL, 0);
	free(c->status);
	c->status = NULL;
	c->query = NULL;
	channel_retry();
}

static enum cs_error
get_status(struct client *c, struct rbuf *r)
{
	const struct conf_node *node, *self = find_node(gateway.self);
	struct node_status *s;
	struct {
		WIDE uint32_t node;
		WIDE uint32_t version;
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	if (q.version != STATUS_VERSION)
		return CS_ERR_NOT_SUPPORTED;
	if ((node = find_node(q.node)) == NULL || self == NULL)
		return CS_ERR_NOT_EXIST;
	if ((s = calloc(1, sizeof(*s))) == NULL)
		return CS_ERR_NO_RESOURCES;
	s->version = STATUS_VERSION;
	s->node = node->id;
	s->reachable = node == self;
	for (unsigned i = 0; i < node->nlinks; i++) {
		struct link_status *l = &s->links[i];

		l->enabled = true;
		l->connected = node == self;
		(void)strlcpy(l->from, self->links[i], sizeof(l->from));
		(void)strlcpy(l->to, node->links[i], sizeof(l->to));
	}
	c->status = s;
	c->query = query_show("links", take_link_row, links_done, c);
	return REPLY_NONE;
}

static void
on_reload_done(void *arg, int error, const char *text)
{
	cmap_reload_error(error == 0 ? NULL : text);
	finish_command(arg, "reload", error, text);
}

static enum cs_error
reload_conf(struct client *c, struct rbuf *r)
{
	c->query = query_command("reload", "", on_reload_done, c);
	return REPLY_NONE;
}

/* The gateway has no log file. */
static enum cs_error
reopen_log(struct client *c, struct rbuf *r)
{
	return CS_OK;
}

/* corosync 3.1 has retired 0 and 1. */
static const struct handler handlers[] = {
	[2] = { kill_node, 8, true },
	[3] = { try_shutdown, 9, true },
	[4] = { record_vote, 13, false },
	[5] = { get_addresses, 11, false },
	[6] = { get_local, 12, false },
	[7] = { reload_conf, 14, true },
	[8] = { reopen_log, 15, false },
	[9] = { get_status, 16, false },
	[10] = { track_start, 2, false },
	[11] = { track_stop, 3, false },
};

const struct service_ops cfg_service = { "cfg", handlers, NITEMS(handlers),
	close_client };
