/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Chooses the text of a node that has been in no primary view since it started.
 *
 * A node that was away fetches the cluster's text before it can join a view.
 * Its parent validates the text like any other; the node then restarts as a new
 * incarnation, so even keys that need a stop may differ.
 *
 * A daemon that starts with a pending file runs the file tentatively.  Nodes
 * whose files mean the same are compatible, so a full stop brings the file into
 * force.  Nodes with the file may be unable to hear nodes with the revision, so
 * a tentative node without quorum probes periodically: it runs the revision
 * briefly, and keeps it if a node answers that is not in the same situation.
 *
 * conf_commit_join.1  Only a revision is given to other nodes.  A text becomes
 *     one, and gets an epoch, when a node enters a primary view with it.  A
 *     tentative node that hears a node with another text takes the later of the
 *     two revisions.
 * conf_commit_join.2  A restart commits a pending file only if every node
 *     started with it, and no member has seen a change or an unclean loss
 *     since.  Otherwise a fence could bring an edit into force that was never
 *     reloaded.
 * conf_commit_join.3  A tentative text waits for all of its nodes if it cannot
 *     hear the revision's nodes, which may still run and would be fenced; or if
 *     the nodes that it adds could form their own primary view.
 * conf_commit_join.4  A tentative text does not give the id of a node that
 *     awaits its fence to another machine, whose start would count as the end
 *     of the old one.
 */

#include <stdio.h>

#include "core/common/names.h"
#include "conf_commit_internal.h"

#define ANSWER_US UINT64_C(20000000)
/* After a refusal: the local file may have been fixed by then. */
#define RETRY_US UINT64_C(10000000)

static int
compare_u64(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

/* conf_commit.5.  The id is only a tie-breaker on which all nodes agree. */
static int
compare_status(const struct conf_status *a, const struct conf_status *b)
{
	int c =
	    compare_u64(MAX(a->base, a->now.epoch), MAX(b->base, b->now.epoch));

	if (c == 0)
		c = compare_u64(a->now.epoch, b->now.epoch);
	if (c == 0)
		c = compare_u64(a->now.number, b->now.number);
	if (c == 0)
		c = compare_u64(a->primary, b->primary);
	return c != 0 ? c : memcmp(a->now.id, b->now.id, REVISION_ID);
}

/* After a two_node split, both sides have had a view with the same epoch. */
bool
conf_commit_follows(const struct conf_status *a, const struct conf_status *b)
{
	if (a->primary || b->probes)
		return false;
	if (b->primary && b->base >= MAX(a->base, a->now.epoch))
		return true;
	return (b->primary || b->now.epoch > 0) && compare_status(b, a) > 0;
}

/* Without a primary view in its past, a node has no revision to return to. */
void
conf_commit_begin(struct conf_commit *r, const struct conf_commit_file *f,
    const struct member_stored *stored)
{
	unsigned i;
	int at;

	r->file = *f;
	r->st.pending = f->pending;
	if (!r->on || (f->tentative && r->st.base == 0 && f->last.epoch == 0))
		return;
	r->st.tentative = f->tentative;
	r->st.waits = f->waits;
	r->st.probes = f->probes;
	for (i = 0; f->tentative && i < stored->n; i++) {
		at = conf_node_index(r->conf, stored->members[i].node);
		r->reuses |= stored->members[i].victim && at != -1 &&
		    (f->adds >> at & 1) != 0 && !conf_commit_none(f->last.id);
	}
	if (f->switch_us != 0 || r->reuses)
		r->switch_at = 0;
}

bool
conf_commit_is_waiting(const struct conf_commit *r)
{
	return r->st.waits;
}

static bool
can_return(const struct conf_commit *r)
{
	return r->st.tentative && !conf_commit_none(r->file.last.id);
}

/* A tentative node compares its last revision, not its file. */
static bool
is_behind_peer(const struct conf_commit *r, const struct conf_commit_peer *p)
{
	struct conf_status st = r->st;

	if (can_return(r))
		st.now = r->file.last;
	return conf_commit_follows(&st, &p->st);
}

static void
end_join(struct conf_commit *r)
{
	free(r->join.text);
	memset(&r->join, 0, sizeof(r->join));
}

/*
 * Has the peer another text, or our text under a later number?  An earlier text
 * may have come back into force.
 */
static bool
has_other_revision(const struct conf_commit *r,
    const struct conf_commit_peer *p)
{
	return !p->compatible ||
	    (memcmp(r->hash, p->st.now.id, REVISION_ID) == 0 &&
		p->st.now.number > r->st.now.number);
}

/*
 * The committed text was copied here by hand, byte for byte.  It is the same
 * text, whichever node was in the later view.
 */
static bool
lacks_name(const struct conf_commit *r, const struct conf_commit_peer *p)
{
	return !r->st.tentative && !p->st.probes && r->st.now.number == 0 &&
	    p->st.now.number > 0 &&
	    memcmp(r->hash, p->st.now.id, REVISION_ID) == 0;
}

/* Of two peers with the same revision, prefer the one with the signature. */
static bool
is_better_source(const struct conf_status *a, const struct conf_status *b)
{
	if (a->has_sig != b->has_sig && a->now.number == b->now.number &&
	    a->now.epoch == b->now.epoch && a->primary == b->primary &&
	    memcmp(a->now.id, b->now.id, REVISION_ID) == 0)
		return a->has_sig;
	return compare_status(a, b) > 0;
}

static const struct conf_commit_peer *
find_best_peer(const struct conf_commit *r)
{
	const struct conf_commit_peer *p, *b = NULL;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (p->up && p->supported && p->known &&
		    has_other_revision(r, p) &&
		    (is_behind_peer(r, p) || lacks_name(r, p)) &&
		    (b == NULL || is_better_source(&p->st, &b->st)))
			b = p;
	return b;
}

static bool
is_other(const struct conf_commit_peer *p)
{
	return p->up && p->supported && p->known && !p->compatible &&
	    !p->st.probes;
}

/* Warns if neither node yields: the operator must choose the right file. */
static void
warn_mismatch(struct conf_commit *r, struct bus *bus)
{
	struct conf_commit_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++) {
		if (!is_other(p) || p->warned || p->st.tentative ||
		    can_return(r) || lacks_name(r, p) || is_behind_peer(r, p) ||
		    conf_commit_follows(&p->st, &r->st))
			continue;
		p->warned = true;
		bus_event(bus, EVK_NODE, EVL_WARN,
		    "%s: in no view with this one, because its cluster.yaml "
		    "differs from the file here, and no node with quorum "
		    "decides which one is right: copy one file to all nodes, "
		    "then restart clusterd",
		    bus_name(bus, p->node));
	}
}

bool
conf_commit_trouble(const struct conf_commit *r, char *text, size_t size)
{
	const struct conf_commit_peer *p;

	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++) {
		if (!is_other(p) || r->st.probes)
			continue;
		if (r->refused != 0 && !r->was_primary)
			(void)snprintf(text, size,
			    "this node cannot use the cluster.yaml of %s: "
			    "%s",
			    node_name(r->conf, r->refused), r->why);
		else if (!p->is_0_7 && r->conf->new_spelling != 0)
			(void)snprintf(text, size,
			    "%s runs, but stays out, because its version "
			    "cannot read line %u of cluster.yaml: upgrade "
			    "clusterd there",
			    node_name(r->conf, p->node), r->conf->new_spelling);
		else if (r->was_primary)
			(void)snprintf(text, size,
			    "%s runs, but stays out, because it has "
			    "another cluster.yaml: copy this node's file "
			    "there, then type there: systemctl restart "
			    "clusterd",
			    node_name(r->conf, p->node));
		else
			(void)snprintf(text, size,
			    "%s has another cluster.yaml: copy one file "
			    "to all nodes, then type on each: systemctl "
			    "restart clusterd",
			    node_name(r->conf, p->node));
		return true;
	}
	return false;
}

/* Restarts with the revision instead of the file, or the reverse. */
static void
switch_text(struct conf_commit *r, enum revise_how how, const char *why,
    struct bus *bus)
{
	r->switched = true;
	actions_add(bus->out, ACT_REVISE, NULL, 0)->code = how;
	bus_note(bus, NOTE_DIE, why, strlen(why) + 1);
}

/*
 * conf_commit_join.1.  from: the peer with the latest revision, unless that is
 * older than ours.
 */
static bool
must_return(const struct conf_commit *r, const struct conf_commit_peer *from)
{
	const struct conf_commit_peer *p;

	if (!can_return(r))
		return false;
	if (from != NULL)
		return conf_commit_same(from->st.now.id, r->file.last.id) ||
		    conf_commit_same(from->st.now.id, r->st.now.id);
	for (p = r->peers; p < r->peers + CONF_NODES_MAX; p++)
		if (is_other(p))
			return true;
	return false;
}

static void
choose_text(struct conf_commit *r, struct bus *bus)
{
	const struct conf_commit_peer *p =
	    r->st.probes ? NULL : find_best_peer(r);
	struct join *j = &r->join;

	if (r->reuses)
		switch_text(r, REVISE_RETURN,
		    "its edited cluster.yaml has a new node with the id of "
		    "one that awaits its fence: it starts again with its last "
		    "revision",
		    bus);
	else if (must_return(r, p))
		switch_text(r, REVISE_RETURN,
		    "other nodes do not have its edited cluster.yaml: it "
		    "starts again with its last revision, and the file stays "
		    "pending",
		    bus);
	else if (p != NULL && conf_commit_same(r->hash, p->st.now.id)) {
		conf_commit_name(r, &p->st.now, bus);
		r->switch_at = UINT64_MAX;
		conf_commit_settle(r, bus);
	} else if (p != NULL) {
		j->state = JOIN_FETCH;
		j->node = p->node;
		j->inc = p->inc;
		j->base = p->st.base;
		j->deadline = bus->now + ANSWER_US;
		conf_commit_fetch(p->node, bus);
	} else if (bus->now >= r->switch_at)
		switch_text(r, REVISE_PROBE,
		    r->st.probes ?
			"no node uses its last revision: it starts again with "
			"its edited cluster.yaml" :
			"it has no quorum with its edited cluster.yaml: it "
			"looks for nodes that use its last revision",
		    bus);
}

void
conf_commit_join_poll(struct conf_commit *r, struct bus *bus)
{
	struct join *j = &r->join;

	if (r->was_primary) {
		if (j->state == JOIN_CHECK)
			actions_add(bus->out, ACT_REVISE_DROP, NULL, 0);
		end_join(r);
		return;
	}
	if (r->switch_at == 0)
		r->switch_at = bus->now + r->file.switch_us;
	if (r->switched)
		return;
	if (!r->st.probes)
		warn_mismatch(r, bus);
	if (j->state != JOIN_NONE && bus->now < j->deadline)
		return;
	if (j->state == JOIN_CHECK)
		actions_add(bus->out, ACT_REVISE_DROP, NULL, 0);
	if (j->state != JOIN_NONE)
		end_join(r);
	if (bus->now < j->retry_at)
		return;
	j->retry_at = 0;
	if (!r->storing)
		choose_text(r, bus);
}

/* Another peer may supply the text. */
void
conf_commit_join_lost(struct conf_commit *r, uint16_t node)
{
	if (r->join.state == JOIN_FETCH && r->join.node == node)
		end_join(r);
}

void
conf_commit_join_text(struct conf_commit *r, const struct note *note,
    struct rbuf *b, struct bus *bus)
{
	struct join *j = &r->join;
	uint8_t id[REVISION_ID], sig[SIG_LEN] = { 0 };
	const uint8_t *text;
	size_t len;

	if (j->state != JOIN_FETCH || note->node != j->node ||
	    note->inc != j->inc)
		return;
	conf_commit_get_revision(b, &j->rev);
	text = rbuf_blob(b, &len, CONF_COMMIT_TEXT_MAX);
	if (rbuf_left(b) > 0)
		rbuf_bytes(b, sig, SIG_LEN);
	if (!rbuf_done(b) || len == 0)
		return;
	conf_commit_hash(id, text, len);
	if (j->rev.number > 0 && memcmp(id, j->rev.id, REVISION_ID) != 0)
		return;
	j->text = conf_commit_copy(text, len);
	j->len = len;
	j->state = JOIN_CHECK;
	j->deadline = bus->now + ANSWER_US;
	j->req = conf_commit_validate(r, note->node, text, len, sig, bus);
}

void
conf_commit_join_checked(struct conf_commit *r, const struct event *ev,
    struct bus *bus)
{
	static const char why[] =
	    "it restarts as a new incarnation, to use the cluster.yaml of the "
	    "other nodes";
	struct join *j = &r->join;
	struct action *act;

	if (!ev->ok) {
		bus_event(bus, EVK_NODE, EVL_WARN,
		    "this node joins no view, because it cannot use the "
		    "cluster.yaml that %s has: %.*s",
		    bus_name(bus, j->node), (int)ev->len,
		    (const char *)ev->data);
		r->refused = j->node;
		names_told(ev, r->why, sizeof(r->why));
		end_join(r);
		j->retry_at = bus->now + RETRY_US;
		return;
	}
	act = actions_add(bus->out, ACT_REVISE, j->text, j->len);
	act->req = j->rev.number;
	/* Otherwise a node with an older revision could outrank it again. */
	act->life = MAX(j->rev.epoch, j->base);
	act->code = REVISE_FETCHED;
	r->switched = true;
	end_join(r);
	bus_note(bus, NOTE_DIE, why, sizeof(why));
}
