/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The service of libvotequorum.  It answers from a copy of the engine's votes,
 * because sbd probes the gateway with it and must not wait for the engine.
 *
 * votequorum.1  No change of votes gives quorum to a ring that lacks it.
 */

#include <stdio.h>

#include "base/log.h"
#include "ipc/proto.h"
#include "query.h"
#include "service_internal.h"

enum {
	EVENT_QUORUM = 3,
	EVENT_EXPECTED = 4,
	EVENT_NODES = 5,
	NODE_MEMBER = 1,
	NODE_DEAD = 2
};

enum {
	INFO_TWO_NODE = 1,
	INFO_QUORATE = 2,
	INFO_WAIT_FOR_ALL = 4,
	INFO_LAST_MAN_STANDING = 8,
	INFO_TIE_BREAKER = 16,
	INFO_DOWNSCALE = 32,
	INFO_DEVICE = 64,
	INFO_DEVICE_VOTES = 128 | 256 /* it is alive, and casts its vote */
};

uint32_t
votes_of(const struct conf_node *node)
{
	const struct votes *v = &gateway.votes;

	for (unsigned i = 0; i < v->nnodes; i++)
		if (v->nodes[i].id == node->id)
			return v->nodes[i].votes;
	return node->votes;
}

void
votes_from_conf(void)
{
	const struct conf *conf = gateway.conf;
	struct votes *v = &gateway.votes;

	v->expected = conf->quorum.device_votes;
	for (unsigned i = 0; i < conf->nnodes; i++)
		v->expected += conf->nodes[i].votes;
	v->two_node = conf->quorum.two_node;
	v->needed = v->two_node ? 1 : v->expected / 2 + 1;
}

static uint32_t
node_state(uint32_t id)
{
	return ring_has(&rings_ring(gateway.rings)->nodes, id) ? NODE_MEMBER :
								 NODE_DEAD;
}

static void
send_nodes(struct client *c)
{
	const struct ring *ring = rings_ring(gateway.rings);
	struct {
		struct header header;
		WIDE uint64_t context;
		WIDE uint32_t first;
		uint64_t number; /* not aligned to 8 on every processor */
		WIDE uint32_t n;
	} e;

	CLEAR(e);
	e.context = c->context;
	e.first = ring->nodes.id[0];
	e.number = ring->number;
	e.n = ring->nodes.n;
	send_event(c, EVENT_NODES, &e, sizeof(e), ring->nodes.id,
	    e.n * sizeof(ring->nodes.id[0]));
}

static void
send_state(struct client *c)
{
	uint32_t nodes[CONF_NODES_MAX][2];
	struct {
		struct header header;
		WIDE uint32_t quorate;
		WIDE uint64_t context;
		WIDE uint32_t n;
	} e;

	CLEAR(e);
	e.quorate = rings_ring(gateway.rings)->quorate;
	e.context = c->context;
	e.n = gateway.conf->nnodes;
	for (unsigned i = 0; i < e.n; i++) {
		nodes[i][0] = gateway.conf->nodes[i].id;
		nodes[i][1] = node_state(nodes[i][0]);
	}
	send_event(c, EVENT_QUORUM, &e, sizeof(e), nodes,
	    e.n * sizeof(nodes[0]));
}

static void
send_expected(struct client *c)
{
	struct {
		struct header header;
		WIDE uint64_t context;
		WIDE uint32_t expected;
	} e;

	CLEAR(e);
	e.context = c->context;
	e.expected = gateway.votes.expected;
	send_event(c, EVENT_EXPECTED, &e, sizeof(e), NULL, 0);
}

static void
send_to_trackers(void (*send)(struct client *))
{
	struct client *c;

	LIST_FOREACH(c, &gateway.clients[SERVICE_VOTEQUORUM], entry)
		if (c->tracks)
			send(c);
}

void
votequorum_send_nodes(void)
{
	send_to_trackers(send_nodes);
}

void
votequorum_send_state(void)
{
	send_to_trackers(send_state);
}

/* The engine answers one query after the other, so one copy is enough. */
static struct votes incoming;

static void
take_option_row(void *arg, const struct query_row *row)
{
	static const struct {
		const char *name, *off;
		uint32_t flag;
	} options[] = { { "wait_for_all", "false", INFO_WAIT_FOR_ALL },
		{ "last_man_standing", "false", INFO_LAST_MAN_STANDING },
		{ "downscale", "false", INFO_DOWNSCALE },
		{ "tie_breaker", "none", INFO_TIE_BREAKER } };
	static const char votes[] = "votes of ";
	const char *name = field_str(row->f, row->n, "option");
	const char *value = field_str(row->f, row->n, "value");
	const struct conf_node *node = NULL;

	if (row->index == 0)
		CLEAR(incoming);
	for (unsigned i = 0; i < NITEMS(options); i++)
		if (strcmp(name, options[i].name) == 0 &&
		    strcmp(value, options[i].off) != 0)
			incoming.flags |= options[i].flag;
	if (strncmp(name, votes, strlen(votes)) == 0)
		node = conf_node_byname(gateway.conf, name + strlen(votes));
	if (node == NULL || incoming.nnodes == CONF_NODES_MAX)
		return;
	incoming.nodes[incoming.nnodes].id = node->id;
	incoming.nodes[incoming.nnodes++].votes =
	    (uint32_t)strtonum(value, 0, UINT8_MAX, NULL);
}

static void
take_quorum_row(void *arg, const struct query_row *row)
{
	uint32_t before = gateway.votes.expected;
	struct votes *v = &gateway.votes;
	struct rings_conf rc;

	/* An engine without a view expects no votes yet. */
	if (field_num(row->f, row->n, "expected") == 0)
		return;
	*v = incoming;
	v->expected = (uint32_t)field_num(row->f, row->n, "expected");
	v->needed = (uint32_t)field_num(row->f, row->n, "needed");
	v->two_node = field_num(row->f, row->n, "two_node") != 0;
	v->device = (uint32_t)field_num(row->f, row->n, "device_votes");
	if (v->device != 0)
		v->flags |= INFO_DEVICE;
	v->waits_for_all = field_num(row->f, row->n, "waits_for_all") != 0;
	v->device_casts = field_num(row->f, row->n, "device_voting") != 0;
	if (v->device_casts)
		v->flags |= INFO_DEVICE_VOTES;
	service_rings_conf(&rc);
	rings_configure(gateway.rings, &rc);
	cmap_publish();
	if (v->expected != before)
		send_to_trackers(send_expected);
}

/* The client's command has succeeded, even if these queries have failed. */
static void
on_refresh_done(void *arg, int error, const char *text)
{
	if (arg != NULL)
		finish_command(arg, "", 0, "");
}

void
votes_refresh(struct client *c)
{
	struct query *q;

	(void)query_show("quorum-options", take_option_row, NULL, NULL);
	q = query_show("quorum", take_quorum_row, on_refresh_done, c);
	if (c != NULL)
		c->query = q;
}

static const struct conf_node *
find_node(uint32_t id)
{
	if (id > UINT16_MAX)
		return NULL;
	return conf_node(gateway.conf, (uint16_t)(id == 0 ? gateway.self : id));
}

static enum cs_error
get_info(struct client *c, struct rbuf *r)
{
	const struct ring *ring = rings_ring(gateway.rings);
	const struct votes *v = &gateway.votes;
	const struct conf *conf = gateway.conf;
	const struct conf_node *node;
	uint32_t id;
	struct {
		struct header header;
		uint32_t node, state, votes, expected, highest, total, needed;
		uint32_t flags, device_votes;
		char device[255];
	} a;

	if (!TAKE(r, id))
		return REPLY_SHORT;
	if ((node = find_node(id)) == NULL)
		return CS_ERR_NOT_EXIST;
	CLEAR(a);
	a.node = node->id;
	a.state = node_state(node->id);
	a.votes = votes_of(node);
	a.expected = a.highest = v->expected;
	a.needed = v->needed;
	a.flags = v->flags | (v->two_node ? INFO_TWO_NODE : 0);
	if (ring->quorate)
		a.flags |= INFO_QUORATE;
	else
		a.flags &= ~(uint32_t)INFO_DEVICE_VOTES;
	a.device_votes = v->device;
	if (v->device != 0)
		(void)strlcpy(a.device, "Qdevice", sizeof(a.device));
	a.total = (a.flags & INFO_DEVICE_VOTES) != 0 ? v->device : 0;
	for (node = conf->nodes; node < conf->nodes + conf->nnodes; node++)
		if (ring_has(&ring->nodes, node->id))
			a.total += votes_of(node);
	return send_reply(c, &a, sizeof(a), NULL, 0);
}

static void
on_votes_set(void *arg, int error, const char *text)
{
	if (error == 0)
		votes_refresh(arg);
	else
		finish_command(arg, "change votes", error, text);
}

enum cs_error
votes_unblock(struct client *c)
{
	c->query = query_command("quorum-unblock", "", on_votes_set, c);
	return REPLY_NONE;
}

static enum cs_error
change_votes(struct client *c, const char *command, const char *arg)
{
	if (!rings_ring(gateway.rings)->quorate) { /* votequorum.1 */
		if (service_may_log())
			log_warnx(
			    "gateway: process %d cannot change votes, because this "
			    "node has no quorum; see: clustershell status",
			    (int)c->cred.pid);
		return CS_ERR_ACCESS;
	}
	c->query = query_command(command, arg, on_votes_set, c);
	return REPLY_NONE;
}

static enum cs_error
set_expected(struct client *c, struct rbuf *r)
{
	uint32_t votes;
	char arg[16];

	if (!TAKE(r, votes))
		return REPLY_SHORT;
	(void)snprintf(arg, sizeof(arg), "%u", votes);
	return change_votes(c, "quorum-expected", arg);
}

static enum cs_error
set_votes(struct client *c, struct rbuf *r)
{
	const struct conf_node *node;
	char arg[CONF_NAME_MAX + 16];
	struct {
		uint32_t votes, node;
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	if ((node = find_node(q.node)) == NULL)
		return CS_ERR_NOT_EXIST;
	(void)snprintf(arg, sizeof(arg), "%s %u", node->name, q.votes);
	return change_votes(c, "quorum-votes", arg);
}

static enum cs_error
track_start(struct client *c, struct rbuf *r)
{
	uint64_t context;
	uint32_t flags;

	if (!TAKE(r, context) || !TAKE(r, flags))
		return REPLY_SHORT;
	if (!c->tracks)
		c->context = context;
	if ((flags & (TRACK_CURRENT | TRACK_CHANGES)) != 0) {
		send_nodes(c);
		send_state(c);
	}
	if (c->tracks)
		return CS_ERR_EXIST;
	c->tracks = (flags & (TRACK_CHANGES | TRACK_CHANGES_ONLY)) != 0;
	return CS_OK;
}

static enum cs_error
track_stop(struct client *c, struct rbuf *r)
{
	bool tracked = c->tracks;

	c->tracks = false;
	return tracked ? CS_OK : CS_ERR_NOT_EXIST;
}

/* votequorum.1 */
static enum cs_error
refuse_device(struct client *c, struct rbuf *r)
{
	if (service_may_log())
		log_warnx("gateway: process %d cannot register or change a "
			  "quorum device, because clusterd counts the votes; "
			  "use quorum.device of cluster.yaml(5)",
		    (int)c->cred.pid);
	return CS_ERR_NOT_SUPPORTED;
}

static const struct handler handlers[] = {
	[0] = { get_info, 1, false },
	[1] = { set_expected, 0, true },
	[2] = { set_votes, 0, true },
	[3] = { track_start, 0, false },
	[4] = { track_stop, 0, false },
	[5] = { refuse_device, 0, false },
	[6] = { refuse_device, 0, false },
	[7] = { refuse_device, 0, false },
	[8] = { refuse_device, 0, false },
	[9] = { refuse_device, 0, false },
};

const struct service_ops votequorum_service = { "votequorum", handlers,
	NITEMS(handlers), NULL };
