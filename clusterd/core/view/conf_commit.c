/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changes cluster.yaml as a transaction of the primary view.
 *
 *   NONE   -first piece of a text->       COMING
 *   COMING -last piece->                  ASKED  each member validates it
 *   ASKED  -last vote, all yes->          TAKEN  all apply it
 *   ASKED  -last vote, any no->           NONE   nothing has changed
 *   TAKEN  -all have stored it->          NONE   the operator is answered
 *   any    -next primary view->           NONE
 *
 * Every transition is in the total order, so members differ only in their
 * progress, and in what they keep if the view ends early.  The following cases
 * could make them diverge.  a to d are nodes; 1 is the old text, 2 the new one.
 *
 * conf_commit.x1  All vote yes.  a gets the last vote, applies 2 and is lost.
 *     b and c get that vote while their view ends, and d, which was away and
 *     has 1, joins them.  If b and c applied 2 now, they would share a view
 *     with d.
 * conf_commit.x2  The same, but a is in the new view: b and c must apply 2.
 * conf_commit.x3  b and c continue with 1, and a returns with 2, which has the
 *     higher number.
 * conf_commit.x4  The power fails when a has stored 2 as current, and b and c
 *     have 1.  None was in a later view.  If sessions depended on the text, or
 *     no node yielded, there would be no quorum until an operator copied a
 *     file.
 * conf_commit.x5  The power fails after the operator was told that 2 is in
 *     force, and b and c, which still have 1 as current, continue without a.
 * conf_commit.x6  b misses that a proposal was dropped, and counts a vote for
 *     the next one; or c's vote for the previous proposal is counted.
 * conf_commit.x7  a and b have applied 2 and c not yet, when the session of a
 *     and c breaks briefly.  If a treats c as a node with another text, c is
 *     fenced.
 * conf_commit.x8  d has never heard of 2 while a, b and c are between 1 and 2.
 *     d has the same text as c, and the two could form a view in which c
 *     applies 2.
 * conf_commit.x9  A node that holds locks gets another text outside the order.
 * conf_commit.x10  2 awaits confirmation (config/conf_confirm.h), and times out
 *     on a and b while the operator confirms it on c.  If clocks decided, a and
 *     b would roll back after c has reported success.  If the order decides,
 *     but a's parent has not heard of the confirmation yet, a still requests 1.
 * conf_commit.x11  An operator reloads 3 with --confirm on a machine that takes
 *     1 to be in force, while 2 is.  Without a confirmation, all would roll
 *     back to 1.
 *
 * Invariants:
 *
 * conf_commit.1  A member applies another text only at an ordered message of a
 *     primary view that has not ended, or as it enters the next one (x1).
 * conf_commit.2  A primary view names its text.  The coordinator knows what
 *     each member has applied and could apply, and picks a text that some
 *     member has applied, or else the old one (x1, x2, x8).  No member applies
 *     a text between its reply to the view's proposal and the view.
 * conf_commit.3  A node that cannot use a view's text does not enter the view.
 * conf_commit.4  A node applies only a text that it voted for, and votes for it
 *     only once it is on disk beside the current one.
 * conf_commit.5  Of two texts the one from the later primary view wins; within
 *     one view, the later text (x3, x4).
 * conf_commit.6  The operator is answered once all members have stored the text
 *     as current (x5).
 * conf_commit.7  There is one proposal at a time.  It names the text that it
 *     follows, and each vote names it by the position of its first piece (x6).
 *     The next one begins when all have applied this one, so members are at
 *     most one text apart.
 * conf_commit.8  Members of one primary view are compatible whatever their
 *     progress, unless one is in a later view: the next view brings them level
 *     (x7).  Other nodes are compatible if one can apply what the other has
 *     applied.
 * conf_commit.9  A node fetches a text from a peer only if it has been in no
 *     primary view since it started, and then restarts as a new incarnation
 *     (x9).
 * conf_commit.10  A reload with --confirm, a confirmation and a rollback each
 *     name the text that they were made for, and are not proposed after any
 *     other (x10, x11).  By conf_commit.7, only one of a confirmation and a
 *     rollback succeeds.
 * conf_commit.11  A text is sent with its signature (reload/signature.h) if all
 *     receivers support signatures.
 *
 * conf_commit_join.c has the rules for pending files.  Whatever the files
 * contain, two primary views never coexist: that rests on electorates, which
 * pass from view to view (vote.c), not from file to file.
 *
 * clusterd-protocol(7), section 8.11.
 */

#include <errno.h>
#include <sodium.h>
#include <stdio.h>

#include "config/conf_confirm.h"
#include "config/conf_reservation.h"
#include "core/common/names.h"
#include "core/common/version.h"
#include "conf_commit_internal.h"

/* Timeout for the parent to validate or store a text; we vote no after it. */
#define ANSWER_US UINT64_C(20000000)

/* RM_TEXT */
struct piece {
	uint32_t ask;
	bool dry;
	const uint8_t *after;
	uint32_t number;
	size_t total, at, len;
	const uint8_t *data, *sig; /* NULL: none */
};

void
conf_commit_hash(uint8_t id[REVISION_ID], const void *text, size_t len)
{
	crypto_generichash(id, REVISION_ID, text, len, NULL, 0);
}

bool
conf_commit_same(const uint8_t a[REVISION_ID], const uint8_t b[REVISION_ID])
{
	return memcmp(a, b, REVISION_ID) == 0;
}

bool
conf_commit_none(const uint8_t id[REVISION_ID])
{
	static const uint8_t zeros[REVISION_ID];

	return conf_commit_same(id, zeros);
}

uint8_t *
conf_commit_copy(const void *data, size_t len)
{
	uint8_t *p = malloc(len + 1);

	ASSERT(p != NULL);
	memcpy(p, data, len);
	return p;
}

struct conf_commit *
conf_commit_new(const struct conf *conf, uint16_t self, uint64_t inc,
    const void *text, size_t len, const struct revision *now, uint64_t base)
{
	struct conf_commit *r = calloc(1, sizeof(*r));

	if (r == NULL)
		return NULL;
	r->conf = conf;
	r->self = self;
	r->inc = inc;
	r->switch_at = UINT64_MAX;
	if (text == NULL)
		return r;
	r->on = true;
	r->text = conf_commit_copy(text, len);
	r->len = len;
	conf_commit_hash(r->hash, text, len);
	r->st.base = base;
	r->st.now = *now;
	/* Hand-copied files are equal if they have the same meaning. */
	memcpy(r->st.now.id, now->number == 0 ? conf->hash : r->hash,
	    REVISION_ID);
	return r;
}

void
conf_commit_signed(struct conf_commit *r, const uint8_t *sig)
{
	if (sig != NULL)
		memcpy(r->sig, sig, SIG_LEN);
	r->st.has_sig = r->sig[0] != 0;
}

void
conf_commit_free(struct conf_commit *r)
{
	if (r == NULL)
		return;
	free(r->text);
	free(r->p.text);
	free(r->join.text);
	free(r->q.text);
	free(r);
}

uint32_t
conf_commit_validate(struct conf_commit *r, uint16_t from, const void *text,
    size_t len, const uint8_t sig[SIG_LEN], struct bus *bus)
{
	struct action *act;
	struct wbuf w;

	wbuf_init(&w, SIG_LEN + len);
	wbuf_bytes(&w, sig, SIG_LEN);
	wbuf_bytes(&w, text, len);
	ASSERT(!w.err);
	act = actions_add(bus->out, ACT_REVISE_CHECK, w.data, w.len);
	wbuf_free(&w);
	act->code = !r->was_primary;
	act->node = from;
	act->req = ++r->req;
	return r->req;
}

void
conf_commit_name(struct conf_commit *r, const struct revision *name,
    struct bus *bus)
{
	struct action *act = actions_add(bus->out, ACT_REVISE, r->text, r->len);

	r->st.now = *name;
	r->st.tentative = r->st.waits = false;
	r->storing = true;
	act->req = name->number;
	act->life = name->epoch;
	act->code = REVISE_NAME;
}

bool
conf_commit_supported(const struct conf_commit *r)
{
	return r->on && r->st.primary &&
	    (r->view.features & FEATURE_REVISE) != 0;
}

bool
conf_commit_possible(const struct conf_commit *r)
{
	return conf_commit_supported(r) && r->synced && !r->wedged;
}

void
conf_commit_order(const struct wbuf *w, struct bus *bus)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(bus, NOTE_ORDER, w->data, w->len);
	n->service = SVC_QUORUM;
}

/* The proposal. */

/* Does the proposal belong to our current request, not an older one? */
static bool
is_our_proposal(const struct conf_commit *r)
{
	return r->p.state != PR_NONE && r->p.node == r->self &&
	    r->p.inc == r->inc && r->q.proposed && r->p.ask == r->q.number;
}

static void
clear_proposal(struct conf_commit *r)
{
	free(r->p.text);
	memset(&r->p, 0, sizeof(r->p));
	r->st.ready = false;
}

/* Abandons the proposal. */
static void
drop_proposal(struct conf_commit *r, struct bus *bus)
{
	if (r->p.req != 0)
		actions_add(bus->out, ACT_REVISE_DROP, NULL, 0);
	clear_proposal(r);
}

static void
send_vote(struct conf_commit *r, bool yes, const char *why, struct bus *bus)
{
	char text[CONF_COMMIT_WHY];
	struct wbuf w;

	if (r->p.sent)
		return;
	r->p.sent = true;
	names_fit(why, text, sizeof(text));
	wbuf_init(&w, 512);
	wbuf_u8(&w, RM_VOTE);
	wbuf_u64(&w, r->p.epoch);
	wbuf_u64(&w, r->p.seq);
	wbuf_u8(&w, r->p.state);
	wbuf_u8(&w, yes);
	wbuf_str(&w, text);
	conf_commit_order(&w, bus);
	wbuf_free(&w);
}

/* Our number of a revision is not that of "config history", so none is named. */
static void
log_applied(const struct conf_commit *r, bool back, struct bus *bus)
{
	if (back)
		bus_event(bus, EVK_QUORUM, EVL_WARN,
		    "cluster.yaml: the previous file is restored, because the "
		    "change was not confirmed in time, or was rolled back");
	else
		bus_event(bus, EVK_QUORUM, EVL_INFO,
		    "cluster.yaml: a new revision is in force%s, because the "
		    "operator on %s requested it, and all members accept it",
		    conf_commit_trial(r) > 0 ? " on trial" : "",
		    bus_name(bus, r->p.node));
}

/* Applies the new text on this node. */
static void
apply_proposal(struct conf_commit *r, struct bus *bus)
{
	struct proposal *p = &r->p;
	struct trial trial;
	struct action *act;
	struct note *n;
	bool back = trial_find(r->text, r->len, &trial) &&
	    memcmp(trial.before, p->id, REVISION_ID) == 0;

	ASSERT(p->conf != NULL); /* conf_commit.4 */
	r->st.now.epoch = p->epoch;
	r->st.now.number = p->number;
	memcpy(r->st.now.id, p->id, REVISION_ID);
	memcpy(r->hash, p->id, REVISION_ID);
	free(r->text);
	r->text = p->text;
	r->len = p->len;
	p->text = NULL;
	conf_commit_signed(r, p->sig);
	for (unsigned i = 0; i < r->conf->nnodes; i++)
		p->leaves_keys |= conf_reservation(p->conf) != NULL &&
		    conf_node(p->conf, r->conf->nodes[i].id) == NULL;
	/* Ahead of all queued notes: those follow it on every member. */
	n = bus_note_next(bus, NOTE_REVISE);
	n->revise.conf = p->conf;
	act = actions_add(bus->out, ACT_REVISE, r->text, r->len);
	act->req = r->st.now.number;
	act->life = r->st.now.epoch;
	p->state = PR_APPLIED;
	p->sent = false;
	p->answers = 0;
	memset(&p->noes, 0, sizeof(p->noes));
	p->deadline = bus->now + ANSWER_US;
	r->st.ready = false;
	r->start_void = true; /* conf_commit_join.2 */
	conf_commit_reset_old(r, bus);
	log_applied(r, back, bus);
}

static void
append_warning(const struct proposal *p, char text[CONF_COMMIT_ANSWER],
    struct bus *bus)
{
	const size_t len = strlen(text);

	if (p->warner != 0)
		(void)snprintf(text + len, CONF_COMMIT_ANSWER - len,
		    "; warning from %s: %s", bus_name(bus, p->warner),
		    p->warning);
}

static void
all_validated(struct conf_commit *r, struct bus *bus)
{
	struct proposal *p = &r->p;
	char text[CONF_COMMIT_ANSWER] = "nothing was changed: ";
	bool refused = p->noes.members != 0;

	if (!refused && !p->dry) {
		apply_proposal(r, bus);
		return;
	}
	r->start_void |= !p->dry; /* conf_commit_join.2 */
	if (refused)
		refusals_put(r, text);
	else
		snprintf(text, sizeof(text),
		    "all %u nodes of the view accept the file; nothing was "
		    "changed",
		    r->view.n);
	if (!refused)
		append_warning(p, text, bus);
	if (is_our_proposal(r))
		request_answer(r, refused ? EINVAL : 0, text, bus);
	drop_proposal(r, bus);
}

/* conf_commit.6 */
static void
all_stored(struct conf_commit *r, struct bus *bus)
{
	const struct proposal *p = &r->p;
	char text[CONF_COMMIT_ANSWER], trial[160] = "";

	if (conf_commit_trial(r) > 0)
		snprintf(trial, sizeof(trial),
		    "; to keep it, type  config confirm  within %u s, or it is "
		    "rolled back",
		    conf_commit_trial(r));
	snprintf(text, sizeof(text),
	    "the new file is in force on all %u nodes of the view%s", r->view.n,
	    p->noes.members != 0 ? ", but not all have it on the disk: " : "");
	refusals_put(r, text);
	strlcat(text, trial, sizeof(text));
	append_warning(p, text, bus);
	if (p->leaves_keys)
		strlcat(text,
		    "; a removed node keeps its key, and can write to the disks: "
		    "run " RESERVE_PROGRAM " remove; see clusterd-reserve(8)",
		    sizeof(text));
	bus_note(bus, NOTE_REVISE, NULL, 0);
	if (is_our_proposal(r))
		request_answer(r, 0, text, bus);
	clear_proposal(r);
}

static void
ordered_vote(struct conf_commit *r, const struct note *note, struct rbuf *b,
    struct bus *bus)
{
	struct proposal *p = &r->p;
	uint64_t epoch = rbuf_u64(b), seq = rbuf_u64(b), all;
	unsigned i, state = rbuf_u8(b);
	bool yes = rbuf_u8(b) != 0;
	char why[CONF_COMMIT_WHY];

	rbuf_str(b, why, sizeof(why));
	if (!rbuf_done(b) || epoch != p->epoch || seq != p->seq ||
	    state != p->state || state < PR_VOTING) /* conf_commit.7 */
		return;
	for (i = 0; i < r->view.n; i++) {
		if (r->view.members[i].node != note->node ||
		    r->view.members[i].inc != note->inc)
			continue;
		p->answers |= UINT64_C(1) << i;
		if (!yes)
			refusals_add(&p->noes, i, why);
		else if (state == PR_VOTING && why[0] != '\0' &&
		    p->warner == 0) {
			p->warner = note->node;
			(void)strlcpy(p->warning, why, sizeof(p->warning));
		}
	}
	all = r->view.n < 64 ? (UINT64_C(1) << r->view.n) - 1 : UINT64_MAX;
	if (p->answers != all || r->wedged) /* conf_commit.1 */
		return;
	if (p->state == PR_VOTING)
		all_validated(r, bus);
	else
		all_stored(r, bus);
}

/* The parent handles one request at a time. */
static void
check_proposal(struct conf_commit *r, struct bus *bus)
{
	struct proposal *p = &r->p;

	if (p->state == PR_VOTING && p->req == 0 && !p->sent && !r->storing)
		p->req = conf_commit_validate(r, p->node, p->text, p->len,
		    p->sig, bus);
}

static void
begin_voting(struct conf_commit *r, struct bus *bus)
{
	struct proposal *p = &r->p;

	conf_commit_hash(p->id, p->text, p->len);
	p->state = PR_VOTING;
	p->deadline = bus->now + ANSWER_US;
	check_proposal(r, bus);
}

/* Returns false if the change cannot begin now; its request is then retried. */
static bool
begin_proposal(struct conf_commit *r, const struct note *note,
    const struct piece *c)
{
	struct proposal *p = &r->p;

	/* It may have been submitted in the last view (conf_commit.11). */
	if ((r->view.features & FEATURE_REVISE) == 0 ||
	    (c->sig != NULL && (r->view.features & FEATURE_SIGNED) == 0) ||
	    p->state != PR_NONE || !conf_commit_same(c->after, r->st.now.id)) {
		if (note->node == r->self && note->inc == r->inc &&
		    c->ask == r->q.number)
			r->q.proposed = false;
		return false;
	}
	p->state = PR_RECEIVING;
	p->node = note->node;
	p->inc = note->inc;
	p->ask = c->ask;
	p->epoch = r->view.epoch;
	p->seq = note->ordered.pos;
	p->dry = c->dry;
	p->number = c->number;
	p->total = c->total;
	if (c->sig != NULL)
		memcpy(p->sig, c->sig, SIG_LEN);
	p->text = malloc(c->total);
	ASSERT(p->text != NULL);
	return true;
}

static bool
get_piece(struct rbuf *b, struct piece *c)
{
	c->ask = rbuf_u32(b);
	c->dry = rbuf_u8(b) != 0;
	c->after = rbuf_take(b, REVISION_ID);
	c->number = rbuf_u32(b);
	c->total = rbuf_u32(b);
	c->at = rbuf_u32(b);
	c->data = rbuf_blob(b, &c->len, CONF_COMMIT_PIECE);
	c->sig = rbuf_left(b) > 0 ? rbuf_take(b, SIG_LEN) : NULL;
	return rbuf_done(b) && c->len > 0 && c->total <= CONF_COMMIT_TEXT_MAX &&
	    c->at <= c->total && c->len <= c->total - c->at;
}

static void
ordered_text(struct conf_commit *r, const struct note *note, struct rbuf *b,
    struct bus *bus)
{
	struct proposal *p = &r->p;
	struct piece c;

	if (!get_piece(b, &c) || (c.at == 0 && !begin_proposal(r, note, &c)))
		return;
	/* A leftover piece of an abandoned proposal. */
	if (p->state != PR_RECEIVING || p->node != note->node ||
	    p->inc != note->inc || p->ask != c.ask || p->len != c.at ||
	    p->total != c.total)
		return;
	memcpy(p->text + c.at, c.data, c.len);
	p->len += c.len;
	if (p->len == p->total)
		begin_voting(r, bus);
}

bool
conf_commit_ordered(struct conf_commit *r, const struct note *note,
    struct bus *bus)
{
	struct rbuf b;
	unsigned type;

	rbuf_init(&b, note->data, note->len);
	type = rbuf_u8(&b);
	if (type < RM_TEXT || type >= RM_END)
		return false;
	if (!r->on)
		return true;
	if (type == RM_TEXT)
		ordered_text(r, note, &b, bus);
	else
		ordered_vote(r, note, &b, bus);
	conf_commit_settle(r, bus);
	return true;
}

/* Views. */

/*
 * The new view decides a proposal that the last one left open (conf_commit.2).
 */
static void
settle_proposal(struct conf_commit *r, const struct view *v, struct bus *bus)
{
	struct proposal *p = &r->p;
	bool taken = p->state == PR_APPLIED;

	if ((v->features & FEATURE_REVISE) != 0 && r->st.ready &&
	    memcmp(v->revision, r->st.next, REVISION_ID) == 0) {
		apply_proposal(r, bus);
		taken = true;
	}
	if (is_our_proposal(r) && taken)
		request_answer(r, 0,
		    "the new file is in force on all nodes of the view; some "
		    "may still be saving it",
		    bus);
	else if (is_our_proposal(r))
		request_answer(r, EAGAIN,
		    "nothing was changed, because a new view was formed first: "
		    "try again",
		    bus);
	if (taken)
		clear_proposal(r);
	else if (p->state != PR_NONE)
		drop_proposal(r, bus);
}

static void
new_view(struct conf_commit *r, const struct view *v, struct bus *bus)
{
	static const char why[] =
	    "this node cannot use the cluster.yaml of the view";
	struct revision name;
	unsigned i;

	r->synced = false;
	r->st.primary = v->primary;
	if (!v->primary) {
		/* It may still be committed when the others are back. */
		request_answer(r, EAGAIN,
		    "this node has lost the others before all had answered: "
		    "when they are back, check whether the new file is in "
		    "force",
		    bus);
		return;
	}
	settle_proposal(r, v, bus);
	if ((v->features & FEATURE_REVISE) != 0 &&
	    memcmp(v->revision, r->st.now.id, REVISION_ID) != 0)
		bus_note(bus, NOTE_DIE, why, sizeof(why)); /* conf_commit.3 */
	else if (r->st.now.epoch == 0) { /* conf_commit_join.1 */
		name = r->st.now;
		name.epoch = v->epoch;
		conf_commit_name(r, &name, bus);
	}
	for (i = 0; r->was_primary && i < v->nlost; i++)
		r->start_void |= !v->lost[i].clean; /* conf_commit_join.2 */
	r->st.probes = false;
	r->view = *v;
	r->st.base = v->epoch;
	r->wedged = false;
	r->was_primary = true;
}

void
conf_commit_note(struct conf_commit *r, const struct note *note,
    struct bus *bus)
{
	if (!r->on)
		return;
	switch (note->type) {
	case NOTE_WEDGE:
		r->wedged = true;
		r->synced = false;
		break;
	case NOTE_VIEW:
		new_view(r, note->view, bus);
		break;
	case NOTE_SYNCED:
		r->synced = note->synced.epoch == r->view.epoch;
		break;
	case NOTE_CLIENT_GONE:
		/* The change continues, and its result is logged. */
		if (r->q.client == note->client)
			r->q.client = 0;
		break;
	default:
		conf_commit_peer_note(r, note, bus);
		break;
	}
	conf_commit_settle(r, bus);
}

/* The parent, and timers. */

/*
 * New nodes know no view.  Without wait_for_all, nodes that have a majority by
 * the file would form their own view if they cannot hear us, while ours
 * continues under its own electorate (E4 and E5 of vote.c).
 */
static bool
is_outvoted(const struct conf_commit *r, const struct conf *c)
{
	struct vote_nodes here;
	struct electorate e;
	bool come = false;
	unsigned i;

	for (i = 0; i < c->nnodes; i++)
		come |= conf_node(r->conf, c->nodes[i].id) == NULL;
	if (!come || c->quorum.wait_for_all)
		return false;
	electorate_conf(c, &e);
	view_voters(&r->view, &here);
	return electorate_static(&e) && !e.two_node &&
	    !electorate_blocks(&e, &here);
}

static void
handle_checked(struct conf_commit *r, const struct event *ev, struct bus *bus)
{
	struct proposal *p = &r->p;
	char why[200];
	bool ok = ev->ok;

	if (p->state != PR_VOTING || p->req != ev->req || p->sent)
		return;
	names_told(ev, why, sizeof(why));
	if (ok && p->node == r->self && is_outvoted(r, ev->conf)) {
		ok = false;
		strlcpy(why,
		    "with the added nodes, the absent nodes would have the "
		    "majority: add fewer at once, or set quorum.wait_for_all",
		    sizeof(why));
	}
	if (ok) {
		p->conf = ev->conf;
		r->st.ready = !p->dry;
		memcpy(r->st.next, p->id, REVISION_ID);
		/*
		 * Peers learn it before our vote (conf_commit.2,
		 * conf_commit.8).
		 */
		conf_commit_settle(r, bus);
	}
	send_vote(r, ok, why, bus);
}

void
conf_commit_event(struct conf_commit *r, const struct event *ev,
    struct bus *bus)
{
	struct conf_commit_file file;
	char why[200];

	switch (ev->type) {
	case EV_REVISE:
		request_new(r, ev, bus);
		break;
	case EV_CONF_EDITED:
		ASSERT(ev->len == sizeof(r->file));
		memcpy(&file, ev->data, sizeof(file));
		r->file.pending = file.pending;
		r->file.removes = file.removes;
		memcpy(r->file.started, file.started, REVISION_ID);
		break;
	case EV_REVISE_CHECKED:
		if (r->join.state == JOIN_CHECK && r->join.req == ev->req)
			conf_commit_join_checked(r, ev, bus);
		else
			handle_checked(r, ev, bus);
		break;
	default:
		names_told(ev, why, sizeof(why));
		if (r->storing) {
			r->storing = false;
			check_proposal(r, bus);
		} else if (r->p.state == PR_APPLIED &&
		    ev->revision == r->st.now.number)
			send_vote(r, ev->ok, why, bus);
		break;
	}
	conf_commit_settle(r, bus);
}

void
conf_commit_timer(struct conf_commit *r, struct bus *bus)
{
	if (bus->now < conf_commit_deadline(r))
		return;
	if (r->p.state >= PR_VOTING && !r->p.sent && bus->now >= r->p.deadline)
		send_vote(r, false, "it has not answered in time", bus);
	conf_commit_settle(r, bus);
}

uint64_t
conf_commit_deadline(const struct conf_commit *r)
{
	uint64_t d = UINT64_MAX;

	if (r->p.state >= PR_VOTING && !r->p.sent)
		d = r->p.deadline;
	if (r->join.state != JOIN_NONE)
		d = MIN(d, r->join.deadline);
	else if (r->join.retry_at != 0)
		d = MIN(d, r->join.retry_at);
	else if (r->on && !r->was_primary && !r->switched)
		d = MIN(d, r->switch_at);
	return d;
}

unsigned
conf_commit_trial(const struct conf_commit *r)
{
	struct trial t;

	return r->on && trial_find(r->text, r->len, &t) ? t.seconds : 0;
}

const struct revision *
conf_commit_now(const struct conf_commit *r)
{
	return &r->st.now;
}

void
conf_commit_check(const struct conf_commit *r)
{
	if (r->st.ready) { /* conf_commit.4, conf_commit.7 */
		ASSERT(r->p.state == PR_VOTING && r->p.conf != NULL);
		ASSERT(r->p.sent && !r->p.dry);
	}
	ASSERT(
	    r->join.state == JOIN_NONE || !r->was_primary); /* conf_commit.9 */
	ASSERT(r->p.len <= r->p.total);
}
