/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides whether a peer may be in our next view.  Other files record facts and
 * timers in struct peer; only admit_peer() draws the conclusion.  The search
 * for a view, our status and `why` all use its result.
 *
 * member_admit.1  A delay that could cost quorum applies only in a primary
 *     view, and only to a node outside it (H1 of member_hold.c).
 * member_admit.2  Our status does not list a peer that we hold back as heard.
 *     So the peer fits in no set with us, for all nodes alike.
 *
 * clusterd-protocol(7), section 6.3.
 */

#include <stdio.h>

#include "member_internal.h"

static const char *const causes[ADMIT_END] = {
	[ADMIT_YES] = "a view with that node is being formed",
	[ADMIT_PROBATION] = "a view with that node is being formed",
	[ADMIT_LOST_RACE] = "its side has lost a fence race, and must restart",
	[ADMIT_RACE] = "both sides went on alone, and a fence still runs",
	[ADMIT_FENCE_RUNS] = "a fence agent may still switch that node off",
	[ADMIT_BAD_LINKS] = "its links to most members are or were bad",
	[ADMIT_FLAPS] = "it was lost several times in a row",
	[ADMIT_NO_SESSION] = "it has no session with this node",
	[ADMIT_NO_STATUS] = "its status has not arrived",
	[ADMIT_LEAVES] = "it is leaving",
	[ADMIT_OTHER_FILE] = "the two nodes differ in cluster.yaml",
	[ADMIT_SICK] = "its links to most members are bad",
	[ADMIT_DELAYED_VIEW] = "it has delayed a view change",
	[ADMIT_REFUSES] = "it has refused the last proposals",
	[ADMIT_UNHEARD] = "it does not list this node as heard",
	[ADMIT_AWAITED] = "it is silent",
	[ADMIT_UNCONNECTED] = "it does not hear every member, or is outdated",
	[ADMIT_OLD_LEASE] = "other nodes may rely on this node's last lease",
	[ADMIT_DISCOVERY] = "this node has just started, and awaits more nodes",
	[ADMIT_STRAGGLER] = "the view waits for the last members with quorum",
	[ADMIT_PROVIDER] = "the view waits for the membership provider",
	[ADMIT_DEVICE] = "other nodes may ask the quorum device first",
};

bool
member_fits(const struct member *m, const struct peer *p)
{
	return !m->barred &&
	    (m->conf_commit == NULL ||
		conf_commit_compatible(m->conf_commit, p->node));
}

/* The first reason that keeps the peer out, or ADMIT_YES or ADMIT_PROBATION. */
enum admission
admit_peer(const struct member *m, const struct peer *p, uint64_t now)
{
	bool fence_runs = now < p->fence_until && p->inc > p->fence_inc;
	bool held = now < p->held_until && !p->excused;

	if (!p->up)
		return ADMIT_NO_SESSION;
	if (p->fork != FORK_NONE)
		return p->fork == FORK_WAIT ? ADMIT_RACE : ADMIT_LOST_RACE;
	if ((fence_runs || held || now < p->join_after) && m->view.primary &&
	    view_find(&m->view, p->node) == NULL) { /* member_admit.1 */
		if (fence_runs)
			return ADMIT_FENCE_RUNS;
		return held ? p->held_for : ADMIT_FLAPS;
	}
	if (!p->known)
		return ADMIT_NO_STATUS;
	if (p->st.leaving)
		return ADMIT_LEAVES;
	if (!member_fits(m, p))
		return ADMIT_OTHER_FILE;
	if (p->sick)
		return ADMIT_SICK;
	if (now < p->avoid_until)
		return ADMIT_DELAYED_VIEW;
	if (now < p->refused_until)
		return ADMIT_REFUSES;
	if (!p->hears_us)
		return ADMIT_UNHEARD;
	if (p->awaited)
		return ADMIT_AWAITED;
	return p->probation ? ADMIT_PROBATION : ADMIT_YES;
}

bool
admit_holds_back(enum admission a)
{
	return a >= ADMIT_LOST_RACE && a <= ADMIT_FLAPS;
}

bool
member_is_eligible(const struct member *m, const struct peer *p, uint64_t now)
{
	return admit_peer(m, p, now) <= ADMIT_PROBATION;
}

/* The next time at which admit_peer() may give another result by itself. */
uint64_t
admit_get_deadline(const struct member *m, const struct peer *p)
{
	const uint64_t ends[] = { p->avoid_until, p->refused_until,
		p->held_until, p->join_after, p->fence_until,
		p->fork == FORK_WAIT ? out_get_race_end(m, p) : 0 };
	uint64_t first = UINT64_MAX;

	for (unsigned i = 0; p->up && i < NITEMS(ends); i++) {
		if (ends[i] > m->now)
			first = MIN(first, ends[i]);
	}
	return first;
}

unsigned
admit_count_held(const struct member *m)
{
	enum admission a;
	unsigned n = 0;

	for (unsigned i = 0; i < m->npeers; i++) {
		a = admit_peer(m, &m->peers[i], m->now);
		n += a >= ADMIT_FENCE_RUNS && a <= ADMIT_FLAPS;
	}
	return n;
}

unsigned
member_nheld(const struct member *m)
{
	return m->nheld;
}

static const struct peer *
find_peer(const struct member *m, uint16_t node)
{
	for (unsigned i = 0; i < m->npeers; i++) {
		if (m->peers[i].node == node)
			return &m->peers[i];
	}
	return NULL;
}

uint64_t
member_held_until(const struct member *m, uint16_t node)
{
	const struct peer *p = find_peer(m, node);
	uint64_t until = p != NULL ? MAX(p->held_until, p->join_after) : 0;

	if (until <= m->now || !admit_holds_back(admit_peer(m, p, m->now)))
		return 0;
	return until;
}

bool
member_explain_admission(const struct member *m, uint16_t node, char *text,
    size_t size)
{
	const struct peer *p = find_peer(m, node);
	const char *self = conf_node(m->conf, m->self)->name;
	enum admission a;

	if (node == m->self && m->probation_until != 0) {
		snprintf(text, size,
		    "%s joins no lockspace yet, because its links "
		    "were bad or it was lost repeatedly",
		    self);
		return true;
	}
	if (p == NULL || !p->up || view_has(&m->view, p->node, p->inc))
		return false;
	a = admit_peer(m, p, m->now);
	if (a == ADMIT_UNHEARD && admit_holds_back(p->st.admission)) {
		snprintf(text, size, "%s does not admit %s, because %s",
		    conf_node(m->conf, node)->name, self,
		    causes[p->st.admission]);
		return true;
	}
	if (a <= ADMIT_PROBATION)
		a = set_has(&m->want, p->node, p->inc) ? m->delay :
							 ADMIT_UNCONNECTED;
	snprintf(text, size, "%s must wait to join, because %s",
	    conf_node(m->conf, node)->name, causes[a]);
	return true;
}
