/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rings of clusterd-corosync, fed by other gateways and by the engine.
 *
 * Input: operations of u8 kind, u8 argument, u8 length and bytes; see apply().
 * We are node 1, and our own messages come back.  After any input
 * the members stay sorted, unique and within the ring.
 */

#include "corosync/rings.h"
#include "fuzz.h"
#include "ipc/proto.h"

struct world {
	struct rings *rings;
	uint64_t now;
	bool connected, joined;
	struct wbuf sent; /* blobs for the group */
};

static void
request(void *arg, uint32_t type, uint32_t id, const struct wbuf *w)
{
	struct world *x = arg;

	x->joined |= type == M_GROUP_JOIN;
	/* Without the group's number and the flags it is a blob. */
	if (type == M_GROUP_SEND)
		wbuf_bytes(&x->sent, w->data + 4, w->len - 5);
}

static void
closed(void *arg)
{
	struct world *x = arg;

	x->connected = x->joined = false;
	wbuf_reset(&x->sent);
}

static void
store(void *arg, uint64_t number)
{
}

static void
log_line(void *arg, bool warning, const char *line)
{
	ASSERT(line[0] != '\0');
}

static void
on_nodes(void *arg, const struct ring_nodes *joined,
    const struct ring_nodes *left)
{
	ASSERT(!ring_has(joined, 1) && !ring_has(left, 1));
}

static void
on_quorum(void *arg)
{
}

static void
on_changed(void *arg, const struct ring_member *m, unsigned n,
    enum ring_reason reason)
{
	ASSERT(n > 0 && ring_name_cmp(&m[0].group, &m[n - 1].group) == 0);
}

static void
check(void *arg)
{
	const struct rings *r = ((struct world *)arg)->rings;
	const struct ring_member *m;
	unsigned i, n = rings_members(r, NULL, &m);
	int order;

	for (i = 0; i < n; i++) {
		ASSERT(ring_has(&rings_ring(r)->nodes, m[i].node));
		if (i == 0)
			continue;
		order = ring_name_cmp(&m[i - 1].group, &m[i].group);
		ASSERT(order < 0 ||
		    (order == 0 &&
			((uint64_t)m[i - 1].node << 32 | m[i - 1].pid) <
			    ((uint64_t)m[i].node << 32 | m[i].pid)));
	}
}

static void
on_message(void *arg, const struct ring_message *m)
{
	const volatile uint8_t *data = m->data;

	ASSERT(m->len <= RING_MSG_MAX && m->from.group.len <= RING_NAME_MAX);
	if (m->len > 0)
		(void)data[m->len - 1];
}

static void
on_backpressure(void *arg, bool on)
{
}

static void
on_kill(void *arg, uint32_t node, const char *reason)
{
	ASSERT(strlen(reason) <= RING_REASON_MAX);
}

static void
input(struct world *x, uint32_t type, const void *data, size_t len)
{
	if (x->connected)
		rings_input(x->rings, x->now, type, 1, data, len);
	(void)rings_run(x->rings, x->now);
}

/* The client of each gateway has the number of its node. */
static void
message(struct world *x, uint16_t node, const void *data, size_t len)
{
	struct wbuf w;

	wbuf_init(&w, 65536);
	wbuf_u32(&w, 1);
	wbuf_u16(&w, node);
	wbuf_u64(&w, node);
	wbuf_blob(&w, data, len);
	input(x, M_GROUP_MSG, w.data, w.len);
	wbuf_free(&w);
}

static void
group_view(struct world *x, unsigned nodes)
{
	struct wbuf w;
	uint16_t i;

	wbuf_init(&w, 256);
	wbuf_u32(&w, 1);
	wbuf_u16(&w, (uint16_t)__builtin_popcount(nodes));
	for (i = 1; i <= 8; i++) {
		if ((nodes >> (i - 1) & 1) == 0)
			continue;
		wbuf_u16(&w, i);
		wbuf_u64(&w, i);
	}
	input(x, M_GROUP_VIEW, w.data, w.len);
	wbuf_free(&w);
}

/* The view has node 1 only, and the lease lasts 16 s. */
static void
reconnect(struct world *x)
{
	static const uint8_t
	    welcome[17] = { [3] = PROTO_VERSION, [5] = 1, [16] = 1 };
	static const uint8_t view[25] = { [10] = 1, [12] = 1, [14] = 1 };
	static const uint8_t lease[17] = { [4] = 1, [8] = 1, [13] = 1 };

	closed(x);
	rings_disconnected(x->rings, "the input says so");
	x->connected = true;
	rings_connected(x->rings, 1);
	input(x, M_WELCOME, welcome, sizeof(welcome));
	input(x, M_VIEW, view, sizeof(view));
	input(x, M_LEASE, lease, sizeof(lease));
	ASSERT(x->joined);
}

/* Our messages come back, and with echo node 2 sends the same. */
static void
come_back(struct world *x, bool echo)
{
	struct wbuf sent = x->sent;
	const uint8_t *data;
	struct rbuf r;
	size_t len;

	wbuf_init(&x->sent, sent.max);
	rbuf_init(&r, sent.data, sent.len);
	while (rbuf_left(&r) > 0) {
		data = rbuf_blob(&r, &len, 65536);
		ASSERT(!r.err);
		message(x, 1, data, len);
		if (echo)
			message(x, 2, data, len);
	}
	wbuf_free(&sent);
}

static void
apply(struct world *x, unsigned kind, uint8_t arg, const uint8_t *data,
    size_t len)
{
	static const uint32_t types[] = { M_WELCOME, M_VIEW, M_LEASE, M_RESULT,
		M_CLOSED, M_GROUP_VIEW, M_GROUP_MSG, M_GROUP_LEFT };
	struct ring_message m = { .from.pid = arg, .data = data, .len = len };

	if (kind == 0)
		message(x, arg % 4 + 1, data, len);
	else if (kind == 1)
		group_view(x, arg);
	else if (kind == 2)
		come_back(x, arg % 2 != 0);
	else if (kind == 3)
		input(x, types[arg % NITEMS(types)], data, len);
	else if (kind == 4)
		x->now += arg * UINT64_C(100000);
	else if (kind == 5)
		reconnect(x);
	else if (kind == 6)
		(void)rings_join(x->rings, &m.from.group, arg);
	else
		(void)rings_send(x->rings, &m);
	(void)rings_run(x->rings, x->now);
	check(x);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct rings_ops ops = { on_nodes, on_quorum, on_changed,
		check, on_message, on_backpressure, on_kill };
	static const struct rings_port port = { request, closed, store,
		log_line };
	static const struct rings_conf conf = { 1, 1000000, 3,
		{ { 1, 1 }, { 2, 1 }, { 3, 1 } }, 0 };
	struct world x = { .now = 1 };
	struct rbuf in;
	unsigned kind;
	uint8_t arg;
	size_t n;

	wbuf_init(&x.sent, 16 << 20);
	x.rings = rings_new(&conf, 0, &ops, &x, &port, &x);
	ASSERT(x.rings != NULL);
	reconnect(&x);
	rbuf_init(&in, data, len);
	while (rbuf_left(&in) >= 3) {
		kind = rbuf_u8(&in) % 8;
		arg = rbuf_u8(&in);
		n = rbuf_u8(&in);
		n = MIN(n, rbuf_left(&in));
		apply(&x, kind, arg, rbuf_take(&in, n), n);
	}
	rings_free(x.rings);
	wbuf_free(&x.sent);
	return 0;
}
