/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the packet decoder.  It names every message that complete nodes
 * exchange, gives the reason for an unreadable packet, resynchronizes after a
 * late start or a lost packet, and prints no keys or control characters.
 */

#include <atf-c.h>
#include <pcap/dlt.h>
#include <regex.h>

#include "capture/decode.h"
#include "core/link/beat.h"
#include "core/lock/dlm_mode.h"
#include "core/lock/dlm_wire.h"
#include "core/service/keys_internal.h"
#include "regress/rig/core/rig.h"

static const uint8_t here[4] = { 10, 0, 0, 1 }, there[4] = { 10, 0, 0, 2 };

/* A decoder and its output. */
struct output {
	struct rows rows;
	struct decode *d;
	FILE *f;
	char *text;
	size_t len;
};

static void
output_open(struct output *v, const struct conf *conf, const uint8_t *key,
    bool json)
{
	struct keyring ring;

	keyring_plain(&ring, key);
	memset(v, 0, sizeof(*v));
	v->f = open_memstream(&v->text, &v->len);
	ATF_REQUIRE(v->f != NULL);
	rows_init(&v->rows, v->f, json, ROW_KINDS);
	v->d = decode_new(conf, &ring, &v->rows);
	ATF_REQUIRE(v->d != NULL);
}

static void
output_close(struct output *v)
{
	decode_free(v->d);
	rows_free(&v->rows);
	fclose(v->f);
	free(v->text);
}

/* Returns whether the output so far matches this regular expression. */
static bool
shows(struct output *v, const char *pattern)
{
	regex_t re;
	bool found;

	fflush(v->f);
	ATF_REQUIRE_EQ(0,
	    regcomp(&re, pattern, REG_EXTENDED | REG_NOSUB | REG_NEWLINE));
	found = regexec(&re, v->text, 0, NULL, 0) == 0;
	regfree(&re);
	return found;
}

#define SHOWS(v, pattern)                                                      \
	ATF_CHECK_MSG(shows(v, pattern), "not shown: %s", pattern)
#define HIDES(v, pattern)                                                      \
	ATF_CHECK_MSG(!shows(v, pattern), "shown: %s", pattern)

static bool
feed(struct output *v, const uint8_t *data, size_t len)
{
	struct packet p = { .data = data,
		.len = len,
		.from = here,
		.to = there };

	return decode_packet(v->d, UINT64_C(1798000000123456), &p);
}

/* Traffic of complete nodes. */

static void
sniff(void *arg, const struct delivery *p)
{
	ATF_CHECK(feed(arg, p->data, p->ev.len));
}

/* Sends client requests on node 1, in addition to those of rig.c. */
static void
ask(struct rig *r)
{
	static const struct {
		uint64_t client;
		uint32_t type;
		uint8_t len, data[40];
	} asks[] = { { 2, M_CONVERT, 14,
			 { 0, 0, 0, 1, 0, 0, 0, 1, 5, 0, 0, 0, 4, 0 } },
		{ 2, M_UNLOCK, 13, { 0, 0, 0, 1, 0, 0, 0, 2 } },
		/* An owner waits for itself. */
		{ 2, M_LS_OWNER, 12, { [3] = 1, [11] = 7 } },
		{ 2, M_LOCK, 18, { [3] = 1, [7] = 8, 5, [16] = 1, 'x' } },
		{ 2, M_LOCK, 18, { [3] = 1, [7] = 9, 5, [16] = 1, 'x' } },
		{ 1, M_GROUP_SEND, 10, { 0, 0, 0, 1, 0, 0, 0, 2, 'h', 'i' } },
		{ 3, M_DGRAM_SEND, 9, "\0\0\7\0\0\0\2hi" },
		{ 3, M_KV_GET, 5, "\0\0\2k1" } };
	unsigned i;

	for (i = 0; i < NITEMS(asks); i++) {
		rig_request(r, 1, asks[i].client, asks[i].type, asks[i].data,
		    asks[i].len);
		rig_run(r, 20 * RIG_MS);
	}
}

static void
order_key(struct rig *r)
{
	struct wbuf w;

	rig_client(r, 1, 9, RIGHT_ADMIN);
	wbuf_init(&w, 64);
	wbuf_str(&w, "key-add");
	wbuf_str(&w, "");
	rig_request(r, 1, 9, M_COMMAND, w.data, w.len);
	wbuf_free(&w);
	rig_run(r, 200 * RIG_MS);
}

/* The key from order_key() must not appear, in binary or in hex. */
static void
no_key(struct output *v, const struct rig *r)
{
	const struct keys *k =
	    (const struct keys *)(const void *)r->node[1]->svc[SVC_KEYS];
	const uint8_t *key = k->now.k[1].key;
	char hex[17];
	unsigned i;

	ATF_REQUIRE_EQ(2, k->now.n);
	for (i = 0; i < 8; i++)
		snprintf(hex + 2 * i, 3, "%02x", key[i]);
	fflush(v->f);
	ATF_CHECK(memmem(v->text, v->len, key, 8) == NULL);
	ATF_CHECK(memmem(v->text, v->len, rig_key, 8) == NULL);
	ATF_CHECK(strcasestr(v->text, hex) == NULL);
}

ATF_TC_WITHOUT_HEAD(cluster);
ATF_TC_BODY(cluster, tc)
{
	static const char *const wanted[] = { "hello: oldest_version 1",
		"heartbeat: number [0-9]+, hears_links 0 1, epoch [0-9]+$",
		"ack: next [0-9]+", "goodbye$", "view STATUS: epoch",
		"view PROPOSE: epoch [0-9]+, members \"node1 node2 node3\"",
		"view FLUSH: epoch", "view READY: epoch", "view COMMIT: epoch",
		"view INSTALL: .* primary, members \"node1 node2 node3\"",
		"order SUBMIT: epoch [0-9]+$", "order SEQ: epoch",
		"order ACK: epoch", "order SYNC: position",
		"order SEND: service groups, position",
		"order JOIN: service lockspaces",
		"order STAGE: service lockspaces", "order JOIN: service groups",
		"order PUBLISH: service events",
		"order REGISTER: service levels",
		"order ENTER: service barriers", "order PUT: service kv",
		"order ADD: service keys, .*bytes [0-9]+$",
		"lock (LOOKUP|REQUEST): .* \"common\", lock [0-9]+, mode PR$",
		"lock REPLY: .*answer granted$", "lock END: lockspace",
		"lock SEARCH: kind names, number 1, bytes 1$",
		"datagram DATA: number [0-9]+, port 7",
		"datagram ANSWER: number [0-9]+, taken yes$",
		"probe PROBE: ", "probe PROBED: " };
	struct event stop = { .type = EV_STOP };
	/* All rigs have the same configuration. */
	struct rig *first = rig_new(0), *r;
	struct output v;
	unsigned i;

	output_open(&v, first->conf, rig_key, false);
	r = rig_new_sniffed(RIG_THIRD | RIG_GROUPS | RIG_LOCKS | RIG_SERVICES,
	    sniff, &v);
	ask(r);
	rig_run(r, 500 * RIG_MS);
	order_key(r);
	no_key(&v, r);
	/*
	 * Stop a node of the rig without programs, which would have to exit
	 * first.
	 */
	first->sniff = sniff;
	first->sniff_arg = &v;
	rig_step(first, 1, &stop);
	rig_run(first, 100 * RIG_MS);
	for (i = 0; i < NITEMS(wanted); i++)
		SHOWS(&v, wanted[i]);
	HIDES(&v, "unreadable|unknown|late|not_all_captured| \\?");
	SHOWS(&v, "^[0-9:]{8}\\.123456 0 node1 > node2 ");
	output_close(&v);
	rig_free(r);
	rig_free(first);
}

/* Hand-made datagrams. */

static const uint8_t a_key[32] NONSTRING = "the key of this cluster, once...";
static const uint8_t other_key[32] NONSTRING =
    "the key of some other cluster...";

static struct conf *
two_nodes(const char *cluster)
{
	struct conf *c = conf_new();

	ATF_REQUIRE(c != NULL);
	strlcpy(c->cluster, cluster, sizeof(c->cluster));
	c->nnodes = 2;
	c->nlinks = 2;
	c->nodes[0].id = 1;
	c->nodes[1].id = 2;
	strlcpy(c->nodes[0].name, "alpha", sizeof(c->nodes[0].name));
	strlcpy(c->nodes[1].name, "beta", sizeof(c->nodes[1].name));
	return c;
}

/* A datagram from alpha to beta; the test writes its frames into plain. */
struct dgram {
	struct wire_header h;
	struct wbuf plain, sealed;
};

static void
dgram_new(struct dgram *l, const char *cluster)
{
	const struct wire_preamble pre = { 1, 11, 22 };

	memset(l, 0, sizeof(*l));
	l->h.version = WIRE_HEADER_VERSION;
	l->h.cluster = wire_cluster(cluster);
	l->h.from = 1;
	l->h.to = 2;
	l->h.incarnation = 1000;
	wbuf_init(&l->plain, WIRE_PLAIN_MAX);
	wbuf_init(&l->sealed, 4 * WIRE_DATAGRAM_MAX);
	wire_put_preamble(&l->plain, &pre);
}

/* Seals a datagram and appends it, as the kernel coalesces them. */
static void
dgram_seal(struct dgram *l, const uint8_t *key)
{
	uint8_t ciphertext[WIRE_PLAIN_MAX + WIRE_TAG_LEN];
	size_t at = l->sealed.len;
	struct seal_key k;

	l->h.counter++;
	seal_derive(&k, key, (enum seal_use)l->h.voice, l->h.from,
	    l->h.incarnation);
	wire_put_header(&l->sealed, &l->h);
	seal_box(&k, l->h.to, l->h.counter, l->sealed.data + at,
	    WIRE_HEADER_LEN, l->plain.data, l->plain.len, ciphertext);
	wbuf_bytes(&l->sealed, ciphertext, l->plain.len + WIRE_TAG_LEN);
	ATF_REQUIRE(!l->sealed.err);
	l->plain.len = WIRE_PREAMBLE_LEN;
}

static void
dgram_send(struct dgram *l, struct output *v)
{
	dgram_seal(l, a_key);
	(void)feed(v, l->sealed.data, l->sealed.len);
	wbuf_reset(&l->sealed);
}

static void
dgram_free(struct dgram *l)
{
	wbuf_free(&l->plain);
	wbuf_free(&l->sealed);
}

ATF_TC_WITHOUT_HEAD(reasons);
ATF_TC_BODY(reasons, tc)
{
	struct conf *conf = two_nodes("here");
	struct dgram l;
	struct output v;

	output_open(&v, conf, a_key, false);
	ATF_CHECK(feed(&v, (const uint8_t *)"GET / HTTP/1.1", 14));
	SHOWS(&v,
	    "10.0.0.1 > 10.0.0.2 unreadable: reason not clusterd, bytes 14");
	dgram_new(&l, "elsewhere");
	wire_put_bye(&l.plain);
	dgram_send(&l, &v);
	SHOWS(&v, "10.0.0.1 > 10.0.0.2 unreadable: reason other cluster");
	dgram_free(&l);

	dgram_new(&l, "here");
	wire_put_bye(&l.plain);
	dgram_seal(&l, other_key);
	ATF_CHECK(feed(&v, l.sealed.data, l.sealed.len));
	SHOWS(&v, "alpha > beta unreadable: reason other key, generation 0");
	wbuf_reset(&l.sealed);
	l.h.keyid = 7;
	dgram_send(&l, &v);
	SHOWS(&v, "reason other key, generation 7");
	l.h.keyid = 0;

	/* "damaged" needs an earlier datagram that opened with the same key. */
	wire_put_bye(&l.plain);
	dgram_send(&l, &v);
	SHOWS(&v, "alpha > beta goodbye$");
	HIDES(&v, "damaged");
	wire_put_bye(&l.plain);
	dgram_seal(&l, a_key);
	l.sealed.data[l.sealed.len - 1] ^= 1;
	ATF_CHECK(feed(&v, l.sealed.data, l.sealed.len));
	SHOWS(&v, "alpha > beta unreadable: reason damaged, bytes");
	wbuf_reset(&l.sealed);

	/* A frame overruns its datagram; the frames before it are shown. */
	wire_put_bye(&l.plain);
	wbuf_u8(&l.plain, WF_BEAT);
	wbuf_u16(&l.plain, 500);
	dgram_send(&l, &v);
	SHOWS(&v, "reason malformed");
	l.h.version = 9;
	dgram_send(&l, &v);
	SHOWS(&v, "reason later version");
	ATF_CHECK_EQ(2, v.d->unreadable[UNSEAL_KEY]);
	dgram_free(&l);
	output_close(&v);
	conf_free(conf);
}

ATF_TC_WITHOUT_HEAD(beat_process);
ATF_TC_BODY(beat_process, tc)
{
	struct conf *conf = two_nodes("here");
	struct seal_gen k[KEYRING_MAX] = { { .set = true } };
	struct beat *b = beat_new(conf, 1, 1000);
	struct actions out;
	struct action *a;
	struct output v;
	unsigned i;

	output_open(&v, conf, a_key, false);
	seal_derive(&k[0].key, a_key, SEAL_BEAT, 1, 1000);
	beat_keys(b, k);
	actions_init(&out);
	for (i = 0; i < 5; i++)
		beat_tick(b, 100000 * i, 1, &out);
	beat_ended(b, WE_SIGNAL, 9, &out);
	while ((a = actions_take(&out)) != NULL) {
		ATF_CHECK(feed(&v, a->data, a->len));
		free(a);
	}
	SHOWS(&v, "alpha > beta stalled: since_us 200000$");
	SHOWS(&v, " 1 alpha > beta ended: signal 9$");
	HIDES(&v, "unreadable|unknown");
	beat_free(b);
	output_close(&v);
	conf_free(conf);
}

/* Sends the segments from first on, except the one that the capture misses. */
static void
send_stream(struct dgram *l, struct output *v, struct stream *s, uint64_t first,
    uint64_t missed)
{
	struct wire_ack all = { 0 };
	struct wire_data d;

	while (stream_pick(s, 0, &d)) {
		all.next = d.segment + 1;
		if (d.segment < first || d.segment == missed)
			continue;
		wire_put_data(&l->plain, &d);
		dgram_send(l, v);
	}
	ATF_REQUIRE(stream_ack(s, &all, 0));
}

/* Queues a message that can be recognized by its port. */
static void
queue_message(struct stream *s, uint8_t port, size_t len)
{
	static const uint8_t zeros[5000];
	struct wbuf w;

	wbuf_init(&w, sizeof(zeros));
	wbuf_u8(&w, 1);
	wbuf_u64(&w, 0);
	wbuf_u8(&w, port);
	wbuf_u64(&w, 0);
	wbuf_blob(&w, zeros, len);
	ATF_REQUIRE(stream_send(s, 0, CHAN_CLIENT, w.data, w.len));
	wbuf_free(&w);
}

ATF_TC_WITHOUT_HEAD(late_start);
ATF_TC_BODY(late_start, tc)
{
	const struct wire_preamble back = { 1, 22, 11 };
	struct conf *conf = two_nodes("here");
	struct stream *s = stream_new();
	struct wire_ack ack = { .next = 9 };
	struct dgram l;
	struct output v;

	output_open(&v, conf, a_key, false);
	dgram_new(&l, "here");
	/* Segments 1 to 4 are one message; the capture misses the first two. */
	queue_message(s, 1, 3500);
	send_stream(&l, &v, s, 3, 0);
	SHOWS(&v, "data: segment 3, bytes 1024$");
	SHOWS(&v, "data: segment 4, bytes");
	HIDES(&v, "port 1");
	/* Later messages are decoded: segment 5, and segments 6 to 8. */
	queue_message(s, 2, 10);
	send_stream(&l, &v, s, 1, 0);
	queue_message(s, 3, 2500);
	send_stream(&l, &v, s, 1, 0);
	SHOWS(&v, "datagram DATA: number 0, port 2,");
	SHOWS(&v, "datagram DATA: number 0, port 3,");
	/* Segment 9 is missed; beta's ack shows that it will not be resent. */
	queue_message(s, 4, 10);
	send_stream(&l, &v, s, 1, 9);
	queue_message(s, 5, 10);
	send_stream(&l, &v, s, 1, 0);
	HIDES(&v, "port 5");
	ack.next = 11;
	l.h.from = 2;
	l.h.to = 1;
	wbuf_reset(&l.plain);
	wire_put_preamble(&l.plain, &back);
	wire_put_ack(&l.plain, &ack);
	dgram_send(&l, &v);
	SHOWS(&v, "beta > alpha ack: next 11, not_all_captured$");
	dgram_free(&l);
	dgram_new(&l, "here");
	queue_message(s, 6, 10);
	send_stream(&l, &v, s, 1, 0);
	SHOWS(&v, "port 6");
	dgram_free(&l);
	stream_free(s);
	output_close(&v);
	conf_free(conf);
}

/* Adds a lock whose name contains terminal escape sequences. */
static void
evil_lock(struct dgram *l)
{
	static const char name[] = "\033[31m\"\\\n\302\233x\303\251";
	struct dlm_msg m = { .type = DM_REMOVE,
		.lsid = 3,
		.name = (const uint8_t *)name,
		.namelen = sizeof(name) - 1 };
	struct wire_data d = { .segment = 1 };
	struct wbuf w, s;

	wbuf_init(&w, 256);
	wbuf_init(&s, 256);
	dlm_wire_put(&w, &m);
	wbuf_u8(&s, CHAN_DLM);
	wbuf_blob(&s, w.data, w.len);
	d.data = s.data;
	d.len = s.len;
	wire_put_data(&l->plain, &d);
	wbuf_free(&w);
	wbuf_free(&s);
}

ATF_TC_WITHOUT_HEAD(sanitized);
ATF_TC_BODY(sanitized, tc)
{
	struct conf *conf = two_nodes("here");
	struct dgram l;
	struct output v;

	dgram_new(&l, "here");
	output_open(&v, conf, a_key, false);
	evil_lock(&l);
	dgram_send(&l, &v);
	SHOWS(&v,
	    "lock REMOVE: lockspace 3, resource "
	    "\"\\?\\[31m\\\\\"\\\\\\\\\\?\\?\\?x\303\251\"$");
	output_close(&v);
	output_open(&v, conf, a_key, true);
	evil_lock(&l);
	dgram_send(&l, &v);
	SHOWS(&v,
	    "^\\{\"time\":\"2026-12-23T04:26:40.123456Z\",\"link\":\"0\","
	    "\"from\":\"alpha\",\"to\":\"beta\",\"kind\":\"lock\","
	    "\"message\":\"REMOVE\",\"lockspace\":3,\"resource\":"
	    "\"\\?\\[31m\\\\\"\\\\\\\\\\?\\?\\?x\303\251\"\\}$");
	output_close(&v);
	dgram_free(&l);
	conf_free(conf);
}

ATF_TC_WITHOUT_HEAD(coalesced);
ATF_TC_BODY(coalesced, tc)
{
	struct conf *conf = two_nodes("here");
	const struct wire_probed answer = { 5, 1200 };
	struct dgram l, inner;
	struct wire_relay relay = { .node = 2 };
	struct output v;

	/* The kernel shows datagrams that were sent together as one packet. */
	output_open(&v, conf, a_key, false);
	dgram_new(&l, "here");
	wire_put_bye(&l.plain);
	dgram_seal(&l, a_key);
	wire_put_bye(&l.plain);
	dgram_seal(&l, a_key);
	wire_put_probed(&l.plain, &answer);
	dgram_send(&l, &v);
	SHOWS(&v, "goodbye\n.*goodbye\n.*probe PROBED: number 5, bytes 1200$");
	HIDES(&v, "unreadable");

	/* A relayed datagram is nested in another one. */
	dgram_new(&inner, "here");
	inner.h.link = WIRE_LINK_RELAY;
	wire_put_bye(&inner.plain);
	dgram_seal(&inner, a_key);
	relay.data = inner.sealed.data;
	relay.len = inner.sealed.len;
	wire_put_relay(&l.plain, WF_RELAY, &relay);
	dgram_send(&l, &v);
	SHOWS(&v, "0 alpha > beta relay RELAY: for beta, bytes");
	SHOWS(&v, "relay alpha > beta goodbye$");
	dgram_free(&inner);
	dgram_free(&l);
	output_close(&v);
	conf_free(conf);
}

ATF_TC_WITHOUT_HEAD(filters);
ATF_TC_BODY(filters, tc)
{
	struct conf *conf = two_nodes("here");
	struct dgram l;
	struct output v;

	output_open(&v, conf, a_key, false);
	dgram_new(&l, "here");
	wire_put_bye(&l.plain);
	dgram_seal(&l, a_key);
	v.d->node = 2;
	ATF_CHECK(feed(&v, l.sealed.data, l.sealed.len));
	v.d->node = 3;
	ATF_CHECK(!feed(&v, l.sealed.data, l.sealed.len));
	v.d->node = 0;
	v.d->link = 1;
	ATF_CHECK(!feed(&v, l.sealed.data, l.sealed.len));
	v.d->link = 0;
	v.rows.want = row_kind_named("heartbeat");
	ATF_CHECK(!feed(&v, l.sealed.data, l.sealed.len));
	v.rows.want = row_kind_named("goodbye");
	ATF_CHECK(feed(&v, l.sealed.data, l.sealed.len));
	ATF_CHECK_EQ(ROW_KINDS, row_kind_named("nonsense"));
	dgram_free(&l);
	output_close(&v);
	conf_free(conf);
}

/* Packet headers. */

#define UDP "\x15\xe0\x15\xe0\0\x0b\0\0abc" /* port 5600 */
#define IP4 "\x45\0\0\x1f\0\0\x40\0\x40\x11\0\0\x0a\0\0\1\x0a\0\0\2"
#define IP6                                                                    \
	"\x60\0\0\0\0\x0b\x11\x40"                                             \
	"\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1"                                   \
	"\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2"
#define MACS "\2\0\0\0\0\1\2\0\0\0\0\2"

ATF_TC_WITHOUT_HEAD(layers);
ATF_TC_BODY(layers, tc)
{
#define PACKET(s) (const uint8_t *)(s), sizeof(s) - 1
	static const struct {
		int layer;
		const uint8_t *data;
		size_t len;
	} good[] = { { DLT_EN10MB, PACKET(MACS "\x08\0" IP4 UDP) },
		/* Short frames are padded. */
		{ DLT_EN10MB, PACKET(MACS "\x08\0" IP4 UDP "\0\0\0\0\0\0\0") },
		{ DLT_EN10MB, PACKET(MACS "\x86\xdd" IP6 UDP) },
		{ DLT_EN10MB, PACKET(MACS "\x81\0\0\5\x08\0" IP4 UDP) },
		{ DLT_LINUX_SLL,
		    PACKET("\0\0\0\1\0\6\0\0\0\0\0\0\0\0\x08\0" IP4 UDP) },
		{ DLT_LINUX_SLL2,
		    PACKET(
			"\x08\0\0\0\0\0\0\1\0\1\0\6\0\0\0\0\0\0\0\0" IP4 UDP) },
		{ DLT_RAW, PACKET(IP4 UDP) }, { DLT_RAW, PACKET(IP6 UDP) } };
	static const char fragment[] =
	    "\x45\0\0\x1f\0\0\x20\0\x40\x11\0\0\x0a\0\0\1\x0a\0\0\2" UDP;
	struct packet p;
	size_t i, n;

	for (i = 0; i < NITEMS(good); i++) {
		ATF_CHECK_MSG(packet_read(&p, good[i].layer, 5600, good[i].data,
				  good[i].len),
		    "packet %zu", i);
		ATF_CHECK_EQ(3, p.len);
		ATF_CHECK(!p.cut && memcmp(p.data, "abc", 3) == 0);
		ATF_CHECK_EQ(1, p.from[p.ip6 ? 15 : 3]);
		ATF_CHECK_EQ(2, p.to[p.ip6 ? 15 : 3]);
		ATF_CHECK(!packet_read(&p, good[i].layer, 5601, good[i].data,
		    good[i].len));
		/*
		 * A packet that is truncated anywhere is not read past its end.
		 */
		for (n = 0; n < good[i].len; n++)
			if (packet_read(&p, good[i].layer, 5600, good[i].data,
				n))
				ATF_CHECK(p.len <= 3 && p.cut == (p.len < 3));
	}
	ATF_CHECK(!packet_read(&p, DLT_RAW, 5600, PACKET(fragment)));
	ATF_CHECK(!packet_layer(DLT_IEEE802_11));
	ATF_CHECK(!packet_read(&p, DLT_IEEE802_11, 5600, PACKET(IP4 UDP)));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, cluster);
	ATF_TP_ADD_TC(tp, reasons);
	ATF_TP_ADD_TC(tp, beat_process);
	ATF_TP_ADD_TC(tp, late_start);
	ATF_TP_ADD_TC(tp, sanitized);
	ATF_TP_ADD_TC(tp, coalesced);
	ATF_TP_ADD_TC(tp, filters);
	ATF_TP_ADD_TC(tp, layers);
	return atf_no_error();
}
