/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tracks which text each node uses.  A node sends its status when a session
 * begins and after each change; streams are ordered, so the status precedes its
 * later membership messages.  The statuses decide which nodes can share a view,
 * and which text a view has.  The invariants are in conf_commit.c.
 *
 * A peer without FEATURE_REVISE has a session only while its file means the
 * same as ours, and is admitted only while no change is in progress.
 */

#include "core/common/version.h"
#include "conf_commit_internal.h"

/* Messages of CHAN_REVISE: u8 type, then: */
enum peer_msg {
	RP_STATUS = 1, /* struct conf_status */
	RP_FETCH,      /* - */
	/*
	 * u64 epoch; u32 number; id; blob: our text; with FEATURE_SIGNED, its
	 * signature if there is one
	 */
	RP_TEXT
};

static struct conf_commit_peer *
find_peer(const struct conf_commit *r, uint16_t node)
{
	const struct conf_commit_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (p->node == node)
			return (struct conf_commit_peer *)(uintptr_t)p;
	return NULL;
}

static bool
can_apply(const struct conf_status *st, const uint8_t *id)
{
	return conf_commit_same(st->now.id, id) ||
	    (st->ready && conf_commit_same(st->next, id));
}

/* conf_commit.8.  A member's status may lag behind the order. */
static bool
is_co_member(const struct conf_commit *r, const struct conf_commit_peer *p)
{
	return r->was_primary && view_has(&r->view, p->node, p->inc) &&
	    (!p->known || p->st.base <= r->view.epoch);
}

/*
 * The id of a text with number 0 leaves out quorum and secrets.  Two revisions
 * of older versions may differ in these, so the difference counts only against
 * a pending file, or against a text that came into force while we were away.
 */
static bool
meaning_differs(const struct conf_commit *r, const struct conf_status *st)
{
	/*
	 * We may have entered a view with it, and stopped before it was stored.
	 */
	bool later = st->now.epoch > r->st.now.epoch &&
	    (st->now.epoch > r->st.base ||
		(st->base >= r->st.base && r->st.now.epoch != 0));

	return !r->was_primary && conf_commit_same(st->now.id, r->st.now.id) &&
	    !conf_commit_none(st->meaning) &&
	    !conf_commit_same(st->meaning, r->conf->meaning) &&
	    (r->st.tentative || later);
}

static bool
is_compatible(const struct conf_commit *r, const struct conf_commit_peer *p)
{
	if (!p->supported)
		return r->p.state == PR_NONE;
	if (is_co_member(r, p))
		return true;
	if (r->st.probes || p->st.probes || meaning_differs(r, &p->st))
		return false;
	return p->known &&
	    (can_apply(&r->st, p->st.now.id) ||
		can_apply(&p->st, r->st.now.id));
}

bool
conf_commit_compatible(const struct conf_commit *r, uint16_t node)
{
	const struct conf_commit_peer *p;

	if (!r->on)
		return true;
	p = find_peer(r, node);
	return p != NULL && p->up && p->compatible;
}

const struct conf_status *
conf_commit_status(const struct conf_commit *r, uint16_t node)
{
	const struct conf_commit_peer *p;

	if (node == r->self)
		return &r->st;
	p = find_peer(r, node);
	return p != NULL && p->up && p->known ? &p->st : NULL;
}

/* Could all members use the text with this id? */
static bool
all_can_apply(const struct conf_commit *r, const struct view *v,
    const uint8_t *id)
{
	const struct conf_status *st;
	unsigned i;

	for (i = 0; i < v->n; i++) {
		st = conf_commit_status(r, v->members[i].node);
		if (st == NULL || !can_apply(st, id))
			return false;
	}
	return true;
}

/* conf_commit.2 */
bool
conf_commit_pick(const struct conf_commit *r, struct view *v)
{
	const struct conf_status *st;
	unsigned i;

	if (!r->on || (v->features & FEATURE_REVISE) == 0)
		return true;
	for (i = 0; i < v->n; i++) {
		st = conf_commit_status(r, v->members[i].node);
		if (st == NULL || !all_can_apply(r, v, st->now.id))
			continue;
		memcpy(v->revision, st->now.id, REVISION_ID);
		return true;
	}
	return false;
}

const struct conf *
conf_commit_picked(const struct conf_commit *r, const struct view *v)
{
	if (r == NULL || !r->st.ready ||
	    !conf_commit_same(r->st.next, v->revision))
		return NULL;
	return r->p.conf;
}

bool
conf_commit_accepts(const struct conf_commit *r, const struct view *v)
{
	return !r->on || !v->primary || (v->features & FEATURE_REVISE) == 0 ||
	    can_apply(&r->st, v->revision);
}

/* conf_commit_join.3 */
bool
conf_commit_waits(const struct conf_commit *r, const struct vote_nodes *members)
{
	const struct conf_status *st;
	bool waits = false;
	unsigned i;

	for (i = 0; i < members->n; i++) {
		st = conf_commit_status(r, members->v[i]);
		if (st != NULL && st->now.epoch != 0)
			return false;
		waits |= st != NULL && st->waits;
	}
	for (i = 0; waits && i < r->conf->nnodes; i++)
		if (!vote_has(members, r->conf->nodes[i].id))
			return true;
	return false;
}

void
conf_commit_reset_old(const struct conf_commit *r, struct bus *bus)
{
	static const char why[] = "cluster.yaml has changed";
	const struct conf_commit_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (p->up && !p->supported)
			bus_note(bus, NOTE_PEER_RESET, why, sizeof(why))->node =
			    p->node;
}

/* Messages. */

static void
send_message(uint16_t node, const struct wbuf *w, struct bus *bus)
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
conf_commit_get_revision(struct rbuf *b, struct revision *rev)
{
	rev->epoch = rbuf_u64(b);
	rev->number = rbuf_u32(b);
	get_id(b, rev->id);
}

/* The last part needs FEATURE_SIGNED. */
static void
send_status(const struct conf_commit *r, struct conf_commit_peer *p,
    struct bus *bus)
{
	const struct conf_status *st = &r->st;
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u8(&w, RP_STATUS);
	wbuf_u64(&w, st->base);
	wbuf_u8(&w,
	    (uint8_t)(st->primary | st->ready << 1 |
		(st->pending != PENDING_NO) << 2 | st->has_sig << 3));
	put_revision(&w, &st->now);
	wbuf_bytes(&w, st->next, REVISION_ID);
	if (p->sigs) {
		wbuf_u8(&w,
		    (uint8_t)(st->tentative | st->waits << 1 |
			st->probes << 2));
		wbuf_u8(&w,
		    st->pending == PENDING_REFUSED && !p->is_0_7 ?
			PENDING_RELOAD :
			st->pending);
		wbuf_bytes(&w, st->started, REVISION_ID);
		wbuf_bytes(&w, st->meaning, REVISION_ID);
	}
	send_message(p->node, &w, bus);
	wbuf_free(&w);
	p->has_ours = true;
}

static void
got_status(struct conf_commit_peer *p, struct rbuf *b)
{
	struct conf_status st;
	unsigned flags;

	memset(&st, 0, sizeof(st));
	st.base = rbuf_u64(b);
	flags = rbuf_u8(b);
	st.primary = (flags & 1) != 0;
	st.ready = (flags & 2) != 0;
	st.pending = (flags & 4) != 0 ? PENDING_RELOAD : PENDING_NO;
	st.has_sig = (flags & 8) != 0;
	conf_commit_get_revision(b, &st.now);
	get_id(b, st.next);
	if (rbuf_left(b) > 0) {
		flags = rbuf_u8(b);
		st.tentative = (flags & 1) != 0;
		st.waits = (flags & 2) != 0;
		st.probes = (flags & 4) != 0;
		st.pending = rbuf_u8(b);
		get_id(b, st.started);
		get_id(b, st.meaning);
	}
	if (!rbuf_done(b) || st.pending >= PENDING_END)
		return;
	p->st = st;
	p->known = true;
}

void
conf_commit_fetch(uint16_t node, struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, 8);
	wbuf_u8(&w, RP_FETCH);
	send_message(node, &w, bus);
	wbuf_free(&w);
}

static void
send_text(const struct conf_commit *r, const struct conf_commit_peer *p,
    struct bus *bus)
{
	struct wbuf w;

	if (r->len > CONF_COMMIT_TEXT_MAX)
		return;
	wbuf_init(&w, CONF_COMMIT_TEXT_MAX + 256);
	wbuf_u8(&w, RP_TEXT);
	put_revision(&w, &r->st.now);
	wbuf_blob(&w, r->text, r->len);
	if (p->sigs && r->st.has_sig)
		wbuf_bytes(&w, r->sig, SIG_LEN);
	send_message(p->node, &w, bus);
	wbuf_free(&w);
}

static void
handle_message(struct conf_commit *r, const struct note *note, struct bus *bus)
{
	struct conf_commit_peer *p = find_peer(r, note->node);
	struct rbuf b;

	if (p == NULL || !p->up || p->inc != note->inc)
		return;
	rbuf_init(&b, note->data, note->len);
	switch (rbuf_u8(&b)) {
	case RP_STATUS:
		got_status(p, &b);
		break;
	case RP_FETCH:
		if (rbuf_done(&b))
			send_text(r, p, bus);
		break;
	case RP_TEXT:
		conf_commit_join_text(r, note, &b, bus);
		break;
	default:
		break;
	}
}

void
conf_commit_peer_note(struct conf_commit *r, const struct note *note,
    struct bus *bus)
{
	struct conf_commit_peer *p;

	switch (note->type) {
	case NOTE_PEER_UP:
		p = find_peer(r, note->node);
		if (p == NULL)
			p = find_peer(r, 0);
		if (p == NULL)
			break;
		memset(p, 0, sizeof(*p));
		p->node = note->node;
		p->inc = note->inc;
		p->up = true;
		p->supported = (note->peer_up.features & FEATURE_REVISE) != 0;
		p->sigs = (note->peer_up.features & FEATURE_SIGNED) != 0;
		p->is_0_7 = (note->peer_up.features & FEATURE_0_7) != 0;
		break;
	case NOTE_PEER_DOWN:
	case NOTE_PEER_GONE:
		p = find_peer(r, note->node);
		if (p != NULL && p->inc == note->inc)
			memset(p, 0, sizeof(*p));
		conf_commit_join_lost(r, note->node);
		break;
	case NOTE_MESSAGE:
		handle_message(r, note, bus);
		break;
	default:
		break;
	}
}

/* Acting on changes. */

static bool
same_status(const struct conf_status *a, const struct conf_status *b)
{
	return a->base == b->base && a->primary == b->primary &&
	    a->ready == b->ready && a->pending == b->pending &&
	    a->has_sig == b->has_sig && a->now.epoch == b->now.epoch &&
	    a->now.number == b->now.number && a->tentative == b->tentative &&
	    a->probes == b->probes && conf_commit_same(a->now.id, b->now.id) &&
	    conf_commit_same(a->next, b->next) &&
	    conf_commit_same(a->started, b->started) &&
	    conf_commit_same(a->meaning, b->meaning);
}

enum pending
conf_commit_pending(const struct conf_commit *r, uint16_t node)
{
	const struct conf_status *st = conf_commit_status(r, node);

	return st == NULL ? PENDING_NO : st->pending;
}

/* Does this peer rule out that all nodes start with our pending file? */
static bool
ends_probe(const struct conf_commit *r, const struct conf_commit_peer *p)
{
	if (!p->supported)
		return true;
	if (!p->known || p->st.tentative)
		return false;
	return !p->st.probes || !conf_commit_same(p->st.started, r->st.started);
}

/* With an older member, files may differ in quorum and secrets. */
static void
update_status(struct conf_commit *r)
{
	bool mixed = r->was_primary && (r->view.features & FEATURE_SIGNED) == 0;
	const struct conf_commit_peer *p;

	r->st.pending = r->file.pending;
	memset(r->st.started, 0, REVISION_ID);
	if (!r->start_void)
		memcpy(r->st.started, r->file.started, REVISION_ID);
	memset(r->st.meaning, 0, REVISION_ID);
	if (r->st.now.number == 0 && !mixed)
		memcpy(r->st.meaning, r->conf->meaning, REVISION_ID);
	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++) {
		if (!r->st.probes || r->switched || !p->up || !ends_probe(r, p))
			continue;
		r->st.probes = false;
		r->switch_at = UINT64_MAX;
	}
}

void
conf_commit_settle(struct conf_commit *r, struct bus *bus)
{
	bool fit, other = false, changed;
	struct conf_commit_peer *p;

	update_status(r);
	changed = !same_status(&r->sent, &r->st);
	r->sent = r->st;
	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++) {
		if (!p->up)
			continue;
		if (p->supported && (changed || !p->has_ours))
			send_status(r, p, bus);
		fit = is_compatible(r, p);
		other |= fit != p->compatible;
		p->compatible = fit;
	}
	/* The note must be delivered before the peer's next message. */
	if (other)
		bus_note_next(bus, NOTE_FITS);
	conf_commit_join_poll(r, bus);
	request_poll(r, bus);
}
