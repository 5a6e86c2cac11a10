/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "storage": a node loses its network and its key (reserve.c), and
 * runs on while the other nodes restart again and again.  The first client of
 * each node is a mount, which ends when the key is removed.  The others are
 * programs in a second lockspace, and keep their locks on the isolated node.
 * Power switches, where they exist, usually fail.  With "register", the
 * isolated node may also await the fence of a node that rejoins the others.
 *
 * INV_LOCK_EXCLUDE sees two holders if a program gets the locks of the isolated
 * node, or if a mount gets them before the key is removed.
 */

#include "client.h"
#include "coverage.h"
#include "storage.h"

enum step {
	SS_ISOLATE = STORAGE_STEPS,
	SS_RESTART, /* node: the isolated one, which is spared */
	SS_BOOT,
	SS_CRASH /* node: it returns when the next one is isolated */
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_STORAGE], hi - lo + 1);
}

static void
plan(struct sim *s, enum step step, unsigned node, uint64_t in)
{
	struct sim_event *e = heap_add(&s->heap, s->now + in, SE_RESERVE);

	e->what = (int)step;
	e->node = node;
}

void
storage_draw(struct sim *s)
{
	if (!world_is(s, WORLD_STORAGE))
		return;
	/*
	 * The link layer keeps replay windows for two unproven incarnations.  A
	 * recording of a third becomes a candidate again, which is harmless
	 * (clusterd-protocol(7), section 3.4), but breaks INV_REFUSED.
	 */
	s->net.replay = false;
	s->profile.fence_fail = 900;
	s->profile.fence_late = 0;
	s->profile.every *= 4;
	s->profile.op_every = draw(s, 20 * MS, 80 * MS);
	if (forget_is_on(s) || world_is(s, WORLD_STAGGER))
		return;
	/* No node starts over while the isolated one awaits its fence. */
	if (reserve_has_logins(s) && s->seed % 3 != 0)
		return;
	plan(s,
	    world_is(s, WORLD_REGISTER) && !s->race && s->seed % 2 == 0 ?
		SS_CRASH :
		SS_ISOLATE,
	    (unsigned)draw(s, 0, s->n - 1), draw(s, 1500 * MS, 2500 * MS));
}

void
storage_cut(struct sim *s, unsigned node)
{
	if (!world_is(s, WORLD_STORAGE))
		return;
	sim_trace(s, "n%u has lost its key", s->nodes[node].id);
	guests_cut(s, node);
	if (!reserve_misses_mount(s, node)) {
		client_kill(s, node, 0);
		locks_forget(s, &s->nodes[node].clients[0]);
		mounts_off(s, node);
	}
}

/* A clean stop, a crash of the engine or a power cut; of all, or of some. */
void
storage_restart_survivors(struct sim *s, unsigned victim)
{
	uint64_t how = draw(s, 0, 2);
	bool all = draw(s, 0, 3) != 0;

	for (unsigned i = 0; i < s->n; i++) {
		if (i == victim || !node_on(s, i) ||
		    (!all && draw(s, 0, 1) == 0))
			continue;
		if (how == 0)
			node_stop(s, i);
		else if (how == 1)
			node_kill(s, i);
		else
			node_crash(s, i, "a power cut");
		plan(s, SS_BOOT, i, draw(s, 100 * MS, 400 * MS));
	}
}

void
storage_event(struct sim *s, const struct sim_event *e)
{
	if (s->phase != PH_FAULTS)
		return;
	switch ((enum step)e->what) {
	case SS_ISOLATE:
		sim_trace(s, "n%u loses its network", s->nodes[e->node].id);
		fault_cut_off(s, e->node, s->until);
		/* Each restart begins the wait for the watchdog again. */
		if (world_is(s, WORLD_DRIVER) && s->watchdogs != NULL &&
		    s->seed % 2 == 1)
			break;
		plan(s, SS_RESTART, e->node, draw(s, 300 * MS, 2 * SEC));
		break;
	case SS_RESTART:
		storage_restart_survivors(s, e->node);
		plan(s, SS_RESTART, e->node, draw(s, 300 * MS, 3 * SEC));
		break;
	case SS_CRASH:
		if (node_on(s, e->node))
			node_crash(s, e->node, "a power cut");
		plan(s, SS_ISOLATE, (e->node + 1) % s->n, 1500 * MS);
		plan(s, SS_BOOT, e->node, 2 * SEC);
		break;
	case SS_BOOT:
		node_later(s, e->node, 0);
		break;
	}
}
