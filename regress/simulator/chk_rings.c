/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rings, as the clients of each gateway see them (-G).
 *
 * INV_RING_AGREE  Gateways that report the same ring report the same nodes,
 *     quorum and members.
 * INV_RING_SAME  Gateways that go from the same ring to the same ring have
 *     reported the same in between.  No message comes in two rings.
 * INV_RING_FIFO  Messages come intact, once, from a member, and in their
 *     sender's order, without a gap while the sender stays in the ring.
 * INV_RING_ORDER  A new ring is reported as nodes, quorum, left, joined, ring;
 *     the changes lead to the new nodes and members.  Its number is higher than
 *     any before on this machine, and is stored before it is reported.
 * INV_RING_QUORUM  Two disjoint rings are both quorate for at most the lease
 *     and the timeout, while both gateways run.  A gateway has no quorum once
 *     its engine is outvoted.  A ring keeps its quorum if all nodes that it
 *     loses have stopped cleanly.
 * INV_LIVE_RINGS  In the calm all gateways are in one quorate ring, and have
 *     delivered all their own records.
 */

#include "core/node/node_internal.h"
#include "gateway.h"

#define REACT_US (100 * MS) /* for a gateway to read its socket */

/* A gateway has gone from one ring to the next; with from 0, has entered it. */
struct ring_record {
	struct ring_key from, to;
	uint64_t hash;
	unsigned node;
};

#define FAIL(g, inv, fmt, ...)                                                 \
	sim_fail((g)->sim, inv, "n%u in ring %llu: " fmt, (g)->node + 1,       \
	    (unsigned long long)(g)->seen.ring.number, __VA_ARGS__)

struct ring_name
gateway_group(unsigned k)
{
	struct ring_name name = { .len = k * RING_NAME_MAX / 2 };

	memset(name.bytes, 'g', name.len);
	return name;
}

void
gateway_text(uint32_t node, uint32_t number, uint8_t *text, size_t len)
{
	size_t i;

	memcpy(text, &number, sizeof(number));
	for (i = sizeof(number); i < len; i++)
		text[i] = (uint8_t)(node + number + i + (i >> 8));
}

static void
mix(uint64_t *hash, uint64_t value)
{
	*hash = (*hash ^ value) * UINT64_C(0x100000001b3) + 1;
}

static uint64_t
member_id(const struct ring_member *m)
{
	return (uint64_t)m->node << 32 | m->group.len << 16 | m->pid;
}

static bool *
member_slot(struct gateway *g, const struct ring_member *m)
{
	unsigned k = m->group.len / (RING_NAME_MAX / 2);

	ASSERT(m->node - 1 < g->sim->n && m->pid < GATEWAY_PIDS);
	return &g->seen.in[m->node - 1][k][m->pid];
}

static bool
same_key(const struct ring_key *a, const struct ring_key *b)
{
	return a->number == b->number && a->client == b->client;
}

/* Returns the first record of this kind. */
static const struct ring_record *
record(struct sim_gateways *all, const struct ring_record *new)
{
	struct ring_record *r;

	for (r = all->records; r < all->records + all->nrecords; r++)
		if (same_key(&r->from, &new->from) &&
		    same_key(&r->to, &new->to))
			return r;
	all->records =
	    reallocarray(all->records, all->nrecords + 1, sizeof(*new));
	ASSERT(all->records != NULL);
	all->records[all->nrecords] = *new;
	return &all->records[all->nrecords++];
}

static void
expect(struct gateway *g, bool in_order, const char *what)
{
	if (!in_order)
		FAIL(g, INV_RING_ORDER, "%s is reported after step %d", what,
		    (int)g->seen.last);
}

static void
check_number(struct gateway *g, uint64_t last)
{
	uint64_t number = rings_ring(g->rings)->number;

	if (number <= last || number != g->stored)
		FAIL(g, INV_RING_ORDER,
		    "ring %llu follows %llu; %llu is stored",
		    (unsigned long long)number, (unsigned long long)last,
		    (unsigned long long)g->stored);
}

void
chk_rings_start(struct gateway *g, uint64_t floor)
{
	memset(&g->seen, 0, sizeof(g->seen));
	g->seen.ring = *rings_ring(g->rings);
	g->seen.key = (struct ring_key){ 1, ++g->sim->next_client };
	g->seen.next[g->node] = g->sent + 1;
	check_number(g, floor);
}

static void
on_nodes(void *arg, const struct ring_nodes *joined,
    const struct ring_nodes *left)
{
	struct gateway *g = arg;
	const struct ring_nodes *now = &rings_ring(g->rings)->nodes;
	bool was;
	uint32_t id;

	expect(g, g->seen.last == SEEN_RING, "a list of nodes");
	check_number(g, g->seen.ring.number);
	g->seen.last = SEEN_NODES;
	g->seen.joined = *joined;
	g->seen.left = *left;
	for (id = 1; id <= g->sim->n; id++) {
		was = ring_has(&g->seen.ring.nodes, id);
		if (ring_has(now, id) !=
			((was && !ring_has(left, id)) ||
			    ring_has(joined, id)) ||
		    (ring_has(left, id) && (!was || id == g->node + 1)))
			FAIL(g, INV_RING_ORDER, "the change of n%u is wrong",
			    id);
		if (ring_has(left, id))
			g->seen.next[id - 1] = 0;
	}
}

static void
on_quorum(void *arg)
{
	struct gateway *g = arg;

	g->seen.since = g->sim->now;
	if (g->seen.last == SEEN_RING && !g->seen.ring.quorate) {
		g->seen.ring.quorate = true;
		return;
	}
	expect(g, g->seen.last == SEEN_NODES, "quorum");
	g->seen.last = SEEN_QUORUM;
}

static void
on_changed(void *arg, const struct ring_member *m, unsigned n,
    enum ring_reason reason)
{
	struct gateway *g = arg;
	struct ring_seen *seen = &g->seen;
	bool comes = reason == RING_JOINED || reason == RING_NODE_UP;
	const struct ring_nodes *nodes = &seen->ring.nodes;

	if (reason == RING_NODE_DOWN) {
		expect(g, seen->last == SEEN_QUORUM || seen->last == SEEN_DOWN,
		    "a lost member");
		seen->last = SEEN_DOWN;
		nodes = &seen->left;
	} else if (reason == RING_NODE_UP) {
		expect(g, seen->last >= SEEN_QUORUM, "a new member");
		seen->last = SEEN_UP;
		nodes = &seen->joined;
	} else {
		expect(g, seen->last == SEEN_RING, "a join or leave");
		mix(&seen->hash, member_id(m) + ((uint64_t)reason << 60));
	}
	for (; n > 0; n--, m++) {
		if (*member_slot(g, m) == comes || !ring_has(nodes, m->node))
			FAIL(g, INV_RING_ORDER, "change %d of n%u is wrong",
			    (int)reason, m->node);
		*member_slot(g, m) = comes;
	}
}

/* Hashes the ring and its members, which must be the reported ones. */
static uint64_t
hash_state(struct gateway *g)
{
	const struct ring *ring = rings_ring(g->rings);
	const bool *in = &g->seen.in[0][0][0];
	const struct ring_member *m;
	unsigned i, n = rings_members(g->rings, NULL, &m), seen = 0;
	uint64_t hash = ring->quorate;

	for (i = 0; i < ring->nodes.n; i++)
		mix(&hash, ring->nodes.id[i]);
	for (i = 0; i < n; i++) {
		if (!*member_slot(g, &m[i]) ||
		    !ring_has(&ring->nodes, m[i].node))
			FAIL(g, INV_RING_ORDER, "n%u has a stray member",
			    m[i].node);
		mix(&hash, member_id(&m[i]));
	}
	for (i = 0; i < sizeof(g->seen.in) / sizeof(*in); i++)
		seen += in[i];
	if (seen != n)
		FAIL(g, INV_RING_ORDER, "%u members, %u reported", n, seen);
	return hash;
}

static void
check_clean_stops(struct gateway *g, const struct ring *next)
{
	const struct ring_nodes *left = &g->seen.left;

	if (!g->seen.ring.quorate || next->quorate || g->client == 0)
		return;
	for (unsigned i = 0; i < left->n; i++)
		if (!same_key(&g->sim->gateways->g[left->id[i] - 1].stopped_in,
			&g->seen.key))
			return;
	FAIL(g, INV_RING_QUORUM, "%u clean stops cost the quorum", left->n);
}

static void
on_ring(void *arg)
{
	struct gateway *g = arg;
	const struct ring *ring = rings_ring(g->rings);
	struct ring_record new = { .node = g->node + 1, .hash = hash_state(g) };
	const struct ring_record *first;

	expect(g, g->seen.last >= SEEN_QUORUM, "a ring");
	check_clean_stops(g, ring);
	new.to.number = ring->number;
	new.to.client = g->client == 0 ? ++g->sim->next_client :
					 g->clients[ring->nodes.id[0] - 1];
	first = record(g->sim->gateways, &new);
	if (first->hash != new.hash)
		FAIL(g, INV_RING_AGREE, "ring %llu differs from that of n%u",
		    (unsigned long long)ring->number, first->node);
	new.from = g->seen.key;
	new.hash = g->seen.hash;
	first = record(g->sim->gateways, &new);
	if (first->hash != new.hash)
		FAIL(g, INV_RING_SAME, "n%u has delivered something else",
		    first->node);
	g->seen.last = SEEN_RING;
	g->seen.ring = *ring;
	g->seen.key = new.to;
	g->seen.hash = 0;
}

static void
check_one_ring(struct gateway *g, uint32_t node, uint32_t number)
{
	struct ring_key **ring = &g->sim->gateways->messages[node - 1].ring;
	size_t *n = &g->sim->gateways->messages[node - 1].n;

	if (number >= *n) {
		*ring = recallocarray(*ring, *n, (size_t)2 * number,
		    sizeof(**ring));
		ASSERT(*ring != NULL);
		*n = (size_t)2 * number;
	}
	if ((*ring)[number].number == 0)
		(*ring)[number] = g->seen.key;
	if (!same_key(&(*ring)[number], &g->seen.key))
		FAIL(g, INV_RING_SAME, "message %u of n%u came in ring %llu",
		    number, node, (unsigned long long)(*ring)[number].number);
}

static void
on_message(void *arg, const struct ring_message *m)
{
	struct gateway *g = arg;
	uint32_t number, node = m->from.node, *next = &g->seen.next[node - 1];
	uint8_t *text = malloc(m->len);

	ASSERT(text != NULL && m->len >= sizeof(number));
	expect(g, g->seen.last == SEEN_RING, "a message");
	memcpy(&number, m->data, sizeof(number));
	gateway_text(node, number, text, m->len);
	if (m->len != m->whole || memcmp(text, m->data, m->len) != 0 ||
	    (*next != 0 && number != *next) || !*member_slot(g, &m->from))
		FAIL(g, INV_RING_FIFO, "message %u of n%u is wrong; %u is due",
		    number, node, *next);
	free(text);
	*next = number + 1;
	check_one_ring(g, node, number);
	mix(&g->seen.hash, member_id(&m->from));
	mix(&g->seen.hash, number);
	g->sim->messages++;
}

static void
on_backpressure(void *arg, bool on)
{
	((struct gateway *)arg)->backpressure = on;
}

static void
on_kill(void *arg, uint32_t node, const char *reason)
{
	((struct gateway *)arg)->killed = true;
}

const struct rings_ops chk_rings_ops = { .nodes = on_nodes,
	.quorum = on_quorum,
	.changed = on_changed,
	.ring = on_ring,
	.message = on_message,
	.backpressure = on_backpressure,
	.kill = on_kill };

static bool
disjoint(const struct ring_nodes *a, const struct ring_nodes *b)
{
	unsigned i;

	for (i = 0; i < a->n; i++)
		if (ring_has(b, a->id[i]))
			return false;
	return true;
}

/* The engine's message waits while it is paused or stores its state. */
static void
check_outvoted(struct gateway *g)
{
	const struct sim *s = g->sim;
	const struct sim_node *n = &s->nodes[g->node];

	if (!g->seen.ring.quorate || !node_on(s, g->node) || n->paused ||
	    n->storing || !member_is_outvoted(n->core->member))
		g->outvoted_at = 0;
	else if (g->outvoted_at == 0)
		g->outvoted_at = s->now;
	else if (s->now > MAX(g->outvoted_at, g->runs_since) + REACT_US)
		FAIL(g, INV_RING_QUORUM, "%s", "its engine is outvoted");
}

/* With two_node both sides of a cut have quorum until one is fenced. */
void
chk_rings_turn(struct gateway *g)
{
	const struct sim *s = g->sim;
	const struct gateway *o;
	struct rings_status status;
	uint64_t since;

	rings_status(g->rings, &status);
	if (status.invalid > 0)
		FAIL(g, INV_RING_FIFO, "%s", "a message was invalid");
	check_outvoted(g);
	if (!g->seen.ring.quorate || s->race)
		return;
	for (o = s->gateways->g; o < s->gateways->g + s->n; o++) {
		if (o->rings == NULL || !o->seen.ring.quorate ||
		    !disjoint(&o->seen.ring.nodes, &g->seen.ring.nodes))
			continue;
		since = MAX(MAX(g->seen.since, g->runs_since),
		    MAX(o->seen.since, o->runs_since));
		if (s->now > since + s->slowest_us + s->gateways->timeout)
			FAIL(g, INV_RING_QUORUM,
			    "n%u has had quorum, too, for %llu ms", o->node + 1,
			    (unsigned long long)((s->now - since) / MS));
	}
}

/* NULL: nothing. */
static const char *
unfinished(const struct gateway *g, const struct gateway *first)
{
	struct rings_status status;
	unsigned i, running = 0;

	if (g->rings == NULL || first->rings == NULL)
		return "a gateway does not run";
	for (i = 0; i < g->sim->n; i++)
		running += node_on(g->sim, i);
	rings_status(g->rings, &status);
	if (status.state != RINGS_COMPLETE || !g->seen.ring.quorate ||
	    g->seen.ring.nodes.n != running)
		return "it has no quorate ring of all nodes";
	if (status.queued > 0 || g->seen.next[g->node] != g->sent + 1 ||
	    memcmp(g->asked, g->seen.in[g->node], sizeof(g->asked)) != 0)
		return "its own records are missing";
	if (!same_key(&g->seen.key, &first->seen.key) ||
	    g->seen.hash != first->seen.hash)
		return "it differs from the first node";
	return NULL;
}

bool
gateways_done(struct sim *s, bool over)
{
	const struct gateway *g, *first = NULL;
	const char *why;
	unsigned i;

	for (i = 0; s->gateways != NULL && i < s->n; i++) {
		g = &s->gateways->g[i];
		if (!node_on(s, i))
			continue;
		first = first == NULL ? g : first;
		why = unfinished(g, first);
		if (why != NULL && over)
			FAIL(g, INV_LIVE_RINGS, "%s", why);
		if (why != NULL)
			return false;
	}
	return true;
}
