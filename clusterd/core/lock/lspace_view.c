/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What views and fences do to lockspaces.  All of it follows from the
 * replicated state, the view and NOTE_FENCED alone, so that every node with
 * state does the same; only freezing is a node's own.
 */

#include <stdio.h>

#include "config/conf_reservation.h"
#include "ipc/proto.h"
#include "lspace_int.h"
#include "core/common/names.h"
#include "core/common/version.h"

#define EARLY_NEEDS (FEATURE_EARLY | FEATURE_EVIDENCE | FEATURE_BEQUEST)

/* Who says goodbye has nothing shared any more. */
static bool
left_clean(const struct view *v, const struct ls_member *m)
{
	unsigned i;

	for (i = 0; i < v->nlost; i++)
		if (v->lost[i].node == m->node && v->lost[i].inc == m->inc)
			return v->lost[i].clean;
	return false;
}

uint64_t
lspace_fenced_inc(const struct lspace *l, uint16_t node)
{
	unsigned i;

	for (i = 0; i < l->nfenced; i++)
		if (l->fenced[i].node == node)
			return l->fenced[i].inc;
	return 0;
}

static void
note_fenced(struct lspace *l, uint16_t node, uint64_t inc)
{
	unsigned i;

	for (i = 0; i < l->nfenced; i++)
		if (l->fenced[i].node == node)
			break;
	if (i == CONF_NODES_MAX)
		return;
	if (i == l->nfenced)
		l->fenced[l->nfenced++] = (struct suspect){ .node = node };
	l->fenced[i].inc = MAX(l->fenced[i].inc, inc);
}

/* Moves members that the view has not to the losses; true if any. */
static bool
take_losses(const struct lspace *l, struct space *sp, const struct view *v,
    char *who, size_t wholen, const struct bus *b)
{
	uint16_t ids[LS_PEOPLE_MAX] = { 0 };
	unsigned i, n = 0;
	struct part *p;

	for (i = 0; i < sp->nparts;) {
		p = &sp->parts[i];
		if (view_has(v, p->who.node, p->who.inc)) {
			i++;
			continue;
		}
		/* Room was kept when it joined. */
		ASSERT(sp->nlost < LS_PEOPLE_MAX);
		ids[n++] = p->who.node;
		sp->lost[sp->nlost].who = p->who;
		sp->lost[sp->nlost].fenced = left_clean(v, &p->who) ||
		    p->who.inc <= lspace_fenced_inc(l, p->who.node);
		sp->lost[sp->nlost].mount = p->mount;
		sp->nlost++;
		space_remove(sp, p);
	}
	names_list(b->conf, ids, n, ", ", who, wholen);
	return n > 0;
}

/* E1.  The kernel's dlm has its own locks, and must stop at the loss. */
static bool
can_run_early(const struct lspace *l, const struct space *sp)
{
	if (l->tied) /* member_provider.6 */
		return false;
	return l->may_run_early && (sp->stage == LSS_RUN || sp->early) &&
	    l->nsuspects == 0 && sp->nparts > 0 && space_unfenced(l, sp) &&
	    strncmp(sp->name, KERNEL_SPACE, strlen(KERNEL_SPACE)) != 0;
}

/*
 * Sessions may have broken with the old view and taken lock messages with
 * them, so that a new view alone is reason enough.
 */
static void
view_space(struct lspace *l, struct space *sp, const struct view *v,
    bool suspected, struct bus *b)
{
	bool lost, early, alone = sp->nparts < 2;
	char who[128], cause[192];

	lost = take_losses(l, sp, v, who, sizeof(who), b);
	early = can_run_early(l, sp);
	/* Alone, it has no session that may have broken. */
	if (!lost && !suspected && alone && early == sp->early)
		return;
	if (lost)
		snprintf(cause, sizeof(cause), "view %llu lost %s",
		    (unsigned long long)v->epoch, who);
	else if (suspected)
		snprintf(cause, sizeof(cause),
		    "view %llu lost a node that may use the lockspace now",
		    (unsigned long long)v->epoch);
	else
		snprintf(cause, sizeof(cause), "view %llu is new",
		    (unsigned long long)v->epoch);
	if (early)
		space_recover_early(l, sp, lost, cause, b);
	else
		space_recover(l, sp, lost, cause, b);
	space_advance(l, sp, b);
}

/*
 * Everything stopped once: what was lost then may have used anything.  And who
 * goes on as we do may use anything from now on.  True if there is somebody.
 */
static bool
take_suspects(struct lspace *l, const struct view *v)
{
	unsigned i, n = l->nsuspects;

	if (!v->scratch && !view_forks(v))
		return false;
	for (i = 0; i < v->nlost; i++) {
		if (v->lost[i].clean || l->nsuspects == CONF_NODES_MAX ||
		    v->lost[i].inc <= lspace_fenced_inc(l, v->lost[i].node))
			continue;
		l->suspects[l->nsuspects].node = v->lost[i].node;
		l->suspects[l->nsuspects].inc = v->lost[i].inc;
		l->suspects[l->nsuspects].cut = false;
		l->nsuspects++;
	}
	return l->nsuspects > n;
}

/* U8: it is back, so nothing of its earlier life runs any more. */
static void
drop_back(struct lspace *l, const struct view *v)
{
	const struct view_member *m;
	unsigned i, k;

	for (i = k = 0; i < l->nsuspects; i++) {
		m = view_find(v, l->suspects[i].node);
		if (!l->suspects[i].cut || m == NULL ||
		    m->inc <= l->suspects[i].inc)
			l->suspects[k++] = l->suspects[i];
	}
	l->nsuspects = k;
}

/*
 * U6: somebody keeps no record of mounts, nor gives it to who joins.  He would wait
 * for who is cut off, too, whose fence is over.  After a view with FEATURE_CUT it
 * is not over, and all lockspaces wait for such a suspect again: true then.
 */
static bool
forget_mounts(struct lspace *l, bool pending)
{
	struct space *sp;
	bool again = false;
	unsigned i, k;

	for (i = k = 0; i < l->nsuspects; i++) {
		again |= pending && l->suspects[i].cut;
		l->suspects[i].cut &= !pending;
		if (!l->suspects[i].cut)
			l->suspects[k++] = l->suspects[i];
	}
	l->nsuspects = k;
	TAILQ_FOREACH(sp, &l->spaces, entry) {
		for (i = 0; i < sp->nparts; i++)
			sp->parts[i].mount = false;
		for (i = 0; i < sp->nlost; i++)
			sp->lost[i].mount = false;
	}
	return again;
}

/* Only members of earlier releases admit an incarnation below a fenced one. */
static void
warn_below_fenced(const struct lspace *l, const struct view *v, struct bus *b)
{
	const struct view_member *m;

	for (m = v->members; m < v->members + v->n; m++)
		if (!m->fresh && m->inc <= lspace_fenced_inc(l, m->node))
			bus_event(b, EVK_FENCE, EVL_WARN,
			    "fence: %s would lose its locks without a fence, "
			    "because its incarnation is below a fenced one; see: "
			    "health",
			    bus_name(b, m->node));
}

/* Without quorum nobody knows what the others grant. */
void
lspace_freeze(struct lspace *l, bool frozen, struct bus *b)
{
	struct space *sp;

	if (l->frozen == frozen)
		return;
	l->frozen = frozen;
	TAILQ_FOREACH(sp, &l->spaces, entry)
		if (space_self(l, sp) != NULL)
			space_emit(l, sp, frozen ? LSE_FREEZE : LSE_THAW, NULL,
			    b);
}

void
lspace_view(struct lspace *l, const struct view *v, struct bus *b)
{
	const struct view_member *me = view_find(v, l->self);
	struct space *sp, *next;
	bool suspected, knew_cut = l->knows_cut;

	if (!v->primary) {
		lspace_freeze(l, true, b);
		return;
	}
	l->told = (v->features & FEATURE_EVIDENCE) != 0;
	l->may_run_early = (v->features & EARLY_NEEDS) == EARLY_NEEDS;
	l->shares_rights =
	    l->may_run_early && (v->features & FEATURE_RIGHTS) != 0;
	l->runs_jobs =
	    l->may_run_early && (v->features & FEATURE_FAILOVER) != 0;
	l->knows_cut = (v->features & FEATURE_CUT) != 0;
	l->frees_guests = (v->features & FEATURE_0_6) != 0 &&
	    conf_reservation(l->conf) != NULL;
	l->tied = view_tied(v);
	/* A fresh one waits for the snapshot, which has all of this. */
	if (me == NULL || me->fresh)
		return;
	warn_below_fenced(l, v, b);
	drop_back(l, v);
	suspected = !l->told && forget_mounts(l, knew_cut);
	suspected |= take_suspects(l, v);
	TAILQ_FOREACH_SAFE(sp, &l->spaces, entry, next)
		view_space(l, sp, v, suspected, b);
	/* Who is alone has not begun anew, and may have waited for them. */
	TAILQ_FOREACH_SAFE(sp, &l->spaces, entry, next)
		if (sp->stage == LSS_FENCE)
			space_advance(l, sp, b);
	lspace_clients_mounts(l, b);
	rights_view(l, b);
}

/* Older incarnations of a node had ended before this one began. */
void
lspace_fenced(struct lspace *l, uint16_t node, uint64_t inc, enum evidence e,
    struct bus *b)
{
	bool mounts_only = e == EVID_FABRIC && l->knows_cut; /* U9 */
	struct space *sp, *next;
	unsigned i, k;

	for (i = k = 0; i < l->nsuspects; i++) {
		if (l->suspects[i].node == node && l->suspects[i].inc <= inc) {
			if (e != EVID_FABRIC || !l->told)
				continue;
			l->suspects[i].cut = true; /* U8 */
		}
		l->suspects[k++] = l->suspects[i];
	}
	l->nsuspects = k;
	note_fenced(l, node, inc);
	TAILQ_FOREACH_SAFE(sp, &l->spaces, entry, next) {
		for (i = 0; i < sp->nlost; i++)
			if (sp->lost[i].who.node == node &&
			    sp->lost[i].who.inc <= inc &&
			    (sp->lost[i].mount || !mounts_only))
				sp->lost[i].fenced = true;
		if (sp->early && !space_unfenced(l, sp))
			space_recover(l, sp, true, "the lost nodes are fenced",
			    b);
		if (sp->stage == LSS_FENCE)
			space_advance(l, sp, b);
	}
}
