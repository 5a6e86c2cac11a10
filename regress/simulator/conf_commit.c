/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * WORLD_REVISE: the operator repeatedly commits a new cluster.yaml to all
 * members, during any faults.  This file plays the parent: it validates a text,
 * refusing some, stores it beside the active one, and activates it.  Some texts
 * need confirmation (config/conf_confirm.h): when a node's timer expires, that
 * node proposes a rollback, while an operator may confirm on another node.  An
 * administrator also edits the file on some or all nodes (a real change,
 * another secret or only a comment), and reloads or restarts in any order.
 *
 * INV_CONFIG  All members enter a primary view with the same text, and apply
 *     the same sequence of texts in it.  A text that was reported as active on
 *     all members is in each later view, unless unconfirmed.  In the end all
 *     nodes have one confirmed text, active and on disk.  Every text reaches
 *     the parent with the signature that it was proposed with.  A file that was
 *     never reloaded becomes active only if all nodes have started with it.
 */

#include <sodium.h>

#include "ipc/proto.h"
#include "config/conf_signature.h"
#include "config/conf_confirm.h"
#include "core/view/conf_commit.h"
#include "sim.h"

enum {
	VERSIONS = 64,
	NOTHING = VERSIONS /* no version */
};

/* A view, and the sequence of texts that all its members applied. */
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

/* One node's files: the durable ones, and those being written. */
struct files_of {
	struct file force, coming;
	bool writing, naming;
	unsigned pending;
	unsigned file;	  /* cluster.yaml */
	unsigned started; /* pending when the daemon started, or NOTHING */
	unsigned runs;	  /* in the engine */
	bool tentative, probes;
	bool cold;		  /* the engine started with a pending file */
	bool stays;		  /* only the engine restarts */
	uint64_t era_epoch, text; /* as last seen */
	uint16_t era_leader;
	unsigned at; /* index in the era */
};

struct sim_revise {
	struct rng rng;
	unsigned n;
	struct {
		struct conf *conf;
		char *text;
		size_t len;
		uint64_t name, hash; /* of its bytes; of revision 0 */
		unsigned meaning;    /* first equivalent version */
		bool reloaded;	     /* a reload was requested */
		uint64_t starters;   /* bit set: nodes that started with it */
		bool far;	     /* as if it changed all addresses */
		uint8_t sig[SIG_LEN];
		unsigned after; /* its first predecessor, or that of a reload */
		bool seen;	/* active somewhere */
		bool again;	/* a person has reloaded it since */
		unsigned trial; /* its unconfirmed form, or NOTHING */
		/*
		 * If unconfirmed: its confirmed form and the rollback version;
		 * else NOTHING.
		 */
		unsigned plain, before;
	} v[VERSIONS];
	struct files_of nodes[SIM_NODES_MAX];
	unsigned neras, cap;
	struct era *eras;
	/* The change in progress, and the node that was asked for it. */
	unsigned asked;
	unsigned at;
	uint64_t life;
	unsigned sure;	     /* reported as active on all nodes */
	uint64_t sure_epoch; /* of the view in which it was reported */
	uint64_t pause;	     /* maximum time between operator commands */
};

enum step {
	STEP_OPERATOR = 0,
	STEP_CHECK,
	STEP_WRITE,
	STEP_OVER,
	STEP_HIT,
	STEP_EDIT,
	STEP_RESTART,
	STEP_RELOAD
};

static uint64_t
draw(struct sim *s, uint64_t n)
{
	return rng_below(&s->conf_commit->rng, n);
}

/*
 * Versions differ in a setting that the rest of the run ignores, and some
 * switch the membership provider off.
 */
static unsigned
new_version(struct sim *s)
{
	struct sim_revise *r = s->conf_commit;
	unsigned k = r->n++;
	uint8_t id[32];
	char head[40];

	r->v[k].conf = malloc(sizeof(struct conf));
	ASSERT(r->v[k].conf != NULL);
	*r->v[k].conf = *s->conf; /* shallow copy */
	if (k > 0)
		snprintf(r->v[k].conf->admin_group, CONF_NAME_MAX, "g%u", k);
	if (k % 3 == 1)
		r->v[k].conf->provider.kind = PROVIDER_NONE;
	conf_hash(r->v[k].conf);
	snprintf(head, sizeof(head), "version %u\n", k);
	r->v[k].len = strlen(head) + draw(s, 200);
	if (draw(s, 10) == 0) /* needs several messages */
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
	memcpy(&r->v[k].name, id, sizeof(r->v[k].name));
	memcpy(&r->v[k].hash, r->v[k].conf->hash, sizeof(r->v[k].hash));
	r->v[k].meaning = k;
	return k;
}

/* A version that differs from `of` only in comments, or only in a secret. */
static unsigned
new_variant(struct sim *s, unsigned of, bool secret)
{
	struct sim_revise *r = s->conf_commit;
	unsigned k = new_version(s);

	*r->v[k].conf = *r->v[of].conf;
	r->v[k].hash = r->v[of].hash;
	if (secret)
		trial_id(r->v[k].conf->meaning, r->v[k].text, r->v[k].len);
	else {
		r->v[k].meaning = r->v[of].meaning;
		r->v[k].far = r->v[of].far;
	}
	return k;
}

static bool
mean_same(const struct sim_revise *r, unsigned a, unsigned b)
{
	return a != NOTHING && b != NOTHING &&
	    r->v[a].meaning == r->v[b].meaning;
}

/* The unconfirmed form of plain, which rolls back to before. */
static unsigned
new_trial(struct sim *s, unsigned plain, unsigned before)
{
	struct sim_revise *r = s->conf_commit;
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
		k = s->conf_commit->v[k].trial;
	ASSERT(k < s->conf_commit->n && len == s->conf_commit->v[k].len &&
	    memcmp(text, s->conf_commit->v[k].text, len) == 0);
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
	s->conf_commit = calloc(1, sizeof(*s->conf_commit));
	ASSERT(s->conf_commit != NULL);
	sim_generator(s, 4, 0, 23, &s->conf_commit->rng);
	s->conf_commit->asked = s->conf_commit->sure = NOTHING;
	(void)new_version(s);
	later(s, 0, SEC, STEP_OPERATOR);
	s->conf_commit->pause = draw(s, 3) == 0 ? 800 * MS : 8 * SEC;
	later(s, 0, SEC + draw(s, SEC), STEP_EDIT);
}

void
revise_end(struct sim *s)
{
	struct sim_revise *r = s->conf_commit;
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

/* The parent. */

/* Starts the node's own rollback timer. */
static void
time_trial(struct sim *s, unsigned i, uint64_t in)
{
	unsigned k = s->conf_commit->nodes[i].force.version;

	if (s->conf_commit->v[k].before != NOTHING)
		later(s, i, in, STEP_OVER)->gen = k;
}

/* Reports the file's state as the parent does (conf_start_report()). */
static void
report(const struct sim *s, unsigned i, struct conf_commit_file *out)
{
	const struct sim_revise *r = s->conf_commit;
	const struct files_of *f = &r->nodes[i];
	unsigned last = f->force.version;

	memset(out, 0, sizeof(*out));
	if (!mean_same(r, f->file, f->runs))
		out->pending = PENDING_RELOAD;
	if (!f->tentative) {
		out->probes = f->probes;
		out->switch_us = f->probes ? 300 * MS : 0;
		if (mean_same(r, f->file, f->started))
			memcpy(out->started, r->v[f->file].conf->meaning,
			    REVISION_ID);
		return;
	}
	out->tentative = true;
	out->waits = r->v[f->runs].far;
	out->switch_us = out->waits ? 2 * SEC : 0;
	out->last.epoch = f->force.epoch;
	out->last.number = f->force.number;
	trial_id(out->last.id, r->v[last].text, r->v[last].len);
	if (f->force.number == 0)
		memcpy(out->last.id, r->v[last].conf->hash, REVISION_ID);
}

static void
send_file_state(struct sim *s, unsigned i)
{
	struct conf_commit_file file;
	struct event ev = { .type = EV_CONF_EDITED,
		.data = (const uint8_t *)&file,
		.len = sizeof(file) };

	report(s, i, &file);
	if (node_on(s, i))
		node_input(s, i, &ev);
}

void
revise_boot(struct sim *s, unsigned i, struct node_config *nc)
{
	struct sim_revise *r = s->conf_commit;
	static struct conf_commit_file file;
	struct files_of *f;

	if (r == NULL)
		return;
	f = &r->nodes[i];
	if (!f->stays) {
		f->tentative = !mean_same(r, f->file, f->force.version);
		f->started = f->tentative ? f->file : NOTHING;
		f->probes = false;
		r->v[r->v[f->file].meaning].starters |= UINT64_C(1) << i;
	}
	f->runs = f->tentative ? f->started : f->force.version;
	f->cold = f->tentative;
	nc->conf = r->v[f->runs].conf;
	nc->text = (const uint8_t *)r->v[f->runs].text;
	nc->textlen = r->v[f->runs].len;
	nc->text_sig = r->v[f->runs].sig;
	nc->text_epoch = f->tentative ? 0 : f->force.epoch;
	nc->text_number = f->tentative ? 0 : f->force.number;
	report(s, i, &file);
	nc->file = &file;
	f->stays = f->probes = false;
	time_trial(s, i, draw(s, 1500 * MS));
}

/* Only a new text is written to cluster.yaml. */
static void
store(struct files_of *f)
{
	f->force = f->coming;
	if (!f->naming)
		f->file = f->coming.version;
	f->writing = false;
}

/* A pending write may or may not reach the disk. */
void
revise_shut(struct sim *s, unsigned i)
{
	struct files_of *f;

	if (s->conf_commit == NULL)
		return;
	f = &s->conf_commit->nodes[i];
	if (f->writing && draw(s, 2) == 0)
		store(f);
	f->writing = false;
	f->pending = NOTHING;
	f->era_epoch = 0;
}

/* A machine with a new disk gets the initial file. */
void
revise_lost(struct sim *s, unsigned i)
{
	struct files_of *f;

	if (s->conf_commit == NULL)
		return;
	f = &s->conf_commit->nodes[i];
	memset(&f->force, 0, sizeof(f->force));
	f->file = 0;
	f->stays = f->writing = false;
}

/* Injects extra faults at each step of a change. */
static void
hit(struct sim *s, unsigned i)
{
	uint64_t mask =
	    draw(s, 2) == 0 ? UINT64_MAX : rng_u64(&s->conf_commit->rng);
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

/*
 * No view shows a text that a node applies in the step in which it leaves, yet
 * the next view may begin with that text.
 */
static void
note_predecessor(struct sim_revise *r, unsigned k, unsigned replaced)
{
	if (!r->v[k].seen && r->v[k].after == NOTHING)
		r->v[k].after = replaced;
}

void
revise_act(struct sim *s, unsigned i, const struct action *act)
{
	struct files_of *f;
	struct sim_event *e;

	if (s->conf_commit == NULL)
		return;
	if (draw(s, 20) == 0)
		later(s, i, draw(s, 30 * MS), STEP_HIT);
	f = &s->conf_commit->nodes[i];
	if (act->type == ACT_REVISE_DROP) {
		f->pending = NOTHING;
		return;
	}
	if (act->type == ACT_RELOAD) {
		later(s, i, 100 + draw(s, 5 * MS), STEP_RELOAD)->gen = NOTHING;
		return;
	}
	if (act->type == ACT_REVISE_CHECK) {
		e = later(s, i, 100 + draw(s, 20 * MS), STEP_CHECK);
		e->req = act->req;
		e->gen = version_of(s, act->data + SIG_LEN, act->len - SIG_LEN);
		if (memcmp(act->data, s->conf_commit->v[e->gen].sig, SIG_LEN) !=
		    0)
			sim_fail(s, INV_CONFIG,
			    "n%u gets version %u without its signature",
			    s->nodes[i].id, (unsigned)e->gen);
		return;
	}
	if (act->code == REVISE_RETURN || act->code == REVISE_PROBE) {
		f->probes = f->tentative && act->code == REVISE_PROBE;
		f->tentative = !f->tentative;
		f->stays = true;
		return;
	}
	f->coming.version = version_of(s, act->data, act->len);
	f->coming.epoch = act->life;
	f->coming.number = act->req;
	f->pending = NOTHING;
	f->writing = true;
	f->naming = act->code == REVISE_NAME;
	if (!f->naming || f->tentative)
		f->started = NOTHING;
	f->tentative = false;
	if (act->code == REVISE_AGREED) {
		note_predecessor(s->conf_commit, f->coming.version, f->runs);
		f->runs = f->coming.version;
	}
	if (act->code == REVISE_FETCHED) {
		/* stored before the engine restarts */
		store(f);
		f->stays = true;
	} else
		later(s, i, 100 + draw(s, 20 * MS), STEP_WRITE);
}

/* A joining node refuses no text, since it would then wait for 10 s. */
static void
checked(struct sim *s, const struct sim_event *e)
{
	static const char why[] = "it does not like it";
	const struct sim_node *n = &s->nodes[e->node];
	struct event ev = { .type = EV_REVISE_CHECKED, .req = e->req };

	ev.ok = s->calm || !n->view.primary || draw(s, 16) != 0;
	if (ev.ok) {
		s->conf_commit->nodes[e->node].pending = (unsigned)e->gen;
		ev.conf = s->conf_commit->v[e->gen].conf;
	} else {
		ev.data = (const uint8_t *)why;
		ev.len = sizeof(why) - 1;
	}
	node_input(s, e->node, &ev);
}

static void
written(struct sim *s, const struct sim_event *e)
{
	struct files_of *f = &s->conf_commit->nodes[e->node];
	struct event ev = { .type = EV_REVISED, .ok = true };

	if (!f->writing)
		return;
	store(f);
	time_trial(s, e->node, 100 * MS + draw(s, 1500 * MS));
	ev.revision = f->force.number;
	node_input(s, e->node, &ev);
	send_file_state(s, e->node);
}

/* after: the expected active version, or NOTHING for any. */
static void
propose(struct sim *s, unsigned i, struct event *ev, unsigned version,
    unsigned after)
{
	const struct sim_revise *r = s->conf_commit;
	uint8_t id[32] = { 0 };
	struct wbuf w;

	if (after != NOTHING)
		trial_id(id, r->v[after].text, r->v[after].len);
	wbuf_init(&w, 1024 * 1024);
	wbuf_bytes(&w, id, sizeof(id));
	wbuf_bytes(&w, r->v[version].text, r->v[version].len);
	ASSERT(!w.err);
	ev->type = EV_REVISE;
	ev->revise.sig = r->v[version].sig;
	ev->revise.meaning = r->v[version].conf->meaning;
	ev->data = w.data;
	ev->len = w.len;
	node_input(s, i, ev);
	wbuf_free(&w);
}

/* The node's rollback timer has expired. */
static void
is_over(struct sim *s, const struct sim_event *e)
{
	struct event ev = { .revise.apply = true };
	unsigned k = (unsigned)e->gen;

	if (s->conf_commit->nodes[e->node].force.version != k)
		return;
	sim_trace(s, "n%u: the trial of version %u is over",
	    s->nodes[e->node].id, k);
	time_trial(s, e->node, 300 * MS + draw(s, 500 * MS));
	propose(s, e->node, &ev, s->conf_commit->v[k].before, k);
}

/* The operator. */

static void
operate(struct sim *s)
{
	struct sim_revise *r = s->conf_commit;
	unsigned i = (unsigned)draw(s, s->n), here, after = NOTHING;
	struct event ev = { .client = SIM_REVISER };

	if (s->phase == PH_FAULTS || s->phase == PH_WORK)
		later(s, 0, 50 * MS + draw(s, r->pause), STEP_OPERATOR);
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
	ev.revise.apply = draw(s, 10) != 0;
	sim_trace(s, "operator on n%u: version %u for all%s%s", s->nodes[i].id,
	    r->asked, after == NOTHING ? "" : ", of a trial",
	    ev.revise.apply ? "" : ", as a question");
	here = r->asked;
	r->v[here].reloaded |= ev.revise.apply;
	if (!ev.revise.apply)
		r->asked = NOTHING;
	propose(s, i, &ev, here, after);
}

/* The administrator. */

/*
 * gen: the version that a person reloads; NOTHING if the core asks after
 * restarts.
 */
static void
reload(struct sim *s, const struct sim_event *e)
{
	struct sim_revise *r = s->conf_commit;
	const struct files_of *f = &r->nodes[e->node];
	struct event ev = { .revise.apply = true,
		.client = SIM_REVISER,
		.msgid = NOTHING };
	unsigned i;

	if (f->file == f->runs || r->v[f->runs].before != NOTHING ||
	    r->v[f->file].before != NOTHING ||
	    (e->gen == NOTHING && !mean_same(r, f->file, f->started)))
		return;
	for (i = 0; e->gen == NOTHING && i < s->n; i++)
		if ((r->v[r->v[f->file].meaning].starters >> i & 1) == 0)
			sim_fail(s, INV_CONFIG,
			    "n%u commits version %u, with which n%u has never "
			    "started",
			    s->nodes[e->node].id, f->file, s->nodes[i].id);
	sim_trace(s, "n%u reloads version %u%s", s->nodes[e->node].id, f->file,
	    e->gen == NOTHING ? ", with which all have started" : "");
	r->v[f->file].reloaded = true;
	r->v[f->file].again |= r->v[f->file].seen && e->gen != NOTHING;
	propose(s, e->node, &ev, f->file, NOTHING);
}

/*
 * Writes a file on some or all nodes, then reloads, restarts or does neither.
 */
static void
edit(struct sim *s)
{
	enum {
		LEAVE,
		RELOAD,
		ONE_BY_ONE,
		AT_ONCE,
		POWER_CUT,
		WAYS
	};
	struct sim_revise *r = s->conf_commit;
	uint64_t mask = draw(s, 3) != 0 ? UINT64_MAX : rng_u64(&r->rng);
	unsigned i, k, way = (unsigned)draw(s, WAYS);
	unsigned of = r->nodes[draw(s, s->n)].force.version;

	if (s->phase != PH_FAULTS)
		return;
	later(s, 0, 500 * MS + draw(s, 6 * SEC), STEP_EDIT);
	if (r->n + 4 > VERSIONS)
		return;
	k = draw(s, 2) == 0 ? new_version(s) : new_variant(s, of, draw(s, 2));
	r->v[k].far |= r->v[k].meaning == k && draw(s, 4) == 0;
	sim_trace(s, "administrator: version %u, which means %u, way %u", k,
	    r->v[k].meaning, way);
	for (i = 0; i < s->n; i++) {
		/* Before the first quorum only a person can choose a file. */
		if ((mask >> i & 1) == 0 || r->nodes[i].force.epoch == 0)
			continue;
		if (r->n + 4 <= VERSIONS && draw(s, 12) == 0)
			k = new_variant(s, k, false);
		r->nodes[i].file = k;
		send_file_state(s, i);
	}
	for (i = 0; i < s->n; i++) {
		if (way == RELOAD)
			later(s, i, draw(s, 30 * MS), STEP_RELOAD)->gen = k;
		else if (way == ONE_BY_ONE)
			later(s, i, (uint64_t)i * 2 * SEC, STEP_RESTART);
		else if (way == AT_ONCE)
			later(s, i, draw(s, 300 * MS), STEP_RESTART);
		else if (way == POWER_CUT)
			node_crash(s, i, "a power failure after an edit");
	}
}

/* The reply to the operator, who may rely on "in force on all". */
void
revise_reply(struct sim *s, unsigned i, const struct action *act)
{
	struct sim_revise *r = s->conf_commit;
	struct node_view view;
	uint32_t error;
	char text[512];
	struct rbuf b;

	rbuf_init(&b, act->data, act->len);
	error = rbuf_u32(&b);
	rbuf_str(&b, text, sizeof(text));
	sim_trace(s, "operator on n%u: version %u: %u, %s", s->nodes[i].id,
	    act->msgid, error, text);
	if (act->msgid != r->asked || r->asked == NOTHING)
		return;
	if (error == 0 && strstr(text, "is in force on all") != NULL &&
	    r->v[r->asked].before == NOTHING) {
		s->nodes[i].build->get_last_view(s->nodes[i].core, &view);
		r->sure = r->asked;
		r->sure_epoch = view.epoch;
	}
	r->asked = NOTHING;
}

void
revise_step(struct sim *s, const struct sim_event *e)
{
	bool same = node_on(s, e->node) && s->nodes[e->node].life == e->life;

	if (e->what == STEP_OPERATOR)
		operate(s);
	else if (e->what == STEP_EDIT)
		edit(s);
	else if (e->what == STEP_RESTART) {
		if (s->phase == PH_FAULTS && node_on(s, e->node) &&
		    !s->nodes[e->node].leaving)
			node_stop(s, e->node);
	} else if (same && e->what == STEP_RELOAD)
		reload(s, e);
	else if (same && e->what == STEP_HIT)
		hit(s, e->node);
	else if (same && e->what == STEP_CHECK)
		checked(s, e);
	else if (same && e->what == STEP_OVER)
		is_over(s, e);
	else if (same)
		written(s, e);
}

/* The oracle. */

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

/* A text of revision 0 is named after the first equivalent version. */
static uint64_t
text_of(const struct sim *s, unsigned i, const struct node_view *v)
{
	const struct sim_revise *r = s->conf_commit;
	unsigned k = r->nodes[i].runs;

	return r->v[k].hash == v->text ? r->v[r->v[k].meaning].name : v->text;
}

/* Does the text descend from the last one reported as active on all nodes? */
static bool
descends(const struct sim_revise *r, uint64_t name)
{
	unsigned k = named(r, name);

	/* A rollback may close a cycle. */
	for (unsigned i = 0; i < r->n && k != NOTHING && k != r->sure; i++)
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
	struct sim_revise *r = s->conf_commit;
	unsigned j, k = named(r, text);

	if (e->n > 0 && k != NOTHING) {
		if (!r->v[k].seen || (r->v[k].again && !descends(r, text)))
			r->v[k].after = named(r, e->texts[e->n - 1]);
		r->v[k].again = false;
	}
	/* After a full stop an edited file may replace any active one. */
	for (j = 0; e->n == 0 && j < s->n; j++)
		if (r->nodes[j].cold && mean_same(r, r->nodes[j].runs, k))
			r->sure = NOTHING;
	if (k != NOTHING && !r->v[k].seen && !r->v[k].reloaded &&
	    r->v[r->v[k].meaning].starters == 0)
		sim_fail(s, INV_CONFIG, "version %u is in force unasked", k);
	if (k != NOTHING)
		r->v[k].seen = true;
	/*
	 * With two_node, the side that has reloaded may lose a split.  A paused
	 * node may enter an earlier view after the report.
	 */
	if (e->n == 0 && !s->race && !any_forgot(s) && r->sure != NOTHING &&
	    e->epoch >= r->sure_epoch && !descends(r, text))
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
	uint64_t text;

	if (s->conf_commit == NULL || !v->primary)
		return;
	f = &s->conf_commit->nodes[i];
	text = text_of(s, i, v);
	if (f->era_epoch == v->epoch && f->era_leader == v->leader &&
	    f->text == text)
		return;
	f->at = f->era_epoch == v->epoch && f->era_leader == v->leader ?
	    f->at + 1 :
	    0;
	f->era_epoch = v->epoch;
	f->era_leader = v->leader;
	f->text = text;
	e = era_of(s->conf_commit, v);
	if (f->at == e->n)
		first_seen(s, e, text, i);
	f->cold = false;
	if (f->at > e->n || e->texts[f->at] != text)
		sim_fail(s, INV_CONFIG,
		    "n%u goes by version %u as text %u of view %llu, others by "
		    "version %u",
		    s->nodes[i].id, named(s->conf_commit, text), f->at,
		    (unsigned long long)v->epoch,
		    named(s->conf_commit, e->texts[MIN(f->at, e->n - 1)]));
}

bool
revise_done(struct sim *s, bool over)
{
	const struct sim_revise *r = s->conf_commit;
	uint64_t text, first = 0;
	unsigned i, k;

	if (r == NULL)
		return true;
	for (i = 0; i < s->n; i++) {
		if (!node_on(s, i))
			continue;
		text = text_of(s, i, &s->nodes[i].view);
		if (first == 0)
			first = text;
		k = named(r, text);
		if (text == first &&
		    mean_same(r, k, r->nodes[i].force.version) &&
		    r->v[r->nodes[i].force.version].before == NOTHING)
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
