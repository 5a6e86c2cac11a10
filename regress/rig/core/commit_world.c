/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See commit_world.h. */

#include <stdio.h>

#include "commit_world.h"

const struct conf next_conf;
const struct conf *parsed = &next_conf;

static void
add_ordered(struct world *w, unsigned i, const struct note *n)
{
	struct note *m = calloc(1, sizeof(*m) + n->len);

	ATF_REQUIRE(m != NULL && w->n < MESSAGES);
	*m = *n;
	memcpy(m->data, n->data, n->len);
	m->type = NOTE_ORDERED;
	m->node = (uint16_t)i;
	m->inc = 100 + i;
	if (w->p[i].late) {
		ATF_REQUIRE(w->nlate < MESSAGES);
		w->late[w->nlate++] = m;
		return;
	}
	m->ordered.pos = w->n + 1;
	w->order[w->n++] = m;
}

void
world_submit_again(struct world *w)
{
	unsigned i;

	for (i = 0; i < w->nlate; i++) {
		ATF_REQUIRE(w->n < MESSAGES);
		w->late[i]->ordered.pos = w->n + 1;
		w->order[w->n++] = w->late[i];
	}
	w->nlate = 0;
}

static void
deliver(struct part *p, const struct note *n)
{
	if (n->type == NOTE_ORDERED)
		ATF_CHECK(conf_commit_ordered(p->r, n, &p->bus));
	else
		conf_commit_note(p->r, n, &p->bus);
	conf_commit_check(p->r);
}

static void
to_peer(struct world *w, unsigned i, struct note *n)
{
	struct part *to = &w->p[n->node];

	if (!w->p[i].up || !to->up)
		return;
	n->type = NOTE_MESSAGE;
	n->node = (uint16_t)i;
	n->inc = 100 + i;
	deliver(to, n);
}

static void
parent(struct part *p, const struct action *a)
{
	struct event ev = { .type = EV_REVISE_CHECKED, .req = a->req };

	if (a->type == ACT_REVISE_DROP) {
		p->drops++;
		return;
	}
	if (a->type == ACT_RELOAD) {
		p->reloads++;
		return;
	}
	p->len = a->len - (a->type == ACT_REVISE_CHECK ? SIG_LEN : 0);
	p->req = a->req;
	if (a->type == ACT_REVISE) {
		p->how = a->code;
		if (a->code == REVISE_RETURN || a->code == REVISE_PROBE)
			return;
		p->named += a->code == REVISE_NAME;
		p->taken += a->code != REVISE_NAME;
		p->number = a->req;
		p->last = a->code == REVISE_FETCHED;
		ev.type = EV_REVISED;
		ev.revision = a->req;
	} else
		p->checks++;
	if (p->mute)
		return;
	ev.ok = p->no == NULL;
	ev.conf = parsed;
	if (p->no != NULL) {
		ev.data = (const uint8_t *)p->no;
		ev.len = strlen(p->no);
	}
	conf_commit_event(p->r, &ev, &p->bus);
	conf_commit_check(p->r);
}

static bool
actions(struct world *w, struct part *p)
{
	struct action *a = actions_take(&p->out);
	struct rbuf r;

	if (a == NULL)
		return false;
	if (a->type == ACT_CLIENT_SEND) {
		ATF_CHECK_EQ(a->client, CLIENT);
		rbuf_init(&r, a->data, a->len);
		w->error = rbuf_u32(&r);
		rbuf_str(&r, w->text, sizeof(w->text));
		w->answers++;
	} else
		parent(p, a);
	free(a);
	return true;
}

static bool
notes(struct world *w, unsigned i)
{
	struct note *n = bus_take(&w->p[i].bus);

	if (n == NULL)
		return false;
	if (n->type == NOTE_DIE) {
		w->p[i].died = true;
		w->p[i].up = false;
	}
	w->p[i].confs += n->type == NOTE_REVISE && n->revise.conf == &next_conf;
	w->p[i].all += n->type == NOTE_REVISE && n->revise.conf == NULL;
	if (n->type == NOTE_ORDER)
		add_ordered(w, i, n);
	else if (n->type == NOTE_SEND)
		to_peer(w, i, n);
	free(n);
	return true;
}

void
world_drain(struct world *w)
{
	bool more = true;
	struct part *p;
	unsigned i;

	while (more) {
		more = false;
		for (i = 1; i <= N; i++) {
			p = &w->p[i];
			if (p->r == NULL)
				continue;
			while (notes(w, i) || actions(w, p))
				more = true;
			if (!p->up || p->heard >= w->n)
				continue;
			deliver(p, w->order[p->heard++]);
			more = true;
		}
	}
}

void
world_meet(struct world *w, unsigned a, unsigned b)
{
	struct note up = { .type = NOTE_PEER_UP,
		.peer_up.features = WIRE_FEATURES };

	up.node = (uint16_t)b;
	up.inc = 100 + b;
	deliver(&w->p[a], &up);
}

void
world_start(struct world *w, unsigned i, const char *text,
    const struct revision *rev, uint64_t base)
{
	struct part *p = &w->p[i];
	unsigned k;

	memset(p, 0, sizeof(*p));
	bus_init(&p->bus);
	actions_init(&p->out);
	p->bus.out = &p->out;
	p->bus.now = 1000;
	memset(p->conf.hash, text[0], sizeof(p->conf.hash));
	conf_commit_hash(p->conf.meaning, text, strlen(text));
	p->conf.nnodes = N;
	for (k = 0; k < N; k++) {
		p->conf.nodes[k].id = (uint16_t)(k + 1);
		(void)snprintf(p->conf.nodes[k].name, CONF_NAME_MAX, "node %u",
		    k + 1);
	}
	p->r = conf_commit_new(&p->conf, (uint16_t)i, 100 + i, text,
	    strlen(text), rev, base);
	ATF_REQUIRE(p->r != NULL);
	p->up = true;
}

void
world_enter(struct world *w, unsigned mask, unsigned coord)
{
	struct note wedge = { .type = NOTE_WEDGE },
		    view = { .type = NOTE_VIEW };
	struct note synced = { .type = NOTE_SYNCED };
	unsigned i;

	for (i = 1; i <= N; i++)
		if ((mask >> i & 1) != 0)
			deliver(&w->p[i], &wedge);
	world_drain(w);
	w->view.epoch = w->view.epoch == 0 ? EPOCH : w->view.epoch + 1;
	w->view.primary = true;
	w->view.features = WIRE_FEATURES;
	w->view.n = 0;
	for (i = 1; i <= N; i++)
		if ((mask >> i & 1) != 0) {
			w->view.members[w->view.n].node = (uint16_t)i;
			w->view.members[w->view.n++].inc = 100 + i;
		}
	ATF_REQUIRE(conf_commit_pick(w->p[coord].r, &w->view));
	view.view = &w->view;
	synced.synced.epoch = w->view.epoch;
	for (i = 1; i <= N; i++)
		if ((mask >> i & 1) != 0) {
			ATF_CHECK(conf_commit_accepts(w->p[i].r, &w->view));
			deliver(&w->p[i], &view);
			deliver(&w->p[i], &synced);
		}
	world_drain(w);
}

struct world *
world_begin(void)
{
	static const struct revision by_hand;
	struct world *w = calloc(1, sizeof(*w));
	unsigned i, k;

	ATF_REQUIRE(w != NULL);
	for (i = 1; i <= N; i++)
		world_start(w, i, "old", &by_hand, 0);
	for (i = 1; i <= N; i++)
		for (k = 1; k <= N; k++)
			if (i != k)
				world_meet(w, i, k);
	world_drain(w);
	world_enter(w, 0xe, 1);
	return w;
}

void
world_end(struct world *w)
{
	unsigned i;

	for (i = 0; i < w->n; i++)
		free(w->order[i]);
	for (i = 1; i <= N; i++) {
		actions_clear(&w->p[i].out);
		bus_clear(&w->p[i].bus);
		conf_commit_free(w->p[i].r);
	}
	free(w);
}

void
world_ask_after(struct world *w, unsigned i, const char *text, size_t len,
    bool only, const char *after)
{
	struct event ev = { .type = EV_REVISE,
		.client = CLIENT,
		.revise.apply = !only };
	uint8_t id[REVISION_ID] = { 0 };
	struct wbuf data;

	if (after != NULL)
		conf_commit_hash(id, after, strlen(after));
	wbuf_init(&data, 1024 * 1024);
	wbuf_bytes(&data, id, sizeof(id));
	wbuf_bytes(&data, text, len);
	ATF_REQUIRE(!data.err);
	ev.data = data.data;
	ev.len = data.len;
	conf_commit_event(w->p[i].r, &ev, &w->p[i].bus);
	wbuf_free(&data);
	world_drain(w);
}

void
world_ask(struct world *w, unsigned i, const char *text, size_t len, bool only)
{
	world_ask_after(w, i, text, len, only, NULL);
}

bool
world_all_same(const struct world *w)
{
	const struct revision *a = conf_commit_now(w->p[1].r), *b;
	unsigned i;

	for (i = 2; i <= N; i++) {
		b = conf_commit_now(w->p[i].r);
		if (a->epoch != b->epoch || a->number != b->number ||
		    memcmp(a->id, b->id, sizeof(a->id)) != 0)
			return false;
	}
	return true;
}
