/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Who goes by which text.  Each node tells its peers as a session begins, and when
 * that has changed: before all that it says later about views, as what a peer sends
 * stays in order.  From that follow who can be in a view with whom, and which text a
 * view has.  The numbered rules are in revise.c.
 *
 * Whoever lacks FEATURE_REVISE has a session with us only while its file means the
 * same as ours, and is let in when nothing is under way here.
 */

#include "core/common/version.h"
#include "revise_internal.h"

/* Messages of CHAN_REVISE: u8 type, then: */
enum peer_msg {
	RP_STAND = 1, /* struct stand */
	RP_WANT,      /* - */
	RP_TEXT	      /* u64 epoch; u32 number; id; blob: what we go by; with
			 FEATURE_SIGNED, its signature if there is one */
};

static struct revise_peer *
find(const struct revise *r, uint16_t node)
{
	const struct revise_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (p->node == node)
			return (struct revise_peer *)(uintptr_t)p;
	return NULL;
}

static bool
same(const uint8_t *a, const uint8_t *b)
{
	return memcmp(a, b, REVISION_ID) == 0;
}

static bool
can_take(const struct stand *st, const uint8_t *id)
{
	return same(st->now.id, id) || (st->ready && same(st->next, id));
}

/* T8.  What it says of itself may still be on its way when the order has told more. */
static bool
goes_along(const struct revise *r, const struct revise_peer *p)
{
	return r->lived && view_has(&r->view, p->node, p->inc) &&
	    (!p->known || p->st.base <= r->view.epoch);
}

static bool
fits(const struct revise *r, const struct revise_peer *p)
{
	if (!p->able)
		return r->p.state == PR_NONE;
	if (goes_along(r, p))
		return true;
	return p->known &&
	    (can_take(&r->st, p->st.now.id) || can_take(&p->st, r->st.now.id));
}

bool
revise_fits(const struct revise *r, uint16_t node)
{
	const struct revise_peer *p;

	if (!r->on)
		return true;
	p = find(r, node);
	return p != NULL && p->up && p->fits;
}

static const struct stand *
stand_of(const struct revise *r, uint16_t node)
{
	const struct revise_peer *p;

	if (node == r->self)
		return &r->st;
	p = find(r, node);
	return p != NULL && p->up && p->known ? &p->st : NULL;
}

/* Could all of them go by what this one has taken? */
static bool
all_take(const struct revise *r, const struct view *v, const uint8_t *id)
{
	const struct stand *st;
	unsigned i;

	for (i = 0; i < v->n; i++) {
		st = stand_of(r, v->members[i].node);
		if (st == NULL || !can_take(st, id))
			return false;
	}
	return true;
}

/* T2 */
bool
revise_pick(const struct revise *r, struct view *v)
{
	const struct stand *st;
	unsigned i;

	if (!r->on || (v->features & FEATURE_REVISE) == 0)
		return true;
	for (i = 0; i < v->n; i++) {
		st = stand_of(r, v->members[i].node);
		if (st == NULL || !all_take(r, v, st->now.id))
			continue;
		memcpy(v->revision, st->now.id, REVISION_ID);
		return true;
	}
	return false;
}

bool
revise_takes(const struct revise *r, const struct view *v)
{
	return !r->on || !v->primary || (v->features & FEATURE_REVISE) == 0 ||
	    can_take(&r->st, v->revision);
}

void
revise_reset_old(const struct revise *r, struct bus *bus)
{
	static const char why[] = "cluster.yaml is another one now";
	const struct revise_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (p->up && !p->able)
			bus_note(bus, NOTE_PEER_RESET, why, sizeof(why))->node =
			    p->node;
}

/* --- messages --------------------------------------------------------------------- */

static void
send(uint16_t node, const struct wbuf *w, struct bus *bus)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(bus, NOTE_SEND, w->data, w->len);
	n->node = node;
	n->chan = CHAN_REVISE;
}

static void
put_revision(struct wbuf *w, const struct revision *rev)
{
	wbuf_u64(w, rev->epoch);
	wbuf_u32(w, rev->number);
	wbuf_bytes(w, rev->id, REVISION_ID);
}

static void
get_id(struct rbuf *b, uint8_t id[REVISION_ID])
{
	const uint8_t *p = rbuf_take(b, REVISION_ID);

	if (p != NULL)
		memcpy(id, p, REVISION_ID);
}

void
revise_get_revision(struct rbuf *b, struct revision *rev)
{
	rev->epoch = rbuf_u64(b);
	rev->number = rbuf_u32(b);
	get_id(b, rev->id);
}

static void
tell(const struct revise *r, struct revise_peer *p, struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u8(&w, RP_STAND);
	wbuf_u64(&w, r->st.base);
	wbuf_u8(&w,
	    (uint8_t)(r->st.primary | r->st.ready << 1 | r->st.edited << 2 |
		r->st.has_sig << 3));
	put_revision(&w, &r->st.now);
	wbuf_bytes(&w, r->st.next, REVISION_ID);
	send(p->node, &w, bus);
	wbuf_free(&w);
	p->told = true;
}

static void
got_stand(struct revise_peer *p, struct rbuf *b)
{
	struct stand st;
	unsigned flags;

	memset(&st, 0, sizeof(st));
	st.base = rbuf_u64(b);
	flags = rbuf_u8(b);
	st.primary = (flags & 1) != 0;
	st.ready = (flags & 2) != 0;
	st.edited = (flags & 4) != 0;
	st.has_sig = (flags & 8) != 0;
	revise_get_revision(b, &st.now);
	get_id(b, st.next);
	if (!rbuf_done(b))
		return;
	p->st = st;
	p->known = true;
}

void
revise_want(uint16_t node, struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, 8);
	wbuf_u8(&w, RP_WANT);
	send(node, &w, bus);
	wbuf_free(&w);
}

static void
give_text(const struct revise *r, const struct revise_peer *p, struct bus *bus)
{
	struct wbuf w;

	if (r->len > REVISE_TEXT_MAX)
		return;
	wbuf_init(&w, REVISE_TEXT_MAX + 256);
	wbuf_u8(&w, RP_TEXT);
	put_revision(&w, &r->st.now);
	wbuf_blob(&w, r->text, r->len);
	if (p->sigs && r->st.has_sig)
		wbuf_bytes(&w, r->sig, SIG_LEN);
	send(p->node, &w, bus);
	wbuf_free(&w);
}

static void
message(struct revise *r, const struct note *note, struct bus *bus)
{
	struct revise_peer *p = find(r, note->node);
	struct rbuf b;

	if (p == NULL || !p->up || p->inc != note->inc)
		return;
	rbuf_init(&b, note->data, note->len);
	switch (rbuf_u8(&b)) {
	case RP_STAND:
		got_stand(p, &b);
		break;
	case RP_WANT:
		if (rbuf_done(&b))
			give_text(r, p, bus);
		break;
	case RP_TEXT:
		revise_join_text(r, note, &b, bus);
		break;
	default:
		break;
	}
}

void
revise_peer_note(struct revise *r, const struct note *note, struct bus *bus)
{
	struct revise_peer *p;

	switch (note->type) {
	case NOTE_PEER_UP:
		p = find(r, note->node);
		if (p == NULL)
			p = find(r, 0);
		if (p == NULL)
			break;
		memset(p, 0, sizeof(*p));
		p->node = note->node;
		p->inc = note->inc;
		p->up = true;
		p->able = (note->seq & FEATURE_REVISE) != 0;
		p->sigs = (note->seq & FEATURE_SIGNED) != 0;
		break;
	case NOTE_PEER_DOWN:
	case NOTE_PEER_GONE:
		p = find(r, note->node);
		if (p != NULL && p->inc == note->inc)
			memset(p, 0, sizeof(*p));
		revise_join_lost(r, note->node);
		break;
	case NOTE_MESSAGE:
		message(r, note, bus);
		break;
	default:
		break;
	}
}

/* --- what follows ------------------------------------------------------------------ */

static bool
same_stand(const struct stand *a, const struct stand *b)
{
	return a->base == b->base && a->primary == b->primary &&
	    a->ready == b->ready && a->edited == b->edited &&
	    a->has_sig == b->has_sig && a->now.epoch == b->now.epoch &&
	    a->now.number == b->now.number && same(a->now.id, b->now.id) &&
	    same(a->next, b->next);
}

void
revise_edited(struct revise *r, bool edited, struct bus *bus)
{
	r->st.edited = edited;
	if (r->on)
		revise_settle(r, bus);
}

bool
revise_is_edited(const struct revise *r, uint16_t node)
{
	const struct stand *st = stand_of(r, node);

	return st != NULL && st->edited;
}

void
revise_settle(struct revise *r, struct bus *bus)
{
	bool fit, other = false, changed = !same_stand(&r->said, &r->st);
	struct revise_peer *p;

	r->said = r->st;
	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++) {
		if (!p->up)
			continue;
		if (p->able && (changed || !p->told))
			tell(r, p, bus);
		fit = fits(r, p);
		other |= fit != p->fits;
		p->fits = fit;
	}
	/* Before anything else that this peer has said. */
	if (other)
		bus_note_next(bus, NOTE_FITS);
	revise_join_look(r, bus);
}
