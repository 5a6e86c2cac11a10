/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Answers datagrams from nodes that are not in our configuration with
 * WF_REMOVED.  The answer goes to the datagram's source address and needs no
 * session.  core/node/removal.c decides what the receiver does with it.
 *
 * link_unknown.1  Only authentic datagrams are answered, at most twice per
 *     heartbeat interval for each node and link.
 * link_unknown.2  No counter is used twice (L2 of link.c), even if the node is
 *     added later.
 * link_unknown.3  An answer is passed on only if it echoes our current nonce.
 *
 * clusterd-protocol(7), section 3.5.
 */

#include "core/common/names.h"
#include "link_int.h"

/* The sender, as an authentic datagram describes it. */
struct sender {
	uint64_t nonce;
	bool has_hello; /* hello is set */
	struct wire_hello hello;
	bool serves; /* it vouches for a primary view */
};

void
link_standing(struct link_layer *l,
    void (*ask)(const void *, struct standing *), const void *arg)
{
	l->standing = ask;
	l->standing_arg = arg;
}

/* The node's entry, or else the least recently used one. */
static struct answered *
find_answer_slot(struct link_layer *l, uint16_t node)
{
	struct answered *a, *oldest = l->answered;

	for (a = l->answered; a < l->answered + NITEMS(l->answered); a++) {
		if (a->node == node)
			return a;
		if (a->last < oldest->last)
			oldest = a;
	}
	return oldest;
}

static bool
authenticate_sender(const struct link_layer *l, const struct wire_header *h,
    const uint8_t *data, size_t len, struct sender *c)
{
	static const enum seal_use uses[] = { [WV_ENGINE] = SEAL_ENGINE,
		[WV_BEAT] = SEAL_BEAT,
		[WV_ENGINE_AES] = SEAL_ENGINE_AES };
	const uint8_t *secret = keyring_find(&l->ring, h->keyid);
	uint8_t plain[WIRE_PLAIN_MAX], type;
	struct wire_preamble pre;
	struct wire_beat beat;
	struct seal_key key;
	struct rbuf r, body;
	bool ok;

	memset(c, 0, sizeof(*c));
	if (secret == NULL || h->voice >= NITEMS(uses) ||
	    (h->voice == WV_ENGINE_AES && !seal_aes_works()))
		return false;
	seal_derive(&key, secret, uses[h->voice], h->from, h->incarnation);
	ok = seal_open(&key, h->to, h->counter, data, WIRE_HEADER_LEN,
	    data + WIRE_HEADER_LEN, len - WIRE_HEADER_LEN, plain);
	seal_forget(&key);
	if (!ok || h->voice == WV_BEAT)
		return ok;
	rbuf_init(&r, plain, len - WIRE_HEADER_LEN - WIRE_TAG_LEN);
	wire_get_preamble(&r, &pre);
	c->nonce = r.err ? 0 : pre.nonce;
	c->has_hello = wire_next(&r, &type, &body) && type == WF_HELLO &&
	    wire_get_hello(&body, &c->hello);
	c->serves = wire_next(&r, &type, &body) && type == WF_BEAT &&
	    wire_get_beat(&body, &beat) && beat.vouch != 0;
	return true;
}

/* Sends l->plain, sealed with the key generation that the sender used. */
static void
send_back(struct link_layer *l, const struct wire_header *of, uint64_t counter,
    unsigned link, struct bus *bus)
{
	struct wire_header h = { .version = WIRE_HEADER_VERSION,
		.keyid = of->keyid,
		.voice = WV_ENGINE,
		.link = of->link,
		.cluster = l->cluster,
		.from = l->self,
		.to = of->from,
		.incarnation = l->inc,
		.counter = counter };
	const struct seal_gen *key = l->own;
	struct action *act;

	while (key->gen != h.keyid)
		key++;
	link_box(l, &key->key, &h, &l->plain);
	act = actions_add(bus->out, ACT_SEND, l->out.data, l->out.len);
	act->node = h.to;
	act->link = link;
	act->code = SEND_BACK;
}

/*
 * Earlier versions ignore WF_REMOVED.  Their engine exits on reading that a
 * later incarnation of its node is known, so it never gets into a view.
 */
static void
stop_old_version(struct link_layer *l, const struct wire_header *h)
{
	struct wire_beat b = { .life = h->incarnation + 1 };

	wire_put_beat(&l->plain, &b);
}

/* p: the configured peer with the sender's id, or NULL. */
static void
send_removal_notice(struct link_layer *l, struct peer *p,
    const struct wire_header *h, const struct sender *c, unsigned link,
    struct bus *bus)
{
	struct wire_preamble pre = { .echo = c->nonce };
	struct wire_removed w = { .flags = 0 };
	struct standing st;

	l->standing(l->standing_arg, &st);
	w.base = st.base;
	if (st.leased)
		w.flags |= WIRE_REMOVED_LEASE;
	if (p != NULL)
		strlcpy(w.name, names_of(l->conf, p->id), sizeof(w.name));
	else if (names_of(l->conf, h->from) != NULL)
		w.flags |= WIRE_REMOVED_ONCE;
	/* Above every past session's number, and below every future one's. */
	l->seq_used = MAX(l->seq_used, p == NULL ? 1U : 0U);
	pre.seq = p != NULL ? p->seq : l->seq_used;
	wbuf_reset(&l->plain);
	wire_put_preamble(&l->plain, &pre);
	wire_put_removed(&l->plain, &w);
	if ((w.flags & WIRE_REMOVED_ONCE) != 0 && c->has_hello &&
	    (c->hello.features & FEATURE_REMOVED) == 0 &&
	    (st.leased || (!c->serves && !st.outside)))
		stop_old_version(l, h);
	send_back(l, h, p != NULL ? ++p->counter : ++l->counter_used, link,
	    bus); /* link_unknown.2 */
}

void
unknown_packet(struct link_layer *l, const struct wire_header *h, unsigned link,
    const uint8_t *data, size_t len, struct bus *bus)
{
	struct peer *p = link_peer(l, h->from);
	struct answered *a;
	struct sender c;

	if (l->standing == NULL || h->cluster != l->cluster ||
	    h->to != l->self || h->from == l->self || h->from == 0 ||
	    (p != NULL && h->incarnation == p->cur.inc))
		return;
	a = find_answer_slot(l, h->from);
	if ((a->node == h->from && bus->now < a->next[link]) ||
	    !authenticate_sender(l, h, data, len, &c)) /* link_unknown.1 */
		return;
	/* With another configuration it may be the id's previous owner. */
	if (p != NULL &&
	    (!c.has_hello ||
		memcmp(c.hello.conf, l->conf->hash, sizeof(c.hello.conf)) == 0))
		return;
	if (a->node != h->from)
		*a = (struct answered){ .node = h->from };
	a->last = bus->now;
	a->next[link] = bus->now + l->conf->heartbeat_us / 2;
	if (p == NULL)
		bus_note(bus, NOTE_STRANGER, NULL, 0)->node = h->from;
	if (c.nonce != 0)
		send_removal_notice(l, p, h, &c, link, bus);
}

void
unknown_answered(struct link_layer *l, struct peer *p, uint64_t echo,
    struct rbuf *body, struct bus *bus)
{
	struct wire_removed w;
	struct note *n;

	if (!wire_get_removed(body, &w)) {
		link_refuse(l, p, LR_MALFORMED, bus, NULL);
		return;
	}
	if ((l->features & FEATURE_REMOVED) == 0 ||
	    echo != p->nonce || /* link_unknown.3 */
	    strcmp(w.name, names_of(l->conf, l->self)) == 0)
		return;
	/* It receives our heartbeats, so do not slow them down. */
	p->refused_at = bus->now;
	n = bus_note(bus, NOTE_REMOVED, &w, sizeof(w));
	n->removed = (const void *)n->data;
	n->node = p->id;
}
