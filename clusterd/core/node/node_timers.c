/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changes the membership timers safely.  They are promises, and members switch
 * at different moments.  Suppose failure_timeout falls from 10 s to 1 s.  B has
 * switched and is soon ready for a view without A, while A has not and keeps
 * its lease for 8 s more: two primary views.  If the timeout rises, B keeps its
 * lease too long, and sends heartbeats so rarely that A considers it lost.
 *
 * So there is a transitional state, "both", in which leases and heartbeats use
 * the shorter timers, and all waits the longer ones:
 *
 *   old  -new configuration-> both
 *   both -all members have it, and the longest lease grant has expired-> new
 *
 * No member is at "new" while another is at "old", and both of these are
 * compatible with "both".  A node that was away starts with the new timers, in
 * a view that all enter with this configuration.
 */

#include "node_internal.h"

static bool
has_same_timers(const struct conf *a, const struct conf *b)
{
	return a->heartbeat_us == b->heartbeat_us &&
	    a->failure_timeout_us == b->failure_timeout_us &&
	    a->stall_timeout_us == b->stall_timeout_us;
}

void
node_timers_both(struct node *n, const struct conf *old)
{
	struct node_timers *t = &n->timers;
	struct conf *c = n->conf;

	/* During a transition, going back to the old timers is a change too. */
	if (!t->both && has_same_timers(old, c))
		return;
	t->heartbeat_us = c->heartbeat_us;
	t->failure_timeout_us = c->failure_timeout_us;
	t->stall_timeout_us = c->stall_timeout_us;
	t->at = UINT64_MAX;
	t->both = true;
	lease_cap(n->lease,
	    MIN(old->failure_timeout_us, t->failure_timeout_us));
	link_pace(n->link, MIN(old->heartbeat_us, t->heartbeat_us));
	c->heartbeat_us = MAX(old->heartbeat_us, t->heartbeat_us);
	c->failure_timeout_us =
	    MAX(old->failure_timeout_us, t->failure_timeout_us);
	c->stall_timeout_us = MAX(old->stall_timeout_us, t->stall_timeout_us);
	/*
	 * The next incarnation must know how long others may rely on this one.
	 */
	member_timers(n->member);
	bus_note(&n->bus, NOTE_STORE, NULL, 0);
}

void
node_timers_all(struct node *n)
{
	link_settled(n->link);
	if (n->timers.both && n->timers.at == UINT64_MAX)
		n->timers.at = n->bus.now + lease_wait(n->conf);
}

uint64_t
node_timers_deadline(const struct node *n)
{
	return n->timers.both ? n->timers.at : UINT64_MAX;
}

void
node_timers_due(struct node *n)
{
	struct node_timers *t = &n->timers;

	if (!t->both || n->bus.now < t->at)
		return;
	t->both = false;
	n->conf->heartbeat_us = t->heartbeat_us;
	n->conf->failure_timeout_us = t->failure_timeout_us;
	n->conf->stall_timeout_us = t->stall_timeout_us;
	lease_cap(n->lease, UINT64_MAX);
	link_pace(n->link, UINT64_MAX);
	member_timers(n->member);
	bus_note(&n->bus, NOTE_STORE, NULL, 0);
	bus_event(&n->bus, EVK_NODE, EVL_INFO,
	    "membership: the timers of cluster.yaml are in force, because all "
	    "nodes of the view use them");
}
