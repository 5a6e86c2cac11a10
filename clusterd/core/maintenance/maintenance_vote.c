/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A node that has ended its mounts keeps its vote while another stopping member
 * needs quorum to write its data, as when a UPS shuts all nodes down.
 *
 * maintenance_vote.1  A node waits only for busy members, and is itself busy
 *     for at most SPACES_US of that wait.  So no two nodes wait for each other.
 * maintenance_vote.2  A node relies on a peer's vote only after the peer has
 *     acknowledged the stop without stopping itself.  So of two nodes that stop
 *     at once, at most one relies on the other.
 *
 * clusterd-protocol(7), section 10.3.
 */

#include "maintenance_internal.h"

/* Above the grace of jobs, and the 5 minutes that a guest usually gets. */
#define KEEP_US UINT64_C(360000000)
/* For a busy member's announcement: after our own, or after only a signal. */
#define ANNOUNCED_US UINT64_C(10000000)
#define SIGNALLED_US UINT64_C(2000000)
#define SPACES_US    UINT64_C(10000000) /* to leave the lockspaces */

/* A stopping node also needs quorum to leave its lockspaces. */
uint8_t
vote_get_flags(struct maint *u)
{
	const struct node *n = u->n;
	uint8_t own =
	    maint_peer(u, n->self)->flags & (STOP_FLAG_BUSY | STOP_FLAG_STOPS);

	if (u->hurry || u->stop >= US_SPACES)
		own = STOP_FLAG_STOPS;
	if (own == STOP_FLAG_STOPS &&
	    (!u->hurry || n->now - u->hurry_at < SPACES_US) &&
	    lspace_used_by(n->lspace, n->self, n->inc))
		own |= STOP_FLAG_BUSY;
	return own;
}

/* 0 for this node, and for an incarnation that has sent none. */
static unsigned
get_peer_flags(struct maint *u, uint16_t node, uint64_t inc)
{
	const struct maint_peer *p = maint_peer(u, node);

	return p != NULL && p->flags_inc == inc ? p->flags : 0;
}

/*
 * Would the member have quorum after all stopping nodes have left?  A witness
 * may stop too, and announces nothing.
 */
static bool
keeps_quorum(struct maint *u, uint16_t node)
{
	const struct view *v = member_view(u->n->member);
	struct vote_nodes stay = { .n = 0 }, gone = { .n = 0 };
	const struct view_member *m;
	struct tally t;

	for (m = v->members; m < v->members + v->n; m++)
		if (m->node == node ||
		    (get_peer_flags(u, m->node, m->inc) &
			(STOP_FLAG_SEEN | STOP_FLAG_STOPS)) == STOP_FLAG_SEEN)
			vote_add(&stay, m->node); /* maintenance_vote.2 */
	if (v->device && maint_device_will_vote(u, &stay) &&
	    u->n->conf->qdevice.kind != QDEVICE_WITNESS)
		vote_add(&stay, VOTER_DEVICE);
	return electorate_wins(&v->elect, &stay, &gone, &t);
}

static bool
needs_vote(struct maint *u, uint16_t node, uint64_t inc)
{
	const struct member *m = u->n->member;
	unsigned flags = get_peer_flags(u, node, inc);
	bool stops = (flags & STOP_FLAG_STOPS) != 0;
	bool announced =
	    (maint_peer(u, u->n->self)->flags & STOP_FLAG_ANNOUNCED) != 0;
	uint64_t limit = announced ? ANNOUNCED_US : SIGNALLED_US;

	if ((flags & STOP_FLAG_BUSY) == 0 ||
	    u->n->now - u->hurry_at >= (stops ? KEEP_US : limit))
		return false;
	/* As a provider's half, this node would fence the member. */
	if (member_session(m, node) != inc && member_may_tie(m))
		return false;
	/* Quorum may return; stop_step() limits that wait. */
	if (member_view(m) == NULL || !member_view(m)->primary)
		return stops;
	return !keeps_quorum(u, node);
}

uint16_t
vote_kept_for(struct maint *u)
{
	const struct member_stored *s = member_get_stored(u->n->member);

	if ((maint_peer(u, u->n->self)->flags & STOP_FLAG_HURRIED) != 0)
		return 0;
	for (unsigned i = 0; i < s->n; i++)
		if (!s->members[i].clean && !s->members[i].victim &&
		    needs_vote(u, s->members[i].node, s->members[i].inc))
			return s->members[i].node;
	return 0;
}
