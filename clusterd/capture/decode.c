/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decodes datagrams and frames: clusterd-protocol(7), sections 2 and 4.
 */

#include <arpa/inet.h>

#include "decode.h"

/* A datagram's place in its packet: not last, last, or inside a relay. */
enum place {
	FIRST,
	LAST,
	INNER
};

/* The datagram that contains the current frame. */
struct context {
	const struct wire_header *h;
	struct wire_preamble pre;
	bool inner;
};

struct names {
	char from[INET6_ADDRSTRLEN], to[INET6_ADDRSTRLEN];
};

struct decode *
decode_new(const struct conf *conf, const struct keyring *ring,
    struct rows *rows)
{
	struct decode *d = calloc(1, sizeof(*d));

	if (d == NULL)
		return NULL;
	d->conf = conf;
	d->rows = rows;
	d->link = -1;
	d->unseal = unseal_new(conf, ring);
	if (d->unseal == NULL) {
		free(d);
		return NULL;
	}
	return d;
}

void
decode_free(struct decode *d)
{
	unsigned i, k;

	if (d == NULL)
		return;
	for (i = 0; i < CONF_NODES_MAX; i++)
		for (k = 0; k < CONF_NODES_MAX; k++)
			flow_free(d->flows[i][k]);
	unseal_free(d->unseal);
	free(d);
}

const char *
decode_node(const struct decode *d, uint16_t id, char buf[16])
{
	const struct conf_node *n = conf_node(d->conf, id);

	if (n != NULL)
		return n->name;
	snprintf(buf, 16, "node %u", id);
	return buf;
}

/* NULL if a node is not configured, or memory is short. */
static struct flow *
get_flow(struct decode *d, uint16_t from, uint16_t to)
{
	int i = conf_node_index(d->conf, from);
	int k = conf_node_index(d->conf, to);

	if (i == -1 || k == -1)
		return NULL;
	if (d->flows[i][k] == NULL)
		d->flows[i][k] = flow_new();
	return d->flows[i][k];
}

static void
show_unreadable(struct decode *d, enum unsealed why,
    const struct wire_header *h, size_t len)
{
	struct rows *r = d->rows;

	d->unreadable[why]++;
	rows_begin(r, ROW_UNREADABLE, NULL);
	rows_word(r, "reason", unseal_why(why));
	if (why == UNSEAL_KEY)
		rows_num(r, "generation", h->keyid);
	rows_num(r, "bytes", len);
	rows_end(r);
}

static bool
show_hello(struct rows *r, struct rbuf *body)
{
	static const char digits[] = "0123456789abcdef";
	struct wire_hello h;
	char conf[9];
	unsigned i;

	if (!wire_get_hello(body, &h))
		return false;
	for (i = 0; i < 8; i++)
		conf[i] = digits[h.conf[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
	conf[8] = '\0';
	rows_begin(r, ROW_HELLO, NULL);
	rows_num(r, "oldest_version", h.vmin);
	rows_num(r, "newest_version", h.vmax);
	rows_id(r, "features", h.features);
	rows_word(r, "configuration", conf);
	rows_end(r);
	return true;
}

static bool
show_beat(struct rows *r, struct rbuf *body)
{
	char hears[CONF_LINKS_MAX * 2 + 1];
	struct wire_beat b;
	unsigned i, n = 0;

	if (!wire_get_beat(body, &b))
		return false;
	for (i = 0; i < CONF_LINKS_MAX; i++) {
		if ((b.heard >> i & 1) == 0)
			continue;
		if (n > 0)
			hears[n++] = ' ';
		hears[n++] = (char)('0' + i);
	}
	hears[n] = '\0';
	rows_begin(r, ROW_HEARTBEAT, NULL);
	rows_num(r, "number", b.seq);
	rows_word(r, "hears_links", n == 0 ? "none" : hears);
	/* The view whose lease the heartbeat renews. */
	if (b.vouch != 0)
		rows_num(r, "epoch", b.vouch);
	rows_flag(r, "asks", (b.flags & WIRE_BEAT_ASK) != 0);
	rows_end(r);
	return true;
}

/* Shows the messages that the segment completes, or else the segment. */
static bool
show_data(struct decode *d, const struct context *a, struct rbuf *body)
{
	struct flow *f = get_flow(d, a->h->from, a->h->to);
	bool known, again = false, some = false;
	const uint8_t *data;
	struct wire_data w;
	uint8_t chan;
	size_t len;

	if (!wire_get_data(body, &w))
		return false;
	known = f != NULL && flow_session(f, a->h->incarnation, &a->pre);
	if (known) {
		again = !flow_data(f, &w);
		while (stream_next(f->in, &chan, &data, &len)) {
			decode_message(d, chan, data, len);
			some = true;
		}
	}
	if (some)
		return true;
	rows_begin(d->rows, ROW_DATA, NULL);
	rows_num(d->rows, "segment", w.segment);
	rows_num(d->rows, "bytes", w.len);
	rows_flag(d->rows, "again", again);
	rows_flag(d->rows, "late", f != NULL && !known);
	rows_end(d->rows);
	return true;
}

/* An acknowledgement concerns the flow in the other direction. */
static bool
show_ack(struct decode *d, const struct context *a, struct rbuf *body)
{
	struct flow *f = get_flow(d, a->h->to, a->h->from);
	unsigned i, beyond = 0;
	struct wire_ack w;
	bool whole = true;

	if (!wire_get_ack(body, &w))
		return false;
	if (f != NULL && f->pre.nonce == a->pre.echo &&
	    f->pre.echo == a->pre.nonce)
		whole = flow_acked(f, w.next);
	for (i = 0; i < w.nsack * 8u; i++)
		beyond += w.sack[i / 8] >> i % 8 & 1;
	rows_begin(d->rows, ROW_ACK, NULL);
	rows_num(d->rows, "next", w.next);
	if (beyond > 0)
		rows_num(d->rows, "beyond", beyond);
	rows_flag(d->rows, "not_all_captured", !whole);
	rows_end(d->rows);
	return true;
}

static bool
show_stall(struct rows *r, struct rbuf *body)
{
	struct wire_stall s;

	if (!wire_get_stall(body, &s))
		return false;
	rows_begin(r, ROW_STALLED, NULL);
	rows_num(r, "since_us", s.age);
	rows_end(r);
	return true;
}

static bool
show_dead(struct rows *r, struct rbuf *body)
{
	struct wire_dead w;

	if (!wire_get_dead(body, &w))
		return false;
	rows_begin(r, ROW_ENDED, NULL);
	if (w.how == WE_PARENT)
		rows_flag(r, "with_parent", true);
	else
		rows_num(r, w.how == WE_SIGNAL ? "signal" : "status", w.number);
	rows_end(r);
	return true;
}

static bool
show_probe(struct rows *r, uint8_t type, struct rbuf *body)
{
	struct wire_probed w = { 0 };
	size_t len = rbuf_left(body);

	if (type == WF_PROBED ? !wire_get_probed(body, &w) :
				!wire_get_probe(body, &w.probe))
		return false;
	rows_begin(r, ROW_PROBE, type == WF_PROBED ? "PROBED" : "PROBE");
	rows_num(r, "number", w.probe);
	rows_num(r, "bytes", type == WF_PROBED ? w.came : len);
	rows_end(r);
	return true;
}

static bool
show_removed(struct rows *r, struct rbuf *body)
{
	struct wire_removed w;

	if (!wire_get_removed(body, &w))
		return false;
	rows_begin(r, ROW_HELLO, "REMOVED");
	rows_num(r, "flags", w.flags);
	rows_num(r, "view", w.base);
	rows_end(r);
	return true;
}

static void decode_datagram(struct decode *, const uint8_t *, size_t,
    enum place);

/* The relayed datagram is shown with its own sender and receiver. */
static bool
show_relay(struct decode *d, const struct context *a, uint8_t type,
    struct rbuf *body)
{
	const char *link = d->rows->link, *from = d->rows->from;
	const char *to = d->rows->to;
	struct wire_relay w;
	char name[16];

	if (!wire_get_relay(body, &w) || a->inner)
		return false;
	rows_begin(d->rows, ROW_RELAY, type == WF_RELAY ? "RELAY" : "RELAYED");
	rows_word(d->rows, type == WF_RELAY ? "for" : "of",
	    decode_node(d, w.node, name));
	rows_num(d->rows, "bytes", w.len);
	rows_end(d->rows);
	decode_datagram(d, w.data, w.len, INNER);
	d->rows->link = link;
	d->rows->from = from;
	d->rows->to = to;
	return true;
}

static bool
show_frame(struct decode *d, const struct context *a, uint8_t type,
    struct rbuf *body)
{
	bool beat = a->h->voice == WV_BEAT;

	/* Receivers skip frames that come from the wrong process (voice). */
	if (beat != (type == WF_STALL || type == WF_DEAD))
		type = 0;
	switch (type) {
	case WF_HELLO:
		return show_hello(d->rows, body);
	case WF_BEAT:
		return show_beat(d->rows, body);
	case WF_DATA:
		return show_data(d, a, body);
	case WF_ACK:
		return show_ack(d, a, body);
	case WF_BYE:
		rows_begin(d->rows, ROW_GOODBYE, NULL);
		rows_end(d->rows);
		return true;
	case WF_STALL:
		return show_stall(d->rows, body);
	case WF_DEAD:
		return show_dead(d->rows, body);
	case WF_RELAY:
	case WF_RELAYED:
		return show_relay(d, a, type, body);
	case WF_PROBE:
	case WF_PROBED:
		return show_probe(d->rows, type, body);
	case WF_REMOVED:
		return show_removed(d->rows, body);
	default:
		rows_begin(d->rows, ROW_UNKNOWN, NULL);
		rows_num(d->rows, "bytes", rbuf_left(body));
		rows_end(d->rows);
		return true;
	}
}

static const char *
link_name(const struct decode *d, uint8_t link)
{
	static const char *const numbers[CONF_LINKS_MAX] = { "0", "1", "2", "3",
		"4", "5", "6", "7" };

	if (link == WIRE_LINK_RELAY)
		return "relay";
	if (link >= CONF_LINKS_MAX)
		return "?";
	if (link < d->conf->nlinkinfo && d->conf->links[link].name[0] != '\0')
		return d->conf->links[link].name;
	return numbers[link];
}

/* Unknown senders are shown by IP address. */
static void
set_names(struct decode *d, enum unsealed why, const struct wire_header *h,
    struct names *n)
{
	const struct packet *p = d->packet;
	int family = p->ip6 ? AF_INET6 : AF_INET;

	if (why == UNSEAL_FOREIGN || why == UNSEAL_CLUSTER) {
		d->rows->link = "?";
		d->rows->from =
		    inet_ntop(family, p->from, n->from, sizeof(n->from));
		d->rows->to = inet_ntop(family, p->to, n->to, sizeof(n->to));
		return;
	}
	d->rows->link = link_name(d, h->link);
	d->rows->from = decode_node(d, h->from, n->from);
	d->rows->to = decode_node(d, h->to, n->to);
}

/* Each call sets the names in d->rows before it uses them. */
/* NOLINTBEGIN(clang-analyzer-core.StackAddressEscape) */
static void
decode_datagram(struct decode *d, const uint8_t *data, size_t len,
    enum place place)
{
	uint8_t plain[WIRE_PLAIN_MAX], type;
	struct context a = { .inner = place == INNER };
	struct wire_header h;
	struct rbuf r, body;
	struct names names;
	enum unsealed why;

	why = unseal_open(d->unseal, data, len, &h, plain);
	if (why != UNSEAL_OK && place == LAST && d->packet->cut)
		why = UNSEAL_CUT;
	set_names(d, len < WIRE_HEADER_LEN ? UNSEAL_FOREIGN : why, &h, &names);
	if (why != UNSEAL_OK) {
		show_unreadable(d, why, &h, len);
		return;
	}
	a.h = &h;
	rbuf_init(&r, plain, len - WIRE_HEADER_LEN - WIRE_TAG_LEN);
	if (h.voice != WV_BEAT)
		wire_get_preamble(&r, &a.pre);
	while (wire_next(&r, &type, &body))
		if (!show_frame(d, &a, type, &body))
			r.err = true;
	if (r.err)
		show_unreadable(d, UNSEAL_MALFORMED, &h, len);
}
/* NOLINTEND(clang-analyzer-core.StackAddressEscape) */

bool
decode_wants(const struct decode *d, const struct packet *p)
{
	struct wire_header h;
	struct rbuf r;

	if (d->link == -1 && d->node == 0)
		return true;
	rbuf_init(&r, p->data, p->len);
	/* With a filter, foreign packets never match. */
	return wire_get_header(&r, &h) && h.cluster == d->unseal->cluster &&
	    (d->link == -1 || h.link == d->link) &&
	    (d->node == 0 || h.from == d->node || h.to == d->node);
}

bool
decode_packet(struct decode *d, uint64_t time, const struct packet *p)
{
	const uint8_t *data = p->data;
	size_t left = p->len, one;

	if (!decode_wants(d, p))
		return false;
	d->packet = p;
	rows_packet(d->rows, time);
	while ((one = unseal_first(data, left)) < left) {
		decode_datagram(d, data, one, FIRST);
		data += one;
		left -= one;
	}
	decode_datagram(d, data, left, LAST);
	return d->rows->n > 0;
}
