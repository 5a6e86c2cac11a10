/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the rules of the rings with a scripted engine: the ring of one,
 * when a ring has quorum, ring numbers, large messages, queueing, limits, and
 * members of the group that misbehave.  The simulator (-G) has the real engine.
 */

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>

#include <atf-c.h>

#include "corosync/rings_internal.h"
#include "ipc/proto.h"

#define MS	UINT64_C(1000)
#define TIMEOUT (3000 * MS)
#define LEASE	(400 * MS)
#define NODES	5
#define ALL	UINT_MAX

struct packet {
	STAILQ_ENTRY(packet) entry;
	uint32_t type;
	size_t len;
	uint8_t data[];
};
STAILQ_HEAD(packets, packet);

static struct gateway {
	struct rings *rings; /* or NULL */
	uint64_t client, stored;
	struct packets in, out;
	uint32_t node;
	bool hangs;
	/* Its engine: */
	bool off, engine_hangs, quorate;
	enum {
		GRANTS,
		WITHHOLDS,
		REVOKES
	} lease;
	/* Its clients: */
	char seen[4096];
	bool backpressure;
	unsigned messages, pieces;
	size_t bytes;
} gws[NODES + 1];

static struct gateway_id group[16];
static unsigned ngroup, nnodes, view; /* view: a bit for each node */
static uint64_t now = 1000 * MS, clients;
static const struct ring_name name = { 1, "g" };
static uint8_t text[RING_MSG_MAX + 1];

/* The engines. */

static void
post(struct packets *queue, uint32_t type, const struct wbuf *w)
{
	struct packet *p = malloc(sizeof(*p) + w->len);

	ATF_REQUIRE(p != NULL && !w->err);
	p->type = type;
	p->len = w->len;
	if (w->len > 0)
		memcpy(p->data, w->data, w->len);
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

/* Frees w. */
static void
to_group(uint32_t type, struct wbuf *w)
{
	unsigned i;

	for (i = 0; i < ngroup; i++)
		if (gws[group[i].node].client == group[i].client)
			post(&gws[group[i].node].in, type, w);
	wbuf_free(w);
}

static void
group_changed(void)
{
	struct wbuf w;
	unsigned i;

	wbuf_init(&w, 1024);
	wbuf_u32(&w, 1);
	wbuf_u16(&w, (uint16_t)ngroup);
	for (i = 0; i < ngroup; i++) {
		wbuf_u16(&w, (uint16_t)group[i].node);
		wbuf_u64(&w, group[i].client);
	}
	to_group(M_GROUP_VIEW, &w);
}

static void
group_join(uint32_t node, uint64_t client)
{
	group[ngroup++] = (struct gateway_id){ node, client };
	group_changed();
}

static void
group_leave(uint64_t client)
{
	unsigned i;

	for (i = 0; i < ngroup; i++) {
		if (group[i].client != client)
			continue;
		memmove(&group[i], &group[i + 1],
		    (--ngroup - i) * sizeof(*group));
		group_changed();
		return;
	}
}

static void
group_send(uint32_t node, uint64_t client, const void *data, size_t len)
{
	struct wbuf w;

	wbuf_init(&w, 65536);
	wbuf_u32(&w, 1);
	wbuf_u16(&w, (uint16_t)node);
	wbuf_u64(&w, client);
	wbuf_blob(&w, data, len);
	to_group(M_GROUP_MSG, &w);
}

static void
send_view(struct gateway *g)
{
	struct wbuf w;
	uint16_t i;

	wbuf_init(&w, 1024);
	wbuf_u64(&w, 1);
	wbuf_u16(&w, 1);
	wbuf_u8(&w, g->quorate);
	wbuf_u16(&w, (uint16_t)__builtin_popcount(view));
	for (i = 1; i <= NODES; i++) {
		if ((view >> i & 1) == 0)
			continue;
		wbuf_u16(&w, i);
		wbuf_u64(&w, 1);
		wbuf_str(&w, "n");
	}
	if (g->client != 0)
		post(&g->in, M_VIEW, &w);
	wbuf_free(&w);
}

static void
serve(struct gateway *g, const struct packet *p)
{
	const uint8_t *data;
	struct rbuf r;
	struct wbuf w;
	size_t len;

	rbuf_init(&r, p->data, p->len);
	wbuf_init(&w, 256);
	if (p->type == M_HELLO) {
		wbuf_u32(&w, PROTO_VERSION);
		wbuf_u16(&w, (uint16_t)g->node);
		wbuf_str(&w, "demo");
		wbuf_u8(&w, 0);
		wbuf_u64(&w, g->client);
		post(&g->in, M_WELCOME, &w);
	} else if (p->type == M_LEASE_ASK) {
		wbuf_u64(&w, g->lease == GRANTS ? LEASE : 0);
		wbuf_u8(&w, g->lease != REVOKES);
		wbuf_u64(&w, LEASE);
		post(&g->in, M_LEASE, &w);
	} else if (p->type == M_WATCH_VIEWS) {
		send_view(g);
	} else if (p->type == M_GROUP_JOIN) {
		group_join(g->node, g->client);
	} else {
		(void)rbuf_u32(&r);
		data = rbuf_blob(&r, &len, 49152);
		ATF_REQUIRE(p->type == M_GROUP_SEND && !r.err);
		ATF_CHECK_EQ(data[0] == RM_DATA ? 0 : GROUP_SAFE, rbuf_u8(&r));
		g->pieces += data[0] == RM_DATA;
		group_send(g->node, g->client, data, len);
	}
	wbuf_free(&w);
}

/* The gateways. */

static void
port_request(void *arg, uint32_t type, uint32_t id, const struct wbuf *w)
{
	post(&((struct gateway *)arg)->out, type, w);
}

static void
port_close(void *arg)
{
	struct gateway *g = arg;
	struct packet *p;

	group_leave(g->client);
	g->client = 0;
	while ((p = take(&g->in)) != NULL || (p = take(&g->out)) != NULL)
		free(p);
}

static void
port_store(void *arg, uint64_t number)
{
	((struct gateway *)arg)->stored = number;
}

static void
port_log(void *arg, bool warning, const char *line)
{
	printf("%llu ms, %u: %s\n", (unsigned long long)(now / MS),
	    ((struct gateway *)arg)->node, line);
}

static void PRINTF_LIKE(2, 3) note(struct gateway *g, const char *fmt, ...)
{
	size_t len = strlen(g->seen);
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(g->seen + len, sizeof(g->seen) - len, fmt, ap);
	va_end(ap);
}

static void
on_nodes(void *arg, const struct ring_nodes *joined,
    const struct ring_nodes *left)
{
	unsigned i;

	for (i = 0; i < left->n; i++)
		note(arg, "-%u ", left->id[i]);
	for (i = 0; i < joined->n; i++)
		note(arg, "+%u ", joined->id[i]);
}

static void
on_quorum(void *arg)
{
	struct gateway *g = arg;

	note(g, rings_ring(g->rings)->quorate ? "yes " : "no ");
}

static void
on_changed(void *arg, const struct ring_member *m, unsigned n,
    enum ring_reason reason)
{
	static const char *const names[] = { "", "join", "leave", "down", "up",
		"died" };

	note(arg, "%s", names[reason]);
	while (n-- > 0)
		note(arg, ":%u", m++->node);
	note(arg, " ");
}

static void
on_ring(void *arg)
{
	note(arg, "ring ");
}

static void
on_message(void *arg, const struct ring_message *m)
{
	struct gateway *g = arg;

	ATF_CHECK(memcmp(m->data, text, m->len) == 0);
	ATF_CHECK(m->part == 2 && m->whole == 77 && m->from.pid == 42);
	g->messages++;
	g->bytes += m->len;
	note(g, "%u:%zu ", m->from.node, m->len);
}

static void
on_backpressure(void *arg, bool on)
{
	((struct gateway *)arg)->backpressure = on;
}

static void
on_kill(void *arg, uint32_t node, const char *reason)
{
	note(arg, "kill:%u:%s ", node, reason);
}

static struct rings_conf
conf_of(uint32_t node)
{
	struct rings_conf conf = { node, TIMEOUT, nnodes, { { 0, 0 } }, 0 };
	unsigned i;

	for (i = 0; i < nnodes; i++) {
		conf.nodes[i].id = i + 1;
		conf.nodes[i].votes = 1;
	}
	return conf;
}

/* Its one client joins the group. */
static void
start(uint32_t node)
{
	static const struct rings_ops ops = { on_nodes, on_quorum, on_changed,
		on_ring, on_message, on_backpressure, on_kill };
	static const struct rings_port port = { port_request, port_close,
		port_store, port_log };
	struct gateway *g = &gws[node];
	struct rings_conf conf = conf_of(node);

	g->rings = rings_new(&conf, g->stored, &ops, g, &port, g);
	ATF_REQUIRE(g->rings != NULL);
	ATF_REQUIRE_EQ(0, rings_join(g->rings, &name, 42));
}

static void
stop(uint32_t node)
{
	port_close(&gws[node]);
	rings_free(gws[node].rings);
	gws[node].rings = NULL;
}

/* One exchange with its engine; false: nothing was to be done. */
static bool
step(struct gateway *g)
{
	struct packet *p;
	bool busy = false;

	if (g->rings == NULL || g->hangs)
		return false;
	if (g->client == 0 && !g->off) {
		g->client = ++clients;
		rings_connected(g->rings, 1);
	}
	for (; (p = take(&g->in)) != NULL; busy = true) {
		rings_input(g->rings, now, p->type, 1, p->data, p->len);
		free(p);
	}
	(void)rings_run(g->rings, now);
	for (; !g->engine_hangs && (p = take(&g->out)) != NULL; busy = true) {
		serve(g, p);
		free(p);
	}
	return busy;
}

static void
run(uint64_t us)
{
	uint64_t end = now + us;
	unsigned i, busy;

	for (;; now += 10 * MS) {
		do {
			for (i = 1, busy = 0; i <= NODES; i++)
				busy += step(&gws[i]);
		} while (busy > 0);
		if (now >= end)
			return;
	}
}

static void
set_view(unsigned nodes)
{
	unsigned i;

	view = nodes;
	for (i = 1; i <= NODES; i++) {
		gws[i].quorate = (view >> i & 1) != 0;
		send_view(&gws[i]);
	}
}

static void
clear(void)
{
	unsigned i;

	for (i = 1; i <= NODES; i++)
		gws[i].seen[0] = '\0';
}

/* n engines have quorum; the first gateways run, and have formed a ring. */
static void
setup(unsigned n, unsigned gateways)
{
	unsigned i;

	for (i = 0; i < sizeof(text); i++)
		text[i] = (uint8_t)(i + (i >> 8));
	nnodes = n;
	for (i = 1; i <= NODES; i++) {
		gws[i].node = i;
		STAILQ_INIT(&gws[i].in);
		STAILQ_INIT(&gws[i].out);
	}
	set_view((2U << n) - 2);
	for (i = 1; i <= MIN(n, gateways); i++)
		start(i);
	run(0);
	clear();
}

static int
mcast(uint32_t node, size_t len)
{
	struct ring_message m = { { name, 0, 42 }, 2, 77, text, len };

	return rings_send(gws[node].rings, &m);
}

static const struct ring *
ring(uint32_t node)
{
	return rings_ring(gws[node].rings);
}

static struct rings_status
status(uint32_t node)
{
	struct rings_status st;

	rings_status(gws[node].rings, &st);
	return st;
}

static void
lose_engine(uint32_t node)
{
	gws[node].off = true;
	port_close(&gws[node]);
	rings_disconnected(gws[node].rings, "the test says so");
}

#define SEEN(node, expected)                                                   \
	do {                                                                   \
		ATF_CHECK_STREQ(expected, gws[node].seen);                     \
		gws[node].seen[0] = '\0';                                      \
	} while (0)

ATF_TC_WITHOUT_HEAD(order_of_callbacks);
ATF_TC_BODY(order_of_callbacks, tc)
{
	const struct ring_member *m;

	setup(3, ALL);
	ATF_CHECK_EQ(3, rings_members(gws[1].rings, &name, &m));
	/* Within one change a gateway goes, and its successor comes. */
	stop(3);
	start(3);
	while (step(&gws[3]))
		continue;
	run(0);
	SEEN(1, "-3 +3 yes down:3 up:3 ring ");
	SEEN(3, "join:3 +1 +2 yes up:1:2 ring ");
	rings_leave(gws[2].rings, &name, 42, RING_LEFT);
	rings_leave(gws[3].rings, &name, 42, RING_PROCESS_DOWN);
	run(0);
	SEEN(1, "leave:2 died:3 ");
	ATF_CHECK_EQ(1, rings_members(gws[3].rings, NULL, &m));
}

ATF_TC_WITHOUT_HEAD(alone_without_quorum);
ATF_TC_BODY(alone_without_quorum, tc)
{
	setup(3, ALL);
	set_view(1 << 1 | 1 << 2);
	run(0);
	ATF_CHECK_EQ(0, mcast(3, 5));
	run(TIMEOUT);
	SEEN(3, "-1 -2 no down:1:2 ring 3:5 ");
	ATF_CHECK_EQ(0, mcast(3, 6));
	run(0);
	SEEN(3, "3:6 ");
	SEEN(1, "-3 yes down:3 ring ");
	set_view(1 << 1 | 1 << 2 | 1 << 3);
	run(0);
	SEEN(3, "+1 +2 yes up:1:2 ring ");
	SEEN(1, "+3 yes up:3 ring ");
}

/* A record that others may have got belongs to the old ring. */
ATF_TC_WITHOUT_HEAD(outlives_engine);
ATF_TC_BODY(outlives_engine, tc)
{
	setup(3, ALL);
	gws[3].engine_hangs = true;
	ATF_CHECK_EQ(0, mcast(3, 1));
	ATF_CHECK_EQ(0, mcast(3, RING_MSG_MAX));
	run(0);
	lose_engine(3);
	run(0);
	SEEN(3, "3:1 -1 -2 no down:1:2 ring 3:1048576 ");
	gws[3].off = gws[3].engine_hangs = false;
	run(0);
	SEEN(3, "+1 +2 yes up:1:2 ring ");
}

ATF_TC_WITHOUT_HEAD(short_outage);
ATF_TC_BODY(short_outage, tc)
{
	unsigned all, i;

	setup(3, ALL);
	all = view;
	for (i = 0; i < 3; i++) {
		set_view(0);
		run(0);
		ATF_CHECK_EQ(0, mcast(1, 9));
		run(TIMEOUT - 20 * MS);
		set_view(all);
		run(100 * MS);
	}
	SEEN(1, "1:9 1:9 1:9 ");
	SEEN(2, "1:9 1:9 1:9 ");
}

ATF_TC_WITHOUT_HEAD(first_gateway);
ATF_TC_BODY(first_gateway, tc)
{
	setup(3, 1);
	run(2 * RING_GATHER_US);
	SEEN(1, "no ring ");
	start(2);
	run(2 * RING_GATHER_US);
	SEEN(1, "+2 yes up:2 ring ");
	stop(2);
	run(2 * RING_GATHER_US);
	SEEN(1, "-2 no down:2 ring ");
	/* With a quorum device the engine may go on alone. */
	set_view(1 << 1);
	run(0);
	SEEN(1, "yes ");
}

/* A majority must not fence a node whose gateway is a moment late. */
ATF_TC_WITHOUT_HEAD(waits_for_others);
ATF_TC_BODY(waits_for_others, tc)
{
	setup(3, 2);
	run(RING_GATHER_US - 20 * MS);
	start(3);
	run(0);
	SEEN(1, "+2 +3 yes up:2:3 ring ");
}

/* The engine reports the group's loss before the view. */
ATF_TC_WITHOUT_HEAD(waits_for_view);
ATF_TC_BODY(waits_for_view, tc)
{
	setup(4, ALL);
	stop(3);
	stop(4);
	run(100 * MS);
	set_view(1 << 1 | 1 << 2);
	run(0);
	SEEN(1, "-3 -4 yes down:3:4 ring ");
}

ATF_TC_WITHOUT_HEAD(keeps_quorum);
ATF_TC_BODY(keeps_quorum, tc)
{
	struct rings_conf conf;

	setup(1, ALL);
	/* A reload adds four nodes, of which one has a gateway. */
	nnodes = 5;
	conf = conf_of(1);
	rings_configure(gws[1].rings, &conf);
	set_view(0x3e);
	start(2);
	run(2 * RING_GATHER_US);
	SEEN(1, "+2 yes up:2 ring ");
	ATF_CHECK(ring(2)->quorate);
}

ATF_TC_WITHOUT_HEAD(two_nodes);
ATF_TC_BODY(two_nodes, tc)
{
	setup(2, 1);
	run(2 * RING_GATHER_US);
	SEEN(1, "no ring ");
	start(2);
	run(0);
	stop(2);
	run(0);
	SEEN(1, "+2 yes up:2 ring -2 yes down:2 ring ");
}

ATF_TC_WITHOUT_HEAD(engine_hangs);
ATF_TC_BODY(engine_hangs, tc)
{
	setup(3, ALL);
	gws[3].engine_hangs = true;
	run(LEASE + TIMEOUT - 20 * MS);
	SEEN(3, "");
	run(20 * MS);
	SEEN(3, "-1 -2 no down:1:2 ring ");
	gws[2].lease = REVOKES;
	run(LEASE / 4 + TIMEOUT);
	ATF_CHECK(!ring(2)->quorate);
}

/* The timeout runs from the lease's expiry, not from when we notice it. */
ATF_TC_WITHOUT_HEAD(machine_pauses);
ATF_TC_BODY(machine_pauses, tc)
{
	setup(3, ALL);
	gws[3].hangs = gws[3].engine_hangs = true;
	run(LEASE + TIMEOUT);
	gws[3].hangs = false;
	run(0);
	ATF_CHECK(!ring(3)->quorate);
}

/* Before the first grant the engine may wait for a fence by pacemaker. */
ATF_TC_WITHOUT_HEAD(lease_withheld);
ATF_TC_BODY(lease_withheld, tc)
{
	setup(2, 0);
	set_view(1 << 1);
	gws[1].lease = WITHHOLDS;
	start(1);
	run(2 * TIMEOUT);
	SEEN(1, "join:1 yes ring ");
	gws[1].lease = GRANTS;
	run(LEASE);
	gws[1].lease = WITHHOLDS;
	run(LEASE + TIMEOUT);
	ATF_CHECK(strncmp(gws[1].seen, "no ring ", 8) == 0);
}

ATF_TC_WITHOUT_HEAD(numbers);
ATF_TC_BODY(numbers, tc)
{
	uint64_t last;

	gws[2].stored = 1000;
	setup(3, ALL);
	ATF_CHECK(ring(1)->number > 1000 && ring(1)->number % 2 == 0);
	ATF_CHECK_EQ(ring(1)->number, ring(3)->number);
	last = ring(1)->number;
	lose_engine(1);
	run(0);
	ATF_CHECK(ring(2)->number > last && ring(1)->number > ring(2)->number);
	last = ring(1)->number;
	stop(1);
	start(1);
	ATF_CHECK(ring(1)->number > last);
	ATF_CHECK_EQ(ring(1)->number, gws[1].stored);
}

ATF_TC_WITHOUT_HEAD(large_messages);
ATF_TC_BODY(large_messages, tc)
{
	size_t len, bytes = 0;

	setup(4, 3);
	run(RING_GATHER_US);
	clear();
	ATF_CHECK_EQ(EMSGSIZE, mcast(1, RING_MSG_MAX + 1));
	/* A gateway joins, and another one exits, between the pieces. */
	ATF_CHECK_EQ(0, mcast(1, RING_MSG_MAX));
	ATF_CHECK_EQ(0, mcast(3, RING_MSG_MAX));
	ATF_CHECK_EQ(0, mcast(1, 0));
	(void)step(&gws[1]);
	(void)step(&gws[3]);
	start(4);
	while (step(&gws[4]))
		continue;
	stop(3);
	set_view(1 << 1 | 1 << 2 | 1 << 4);
	run(0);
	SEEN(2, "1:1048576 -3 +4 yes down:3 up:4 ring 1:0 ");
	SEEN(4, "join:4 +1 +2 yes up:1:2 ring 1:0 ");
	/* The second record begins at each place near the end of a piece. */
	for (len = RINGS_PIECE_MAX - 40; len < RINGS_PIECE_MAX; len++) {
		ATF_CHECK_EQ(0, mcast(1, len));
		ATF_CHECK_EQ(0, mcast(1, 3));
		bytes += len + 3;
		run(0);
	}
	ATF_CHECK_EQ(bytes, gws[4].bytes);
	ATF_CHECK_EQ(0, status(4).invalid);
}

ATF_TC_WITHOUT_HEAD(queues_and_batches);
ATF_TC_BODY(queues_and_batches, tc)
{
	unsigned i;

	setup(4, ALL);
	gws[3].hangs = true;
	stop(4);
	run(0);
	for (i = 0; i < 1000; i++) {
		ATF_CHECK_EQ(0, mcast(1, 10));
		run(0);
	}
	ATF_CHECK_EQ(0, gws[1].messages + gws[2].messages);
	gws[3].hangs = false;
	run(0);
	ATF_CHECK(strncmp(gws[3].seen, "-4 yes down:4 ring 1:10 ", 24) == 0);
	ATF_CHECK_EQ(1000, gws[3].messages);
	ATF_CHECK_EQ(1, gws[1].pieces);
}

ATF_TC_WITHOUT_HEAD(backpressure);
ATF_TC_BODY(backpressure, tc)
{
	unsigned n;

	setup(2, ALL);
	for (n = 0; n < 100 && mcast(1, RING_MSG_MAX) == 0; n++)
		ATF_CHECK_EQ(n >= 3, gws[1].backpressure);
	ATF_CHECK_EQ(RING_QUEUE_MAX / RING_MSG_MAX, n);
	ATF_CHECK_EQ(EAGAIN, mcast(1, 1));
	ATF_CHECK_EQ(EAGAIN, rings_join(gws[1].rings, &name, 43));
	rings_leave(gws[1].rings, &name, 42, RING_LEFT);
	run(0);
	ATF_CHECK_EQ(n, gws[2].messages);
	ATF_CHECK(!gws[1].backpressure && status(1).queued == 0);
}

/* The longest list of members fits into one greeting. */
ATF_TC_WITHOUT_HEAD(many_members);
ATF_TC_BODY(many_members, tc)
{
	struct ring_name longest = { .len = RING_NAME_MAX };
	const struct ring_member *m;
	uint32_t pid;

	setup(2, 1);
	for (pid = 1; pid < RING_LOCAL_MAX; pid++)
		ATF_CHECK_EQ(0, rings_join(gws[1].rings, &longest, pid));
	ATF_CHECK_EQ(ENOSPC, rings_join(gws[1].rings, &longest, pid));
	run(RING_GATHER_US);
	start(2);
	run(0);
	ATF_CHECK_EQ(pid - 1, rings_members(gws[2].rings, &longest, &m));
	ATF_CHECK_EQ(2, rings_members(gws[2].rings, &name, &m));
}

ATF_TC_WITHOUT_HEAD(kills);
ATF_TC_BODY(kills, tc)
{
	setup(3, ALL);
	ATF_CHECK_EQ(ENOENT, rings_kill(gws[1].rings, 4, ""));
	ATF_CHECK_EQ(0, rings_kill(gws[1].rings, 3, "why"));
	run(0);
	SEEN(2, "");
	SEEN(3, "kill:1:why ");
	/* A queued request does not hit the successor. */
	stop(3);
	start(3);
	while (step(&gws[3]))
		continue;
	ATF_CHECK_EQ(0, rings_kill(gws[1].rings, 3, "late"));
	run(0);
	SEEN(3, "join:3 +1 +2 yes up:1:2 ring ");
}

ATF_TC_WITHOUT_HEAD(silent_member);
ATF_TC_BODY(silent_member, tc)
{
	setup(5, 4);
	run(RING_GATHER_US);
	clear();
	gws[4].hangs = true;
	start(5);
	run(2 * TIMEOUT);
	SEEN(1, "");
	run(3 * RING_GATHER_US);
	SEEN(1, "-4 +5 yes down:4 up:5 ring ");
	gws[4].hangs = false;
	run(0);
	SEEN(4, "-1 -2 -3 no down:1:2:3 ring +1 +2 +3 +5 yes up:1:2:3:5 ring ");
}

/* The engine may report a new gateway before the exit of the old one. */
ATF_TC_WITHOUT_HEAD(second_member);
ATF_TC_BODY(second_member, tc)
{
	setup(3, ALL);
	group_join(2, 999);
	group_send(2, 999, "\2\0\0\0\1x", 6);
	group_leave(999);
	run(0);
	SEEN(1, "");
	gws[3].client = 0;
	stop(3);
	start(3);
	run(100 * MS);
	ATF_CHECK_EQ(RINGS_ALONE, status(3).state);
	group_leave(3);
	run(0);
	SEEN(1, "-3 +3 yes down:3 up:3 ring ");
}

ATF_TC_WITHOUT_HEAD(invalid_messages);
ATF_TC_BODY(invalid_messages, tc)
{
	static const struct {
		const char *data;
		size_t len;
	} table[] = {
		{ "", 0 },
		{ "\77", 1 },
		{ "\1\1", 2 },
		{ "\1\1\0\377\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 19 }, /* number */
		{ "\3\377\0\0\0", 5 },
		{ "\2\0\0\0\0", 5 },
		{ "\2\0\0\0\1\77", 6 },
		{ "\2\0\0\0\12\1\0\0\0\52\0\0\0\1g", 15 },   /* joins again */
		{ "\2\0\0\0\13\2\0\0\0\53\0\0\0\1g\1", 16 }, /* never joined */
		{ "\2\377\377\377\377", 5 },
	};
	unsigned i;

	setup(3, ALL);
	for (i = 0; i < NITEMS(table); i++) {
		group_send(3, gws[3].client, table[i].data, table[i].len);
		run(0);
		ATF_CHECK_EQ(i + 1, status(1).invalid);
	}
	ATF_CHECK_EQ(0, mcast(2, 1));
	run(0);
	SEEN(1, "2:1 ");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, order_of_callbacks);
	ATF_TP_ADD_TC(tp, alone_without_quorum);
	ATF_TP_ADD_TC(tp, outlives_engine);
	ATF_TP_ADD_TC(tp, short_outage);
	ATF_TP_ADD_TC(tp, first_gateway);
	ATF_TP_ADD_TC(tp, waits_for_others);
	ATF_TP_ADD_TC(tp, waits_for_view);
	ATF_TP_ADD_TC(tp, keeps_quorum);
	ATF_TP_ADD_TC(tp, two_nodes);
	ATF_TP_ADD_TC(tp, engine_hangs);
	ATF_TP_ADD_TC(tp, machine_pauses);
	ATF_TP_ADD_TC(tp, lease_withheld);
	ATF_TP_ADD_TC(tp, numbers);
	ATF_TP_ADD_TC(tp, large_messages);
	ATF_TP_ADD_TC(tp, queues_and_batches);
	ATF_TP_ADD_TC(tp, backpressure);
	ATF_TP_ADD_TC(tp, many_members);
	ATF_TP_ADD_TC(tp, kills);
	ATF_TP_ADD_TC(tp, silent_member);
	ATF_TP_ADD_TC(tp, second_member);
	ATF_TP_ADD_TC(tp, invalid_messages);
	return atf_no_error();
}
