/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See runner.h. */

#include "runner.h"

struct delivery *
runner_post(struct runner *r, unsigned to, uint64_t delay, enum event_type type,
    const void *data, size_t len)
{
	struct delivery *before, *p = calloc(1, sizeof(*p) + len);

	ASSERT(p != NULL && to < r->n);
	p->at = *r->now + delay;
	p->to = to;
	p->ev.type = type;
	p->ev.data = p->data;
	p->ev.len = len;
	if (len > 0)
		memcpy(p->data, data, len);
	before = TAILQ_LAST(&r->queue, deliveries);
	while (before != NULL && before->at > p->at)
		before = TAILQ_PREV(before, deliveries, entry);
	if (before == NULL)
		TAILQ_INSERT_HEAD(&r->queue, p, entry);
	else
		TAILQ_INSERT_AFTER(&r->queue, before, p, entry);
	return p;
}

void
runner_drop(struct runner *r, unsigned mask, enum event_type type)
{
	struct delivery *p, *next;

	TAILQ_FOREACH_SAFE(p, &r->queue, entry, next)
		if ((mask >> p->to & 1) != 0 && p->ev.type == type) {
			TAILQ_REMOVE(&r->queue, p, entry);
			free(p);
		}
}

void
runner_clear(struct runner *r)
{
	struct delivery *p, *next;

	TAILQ_FOREACH_SAFE(p, &r->queue, entry, next)
		free(p);
	TAILQ_INIT(&r->queue);
}

void
runner_act(struct runner *r, unsigned i, unsigned from, struct actions *out)
{
	struct action *a;

	while ((a = actions_take(out)) != NULL)
		if (!r->act(r->arg, i, from, a))
			free(a);
}

void
runner_step(struct runner *r, unsigned i, unsigned from, struct event *ev)
{
	struct node *n = *r->m[i].node;
	struct actions out;

	ev->now = *r->now;
	if (r->wall)
		ev->wall = ev->now;
	actions_init(&out);
	node_step(n, ev, &out);
	node_check(n);
	runner_act(r, i, from, &out);
	r->stepped(r->arg, i);
}

static void
deliver(struct runner *r, struct delivery *p)
{
	const struct node *n = *r->m[p->to].node;

	TAILQ_REMOVE(&r->queue, p, entry);
	if (n != NULL && (p->inc == 0 || p->inc == n->inc) &&
	    !(r->m[p->to].deaf && p->ev.type == EV_PACKET))
		runner_step(r, p->to, p->from, &p->ev);
	free(p);
}

static uint64_t
due(const struct runner *r, unsigned i)
{
	const struct node *n = *r->m[i].node;

	if (r->m[i].restart_at != 0)
		return r->m[i].restart_at;
	return n == NULL || r->m[i].deaf ? UINT64_MAX : node_deadline(n);
}

/* Runs one event; returns false if none is due by until. */
static bool
run_one(struct runner *r, uint64_t until)
{
	struct event timer = { .type = EV_TIMER };
	struct delivery *first = TAILQ_FIRST(&r->queue);
	unsigned i, soonest = 0;
	uint64_t at;

	for (i = 1; i < r->n; i++)
		if (due(r, i) < due(r, soonest))
			soonest = i;
	at = due(r, soonest);
	if (first != NULL && first->at <= MIN(until, at)) {
		*r->now = MAX(*r->now, first->at);
		deliver(r, first);
		return true;
	}
	if (at > until)
		return false;
	*r->now = MAX(*r->now, at);
	if (r->m[soonest].restart_at != 0)
		r->boot(r->arg, soonest);
	else
		runner_step(r, soonest, soonest, &timer);
	return true;
}

void
runner_run(struct runner *r, uint64_t us, uint64_t limit)
{
	uint64_t events, until = *r->now + us;

	for (events = 1; run_one(r, until); events++)
		ASSERT(events < limit);
	*r->now = MAX(*r->now, until);
}
