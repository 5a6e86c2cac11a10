/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Removed nodes keep their old cluster.yaml, by which they may be a majority.
 * They would fence the remaining nodes and mount the volumes beside them.  So
 * the remaining nodes answer their datagrams with a notice (link_unknown.c),
 * and a node that accepts a notice stays out of all views.
 *
 * But the sender's file may be the outdated one.  Hence:
 *
 * removal.1  A node without a lease accepts the notice of a node that holds
 *            one.
 * removal.2  A node with a lease accepts it only if the sender holds one too,
 *            and has it on record as removed: one of two clusters must stop.
 * removal.3  The notice of a node without a lease counts only while its last
 *            primary view is later than ours and every peer's; or while it is
 *            heard and has us on record as removed, we have been in no primary
 *            view, and no peer has quorum.
 * removal.4  A notice is stored on disk, since its sender may be rebooting next
 *            time.  A starting node reads it before it forms a view that lacks
 *            a node.
 * removal.5  A notice is void once its sender has a session with us or is not
 *            in our file, or when the sender is silent and a peer was in a
 *            later primary view.
 * removal.6  An incarnation that has been in a primary view exits when it
 *            accepts a notice.
 *
 * The disk also keeps the name of each node that was ever configured here.
 *
 * clusterd-protocol(7), section 3.5.
 */

#include <stdio.h>

#include "core/common/names.h"
#include "core/link/wire.h"
#include "node_internal.h"

#define LOAD_US	    UINT64_C(10000000) /* removal.4: wait for the disk */
#define KNOWN_MAX   (2 * CONF_NODES_MAX)
#define ENTRY_NAMES 10 /* names per stored entry */

/* Entries of PAST_REMOVED: u8 type, then: */
enum entry {
	RE_NAMES = 1, /* {u16 node; str name} up to the end */
	RE_NOTICE     /* struct notice, up to name */
};

struct notice {
	uint16_t from; /* 0: there is none */
	uint8_t flags; /* WIRE_REMOVED_* */
	bool reused;   /* our id has another name there */
	uint64_t base; /* sender's last primary view, or ours if later */
	char name[CONF_NAME_MAX + 1]; /* ours */
	uint64_t fresh_until;	      /* us; the sender counts as heard */
};

struct removal {
	struct node *nd;
	struct conf_known known; /* oldest first */
	struct conf_name names[KNOWN_MAX];
	bool stored[KNOWN_MAX];
	bool has_past;
	bool loaded; /* all stored entries are read */
	struct notice notice;
	bool barred;  /* as last passed to member_bar() */
	bool decided; /* this incarnation accepted or voided a notice */
	unsigned nheard;
	struct {
		uint16_t node;
		uint64_t until;
	} heard[CONF_NODES_MAX];
};

static void
store_record(struct removal *r, struct wbuf *w)
{
	ASSERT(!w->err);
	actions_add(r->nd->bus.out, ACT_PAST, w->data, w->len)->code =
	    PAST_REMOVED;
	wbuf_free(w);
}

/* Names. */

static void
drop_oldest(struct removal *r)
{
	unsigned i = 0;

	while (conf_node(r->nd->conf, r->names[i].id) != NULL)
		i++;
	for (r->known.n--; i < r->known.n; i++) {
		r->names[i] = r->names[i + 1];
		r->stored[i] = r->stored[i + 1];
	}
}

/* stored: the name is from the disk.  Our configuration takes precedence. */
static void
learn_name(struct removal *r, uint16_t id, const char *name, bool stored)
{
	const struct conf_node *cn = conf_node(r->nd->conf, id);
	unsigned i;

	for (i = 0; i < r->known.n && r->names[i].id != id; i++)
		;
	if (i == KNOWN_MAX) {
		drop_oldest(r);
		i--;
	}
	if (i == r->known.n)
		r->known.n++;
	else if (!stored && strcmp(r->names[i].name, name) == 0)
		return;
	r->names[i].id = id;
	strlcpy(r->names[i].name, cn != NULL ? cn->name : name,
	    sizeof(r->names[i].name));
	r->stored[i] = stored && strcmp(r->names[i].name, name) == 0;
}

static void
learn_conf(struct removal *r)
{
	struct conf *c = r->nd->conf;
	unsigned i;

	c->known = &r->known;
	for (i = 0; i < c->nnodes; i++)
		learn_name(r, c->nodes[i].id, c->nodes[i].name, false);
}

static void
store_names(struct removal *r)
{
	unsigned i, n = 0;
	struct wbuf w;

	for (i = 0; r->loaded && i < r->known.n; i++) {
		if (r->stored[i])
			continue;
		r->stored[i] = true;
		if (n++ == 0) {
			wbuf_init(&w, 1024);
			wbuf_u8(&w, RE_NAMES);
		}
		wbuf_u16(&w, r->names[i].id);
		wbuf_str(&w, r->names[i].name);
		if (n == ENTRY_NAMES) {
			store_record(r, &w);
			n = 0;
		}
	}
	if (n > 0)
		store_record(r, &w);
}

/* Unconfigured nodes that we hear. */

static void
notify_heard(struct removal *r, uint16_t node, bool heard)
{
	struct note *n = bus_note(&r->nd->bus, NOTE_PEER_HEARD, NULL, 0);

	n->node = node;
	n->peer_heard.heard = heard;
	n->peer_heard.from = HEARD_STRANGER;
}

static void
hear_stranger(struct removal *r, uint16_t node)
{
	struct node *nd = r->nd;
	unsigned i;

	for (i = 0; i < r->nheard && r->heard[i].node != node; i++)
		;
	if (i == NITEMS(r->heard))
		return;
	r->heard[i].node = node;
	r->heard[i].until = nd->now + nd->conf->failure_timeout_us;
	if (i < r->nheard)
		return;
	r->nheard++;
	notify_heard(r, node, true);
	if (names_of(nd->conf, node) != NULL)
		bus_event(&nd->bus, EVK_NODE, EVL_WARN,
		    "%s: kept out, because it was removed from cluster.yaml "
		    "and still runs; type there: systemctl disable --now "
		    "clusterd",
		    bus_name(&nd->bus, node));
}

static void
expire_heard(struct removal *r)
{
	unsigned i = 0;

	while (i < r->nheard) {
		if (r->heard[i].until > r->nd->now) {
			i++;
			continue;
		}
		notify_heard(r, r->heard[i].node, false);
		r->heard[i] = r->heard[--r->nheard];
	}
}

static bool
any_link_up(const struct removal *r, const struct conf *old, uint16_t node)
{
	struct link_info info = { .up = false };
	unsigned i;

	for (i = 0; i < old->nlinks && !info.up; i++)
		link_get(r->nd->link, node, i, &info);
	return info.up;
}

/* Our own removal. */

static bool
has_lease(const struct node *nd)
{
	return lease_until(nd->lease) > nd->now;
}

static uint64_t
own_base(const struct node *nd)
{
	return member_get_stored(nd->member)->prim_epoch;
}

static void
get_standing(const void *arg, struct standing *st)
{
	const struct node *nd = arg;

	st->base = own_base(nd);
	st->leased = has_lease(nd);
	(void)member_peer_base(nd->member, &st->outside);
}

static bool
from_leaseholder(const struct notice *n)
{
	return (n->flags & WIRE_REMOVED_LEASE) != 0;
}

static bool
is_void(const struct removal *r, const struct notice *n)
{
	const struct node *nd = r->nd;
	bool primary;
	uint64_t peers = member_peer_base(nd->member, &primary);

	if (conf_node(nd->conf, n->from) == NULL ||
	    strcmp(n->name, names_of(nd->conf, nd->self)) != 0)
		return true; /* removal.5 */
	if (member_session(nd->member, n->from) != 0 &&
	    (!n->reused || conf_commit_compatible(nd->conf_commit, n->from)))
		return true; /* removal.5 */
	if (!from_leaseholder(n) && (n->flags & WIRE_REMOVED_ONCE) != 0 &&
	    !primary && nd->now < n->fresh_until && !member_served(nd->member))
		return false; /* removal.3 */
	if (!from_leaseholder(n))
		return MAX(own_base(nd), peers) >= n->base;  /* removal.3 */
	return nd->now >= n->fresh_until && peers > n->base; /* removal.5 */
}

static void
store_notice(struct removal *r)
{
	const struct notice *n = &r->notice;
	struct wbuf w;

	r->decided = true;
	wbuf_init(&w, 256);
	wbuf_u8(&w, RE_NOTICE);
	wbuf_u16(&w, n->from);
	wbuf_u8(&w, n->flags);
	wbuf_u8(&w, n->reused);
	wbuf_u64(&w, n->base);
	wbuf_str(&w, n->name);
	store_record(r, &w); /* removal.4 */
}

static void
load_notice(struct removal *r, struct rbuf *b)
{
	struct notice n = { .from = rbuf_u16(b) };

	n.flags = rbuf_u8(b);
	n.reused = rbuf_u8(b) != 0;
	n.base = rbuf_u64(b);
	rbuf_str(b, n.name, sizeof(n.name));
	if (!b->err && !r->decided)
		r->notice = n;
}

static void
got_notice(struct removal *r, uint16_t from, const struct wire_removed *w)
{
	const struct node *nd = r->nd;
	struct notice n = { .from = from,
		.flags = w->flags,
		.reused = w->name[0] != '\0',
		.base = w->base,
		.fresh_until = nd->now + 2 * nd->conf->failure_timeout_us };
	struct notice *have = &r->notice;

	strlcpy(n.name, names_of(nd->conf, nd->self), sizeof(n.name));
	if (from_leaseholder(&n))
		n.base = MAX(n.base, own_base(nd));
	if (has_lease(nd) &&
	    (!from_leaseholder(&n) || (n.flags & WIRE_REMOVED_ONCE) == 0))
		return; /* removal.2 */
	if (is_void(r, &n))
		return;
	if (have->from != 0 && r->barred &&
	    (from_leaseholder(have) || !from_leaseholder(&n))) {
		have->fresh_until = n.fresh_until;
		return;
	}
	*have = n;
	store_notice(r);
}

bool
removal_why(const struct removal *r, char *text, size_t size)
{
	const struct notice *n = &r->notice;
	const char *by;

	if (!r->barred)
		return false;
	by = names_of(r->nd->conf, n->from);
	if (n->reused)
		snprintf(text, size,
		    "this node was removed from the cluster: the cluster.yaml "
		    "of %s gives its id to another node",
		    by);
	else
		snprintf(text, size,
		    "this node was removed from the cluster%s: the "
		    "cluster.yaml of %s does not list it",
		    (n->flags & WIRE_REMOVED_ONCE) != 0 ||
			    own_base(r->nd) != 0 ?
			"" :
			", or is not added yet",
		    by);
	return true;
}

void
removal_next(const struct removal *r, char *text, size_t size)
{
	snprintf(text, size,
	    "type here: systemctl disable --now clusterd; or add this node%s "
	    "to cluster.yaml on %s, and type there: reload",
	    r->notice.reused ? " with a new id" : "",
	    names_of(r->nd->conf, r->notice.from));
}

static void
apply_notice(struct removal *r)
{
	struct node *nd = r->nd;
	char why[256], next[256];

	if (r->notice.from != 0 && is_void(r, &r->notice)) {
		memset(&r->notice, 0, sizeof(r->notice));
		store_notice(r);
	}
	if (r->barred != (r->notice.from != 0)) {
		r->barred = !r->barred;
		member_bar(nd->member, r->barred, &nd->bus);
		if (removal_why(r, why, sizeof(why))) {
			removal_next(r, next, sizeof(next));
			bus_event(&nd->bus, EVK_NODE, EVL_WARN, "%s; %s", why,
			    next);
		} else
			bus_event(&nd->bus, EVK_NODE, EVL_INFO,
			    "this node may join views again, because the "
			    "notice of its removal is outdated");
	}
	if (member_served(nd->member) && removal_why(r, why, sizeof(why)))
		bus_note(&nd->bus, NOTE_DIE, why,
		    strlen(why) + 1); /* removal.6 */
}

/* The interface. */

struct removal *
removal_new(struct node *nd, bool has_past)
{
	struct removal *r = calloc(1, sizeof(*r));

	if (r == NULL)
		return NULL;
	r->nd = nd;
	r->has_past = has_past;
	r->known.v = r->names;
	learn_conf(r);
	link_standing(nd->link, get_standing, nd);
	return r;
}

void
removal_free(struct removal *r)
{
	free(r);
}

void
removal_start(struct removal *r)
{
	actions_add(r->nd->bus.out, ACT_PAST, NULL, 0)->code = PAST_REMOVED;
	if (r->has_past)
		member_defer(r->nd->member, r->nd->now + LOAD_US, &r->nd->bus);
}

void
removal_loaded(struct removal *r, const void *data, size_t len)
{
	char name[CONF_NAME_MAX + 1];
	struct rbuf b;
	unsigned type;
	uint16_t id;

	if (len == 0) {
		r->loaded = true;
		store_names(r);
		apply_notice(r);
		member_defer(r->nd->member, 0, &r->nd->bus);
		return;
	}
	rbuf_init(&b, data, len);
	type = rbuf_u8(&b);
	if (type == RE_NOTICE)
		load_notice(r, &b);
	while (type == RE_NAMES && !b.err && rbuf_left(&b) > 0) {
		id = rbuf_u16(&b);
		rbuf_str(&b, name, sizeof(name));
		if (!b.err && id != 0)
			learn_name(r, id, name, true);
	}
}

void
removal_conf(struct removal *r, const struct conf *old)
{
	const struct conf_node *cn;

	learn_conf(r);
	store_names(r);
	for (cn = old->nodes; cn < old->nodes + old->nnodes; cn++)
		if (conf_node(r->nd->conf, cn->id) == NULL &&
		    any_link_up(r, old, cn->id))
			hear_stranger(r, cn->id);
}

void
removal_note(struct removal *r, const struct note *note)
{
	if (note->type == NOTE_STRANGER) {
		hear_stranger(r, note->node);
		return;
	}
	got_notice(r, note->node, note->removed);
	apply_notice(r);
}

void
removal_step(struct removal *r)
{
	expire_heard(r);
	/* A later stored entry may void an earlier one. */
	if (r->loaded || r->decided)
		apply_notice(r);
}

uint64_t
removal_deadline(const struct removal *r)
{
	uint64_t d = UINT64_MAX;
	unsigned i;

	for (i = 0; i < r->nheard; i++)
		d = MIN(d, r->heard[i].until);
	return d;
}
