/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * WORLD_REVISE: the operator has all members change over to another cluster.yaml, again
 * and again, whatever goes wrong meanwhile.  What the parent does is done here: it looks
 * at a text, and refuses some; writes it beside the one in force; and puts it in force.
 * Some are on trial (config/conf_trial.h): when the time is over on a node, it wants the
 * one before back, while an operator may confirm it on another one.
 *
 * INV_CONFIG	all who enter a primary view go by the same text, and all of them by
 *	the same ones after it; what the operator was told is in force on all members
 *	is given up by nobody, unless it is on trial; and in the end all nodes have one
 *	text, in force and on the disk, and that is not on trial.  Every text that a
 *	parent is asked about comes with the signature that it was proposed with.
 */

#include <sodium.h>

#include "base/proto.h"
#include "config/conf_signature.h"
#include "config/conf_trial.h"
#include "sim.h"

enum {
	VERSIONS = 64,
	NOTHING = VERSIONS /* of versions */
};

/* A view, and what its members went by: the same, one after the other. */
struct era {
	uint64_t epoch;
	uint16_t leader;
	unsigned n;
	uint64_t texts[4 * VERSIONS];
};

struct file {
	unsigned version;
	uint64_t epoch;
	uint32_t number;
};

/* Of one node: what a power failure leaves, and what it may. */
struct files_of {
	struct file force, coming;
	bool writing;
	unsigned pending;
	uint64_t era_epoch, text; /* as last seen */
	uint16_t era_leader;
	unsigned at; /* place in the era */
};

struct sim_revise {
	struct rng rng;
	unsigned n;
	struct {
		struct conf *conf;
		char *text;
		size_t len;
		uint64_t name;
		uint8_t sig[SIG_LEN];
		unsigned
		    after; /* the one that it took the place of, at first */
		bool seen; /* in force somewhere */
		unsigned trial; /* the same, on trial, or NOTHING */
		/* Of one on trial: the same, for good, and what comes back; else
		   NOTHING. */
		unsigned plain, before;
	} v[VERSIONS];
	struct files_of nodes[SIM_NODES_MAX];
	unsigned neras, cap;
	struct era *eras;
	/* The change under way, and who was asked for it. */
	unsigned asked;
	unsigned at;
	uint64_t life;
	unsigned sure; /* all were said to have it */
};

enum step {
	STEP_OPERATOR = 0,
	STEP_CHECK,
	STEP_WRITE,
	STEP_OVER,
	STEP_HIT
};

static uint64_t
draw(struct sim *s, uint64_t n)
{
	return rng_below(&s->revise->rng, n);
}

/* Other versions differ in what no other part of a run looks at. */
static unsigned
new_version(struct sim *s)
{
	struct sim_revise *r = s->revise;
	unsigned k = r->n++;
	uint8_t id[32];
	char head[40];

	r->v[k].conf = malloc(sizeof(struct conf));
	ASSERT(r->v[k].conf != NULL);
	*r->v[k].conf = *s->conf; /* what it points to is shared */
	if (k > 0)
		snprintf(r->v[k].conf->admin_group, CONF_NAME_MAX, "g%u", k);
	conf_hash(r->v[k].conf);
	snprintf(head, sizeof(head), "version %u\n", k);
	r->v[k].len = strlen(head) + draw(s, 200);
	if (draw(s, 10) == 0) /* in pieces */
		r->v[k].len += draw(s, 150000);
	r->v[k].text = malloc(r->v[k].len);
	ASSERT(r->v[k].text != NULL);
	memset(r->v[k].text, '#', r->v[k].len);
	memcpy(r->v[k].text, head, strlen(head));
	r->v[k].after = r->v[k].trial = r->v[k].plain = r->v[k].before =
	    NOTHING;
	r->v[k].seen = k == 0;
	memset(r->v[k].sig, (int)k, SIG_LEN);
	trial_id(id, r->v[k].text, r->v[k].len);
	/* The first one was put there by hand. */
	memcpy(&r->v[k].name, k > 0 ? id : r->v[k].conf->hash,
	    sizeof(r->v[k].name));
	return k;
}

/* That version on trial, instead of one that comes back. */
static unsigned
new_trial(struct sim *s, unsigned plain, unsigned before)
{
	struct sim_revise *r = s->revise;
	unsigned k = r->n++;
	uint8_t id[32];
	struct wbuf w;

	r->v[k] = r->v[plain];
	r->v[k].conf = malloc(sizeof(struct conf));
	ASSERT(r->v[k].conf != NULL);
	*r->v[k].conf = *r->v[plain].conf;
	wbuf_init(&w, 1024 * 1024);
	wbuf_bytes(&w, r->v[plain].text, r->v[plain].len);
	trial_id(id, r->v[before].text, r->v[before].len);
	trial_put(&w, 60, k, id, s->conf, s->conf);
	ASSERT(!w.err);
	r->v[k].text = (char *)w.data;
	r->v[k].len = w.len;
	trial_id(id, w.data, w.len);
	memcpy(&r->v[k].name, id, sizeof(r->v[k].name));
	r->v[k].plain = plain;
	r->v[k].before = before;
	r->v[plain].trial = k;
	return k;
}

static unsigned
version_of(const struct sim *s, const uint8_t *text, size_t len)
{
	unsigned k = (unsigned)strtoul((const char *)text + 8, NULL, 10);

	if (trial_len(text, len) != len)
		k = s->revise->v[k].trial;
	ASSERT(k < s->revise->n && len == s->revise->v[k].len &&
	    memcmp(text, s->revise->v[k].text, len) == 0);
	return k;
}

static struct sim_event *
later(struct sim *s, unsigned i, uint64_t in, enum step what)
{
	struct sim_event *e = heap_add(&s->heap, s->now + in, SE_REVISE);

	e->node = i;
	e->life = s->nodes[i].life;
	e->what = what;
	return e;
}

void
revise_draw(struct sim *s)
{
	if (!world_is(s, WORLD_REVISE))
		return;
	s->revise = calloc(1, sizeof(*s->revise));
	ASSERT(s->revise != NULL);
	sim_generator(s, 4, 0, 23, &s->revise->rng);
	s->revise->asked = s->revise->sure = NOTHING;
	(void)new_version(s);
	later(s, 0, SEC, STEP_OPERATOR);
}

void
revise_end(struct sim *s)
{
	struct sim_revise *r = s->revise;
	unsigned k;

	if (r == NULL)
		return;
	for (k = 0; k < r->n; k++) {
		free(r->v[k].conf);
		free(r->v[k].text);
	}
	free(r->eras);
	free(r);
}

/* ---- the parent ------------------------------------------------------------ */

/* Each node has a clock of its own for it. */
static void
time_trial(struct sim *s, unsigned i, uint64_t in)
{
	unsigned k = s->revise->nodes[i].force.version;

	if (s->revise->v[k].before != NOTHING)
		later(s, i, in, STEP_OVER)->gen = k;
}

void
revise_boot(struct sim *s, unsigned i, struct node_config *nc)
{
	const struct file *f;

	if (s->revise == NULL)
		return;
	f = &s->revise->nodes[i].force;
	nc->conf = s->revise->v[f->version].conf;
	nc->text = (const uint8_t *)s->revise->v[f->version].text;
	nc->textlen = s->revise->v[f->version].len;
	nc->text_sig = s->revise->v[f->version].sig;
	nc->text_epoch = f->epoch;
	nc->text_number = f->number;
	time_trial(s, i, draw(s, 1500 * MS));
}

/* What was on its way to the disk got there, or it did not. */
void
revise_shut(struct sim *s, unsigned i)
{
	struct files_of *f;

	if (s->revise == NULL)
		return;
	f = &s->revise->nodes[i];
	if (f->writing && draw(s, 2) == 0)
		f->force = f->coming;
	f->writing = false;
	f->pending = NOTHING;
	f->era_epoch = 0;
}

/* A machine with a new disk gets the file that there was at first. */
void
revise_lost(struct sim *s, unsigned i)
{
	if (s->revise != NULL)
		memset(&s->revise->nodes[i].force, 0, sizeof(struct file));
}

/* Things go wrong at each step of a change, more than at other times. */
static void
hit(struct sim *s, unsigned i)
{
	uint64_t mask = draw(s, 2) == 0 ? UINT64_MAX : rng_u64(&s->revise->rng);
	unsigned k;

	if (s->calm)
		return;
	switch (draw(s, 4)) {
	case 0:
		node_crash(s, i, "in a change");
		break;
	case 1:
		for (k = 0; k < s->n; k++)
			if ((mask >> k & 1) != 0)
				node_crash(s, k, "a power failure in a change");
		break;
	case 2:
		node_pause(s, i, 1 * MS + draw(s, 2 * SEC));
		break;
	default:
		sim_trace(s, "n%u is cut off in a change", s->nodes[i].id);
		fault_cut_off(s, i, 10 * MS + draw(s, 2 * SEC));
		break;
	}
}

void
revise_act(struct sim *s, unsigned i, const struct action *act)
{
	struct files_of *f;
	struct sim_event *e;

	if (s->revise == NULL)
		return;
	if (draw(s, 20) == 0)
		later(s, i, draw(s, 30 * MS), STEP_HIT);
	f = &s->revise->nodes[i];
	if (act->type == ACT_REVISE_DROP) {
		f->pending = NOTHING;
		return;
	}
	if (act->type == ACT_REVISE_CHECK) {
		e = later(s, i, 100 + draw(s, 20 * MS), STEP_CHECK);
		e->req = act->req;
		e->gen = version_of(s, act->data + SIG_LEN, act->len - SIG_LEN);
		if (memcmp(act->data, s->revise->v[e->gen].sig, SIG_LEN) != 0)
			sim_fail(s, INV_CONFIG,
			    "n%u gets version %u without its signature",
			    s->nodes[i].id, (unsigned)e->gen);
		return;
	}
	f->coming.version = version_of(s, act->data, act->len);
	f->coming.epoch = act->life;
	f->coming.number = act->req;
	f->pending = NOTHING;
	f->writing = true;
	if (act->code == 1) { /* before it starts another engine */
		f->force = f->coming;
		f->writing = false;
	} else
		later(s, i, 100 + draw(s, 20 * MS), STEP_WRITE);
}

/* Who joins is refused nothing: it would wait for 10 s. */
static void
checked(struct sim *s, const struct sim_event *e)
{
	static const char why[] = "it does not like it";
	const struct sim_node *n = &s->nodes[e->node];
	struct event ev = { .type = EV_REVISE_CHECKED, .req = e->req };

	ev.ok = s->calm || !n->view.primary || draw(s, 16) != 0;
	if (ev.ok) {
		s->revise->nodes[e->node].pending = (unsigned)e->gen;
		ev.conf = s->revise->v[e->gen].conf;
	} else {
		ev.data = (const uint8_t *)why;
		ev.len = sizeof(why) - 1;
	}
	node_input(s, e->node, &ev);
}

static void
written(struct sim *s, const struct sim_event *e)
{
	struct files_of *f = &s->revise->nodes[e->node];
	struct event ev = { .type = EV_REVISED, .ok = true };

	if (!f->writing)
		return;
	f->force = f->coming;
	f->writing = false;
	time_trial(s, e->node, 100 * MS + draw(s, 1500 * MS));
	ev.req = f->force.number;
	node_input(s, e->node, &ev);
}

/* after: a version, or NOTHING: whatever is in force. */
static void
propose(struct sim *s, unsigned i, struct event *ev, unsigned version,
    unsigned after)
{
	const struct sim_revise *r = s->revise;
	uint8_t id[32] = { 0 };
	struct wbuf w;

	if (after != NOTHING)
		trial_id(id, r->v[after].text, r->v[after].len);
	wbuf_init(&w, 1024 * 1024);
	wbuf_bytes(&w, id, sizeof(id));
	wbuf_bytes(&w, r->v[version].text, r->v[version].len);
	ASSERT(!w.err);
	ev->type = EV_REVISE;
	ev->sig = r->v[version].sig;
	ev->data = w.data;
	ev->len = w.len;
	node_input(s, i, ev);
	wbuf_free(&w);
}

/* The time is over here, as far as this machine knows. */
static void
is_over(struct sim *s, const struct sim_event *e)
{
	struct event ev = { .ok = true };
	unsigned k = (unsigned)e->gen;

	if (s->revise->nodes[e->node].force.version != k)
		return;
	sim_trace(s, "n%u: the trial of version %u is over",
	    s->nodes[e->node].id, k);
	time_trial(s, e->node, 300 * MS + draw(s, 500 * MS));
	propose(s, e->node, &ev, s->revise->v[k].before, k);
}

/* ---- the operator ---------------------------------------------------------- */

static void
orders(struct sim *s)
{
	struct sim_revise *r = s->revise;
	unsigned i = (unsigned)draw(s, s->n), here, after = NOTHING;
	struct event ev = { .client = SIM_REVISER };

	if (s->phase == PH_FAULTS || s->phase == PH_WORK)
		later(s, 0, 50 * MS + draw(s, 800 * MS), STEP_OPERATOR);
	else if (s->phase == PH_SETTLE)
		later(s, 0, 100 * MS, STEP_OPERATOR);
	if (s->phase == PH_SETTLE || r->n + 2 > VERSIONS || !node_on(s, i) ||
	    s->nodes[i].paused)
		return;
	here = r->nodes[i].force.version;
	if (r->v[here].before != NOTHING) {
		r->asked = r->v[here].plain;
		after = here;
	} else {
		r->asked = new_version(s);
		if (draw(s, 2) == 0) {
			r->asked = new_trial(s, r->asked, here);
			after = here;
		}
	}
	r->at = i;
	r->life = s->nodes[i].life;
	ev.msgid = r->asked;
	ev.ok = draw(s, 10) != 0;
	sim_trace(s, "operator on n%u: version %u for all%s%s", s->nodes[i].id,
	    r->asked, after == NOTHING ? "" : ", of a trial",
	    ev.ok ? "" : ", as a question");
	here = r->asked;
	if (!ev.ok)
		r->asked = NOTHING;
	propose(s, i, &ev, here, after);
}

/* The answer: who was told that all have it may rely on that. */
void
revise_told(struct sim *s, unsigned i, const struct action *act)
{
	struct sim_revise *r = s->revise;
	uint32_t error;
	char text[512];
	struct rbuf b;

	rbuf_init(&b, act->data, act->len);
	error = rbuf_u32(&b);
	rbuf_str(&b, text, sizeof(text));
	sim_trace(s, "operator on n%u: version %u: %u, %s", s->nodes[i].id,
	    act->msgid, error, text);
	if (act->msgid != r->asked)
		return;
	if (error == 0 && strstr(text, "is in force on all") != NULL &&
	    r->v[r->asked].before == NOTHING)
		r->sure = r->asked;
	r->asked = NOTHING;
}

void
revise_step(struct sim *s, const struct sim_event *e)
{
	bool same = node_on(s, e->node) && s->nodes[e->node].life == e->life;

	if (e->what == STEP_OPERATOR)
		orders(s);
	else if (same && e->what == STEP_HIT)
		hit(s, e->node);
	else if (same && e->what == STEP_CHECK)
		checked(s, e);
	else if (same && e->what == STEP_OVER)
		is_over(s, e);
	else if (same)
		written(s, e);
}

/* ---- the oracle ------------------------------------------------------------- */

static struct era *
era_of(struct sim_revise *r, const struct node_view *v)
{
	struct era *e;
	unsigned i;

	for (i = r->neras; i-- > 0;)
		if (r->eras[i].epoch == v->epoch &&
		    r->eras[i].leader == v->leader)
			return &r->eras[i];
	if (r->neras == r->cap) {
		r->cap = MAX(2 * r->cap, 16u);
		r->eras = realloc(r->eras, r->cap * sizeof(*r->eras));
		ASSERT(r->eras != NULL);
	}
	e = &r->eras[r->neras++];
	memset(e, 0, sizeof(*e));
	e->epoch = v->epoch;
	e->leader = v->leader;
	return e;
}

static unsigned
named(const struct sim_revise *r, uint64_t name)
{
	unsigned k;

	for (k = 0; k < r->n; k++)
		if (r->v[k].name == name)
			return k;
	return NOTHING;
}

/* Does the text come after the one that all were said to have? */
static bool
descends(const struct sim_revise *r, uint64_t name)
{
	unsigned k = named(r, name);

	while (k != NOTHING && k != r->sure)
		k = r->v[k].after;
	return k == r->sure;
}

static bool
any_forgot(const struct sim *s)
{
	unsigned i;

	for (i = 0; i < s->n; i++)
		if (s->nodes[i].forgot)
			return true;
	return false;
}

static void
first_seen(struct sim *s, struct era *e, uint64_t text, unsigned i)
{
	struct sim_revise *r = s->revise;
	unsigned k = named(r, text);

	if (e->n > 0 && k != NOTHING && !r->v[k].seen)
		r->v[k].after = named(r, e->texts[e->n - 1]);
	if (k != NOTHING)
		r->v[k].seen = true;
	if (e->n == 0 && !any_forgot(s) && r->sure != NOTHING &&
	    !descends(r, text))
		sim_fail(s, INV_CONFIG,
		    "n%u enters view %llu without version %u, which all were "
		    "said to have",
		    s->nodes[i].id, (unsigned long long)e->epoch, r->sure);
	ASSERT(e->n < 4 * VERSIONS);
	e->texts[e->n++] = text;
}

void
chk_revise(struct sim *s, unsigned i, const struct node_view *v)
{
	struct files_of *f;
	struct era *e;

	if (s->revise == NULL || !v->primary)
		return;
	f = &s->revise->nodes[i];
	if (f->era_epoch == v->epoch && f->era_leader == v->leader &&
	    f->text == v->text)
		return;
	f->at = f->era_epoch == v->epoch && f->era_leader == v->leader ?
	    f->at + 1 :
	    0;
	f->era_epoch = v->epoch;
	f->era_leader = v->leader;
	f->text = v->text;
	e = era_of(s->revise, v);
	if (f->at == e->n)
		first_seen(s, e, v->text, i);
	if (f->at > e->n || e->texts[f->at] != v->text)
		sim_fail(s, INV_CONFIG,
		    "n%u goes by version %u as text %u of view %llu, others by "
		    "version %u",
		    s->nodes[i].id, named(s->revise, v->text), f->at,
		    (unsigned long long)v->epoch,
		    named(s->revise, e->texts[MIN(f->at, e->n - 1)]));
}

bool
revise_done(struct sim *s, bool over)
{
	const struct sim_revise *r = s->revise;
	const struct node_view *first = NULL;
	unsigned i, k;

	if (r == NULL)
		return true;
	for (i = 0; i < s->n; i++) {
		if (!node_on(s, i))
			continue;
		if (first == NULL)
			first = &s->nodes[i].view;
		k = named(r, s->nodes[i].view.text);
		if (s->nodes[i].view.text == first->text &&
		    (k == NOTHING ||
			(k == r->nodes[i].force.version &&
			    r->v[k].before == NOTHING)))
			continue;
		if (over)
			sim_fail(s, INV_CONFIG,
			    "n%u goes by version %u and has %u on its disk, in "
			    "the end",
			    s->nodes[i].id, k, r->nodes[i].force.version);
		return false;
	}
	if (r->asked == NOTHING || !node_on(s, r->at) ||
	    s->nodes[r->at].life != r->life)
		return true;
	if (over)
		sim_fail(s, INV_CONFIG, "the operator has no answer for %u",
		    r->asked);
	return false;
}
