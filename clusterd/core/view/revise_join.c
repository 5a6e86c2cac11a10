/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A node that was away, or whose power failed while others changed over, gets their
 * text before it can be in a view with them.  Its parent looks at that like at any
 * other; then the node starts anew with it, for there is nothing yet that would be
 * lost, and all of the text counts, be it what never changes in a running daemon.
 *
 * Whose text it is follows from views (T5).  A file that a person has put there is
 * given to others only by those who have quorum with it: else two that were edited
 * while all was off would each be as good as the other.
 */

#include <stdio.h>

#include "revise_internal.h"

#define ANSWER_US UINT64_C(20000000)
/* The file of this machine may have been mended by then. */
#define RETRY_US UINT64_C(10000000)

static int
cmp(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

/* T5.  The last one decides nothing that matters, but all decide alike. */
static int
newer(const struct stand *a, const struct stand *b)
{
	int c = cmp(MAX(a->base, a->now.epoch), MAX(b->base, b->now.epoch));

	if (c == 0)
		c = cmp(a->now.epoch, b->now.epoch);
	if (c == 0)
		c = cmp(a->now.number, b->now.number);
	if (c == 0)
		c = cmp(a->primary, b->primary);
	return c != 0 ? c : memcmp(a->now.id, b->now.id, REVISION_ID);
}

bool
revise_follows(const struct stand *a, const struct stand *b)
{
	return !a->primary && (b->primary || b->now.number > 0) &&
	    newer(b, a) > 0;
}

static void
end(struct revise *r)
{
	free(r->join.text);
	memset(&r->join, 0, sizeof(r->join));
}

/* What it has is the same to the byte: it has only not been told so. */
static void
take_name(struct revise *r, const struct stand *st, struct bus *bus)
{
	struct action *act;

	r->st.now = st->now;
	act = actions_add(bus->out, ACT_REVISE, r->text, r->len);
	act->req = st->now.number;
	act->life = st->now.epoch;
}

/* Not by its text, or not by the number that this has: what was there before may be in
   force again. */
static bool
differs(const struct revise *r, const struct revise_peer *p)
{
	return !p->fits ||
	    (memcmp(r->hash, p->st.now.id, REVISION_ID) == 0 &&
		p->st.now.number > r->st.now.number);
}

/* A person has put here, to the byte, what the others have agreed on: whoever was in a
   later view, it is one text. */
static bool
lacks_name(const struct revise *r, const struct revise_peer *p)
{
	return r->st.now.number == 0 && p->st.now.number > 0 &&
	    memcmp(r->hash, p->st.now.id, REVISION_ID) == 0;
}

/* Of two with the same text, one may have got it by hand, without the signature. */
static bool
better(const struct stand *a, const struct stand *b)
{
	if (a->has_sig != b->has_sig && a->now.number == b->now.number &&
	    a->now.epoch == b->now.epoch && a->primary == b->primary &&
	    memcmp(a->now.id, b->now.id, REVISION_ID) == 0)
		return a->has_sig;
	return newer(a, b) > 0;
}

static const struct revise_peer *
best(const struct revise *r)
{
	const struct revise_peer *p, *b = NULL;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (p->up && p->able && p->known && differs(r, p) &&
		    (revise_follows(&r->st, &p->st) || lacks_name(r, p)) &&
		    (b == NULL || better(&p->st, &b->st)))
			b = p;
	return b;
}

/* Neither yields: a person has to say which file is right. */
static void
tell_odd(struct revise *r, struct bus *bus)
{
	struct revise_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++) {
		if (!p->up || !p->able || !p->known || p->fits || p->odd ||
		    lacks_name(r, p) || revise_follows(&r->st, &p->st) ||
		    revise_follows(&p->st, &r->st))
			continue;
		p->odd = true;
		bus_event(bus, EVK_NODE, EVL_WARN,
		    "node %u: in no view with this one, because its "
		    "cluster.yaml differs from the file here, and no node with "
		    "quorum says which one is right: copy one file to all "
		    "nodes, then restart clusterd",
		    p->node);
	}
}

void
revise_join_look(struct revise *r, struct bus *bus)
{
	const struct revise_peer *p;
	struct join *j = &r->join;

	if (r->lived) {
		if (j->state == JOIN_CHECK)
			actions_add(bus->out, ACT_REVISE_DROP, NULL, 0);
		end(r);
		return;
	}
	tell_odd(r, bus);
	if (j->state != JOIN_NONE && bus->now < j->deadline)
		return;
	if (j->state == JOIN_CHECK)
		actions_add(bus->out, ACT_REVISE_DROP, NULL, 0);
	if (j->state != JOIN_NONE)
		end(r);
	if (bus->now < j->retry_at)
		return;
	j->retry_at = 0;
	p = best(r);
	if (p == NULL)
		return;
	if (memcmp(r->hash, p->st.now.id, REVISION_ID) == 0) {
		take_name(r, &p->st, bus);
		revise_settle(r, bus);
		return;
	}
	j->state = JOIN_WANT;
	j->node = p->node;
	j->inc = p->inc;
	j->deadline = bus->now + ANSWER_US;
	revise_want(p->node, bus);
}

/* Another one may give it. */
void
revise_join_lost(struct revise *r, uint16_t node)
{
	if (r->join.state == JOIN_WANT && r->join.node == node)
		end(r);
}

void
revise_join_text(struct revise *r, const struct note *note, struct rbuf *b,
    struct bus *bus)
{
	struct join *j = &r->join;
	uint8_t id[REVISION_ID], sig[SIG_LEN] = { 0 };
	const uint8_t *text;
	size_t len;

	if (j->state != JOIN_WANT || note->node != j->node ||
	    note->inc != j->inc)
		return;
	revise_get_revision(b, &j->rev);
	text = rbuf_blob(b, &len, REVISE_TEXT_MAX);
	if (rbuf_left(b) > 0)
		rbuf_bytes(b, sig, SIG_LEN);
	if (!rbuf_done(b) || len == 0)
		return;
	revise_hash(id, text, len);
	if (j->rev.number > 0 && memcmp(id, j->rev.id, REVISION_ID) != 0)
		return;
	j->text = malloc(len);
	ASSERT(j->text != NULL);
	memcpy(j->text, text, len);
	j->len = len;
	j->state = JOIN_CHECK;
	j->deadline = bus->now + ANSWER_US;
	j->req = revise_ask_parent(r, note->node, text, len, sig, bus);
}

void
revise_join_checked(struct revise *r, const struct event *ev, struct bus *bus)
{
	static const char why[] = "it goes by the cluster.yaml of the other "
				  "nodes from now on, as a new incarnation";
	struct join *j = &r->join;
	struct action *act;

	if (!ev->ok) {
		bus_event(bus, EVK_NODE, EVL_WARN,
		    "this node joins no view, because it cannot go by the "
		    "cluster.yaml that node %u has: %.*s",
		    j->node, (int)ev->len, (const char *)ev->data);
		end(r);
		j->retry_at = bus->now + RETRY_US;
		return;
	}
	act = actions_add(bus->out, ACT_REVISE, j->text, j->len);
	act->req = j->rev.number;
	act->life = j->rev.epoch;
	act->code = 1;
	end(r);
	bus_note(bus, NOTE_DIE, why, sizeof(why));
}
