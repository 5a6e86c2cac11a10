/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "interrupt": a node is paused or cut off at the moment at which
 * another node delivers the end of a fence, or a join or leave of a lockspace.
 * The first node then learns of it only during the next view change, perhaps
 * after a view without quorum.  So that there are fences, a node of a complete
 * cluster often loses its power, and an operator confirms that at once.
 */

#include "core/node/node_internal.h"
#include "recovery.h"

enum step {
	STEP_CRASH = 0,
	STEP_CONFIRM
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_INTERRUPT], hi - lo + 1);
}

static void
plan_step(struct sim *s, enum step step, unsigned node, uint64_t in)
{
	struct sim_event *e = heap_add(&s->heap, s->now + in, SE_INTERRUPT);

	e->what = (int)step;
	e->node = node;
}

void
interrupt_draw(struct sim *s)
{
	if (!world_is(s, WORLD_INTERRUPT))
		return;
	/* Other faults would seldom leave the cluster complete. */
	s->profile.every *= 4;
	plan_step(s, STEP_CRASH, 0, SEC);
}

/* A crashed node mostly stays off until the others have finished its fence. */
bool
interrupt_holds(const struct sim *s, unsigned node)
{
	if (!world_is(s, WORLD_INTERRUPT) || s->calm ||
	    s->nodes[node].life % 4 == 0)
		return false;
	for (unsigned i = 0; i < s->n; i++)
		if (node_on(s, i) &&
		    fencing_is_pending(s->nodes[i].core->fencing,
			s->nodes[node].id))
			return true;
	return false;
}

static void
interrupt_peer(struct sim *s, unsigned node)
{
	const struct node_view *v = &s->nodes[node].view;
	uint64_t timeout = s->conf->failure_timeout_us;
	uint64_t len = draw(s, timeout, 5 * timeout / 2);
	unsigned peer;

	if (v->n < 2)
		return;
	peer = (unsigned)node_index(s, v->members[draw(s, 0, v->n - 1)]);
	if (draw(s, 0, 3) > 0)
		fault_split(s, UINT64_C(1) << peer, len);
	else if (peer != node)
		node_pause(s, peer, len);
}

/* The node has not yet sent what the step with this event has produced. */
void
interrupt_traced(struct sim *s, unsigned node, const char *line)
{
	bool stops = strstr(line, "stops granting") != NULL;
	unsigned permille = 0;

	if (!world_is(s, WORLD_INTERRUPT) || s->calm)
		return;
	if ((strstr(line, "must be fenced") != NULL && draw(s, 0, 3) > 0) ||
	    strstr(line, "because quorum is new") != NULL)
		plan_step(s, STEP_CONFIRM, node, draw(s, 5 * MS, 100 * MS));
	if (strstr(line, "is fenced after") != NULL)
		permille = 800;
	else if (stops &&
	    (strstr(line, " joined") != NULL || strstr(line, " left") != NULL))
		permille = 20;
	if (draw(s, 1, 1000) <= permille)
		interrupt_peer(s, node);
}

void
interrupt_event(struct sim *s, const struct sim_event *e)
{
	unsigned i;

	if (s->calm)
		return;
	if (e->what == STEP_CRASH) {
		i = (unsigned)draw(s, 0, s->n - 1);
		if (chk_view_settled(s) && s->nodes[i].clients[0].joined)
			node_crash(s, i, "it crashes");
		plan_step(s, STEP_CRASH, 0, draw(s, 50 * MS, 400 * MS));
		return;
	}
	for (i = 0; i < s->n && node_on(s, i); i++)
		continue;
	if (i < s->n && node_on(s, e->node) && !s->nodes[e->node].paused)
		operator_confirms(s, e->node, i);
}
