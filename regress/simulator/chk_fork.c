/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Oracles for runs in which both sides of a partition go on (-r).
 *
 * INV_WINNER  Of two nodes, the one that has fenced the other does not yield to
 *     the other's view.  Nor does a node yield while its fence runs.
 * INV_STALE  No volume resumes on an incarnation whose key a fence has
 *     removed: its mounts would read what they had cached before.
 */

#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "storage.h"

static bool
has_fenced(const struct sim *s, unsigned i, const struct sim_node *victim)
{
	struct fencing_info fi;

	for (unsigned k = 0; fencing_info(s->nodes[i].core->fencing, k, &fi);
	     k++)
		if (fi.node == victim->id && fi.inc == victim->primary_inc &&
		    fi.evidence != 0 && fi.evidence != EVID_REJOIN &&
		    fi.evidence != EVID_HARMLESS)
			return true;
	return false;
}

static bool
runs_fence(const struct sim *s, unsigned i)
{
	const struct sim_event *e;

	for (unsigned k = 0; k < s->heap.n; k++) {
		e = s->heap.v[k].e;
		if (e->type == SE_FENCE && e->node == i && e->req != 0 &&
		    e->life == s->nodes[i].life &&
		    e->req == s->nodes[i].running_req)
			return true;
	}
	return false;
}

void
chk_fork_action(struct sim *s, unsigned i, const struct action *act)
{
	static const char yields[] = "the others formed primary view";
	struct sim_node *n = &s->nodes[i];
	const struct sim_node *other = &s->nodes[i == 0];

	if (act->type == ACT_FENCE_START) {
		if (act->code == FENCE_OFF && reserve_is_loser(s, i))
			sim_fail(s, INV_STALE,
			    "n%u fences after it has lost a fence", n->id);
		n->running_req = act->req;
		n->running_inc = act->life;
	} else if (act->type == ACT_FENCE_CANCEL)
		n->running_req = 0;
	if (act->type != ACT_DIE || !s->race || s->n != 2 ||
	    (n->build->features & other->build->features & ~s->lacks &
		FEATURE_0_3) == 0 ||
	    memmem(act->data, act->len, yields, strlen(yields)) == NULL)
		return;
	if (has_fenced(s, i, other))
		sim_fail(s, INV_WINNER,
		    "n%u yields to n%u, which it has fenced", n->id, other->id);
	if (runs_fence(s, i) && n->running_inc == other->primary_inc)
		sim_fail(s, INV_WINNER,
		    "n%u yields to n%u, which it may still switch off", n->id,
		    other->id);
}

void
chk_fork_step(struct sim *s, unsigned i)
{
	struct sim_node *n = &s->nodes[i];
	struct ls_info ls;

	if (s->race && member_served(n->core->member))
		n->primary_inc = n->inc;
	if (s->reserve == NULL)
		return;
	for (unsigned k = 0; lspace_info(n->core->lspace, k, &ls); k++) {
		if (!ls.joined || ls.stage != LSS_RUN ||
		    ls.since <= n->ran_at || strcmp(ls.name, "vol") != 0 ||
		    !n->clients[0].joined)
			continue;
		if ((s->race && reserve_is_cut(s, i)) || reserve_is_loser(s, i))
			sim_fail(s, INV_STALE,
			    "lockspace %s resumes on n%u, which has lost its key",
			    ls.name, n->id);
	}
	n->ran_at = node_local(s, i);
}
