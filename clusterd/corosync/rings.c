/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Forms rings.  The gateways of all nodes join one group of the engine.  When
 * the group changes, each gateway waits for its own records, and then sends
 * RM_HELLO with its ring number and its members.  The last RM_HELLO completes
 * the new ring, at the same place of the total order on all nodes.
 *
 *	ALONE, COMPLETE -the group changes-> FORMING -all greeted-> COMPLETE
 *	FORMING, COMPLETE -no engine, rings.5, excluded-> ALONE
 *
 * rings.1  Gateways that go from one ring to the same next ring have reported
 *          the same messages and changes in between.
 * rings.2  A node that comes from another ring has left and joined.
 * rings.3  Each of our own records is delivered here once, in order.
 * rings.4  A ring gets quorum with all nodes of the engine's view, with a
 *          majority of the votes, the device's among them, or from the ring
 *          before; see keeps_quorum().
 * rings.5  We are alone, without quorum, at most the timeout after the engine
 *          last had quorum and its lease.  An engine that knows of a winner
 *          closes our connection at once.
 * rings.6  Ring numbers grow, also across restarts.  The group's rings have
 *          even numbers and others odd ones, so that their ids differ.
 * rings.7  A member of the group that does not greet delays a ring for a
 *          bounded time.
 *
 * clusterd-protocol(7), section 8.12.
 */

#include <stdarg.h>
#include <stdio.h>

#include "rings_internal.h"

void
rings_log(struct rings *r, bool warning, const char *fmt, ...)
{
	char line[512];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	r->port->log(r->port_arg, warning, line);
}

/* Logs the 1st, 2nd, 4th, 8th and so on. */
void
rings_invalid(struct rings *r, uint32_t node, const char *what)
{
	r->invalid++;
	if ((r->invalid & (r->invalid - 1)) == 0)
		rings_log(r, true,
		    "dropped %s from node %u (%llu so far): check which "
		    "program has joined the gateways' group there",
		    what, node, (unsigned long long)r->invalid);
}

bool
ring_has(const struct ring_nodes *nodes, uint32_t node)
{
	unsigned i;

	for (i = 0; i < nodes->n; i++)
		if (nodes->id[i] == node)
			return true;
	return false;
}

static bool
has_all_nodes(const struct ring_nodes *all, const struct ring_nodes *some)
{
	unsigned i;

	for (i = 0; i < some->n; i++)
		if (!ring_has(all, some->id[i]))
			return false;
	return true;
}

static struct ring_nodes
subtract_nodes(const struct ring_nodes *all, const struct ring_nodes *some)
{
	struct ring_nodes rest = { .n = 0 };
	unsigned i;

	for (i = 0; i < all->n; i++)
		if (!ring_has(some, all->id[i]))
			rest.id[rest.n++] = all->id[i];
	return rest;
}

static struct rings_peer *
find_peer(struct rings *r, const struct gateway_id *id)
{
	struct rings_peer *p;

	for (p = r->peers; p < r->peers + r->nodes.n; p++)
		if (p->id.node == id->node && p->id.client == id->client)
			return p;
	return NULL;
}

static struct rings_peer *
own_peer(struct rings *r)
{
	const struct gateway_id id = { r->conf.self, r->engine.client };

	return find_peer(r, &id);
}

uint64_t
rings_shared_since(const struct rings *r, uint32_t node)
{
	unsigned i;

	for (i = 0; i < r->nodes.n && node != r->conf.self; i++)
		if (r->nodes.id[i] == node)
			return r->peers[i].since;
	return 0;
}

/* Quorum (rings.4). */

static bool
earns_quorum(const struct rings *r)
{
	uint64_t votes = 0, all = 0;
	unsigned i;

	for (i = 0; i < r->conf.nnodes; i++) {
		all += r->conf.nodes[i].votes;
		if (ring_has(&r->nodes, r->conf.nodes[i].id))
			votes += r->conf.nodes[i].votes;
	}
	return has_all_nodes(&r->nodes, &r->engine.view) ||
	    2 * votes + r->conf.device > all;
}

/*
 * A ring keeps its quorum if it loses nodes only by clean stops.  Of two voters
 * either keeps it: an earlier release does not announce its stop.
 */
static bool
keeps_quorum(const struct rings *r)
{
	struct ring_nodes needed = subtract_nodes(&r->ring.nodes, &r->stopped);
	unsigned i, voters = 0, present = 0;

	for (i = 0; i < r->conf.nnodes; i++) {
		if (r->conf.nodes[i].votes == 0)
			continue;
		voters++;
		present += ring_has(&r->nodes, r->conf.nodes[i].id);
	}
	return r->ring.quorate &&
	    (has_all_nodes(&r->nodes, &needed) || (voters == 2 && present > 0));
}

/* New rings. */

static uint64_t
next_even(uint64_t number)
{
	return (number | 1) + 1;
}

static void
log_ring(struct rings *r)
{
	char list[RING_NODES_MAX * 6 + 1] = "";
	size_t len = 0;
	unsigned i;

	for (i = 0; i < r->ring.nodes.n && len < sizeof(list); i++)
		len += (size_t)snprintf(list + len, sizeof(list) - len, " %u",
		    r->ring.nodes.id[i]);
	rings_log(r, false, "ring %llu: nodes%s, %s",
	    (unsigned long long)r->ring.number, list,
	    r->ring.quorate ? "quorate" : "no quorum");
}

/* Quorum comes first: a client must not act on a loss with the old quorum. */
static void
install_ring(struct rings *r, const struct ring *next,
    const struct ring_nodes *stay)
{
	struct ring_nodes left = subtract_nodes(&r->ring.nodes, stay);
	struct ring_nodes joined = subtract_nodes(&next->nodes, stay);

	r->port->store(r->port_arg, next->number);
	r->ring = *next;
	r->stopped.n = 0;
	log_ring(r);
	r->ops->nodes(r->ops_arg, &joined, &left);
	r->ops->quorum(r->ops_arg);
	rings_nodes_down(r, &left);
	rings_nodes_up(r, &joined);
	r->ops->ring(r->ops_arg);
}

/* Skips the even number, which a ring that we have greeted may have got. */
static struct ring
ring_of_one(uint32_t self, uint64_t last)
{
	return (struct ring){ .number = next_even(last) + 1,
		.nodes = { .n = 1, .id = { self } } };
}

static void
try_complete_ring(struct rings *r)
{
	struct ring next = { .nodes = r->nodes };
	struct ring_nodes stay = { .n = 0 };
	struct rings_peer *p, *end = r->peers + r->nodes.n;

	for (p = r->peers; p < end; p++) {
		if (!p->greeted)
			return;
		next.number = MAX(next.number, next_even(p->number));
		next.quorate |= p->quorum;
	}
	for (p = r->peers; p < end; p++) {
		if (p->in_ring || p->id.node == r->conf.self) /* rings.2 */
			stay.id[stay.n++] = p->id.node;
		else
			p->since = next.number;
		p->in_ring = true;
		p->broken = false;
		wbuf_free(&p->partial);
	}
	r->state = RINGS_COMPLETE;
	r->why[0] = '\0';
	install_ring(r, &next, &stay);
	for (p = r->peers; p < end; p++)
		wbuf_free(&p->members);
}

/* Replaces the peers; ids is ascending by node.  All must greet again. */
static void
set_peers(struct rings *r, const struct gateway_id *ids, unsigned n)
{
	struct rings_peer next[RING_NODES_MAX], *p;
	unsigned i;

	for (i = 0; i < n; i++) {
		next[i] = (struct rings_peer){ .id = ids[i] };
		wbuf_init(&next[i].members, RINGS_PIECE_MAX);
		wbuf_init(&next[i].partial, RINGS_RECORD_MAX + RINGS_PIECE_MAX);
		p = find_peer(r, &ids[i]);
		if (p == NULL)
			continue;
		next[i].in_ring = p->in_ring;
		next[i].since = p->since;
		next[i].broken = p->broken;
		next[i].partial = p->partial;
		wbuf_init(&p->partial, 0);
	}
	for (p = r->peers; p < r->peers + r->nodes.n; p++) {
		wbuf_free(&p->partial);
		wbuf_free(&p->members);
	}
	r->nodes.n = n;
	for (i = 0; i < n; i++) {
		r->peers[i] = next[i];
		r->nodes.id[i] = ids[i].node;
	}
}

void
rings_disconnected(struct rings *r, const char *why)
{
	struct ring next = ring_of_one(r->conf.self, r->ring.number);

	if (strncmp(r->why, why, sizeof(r->why) - 1) != 0)
		rings_log(r, true, "alone, because %s", why);
	strlcpy(r->why, why, sizeof(r->why));
	memset(&r->engine, 0, sizeof(r->engine));
	set_peers(r, NULL, 0);
	rings_stream_finish(r);
	r->hello_flying = false;
	if (r->state == RINGS_ALONE)
		return;
	r->state = RINGS_ALONE;
	install_ring(r, &next, &next.nodes);
}

void
rings_drop(struct rings *r, const char *why)
{
	r->port->close(r->port_arg);
	rings_disconnected(r, why);
}

/* The group. */

/* Keeps the first member of each node, and sorts by node. */
static unsigned
pick_gateways(const struct gateway_id *all, unsigned nall,
    struct gateway_id *ids)
{
	unsigned i, k, n = 0;

	for (i = 0; i < nall && n < RING_NODES_MAX; i++) {
		for (k = 0; k < n && ids[k].node < all[i].node;)
			k++;
		if (k < n && ids[k].node == all[i].node)
			continue;
		memmove(&ids[k + 1], &ids[k], (n++ - k) * sizeof(*ids));
		ids[k] = all[i];
	}
	return n;
}

void
rings_group_leave(struct rings *r, const struct gateway_id *id)
{
	const struct rings_peer *p = find_peer(r, id);

	if (p != NULL && p->in_ring && !ring_has(&r->stopped, id->node))
		r->stopped.id[r->stopped.n++] = id->node;
}

void
rings_group_view(struct rings *r, const struct gateway_id *all, unsigned nall)
{
	struct gateway_id ids[RING_NODES_MAX];
	unsigned i, n = pick_gateways(all, nall, ids);
	bool same = n == r->nodes.n, ours = false;

	for (i = 0; i < n; i++) {
		same &= find_peer(r, &ids[i]) != NULL;
		ours |= ids[i].node == r->conf.self &&
		    ids[i].client == r->engine.client;
	}
	/* While alone, we wait until this node's earlier member has left. */
	if (!ours && r->state != RINGS_ALONE)
		rings_drop(r, "the engine has removed us from the group");
	if (!ours || same)
		return;
	if (r->state == RINGS_ALONE)
		r->entered_at = r->now;
	if (r->state != RINGS_FORMING)
		r->gather_until = r->now + RING_GATHER_US;
	r->state = RINGS_FORMING;
	set_peers(r, ids, n);
}

static void
put_nodes(const struct rings *r, struct wbuf *w)
{
	unsigned i;

	wbuf_u32(w, r->nodes.n);
	for (i = 0; i < r->nodes.n; i++)
		wbuf_u16(w, (uint16_t)r->nodes.id[i]);
}

/* False: the message is for another ring than the one that is forming. */
static bool
get_nodes(const struct rings *r, struct rbuf *in)
{
	unsigned i, n = rbuf_count(in, RING_NODES_MAX);
	bool same = r->state == RINGS_FORMING && n == r->nodes.n;

	for (i = 0; i < n; i++)
		same &= rbuf_u16(in) == r->nodes.id[i];
	return same;
}

/* Longer than a healthy gateway waits, and than the parent takes to kill. */
static uint64_t
exclude_time(const struct rings *r)
{
	return r->now + 2 * (r->conf.timeout + RING_GATHER_US);
}

/* A later version may append fields. */
static void
take_hello(struct rings *r, struct rings_peer *p, struct rbuf *in)
{
	unsigned version = rbuf_u8(in), flags = rbuf_u8(in);
	uint64_t number = rbuf_u64(in);
	bool current = get_nodes(r, in);
	size_t from = in->off;

	rings_members_skip(in);
	if (p->id.node == r->conf.self) {
		r->hello_flying = false;
		r->exclude_at = exclude_time(r);
	}
	if (in->err || version == 0 || number > RING_NUMBER_MAX) {
		rings_invalid(r, p->id.node, "a malformed greeting");
		return;
	}
	if (!current)
		return;
	p->greeted = true;
	p->quorum = (flags & HELLO_QUORUM) != 0;
	p->number = number;
	wbuf_reset(&p->members);
	wbuf_bytes(&p->members, in->data + from, in->off - from);
	ASSERT(!p->members.err);
	try_complete_ring(r);
}

/* rings.7: the ring forms again, of the peers that have greeted. */
static void
take_exclude(struct rings *r, const struct rings_peer *from, struct rbuf *in)
{
	struct gateway_id ids[RING_NODES_MAX];
	bool current = get_nodes(r, in);
	const struct rings_peer *p;
	unsigned n = 0;

	if (in->err)
		rings_invalid(r, from->id.node, "a malformed exclusion");
	if (in->err || !current || !from->greeted)
		return;
	if (!own_peer(r)->greeted) {
		rings_drop(r, "the other gateways have waited too long for us");
		return;
	}
	for (p = r->peers; p < r->peers + r->nodes.n; p++) {
		if (p->greeted)
			ids[n++] = p->id;
		else
			rings_log(r, true,
			    "node %u is left out of the ring, because its "
			    "gateway does not answer: see the log of that node",
			    p->id.node);
	}
	set_peers(r, ids, n);
}

void
rings_group_message(struct rings *r, const struct gateway_id *from,
    struct rbuf *in)
{
	struct rings_peer *p = find_peer(r, from);
	unsigned type = rbuf_u8(in);

	if (p == NULL)
		return;
	if (type == RM_HELLO)
		take_hello(r, p, in);
	else if (type == RM_EXCLUDE)
		take_exclude(r, p, in);
	else if (type != RM_DATA)
		rings_invalid(r, from->node, "an unknown message");
	else if (p->in_ring) /* rings.1 */
		rings_stream_receive(r, p, in);
}

static void
send_hello(struct rings *r, bool quorum)
{
	struct wbuf w;

	wbuf_init(&w, RINGS_PIECE_MAX - 1);
	wbuf_u8(&w, RINGS_VERSION);
	wbuf_u8(&w, quorum ? HELLO_QUORUM : 0);
	wbuf_u64(&w, r->ring.number);
	put_nodes(r, &w);
	rings_members_put(r, &w);
	ASSERT(!w.err);
	rings_broadcast(r, RM_HELLO, w.data, w.len);
	wbuf_free(&w);
	r->hello_flying = true;
}

static uint64_t
wait_for_hellos(struct rings *r)
{
	struct wbuf w;

	if (r->now < r->exclude_at)
		return r->exclude_at;
	wbuf_init(&w, 256);
	put_nodes(r, &w);
	ASSERT(!w.err);
	rings_broadcast(r, RM_EXCLUDE, w.data, w.len);
	wbuf_free(&w);
	r->exclude_at = exclude_time(r);
	return r->exclude_at;
}

/* Returns when it must be called again. */
static uint64_t
form_ring(struct rings *r)
{
	const struct rings_peer *own = own_peer(r);
	bool quorum = earns_quorum(r) || keeps_quorum(r);

	/* Without the lease the order is blocked, and no peer can greet. */
	if (!rings_trusted(r)) {
		r->exclude_at = exclude_time(r);
		return UINT64_MAX;
	}
	if (own->greeted)
		return wait_for_hellos(r);
	/* Our list of members must include the joins and leaves in flight. */
	if (r->hello_flying || r->stream.head != r->stream.sent)
		return UINT64_MAX;
	/* The gateways of the view's other nodes may be about to join. */
	if (!has_all_nodes(&r->nodes, &r->engine.view) &&
	    (!quorum || !own->in_ring) && r->now < r->gather_until)
		return r->gather_until;
	send_hello(r, quorum);
	return UINT64_MAX;
}

/* rings.5 */
static uint64_t
alone_time(const struct rings *r)
{
	if (r->state == RINGS_ALONE)
		return UINT64_MAX;
	return MAX(r->engine.trusted_until, r->entered_at) + r->conf.timeout;
}

static void
drop_on_timeout(struct rings *r)
{
	char why[100];

	(void)snprintf(why, sizeof(why), "the engine has had no %s for %llu ms",
	    r->engine.quorate ? "lease" : "quorum",
	    (unsigned long long)(r->conf.timeout / 1000));
	rings_drop(r, why);
}

uint64_t
rings_run(struct rings *r, uint64_t now)
{
	uint64_t next, at;

	r->now = now;
	if (now >= alone_time(r))
		drop_on_timeout(r);
	next = rings_engine_run(r);
	if (r->state == RINGS_ALONE) {
		rings_stream_loop_back(r); /* rings.3 */
		return rings_stream_queued(r) > 0 ? now : next;
	}
	if (r->state == RINGS_COMPLETE && !r->ring.quorate &&
	    rings_trusted(r) && earns_quorum(r)) {
		r->ring.quorate = true;
		log_ring(r);
		r->ops->quorum(r->ops_arg);
	}
	/* A throttled sender's data would delay its requests for the lease. */
	if (rings_trusted(r))
		rings_stream_send(r);
	at = r->state == RINGS_FORMING ? form_ring(r) : UINT64_MAX;
	return MIN(MIN(next, at), alone_time(r));
}

struct rings *
rings_new(const struct rings_conf *conf, uint64_t stored,
    const struct rings_ops *ops, void *ops_arg, const struct rings_port *port,
    void *port_arg)
{
	struct rings *r = calloc(1, sizeof(*r));

	if (r == NULL)
		return NULL;
	r->conf = *conf;
	r->ops = ops;
	r->ops_arg = ops_arg;
	r->port = port;
	r->port_arg = port_arg;
	r->ring = ring_of_one(conf->self, stored);
	wbuf_init(&r->stream.queue, (size_t)3 * RING_QUEUE_MAX);
	port->store(port_arg, r->ring.number);
	return r;
}

void
rings_free(struct rings *r)
{
	if (r == NULL)
		return;
	set_peers(r, NULL, 0);
	wbuf_free(&r->stream.queue);
	free(r->members);
	free(r);
}

void
rings_configure(struct rings *r, const struct rings_conf *conf)
{
	ASSERT(conf->self == r->conf.self);
	r->conf = *conf;
}

const struct ring *
rings_ring(const struct rings *r)
{
	return &r->ring;
}

void
rings_status(const struct rings *r, struct rings_status *status)
{
	*status = (struct rings_status){ .state = r->state,
		.queued = rings_stream_queued(r),
		.members = r->requested,
		.invalid = r->invalid };
}
