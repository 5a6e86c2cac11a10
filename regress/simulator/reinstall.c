/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Wrong clocks, and nodes that are installed anew.
 *
 * In every run, some nodes start with a clock that is ahead or behind.  The
 * state file keeps their incarnations rising.
 *
 * A reinstallation takes these steps:
 *
 *	LOSE	a node loses power, and stays off; the others may fence it
 *	ROLL	the others restart one by one, so that their links forget it
 *	INSTALL	it starts without state, with an incarnation from its clock
 *	CUT	-p reinstall only: it loses its network while it holds locks
 *
 * A quarter of all runs end with one reinstallation.  It follows their last
 * phase and has its own generator, so it changes nothing that precedes it.
 * With -p reinstall, one follows the other amid the faults of a swarm.
 */

#include "reinstall.h"

#define TRUE_START (1700000000 * SEC) /* us since 1970 */
#define ERROR_MAX  (SEC * 86400 * 365)
#define STEP_MAX   (4 * SEC) /* of waiting for the others */

enum step {
	STEP_NONE = 0,
	STEP_LOSE,
	STEP_ROLL,
	STEP_CUT
};

struct sim_reinstall {
	struct rng clocks, rng;
	bool amid_faults, last;
	enum step step; /* the last one taken */
	unsigned victim;
	unsigned next; /* the node that restarts next */
	uint64_t since;
	bool blank[SIM_NODES_MAX]; /* its next incarnation is its clock */
};

void
reinstall_draw(struct sim *s)
{
	struct sim_reinstall *r = calloc(1, sizeof(*r));

	ASSERT(r != NULL);
	s->reinstall = r;
	sim_generator(s, 30, 0, 0, &r->clocks);
	sim_generator(s, 30, 1, 0, &r->rng);
	r->amid_faults = s->want_profile != NULL &&
	    strcmp(s->want_profile, "reinstall") == 0;
	for (unsigned i = 0; i < s->n; i++)
		r->blank[i] = true;
}

/* Clocks. */

uint64_t
clock_read(const struct sim *s, unsigned node)
{
	return TRUE_START + s->now + (uint64_t)s->nodes[node].wall_error;
}

/* None, or up to a minute or a year in either direction. */
static int64_t
draw_error(struct rng *rng)
{
	uint64_t most = rng_below(rng, 2) == 0 ? 60 * SEC : ERROR_MAX;

	if (rng_below(rng, 2) == 0)
		return 0;
	return (int64_t)rng_below(rng, 2 * most) - (int64_t)most;
}

uint64_t
clock_boot(struct sim *s, unsigned node)
{
	struct sim_reinstall *r = s->reinstall;
	struct sim_node *n = &s->nodes[node];

	n->wall_error = draw_error(&r->clocks);
	n->lead = r->blank[node] ? n->wall_error : MAX(n->lead, n->wall_error);
	r->blank[node] = false;
	if (n->wall_error != 0)
		sim_trace(s, "n%u: its clock is %lld s %s", n->id,
		    llabs(n->wall_error) / (long long)SEC,
		    n->wall_error > 0 ? "ahead" : "behind");
	/* After node_lose_disk(), the clock may have been reset to 1970. */
	if (n->behind)
		return n->life;
	return n->life + TRUE_START + s->now + (uint64_t)n->lead;
}

void
clock_outlived(struct sim *s, unsigned node, uint64_t inc)
{
	struct sim_node *n = &s->nodes[node];

	n->behind = false;
	n->lead = MAX(n->lead, (int64_t)(inc - TRUE_START - s->now));
}

/* Reinstallations. */

static void
enter_step(struct sim *s, enum step step)
{
	s->reinstall->step = step;
	s->reinstall->since = s->now;
}

static void
lose_node(struct sim *s)
{
	struct sim_reinstall *r = s->reinstall;

	r->victim = (unsigned)rng_below(&r->rng, s->n);
	if (s->dead >= 0)
		r->victim = (unsigned)s->dead;
	r->next = 0;
	/* Restarts exhaust the replay windows; see storage_draw(). */
	s->net.replay = false;
	enter_step(s, STEP_LOSE);
	sim_trace(s, "n%u is to be reinstalled", s->nodes[r->victim].id);
	node_crash(s, r->victim, "it is broken");
}

/* Do the other nodes run, and have a primary view without the victim? */
static bool
others_agree(const struct sim *s)
{
	const struct sim_node *n;

	for (unsigned i = 0; i < s->n; i++) {
		n = &s->nodes[i];
		if (i != s->reinstall->victim &&
		    (!node_on(s, i) || n->leaving || !n->view.primary ||
			!n->view.synced || n->view.n != s->n - 1))
			return false;
	}
	return s->fences == 0;
}

/* Returns false if all have had their turn. */
static bool
restart_next(struct sim *s)
{
	struct sim_reinstall *r = s->reinstall;
	unsigned i;

	while ((i = r->next++) < s->n) {
		if (i == r->victim || !node_on(s, i) ||
		    rng_below(&r->rng, 4 * s->n) == 0)
			continue;
		if (rng_below(&r->rng, 4) == 0)
			node_kill(s, i);
		else
			node_stop(s, i);
		enter_step(s, STEP_ROLL);
		return true;
	}
	return false;
}

static void
install_node(struct sim *s)
{
	struct sim_reinstall *r = s->reinstall;

	if (fault_may_lose_disk(s, r->victim)) {
		sim_trace(s, "n%u is reinstalled", s->nodes[r->victim].id);
		node_lose_disk(s, r->victim, true);
		s->nodes[r->victim].behind = false;
		r->blank[r->victim] = true;
	}
	s->dead = -1;
	node_later(s, r->victim, 0);
	enter_step(s, s->calm ? STEP_NONE : STEP_CUT);
}

bool
reinstall_begin_last(struct sim *s)
{
	struct sim_reinstall *r = s->reinstall;

	/* In a large cluster, each restart costs as much as a small run. */
	r->last = s->n <= 7 && rng_below(&r->rng, 4) == 0;
	if (r->last)
		lose_node(s);
	return r->last;
}

bool
reinstall_is_last(const struct sim *s)
{
	return s->reinstall->last;
}

bool
reinstall_holds(const struct sim *s, unsigned node)
{
	const struct sim_reinstall *r = s->reinstall;

	return node == r->victim &&
	    (r->step == STEP_LOSE || r->step == STEP_ROLL);
}

bool
reinstall_advance(struct sim *s)
{
	struct sim_reinstall *r = s->reinstall;
	uint64_t waited = s->now - r->since;

	switch (r->step) {
	case STEP_NONE:
		if (r->amid_faults && !s->calm && waited > 2 * SEC)
			lose_node(s);
		break;
	case STEP_LOSE:
	case STEP_ROLL:
		if ((others_agree(s) || waited > STEP_MAX) && !restart_next(s))
			install_node(s);
		break;
	case STEP_CUT:
		if (!s->calm && waited < 2 * SEC)
			break;
		if (!s->calm)
			fault_cut_off(s, r->victim, 3 * SEC);
		enter_step(s, STEP_NONE);
		break;
	}
	return reinstall_holds(s, r->victim);
}
