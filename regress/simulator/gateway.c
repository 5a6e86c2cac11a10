/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * -G: the real rings of clusterd-corosync as a client of each core.  A gateway
 * reads and writes its socket with delays, hangs, stops, crashes and restarts.
 * It outlives its engine, and runs during some of the engine's pauses.  Its
 * clients join and leave groups, send messages, and kill other gateways.
 *
 * In some runs the gateways learn of the last node by a reload, one by one, and
 * that node's gateway starts late.  The cores know all nodes from the start.
 */

#include <errno.h>

#include "gateway.h"
#include "ipc/proto.h"

#define TICK (40 * MS)

struct packet {
	STAILQ_ENTRY(packet) entry;
	uint32_t type; /* 0: the engine has closed the connection */
	uint32_t id;
	size_t len;
	uint8_t data[];
};

static uint64_t
draw(const struct gateway *g, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&g->sim->gateways->rng, hi - lo + 1);
}

/* One in n, while faults are injected. */
static bool
fault(const struct gateway *g, unsigned n)
{
	return !g->sim->calm && draw(g, 1, n) == 1;
}

static void
wake(struct gateway *g, uint64_t at)
{
	struct sim *s = g->sim;

	at = MAX(MAX(at, s->now + 1), g->hangs_until);
	if (g->next_at > s->now && g->next_at <= at)
		return;
	g->next_at = at;
	heap_add(&s->heap, at, SE_GATEWAY)->node = g->node;
}

/* The socket. */

static void
post(struct packets *queue, uint32_t type, uint32_t id, const void *data,
    size_t len)
{
	struct packet *p = malloc(sizeof(*p) + len);

	ASSERT(p != NULL);
	p->type = type;
	p->id = id;
	p->len = len;
	if (len > 0)
		memcpy(p->data, data, len);
	STAILQ_INSERT_TAIL(queue, p, entry);
}

static struct packet *
take(struct packets *queue)
{
	struct packet *p = STAILQ_FIRST(queue);

	if (p != NULL)
		STAILQ_REMOVE_HEAD(queue, entry);
	return p;
}

static void
discard(struct packets *queue)
{
	struct packet *p;

	while ((p = take(queue)) != NULL)
		free(p);
}

static bool
engine_lives(const struct gateway *g)
{
	return node_on(g->sim, g->node) &&
	    g->sim->nodes[g->node].life == g->life;
}

static void
port_request(void *arg, uint32_t type, uint32_t id, const struct wbuf *w)
{
	struct gateway *g = arg;

	ASSERT(g->client != 0);
	post(&g->out, type, id, w->data, w->len);
}

static void
port_close(void *arg)
{
	struct gateway *g = arg;

	if (g->client != 0)
		g->closing = g->client;
	g->client = 0;
	g->connect_at = g->sim->now + draw(g, 1 * MS, 100 * MS);
	discard(&g->in);
}

static void
port_store(void *arg, uint64_t number)
{
	((struct gateway *)arg)->stored = number;
}

static void
port_log(void *arg, bool warning, const char *line)
{
	const struct gateway *g = arg;

	sim_trace(g->sim, "n%u gateway: %s", g->node + 1, line);
}

/* The engine reads what was written before a close, too. */
static void
write_socket(struct gateway *g)
{
	struct event ev;
	struct packet *p;

	while ((p = take(&g->out)) != NULL) {
		ev = (struct event){ .type = EV_CLIENT_DATA,
			.client = g->closing != 0 ? g->closing : g->client,
			.msgtype = p->type,
			.msgid = p->id,
			.data = p->data,
			.len = p->len };
		if (engine_lives(g))
			node_input(g->sim, g->node, &ev);
		free(p);
		if (g->closing == 0 && draw(g, 0, 3) == 0)
			return;
	}
	ev = (struct event){ .type = EV_CLIENT_CLOSE, .client = g->closing };
	g->closing = 0;
	if (ev.client != 0 && engine_lives(g))
		node_input(g->sim, g->node, &ev);
}

static void
note_sender(struct gateway *g, const struct packet *p)
{
	struct rbuf r;
	unsigned node;

	rbuf_init(&r, p->data, p->len);
	(void)rbuf_u32(&r);
	node = rbuf_u16(&r);
	g->clients[node - 1] = rbuf_u64(&r);
}

static void
read_socket(struct gateway *g)
{
	struct packet *p;
	uint64_t n;

	for (n = draw(g, 1, 16); n > 0 && g->client != 0; n--) {
		p = take(&g->in);
		if (p == NULL && engine_lives(g))
			return;
		if (p != NULL && p->type == M_GROUP_MSG)
			note_sender(g, p);
		if (p != NULL && p->type != 0) {
			rings_input(g->rings, g->sim->now, p->type, p->id,
			    p->data, p->len);
		} else {
			port_close(g);
			rings_disconnected(g->rings, "the socket is closed");
		}
		free(p);
	}
}

static void
open_socket(struct gateway *g)
{
	struct sim *s = g->sim;
	struct event ev = { .type = EV_CLIENT_OPEN,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ROOT };

	if (g->client != 0 || g->closing != 0 || s->now < g->connect_at ||
	    !node_on(s, g->node))
		return;
	g->client = ev.client = ++s->next_client;
	g->life = s->nodes[g->node].life;
	rings_connected(g->rings, 1);
	node_input(s, g->node, &ev);
}

/* The process. */

static struct rings_conf
read_conf(struct gateway *g)
{
	const struct sim *s = g->sim;
	struct rings_conf conf = { .self = g->node + 1,
		.timeout = s->gateways->timeout };
	unsigned i;

	g->knows_all = s->now >= s->gateways->added_at;
	conf.nnodes = g->knows_all ? s->n : s->n - 1;
	for (i = 0; i < conf.nnodes; i++) {
		conf.nodes[i].id = s->conf->nodes[i].id;
		conf.nodes[i].votes = s->conf->nodes[i].votes;
	}
	return conf;
}

static void
start(struct gateway *g)
{
	static const struct rings_port port = { .request = port_request,
		.close = port_close,
		.store = port_store,
		.log = port_log };
	struct rings_conf conf = read_conf(g);
	uint64_t stored = g->stored;

	sim_trace(g->sim, "n%u gateway starts", g->node + 1);
	g->rings = rings_new(&conf, stored, &chk_rings_ops, g, &port, g);
	ASSERT(g->rings != NULL);
	g->runs_since = g->sim->now;
	chk_rings_start(g, stored);
}

static void
stop(struct gateway *g)
{
	sim_trace(g->sim, "n%u gateway exits", g->node + 1);
	rings_free(g->rings);
	g->rings = NULL;
	port_close(g);
	memset(g->asked, 0, sizeof(g->asked));
	g->backpressure = g->killed = g->stopping = false;
	g->hangs_until = 0;
}

static void
send_message(struct gateway *g, const struct ring_name *group, uint32_t pid)
{
	struct ring_message m = { .from = { .group = *group, .pid = pid } };
	uint8_t *text;

	m.len = fault(g, 2000) ? RING_MSG_MAX :
	    fault(g, 40)       ? draw(g, 40000, 150000) :
				 draw(g, 4, 300);
	m.whole = (uint32_t)m.len;
	m.data = text = malloc(m.len);
	ASSERT(text != NULL);
	gateway_text(g->node + 1, ++g->sent, text, m.len);
	ASSERT(rings_send(g->rings, &m) == 0);
	free(text);
}

static void
client_acts(struct gateway *g)
{
	unsigned k = (unsigned)draw(g, 0, GATEWAY_GROUPS - 1);
	uint32_t pid = (uint32_t)draw(g, 0, GATEWAY_PIDS - 1);
	struct ring_name group = gateway_group(k);
	bool *asked = &g->asked[k][pid];

	if (fault(g, 1500)) {
		(void)rings_kill(g->rings, (uint32_t)draw(g, 1, g->sim->n), "");
	} else if (!*asked) {
		*asked = rings_join(g->rings, &group, pid) == 0;
	} else if (draw(g, 0, 4) == 0) {
		rings_leave(g->rings, &group, pid,
		    draw(g, 0, 1) == 0 ? RING_LEFT : RING_PROCESS_DOWN);
		*asked = false;
	} else if (!g->backpressure) {
		send_message(g, &group, pid);
	}
}

/* Returns when it wants to run again. */
static uint64_t
run(struct gateway *g)
{
	struct sim *s = g->sim;
	struct rings_conf conf;
	uint64_t at;

	if (!g->knows_all && draw(g, 0, 9) == 0) {
		conf = read_conf(g);
		rings_configure(g->rings, &conf);
	}
	read_socket(g);
	/* Each message wakes all gateways, so fewer act in a larger cluster. */
	if (s->phase != PH_DRAIN && draw(g, 0, 2 * (uint64_t)s->n) < 2)
		client_acts(g);
	at = rings_run(g->rings, s->now);
	chk_rings_turn(g);
	return at;
}

static void
hang(struct gateway *g)
{
	uint64_t len =
	    draw(g, 0, 3) == 0 ? draw(g, SEC, 9 * SEC) : draw(g, MS, 300 * MS);

	sim_trace(g->sim, "n%u gateway hangs for %llu ms", g->node + 1,
	    (unsigned long long)(len / MS));
	g->runs_since = g->hangs_until = g->sim->now + len;
}

/* Clean stops happen in half of the seeds. */
static bool
has_stopped(struct gateway *g)
{
	g->stopping |= g->sim->seed % 2 == 0 && fault(g, 500);
	return g->stopping && rings_stop(g->rings);
}

void
gateways_event(struct sim *s, const struct sim_event *e)
{
	struct gateway *g = &s->gateways->g[e->node];
	const struct sim_node *n = &s->nodes[e->node];
	uint64_t at = s->now + draw(g, 1, TICK);

	if (s->now != g->next_at)
		return;
	/* Every other pause is one of the whole machine. */
	if (n->paused && (n->stopped_at != 0 || n->run_since % 2 == 0)) {
		g->runs_since = at;
	} else if (g->rings == NULL) {
		if (node_on(s, e->node) && s->now >= g->connect_at &&
		    (e->node + 1 < s->n || s->now >= s->gateways->added_at))
			start(g);
	} else if (g->killed || fault(g, 3000)) {
		stop(g);
		g->connect_at += fault(g, 3) ? draw(g, 0, 3 * SEC) : 0;
	} else if (has_stopped(g)) {
		stop(g);
		g->connect_at += draw(g, 0, 3 * SEC);
	} else if (fault(g, 1500)) {
		hang(g);
	} else {
		uint64_t due = run(g);

		at = MIN(at, due);
		open_socket(g);
	}
	write_socket(g);
	if (g->runs_since <= s->now &&
	    (!STAILQ_EMPTY(&g->in) || !STAILQ_EMPTY(&g->out)))
		at = MIN(at, s->now + 1 + s->now % 500);
	wake(g, at);
}

/* Hooks for the simulator. */

void
gateways_draw(struct sim *s)
{
	struct gateway *g = NULL;
	unsigned i;

	if (!s->with_gateways)
		return;
	s->gateways = calloc(1, sizeof(*s->gateways));
	ASSERT(s->gateways != NULL);
	sim_generator(s, 34, 1, 0, &s->gateways->rng);
	for (i = 0; i < s->n; i++) {
		g = &s->gateways->g[i];
		g->sim = s;
		g->node = i;
		STAILQ_INIT(&g->in);
		STAILQ_INIT(&g->out);
		wake(g, 1);
	}
	ASSERT(g != NULL);
	/* The other clients take most of the time of a run. */
	s->profile.op_every = MAX(s->profile.op_every, 100 * MS);
	/* A short timeout makes more rings. */
	s->gateways->timeout = draw(g, 0, 1) == 0 ?
	    conf_serve_timeout(s->conf) :
	    draw(g, 200 * MS, SEC);
	if (draw(g, 0, 3) == 0)
		s->gateways->added_at = draw(g, 0, s->until);
}

void
gateways_free(struct sim *s)
{
	unsigned i;

	if (s->gateways == NULL)
		return;
	for (i = 0; i < s->n; i++) {
		rings_free(s->gateways->g[i].rings);
		discard(&s->gateways->g[i].in);
		discard(&s->gateways->g[i].out);
		free(s->gateways->messages[i].ring);
	}
	free(s->gateways->records);
	free(s->gateways);
	s->gateways = NULL;
}

void
gateways_power_off(struct sim *s, unsigned node)
{
	struct gateway *g;

	if (s->gateways == NULL)
		return;
	g = &s->gateways->g[node];
	if (g->rings != NULL)
		stop(g);
	discard(&g->out);
	g->closing = g->stored = 0;
}

bool
gateways_deliver(struct sim *s, unsigned node, const struct action *a)
{
	struct gateway *g = s->gateways == NULL ? NULL : &s->gateways->g[node];

	if (g == NULL || g->client == 0 || g->client != a->client)
		return false;
	if (a->type == ACT_CLIENT_SEND && a->msgtype == M_GROUP_LEFT)
		g->stopped_in = g->seen.key;
	post(&g->in, a->type == ACT_CLIENT_CLOSE ? 0 : a->msgtype, a->msgid,
	    a->data, a->len);
	wake(g, s->now + draw(g, 20, 500));
	return true;
}
