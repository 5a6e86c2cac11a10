/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The service of libcpg: groups of processes with ordered messages.
 *
 * A membership belongs to a group and a process id.  It outlives its client
 * until its leave has been delivered:
 *
 *   JOINING -own join-> JOINED -cpg_leave()-> LEAVING -own leave-> freed
 *
 * cpg.1  A client gets the events from its own join to its own leave.
 * cpg.2  No reply is CS_ERR_TRY_AGAIN: pacemaker and dlm_controld would sleep
 *        for seconds.  A request that comes too early waits instead.
 * cpg.3  No list has more entries than the arrays of libcpg.
 * cpg.4  The parts of a message add up to its length: the receivers' libcpg
 *        copies them without a check.
 * cpg.5  A split message reaches all members or none.  A change of the group
 *        after its first part discards the rest, on all nodes alike.  So the
 *        reply to the last part waits for that part's delivery.
 */

#include <errno.h>

#include "channel.h"
#include "service_internal.h"

enum {
	LIST_MAX = 128, /* cpg.3 */
	/* libcpg splits longer messages. */
	MESSAGE_MAX = RING_MSG_MAX - 1024,
	INITIAL_RING = 1, /* a flag of the join */
	PART_FIRST = 1,
	PART_LAST = 3
};

enum {
	EVENT_CHANGE = 4,
	EVENT_MESSAGE = 5,
	EVENT_RING = 13,
	EVENT_PART = 17
};

enum {
	ITERATE_NAMES = 1,
	ITERATE_ONE_GROUP,
	ITERATE_ALL
};

struct wire_name {
	WIDE uint32_t len;
	WIDE uint8_t bytes[RING_NAME_MAX];
};

struct wire_member {
	WIDE uint32_t node;
	WIDE uint32_t pid;
	WIDE uint32_t reason;
};

struct membership {
	LIST_ENTRY(membership) entry;
	struct client *client; /* NULL: closed */
	struct ring_name group;
	uint32_t pid;
	enum {
		JOINING,
		JOINED,
		LEAVING
	} state;
	bool wants_ring;
	/* Of a message that libcpg has split: */
	uint32_t whole, missing; /* bytes */
	bool part_flying;
	bool last_sent; /* and its request is held */
	bool delivered; /* the latest part */
};

/* cpg.5: a split message whose group is unchanged since its first part. */
struct assembly {
	LIST_ENTRY(assembly) entry;
	struct ring_member from;
};

struct cpg_iterator {
	uint32_t type;
	struct ring_name group; /* of ITERATE_ONE_GROUP */
	bool begun;
	struct ring_member last;
};

static LIST_HEAD(, membership) memberships;
static LIST_HEAD(, assembly) assemblies;

static bool
get_name(const struct wire_name *from, struct ring_name *to)
{
	if (from->len > RING_NAME_MAX)
		return false;
	memset(to, 0, sizeof(*to));
	to->len = from->len;
	memcpy(to->bytes, from->bytes, to->len);
	return true;
}

static void
put_name(struct wire_name *to, const struct ring_name *from)
{
	to->len = from->len;
	memcpy(to->bytes, from->bytes, from->len);
}

/* Returns the number of entries. */
static unsigned
put_members(struct wire_member *to, const struct ring_member *from, unsigned n,
    uint32_t reason)
{
	n = MIN(n, LIST_MAX);
	memset(to, 0, n * sizeof(*to));
	for (unsigned i = 0; i < n; i++) {
		to[i].node = from[i].node;
		to[i].pid = from[i].pid;
		to[i].reason = reason;
	}
	return n;
}

static unsigned
put_group(struct wire_member *to, const struct ring_name *group)
{
	const struct ring_member *members;
	unsigned n = rings_members(gateway.rings, group, &members);

	return put_members(to, members, n, 0);
}

/* cpg.1 */
static bool
is_receiver(const struct membership *m, const struct ring_name *group)
{
	return m->client != NULL && m->state != JOINING &&
	    ring_name_cmp(&m->group, group) == 0;
}

static void
send_ring(struct client *c)
{
	const struct ring *ring = rings_ring(gateway.rings);
	struct ring_event {
		struct header header;
		WIDE uint32_t first;
		WIDE uint64_t number;
		uint32_t n, nodes[];
	} e;

	CLEAR(e);
	e.first = ring->nodes.id[0];
	e.number = ring->number;
	e.n = ring->nodes.n;
	send_event(c, EVENT_RING, &e, offsetof(struct ring_event, nodes),
	    ring->nodes.id, e.n * sizeof(e.nodes[0]));
}

void
cpg_ring(void)
{
	struct client *c;

	LIST_FOREACH(c, &gateway.clients[SERVICE_CPG], entry)
		send_ring(c);
}

static struct membership *
find_membership(const struct ring_name *group, uint32_t pid)
{
	struct membership *m;

	LIST_FOREACH(m, &memberships, entry)
		if (m->pid == pid && ring_name_cmp(&m->group, group) == 0)
			break;
	return m;
}

static void
membership_free(struct membership *m)
{
	if (m->client != NULL)
		m->client->membership = NULL;
	LIST_REMOVE(m, entry);
	free(m);
}

/* cpg.5.  A NULL group stands for all groups. */
static void
discard_assemblies(const struct ring_name *group)
{
	struct assembly *a, *next;

	LIST_FOREACH_SAFE(a, &assemblies, entry, next) {
		if (group != NULL && ring_name_cmp(&a->from.group, group) != 0)
			continue;
		LIST_REMOVE(a, entry);
		free(a);
	}
}

/* cpg.5.  Returns false if the part is discarded. */
static bool
track_assembly(const struct ring_message *msg)
{
	struct assembly *a;

	LIST_FOREACH(a, &assemblies, entry)
		if (a->from.node == msg->from.node &&
		    a->from.pid == msg->from.pid &&
		    ring_name_cmp(&a->from.group, &msg->from.group) == 0)
			return true;
	if (msg->part != PART_FIRST)
		return false;
	a = malloc(sizeof(*a));
	ASSERT(a != NULL);
	a->from = msg->from;
	LIST_INSERT_HEAD(&assemblies, a, entry);
	return true;
}

static void
send_change(const struct ring_member *changed, unsigned n, enum ring_reason why)
{
	struct wire_member lists[2 * LIST_MAX];
	struct membership *m;
	struct {
		struct header header;
		struct wire_name group;
		WIDE uint32_t members;
		WIDE uint32_t joined;
		WIDE uint32_t left;
	} e;

	CLEAR(e);
	put_name(&e.group, &changed->group);
	e.members = put_group(lists, &changed->group);
	n = put_members(lists + e.members, changed, n, why);
	if (why == RING_JOINED || why == RING_NODE_UP)
		e.joined = n;
	else
		e.left = n;
	LIST_FOREACH(m, &memberships, entry) {
		if (!is_receiver(m, &changed->group))
			continue;
		send_event(m->client, EVENT_CHANGE, &e, sizeof(e), lists,
		    (e.members + n) * sizeof(lists[0]));
		if (m->wants_ring)
			send_ring(m->client);
		m->wants_ring = false;
	}
}

void
cpg_changed(void *arg, const struct ring_member *changed, unsigned n,
    enum ring_reason why)
{
	struct membership *own = NULL;

	if (changed->node == gateway.self)
		own = find_membership(&changed->group, changed->pid);
	if (own != NULL && why == RING_JOINED && own->state == JOINING)
		own->state = JOINED;
	discard_assemblies(&changed->group);
	send_change(changed, n, why);
	if (own == NULL)
		return;
	if (why == RING_LEFT || why == RING_PROCESS_DOWN)
		membership_free(own);
	channel_retry();
}

void
cpg_message(void *arg, const struct ring_message *msg)
{
	struct membership *m;
	/* Each 32-bit field is padded to 64 bits, so only [i][0] is used. */
	struct message_event {
		struct header header;
		struct wire_name group;
		uint32_t fields[5][2];
	} e;
	unsigned n = 0;
	bool delivered;

	if (msg->len > MESSAGE_MAX)
		return;
	delivered = msg->part == 0 || track_assembly(msg);
	CLEAR(e);
	put_name(&e.group, &msg->from.group);
	if (msg->part != 0)
		e.fields[n++][0] = msg->whole;
	e.fields[n++][0] = (uint32_t)msg->len;
	e.fields[n++][0] = msg->from.node;
	e.fields[n++][0] = msg->from.pid;
	if (msg->part != 0)
		e.fields[n++][0] = msg->part;
	LIST_FOREACH(m, &memberships, entry)
		if (delivered && is_receiver(m, &msg->from.group))
			send_event(m->client,
			    msg->part != 0 ? EVENT_PART : EVENT_MESSAGE, &e,
			    offsetof(struct message_event, fields) +
				n * sizeof(e.fields[0]),
			    msg->data, msg->len);
	if (msg->part == 0 || msg->from.node != gateway.self ||
	    (m = find_membership(&msg->from.group, msg->from.pid)) == NULL)
		return;
	m->part_flying = false;
	m->delivered = delivered;
	channel_retry();
}

static enum cs_error
join_group(struct client *c, struct rbuf *r)
{
	const struct ring_member *members;
	struct ring_name group;
	struct membership *m;
	int error;
	struct {
		struct wire_name group;
		WIDE uint32_t pid;
		WIDE uint32_t flags;
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	if (!get_name(&q.group, &group))
		return CS_ERR_NAME_TOO_LONG;
	m = c->membership != NULL ? c->membership :
				    find_membership(&group, q.pid);
	if (m != NULL)
		return m->state == LEAVING ? REPLY_HOLD : CS_ERR_EXIST;
	if (rings_members(gateway.rings, &group, &members) >= LIST_MAX ||
	    (m = calloc(1, sizeof(*m))) == NULL)
		return CS_ERR_NO_RESOURCES;
	if ((error = rings_join(gateway.rings, &group, q.pid)) != 0) {
		free(m);
		return error == EAGAIN ? REPLY_HOLD : CS_ERR_NO_RESOURCES;
	}
	m->client = c;
	m->group = group;
	m->pid = q.pid;
	m->wants_ring = (q.flags & INITIAL_RING) != 0;
	LIST_INSERT_HEAD(&memberships, m, entry);
	c->membership = m;
	return CS_OK;
}

/* A connection has one group, so the request's fields are not needed. */
static enum cs_error
leave_group(struct client *c, struct rbuf *r)
{
	struct membership *m = c->membership;

	if (m == NULL || m->state == LEAVING)
		return CS_ERR_NOT_EXIST;
	if (m->state == JOINING)
		return REPLY_HOLD;
	m->state = LEAVING;
	rings_leave(gateway.rings, &m->group, m->pid, RING_LEFT);
	return CS_OK;
}

static void
close_client(struct client *c)
{
	struct membership *m = c->membership;

	if (m == NULL)
		return;
	if (m->state != LEAVING)
		rings_leave(gateway.rings, &m->group, m->pid,
		    RING_PROCESS_DOWN);
	m->state = LEAVING;
	m->client = NULL;
	c->membership = NULL;
}

/* The process may join again before its socket's close has been seen. */
static enum cs_error
finalize_client(struct client *c, struct rbuf *r)
{
	close_client(c);
	return CS_OK;
}

static enum cs_error
submit_message(struct client *c, struct rbuf *r, struct ring_message *msg)
{
	const struct membership *m = c->membership;

	if (msg->len > MESSAGE_MAX ||
	    (msg->data = rbuf_take(r, msg->len)) == NULL)
		return REPLY_SHORT;
	if (m == NULL || m->state == LEAVING)
		return CS_ERR_NOT_EXIST;
	msg->from.group = m->group;
	msg->from.pid = m->pid;
	/* The queue is full; the end of the backpressure causes a retry. */
	return rings_send(gateway.rings, msg) == 0 ? CS_OK : REPLY_HOLD;
}

static enum cs_error
send_whole(struct client *c, struct rbuf *r)
{
	struct ring_message msg = { .part = 0 };
	enum cs_error result;
	struct {
		uint64_t unused;
		WIDE uint32_t guarantee;
		WIDE uint32_t len;
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	msg.len = q.len;
	result = submit_message(c, r, &msg);
	return result == CS_OK || result == CS_ERR_NOT_EXIST ? REPLY_NONE :
							       result;
}

static enum cs_error
send_part(struct client *c, struct rbuf *r)
{
	struct membership *m = c->membership;
	struct ring_message msg;
	enum cs_error result;
	uint32_t missing;
	struct {
		uint64_t unused;
		WIDE uint32_t guarantee;
		WIDE uint32_t whole;
		WIDE uint32_t len;
		WIDE uint32_t part;
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	if (m == NULL)
		return CS_ERR_NOT_EXIST;
	if (m->part_flying)
		return REPLY_HOLD;
	if (m->last_sent) { /* cpg.5 */
		m->last_sent = false;
		return m->delivered ? CS_OK : CS_ERR_INTERRUPT;
	}
	missing = q.part == PART_FIRST ? q.whole : m->missing;
	if (q.part < PART_FIRST || q.part > PART_LAST || missing == 0 ||
	    q.len > missing || (q.part == PART_LAST) != (q.len == missing) ||
	    (q.part != PART_FIRST && q.whole != m->whole)) /* cpg.4 */
		return CS_ERR_INVALID_PARAM;
	if (q.part != PART_FIRST && !m->delivered)
		return CS_ERR_INTERRUPT;
	msg = (struct ring_message){ .part = (uint8_t)q.part,
		.whole = q.whole,
		.len = q.len };
	if ((result = submit_message(c, r, &msg)) != CS_OK)
		return result;
	m->whole = q.whole;
	m->missing = missing - q.len;
	m->part_flying = true;
	m->last_sent = q.part == PART_LAST;
	return m->last_sent ? REPLY_HOLD : CS_OK;
}

static enum cs_error
get_members(struct client *c, struct rbuf *r)
{
	struct wire_member list[LIST_MAX];
	struct wire_name name;
	struct ring_name group;
	struct {
		struct header header;
		WIDE uint32_t n;
	} a;

	if (!TAKE(r, name))
		return REPLY_SHORT;
	if (!get_name(&name, &group))
		return CS_ERR_NAME_TOO_LONG;
	CLEAR(a);
	a.n = put_group(list, &group);
	return send_reply(c, &a, sizeof(a), list, a.n * sizeof(list[0]));
}

static enum cs_error
get_local(struct client *c, struct rbuf *r)
{
	return send_reply_u32(c, gateway.self);
}

static enum cs_error
start_iteration(struct client *c, struct rbuf *r)
{
	struct cpg_iterator it = { .begun = false };
	struct {
		struct wire_name group;
		WIDE uint32_t type;
	} q;

	if (!TAKE(r, q))
		return REPLY_SHORT;
	it.type = q.type;
	if (q.type < ITERATE_NAMES || q.type > ITERATE_ALL ||
	    (q.type == ITERATE_ONE_GROUP && !get_name(&q.group, &it.group)))
		return CS_ERR_INVALID_PARAM;
	return iterator_new(c, &it, sizeof(it));
}

static bool
is_after(const struct ring_member *m, const struct cpg_iterator *it)
{
	int order = it->begun ? ring_name_cmp(&m->group, &it->last.group) : 1;

	if (order != 0 || it->type == ITERATE_NAMES)
		return order > 0;
	return m->node != it->last.node ? m->node > it->last.node :
					  m->pid > it->last.pid;
}

static enum cs_error
iterate_next(struct client *c, struct rbuf *r)
{
	struct cpg_iterator *it = iterator_take(c, r);
	const struct ring_member *members;
	unsigned i = 0, n;
	struct {
		struct header header;
		struct wire_name group;
		uint32_t node, pid;
	} a;

	if (it == NULL)
		return CS_ERR_BAD_HANDLE;
	n = rings_members(gateway.rings,
	    it->type == ITERATE_ONE_GROUP ? &it->group : NULL, &members);
	while (i < n && !is_after(&members[i], it))
		i++;
	if (i == n)
		return CS_ERR_NO_SECTIONS;
	it->begun = true;
	it->last = members[i];
	CLEAR(a);
	put_name(&a.group, &it->last.group);
	if (it->type != ITERATE_NAMES) {
		a.node = it->last.node;
		a.pid = it->last.pid;
	}
	return send_reply(c, &a, sizeof(a), NULL, 0);
}

void
cpg_free(void)
{
	struct membership *m, *next;

	LIST_FOREACH_SAFE(m, &memberships, entry, next)
		membership_free(m);
	discard_assemblies(NULL);
}

/* 9 to 11 are the zero-copy calls, which map a file of the client. */
static const struct handler handlers[] = {
	[0] = { join_group, 0, false },
	[1] = { leave_group, 1, false },
	[2] = { send_whole, 2, false },
	[3] = { get_members, 3, false },
	[4] = { get_local, 7, false },
	[5] = { start_iteration, 9, false },
	[6] = { iterate_next, 10, false },
	[7] = { iterator_finalize, 11, false },
	[8] = { finalize_client, 12, false },
	[12] = { send_part, 18, false },
};

const struct service_ops cpg_service = { "cpg", handlers, NITEMS(handlers),
	close_client };
