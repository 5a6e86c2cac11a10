/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * WORLD_PROVIDER: each node has a membership provider.  While faults last, each
 * provider changes its mood every few seconds; afterwards it is honest, or dead
 * in a quarter of the seeds.
 *
 * With -r the provider breaks ties, in the place of two_node: the network often
 * splits into halves, and the oracles of -r apply.  Two majorities still must
 * not hold leases at once.  Without -r the provider is of the kind that breaks
 * no tie, although it gives verdicts, and all oracles apply.
 */

#include "config/provider_report.h"
#include "sim.h"

enum mood {
	MOOD_HONEST = 0,
	MOOD_FLATTERS, /* the true members, and always yes */
	MOOD_DENIES,   /* the true members, and always no */
	MOOD_LAGS,     /* repeats its last report */
	MOOD_LISTS_ALL,
	MOOD_RANDOM,
	MOOD_HANGS,
	MOOD_EXITED,
	MOODS
};

enum step {
	STEP_REPORT = 0,
	STEP_SPLIT
};

struct sim_providers {
	struct rng rng;
	enum mood usual; /* of this run */
	struct {
		enum mood mood;
		uint64_t until;
		struct provider_report report;
	} nodes[SIM_NODES_MAX];
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->providers->rng, hi - lo + 1);
}

static void
later(struct sim *s, unsigned node, uint64_t in, enum step what)
{
	struct sim_event *e = heap_add(&s->heap, s->now + in, SE_PROVIDER);

	e->node = node;
	e->what = (int)what;
}

/* Replaces the two_node of make_race(). */
static void
allow_ties(struct sim *s, struct conf *c)
{
	c->provider.kind = PROVIDER_COROSYNC;
	c->quorum.two_node = false;
	for (unsigned i = 0; i < c->nnodes; i++)
		c->nodes[i].votes = 1;
	if (draw(s, 0, 2) > 0)
		s->providers->usual = MOOD_FLATTERS;
	later(s, 0, draw(s, SEC, 2 * SEC), STEP_SPLIT);
}

void
providers_draw(struct sim *s, struct conf *c)
{
	if (!world_is(s, WORLD_PROVIDER))
		return;
	s->providers = calloc(1, sizeof(*s->providers));
	ASSERT(s->providers != NULL);
	sim_generator(s, 34, 0, 0, &s->providers->rng);
	s->providers->usual = (enum mood)draw(s, 0, MOODS - 1);
	c->provider.kind = PROVIDER_TIPC;
	c->provider.timeout_us = draw(s, SEC, 4 * SEC);
	if (s->race)
		allow_ties(s, c);
	for (unsigned i = 0; i < s->n; i++)
		later(s, i, draw(s, 1, PROVIDER_REPEAT_US), STEP_REPORT);
}

bool
providers_may_fork(const struct sim *s, const struct node_view *v)
{
	return s->race && (s->providers == NULL || 2 * v->n <= s->n);
}

static bool
reaches(const struct sim *s, unsigned a, unsigned b)
{
	for (unsigned l = 0; l < s->conf->nlinks; l++)
		if (!s->net.dir[a][b][l].cut && !s->net.dir[b][a][l].cut)
			return node_on(s, b);
	return false;
}

/* Its own arbiter prefers the half with the last node. */
static void
tell_truth(const struct sim *s, unsigned node, struct provider_report *r)
{
	bool preferred = node == s->n - 1 || reaches(s, node, s->n - 1);

	r->n = 0;
	for (unsigned i = 0; i < s->n; i++)
		if (i == node || reaches(s, node, i))
			r->members[r->n++] = s->nodes[i].id;
	r->verdict =
	    s->calm || 2 * r->n + preferred > s->n ? VERDICT_YES : VERDICT_NO;
}

static void
invent(struct sim *s, bool all, struct provider_report *r)
{
	r->n = 0;
	for (unsigned i = 0; i < s->n; i++)
		if (all || draw(s, 0, 1) == 0)
			r->members[r->n++] = s->nodes[i].id;
	r->verdict =
	    (enum provider_verdict)draw(s, VERDICT_UNDECIDED, VERDICT_YES);
}

static enum mood
mood_of(struct sim *s, unsigned node)
{
	struct sim_providers *p = s->providers;

	if (s->calm)
		return s->seed % 4 == 1 ? MOOD_HANGS : MOOD_HONEST;
	if (s->now < p->nodes[node].until)
		return p->nodes[node].mood;
	p->nodes[node].until = s->now + draw(s, 300 * MS, 4 * SEC);
	p->nodes[node].mood =
	    draw(s, 0, 2) > 0 ? p->usual : (enum mood)draw(s, 0, MOODS - 1);
	sim_trace(s, "n%u: its provider has mood %u", s->nodes[node].id,
	    (unsigned)p->nodes[node].mood);
	return p->nodes[node].mood;
}

static void
report(struct sim *s, unsigned node)
{
	struct provider_report *r = &s->providers->nodes[node].report;
	struct event ev = { .type = EV_PROVIDER,
		.data = (const uint8_t *)r,
		.len = sizeof(*r) };
	enum mood mood = mood_of(s, node);

	later(s, node, draw(s, 50 * MS, PROVIDER_REPEAT_US), STEP_REPORT);
	if (mood == MOOD_HANGS)
		return;
	if (mood == MOOD_LISTS_ALL || mood == MOOD_RANDOM)
		invent(s, mood == MOOD_LISTS_ALL, r);
	else if (mood == MOOD_EXITED)
		memset(r, 0, sizeof(*r));
	else if (mood != MOOD_LAGS)
		tell_truth(s, node, r);
	if (mood == MOOD_FLATTERS || mood == MOOD_DENIES)
		r->verdict = mood == MOOD_DENIES ? VERDICT_NO : VERDICT_YES;
	node_input(s, node, &ev);
}

/* A split outlasts fences and reboots. */
static void
split_in_halves(struct sim *s)
{
	uint64_t mask = 0, len = draw(s, SEC, 12 * SEC);

	if (s->calm)
		return;
	while ((unsigned)__builtin_popcountll(mask) < s->n / 2)
		mask |= UINT64_C(1) << draw(s, 0, s->n - 1);
	fault_split(s, mask, len);
	later(s, 0, len + draw(s, 100 * MS, 3 * SEC), STEP_SPLIT);
}

void
providers_event(struct sim *s, const struct sim_event *e)
{
	if (e->what == STEP_SPLIT)
		split_in_halves(s);
	else
		report(s, e->node);
}
