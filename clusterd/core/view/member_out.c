/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Detects that this incarnation is excluded (M5 of member.c): a later primary
 * view without it exists, or existed before its members restarted.  Our state
 * is then worthless.
 *
 * A view that we were READY for counts as installed, since the others may have
 * installed it and lost us afterwards.  But that view may never have been
 * entered, and then no coordinator includes us (member_round.c).  So the wait
 * is bounded:
 *
 * member_out.1  A coordinator that cannot include itself is excluded.
 * member_out.2  So is a node that has waited too long for its coordinator, if
 *     the most up-to-date peer remembers a view without it.
 *
 * After a fork (view_forks()) the later view is not always the valid one: only
 * a side that has fenced the other may have written.  In a session with
 * FEATURE_0_3, each status names the incarnations that its sender has fenced.
 *
 * member_out.3  A fenced incarnation yields, whatever the epochs are.  It never
 *     shares a view with a node that knows of the fence.
 * member_out.4  If only one side has fenced members of the other, the other
 *     side yields.
 * member_out.5  Otherwise the side with the earlier view yields, but not while
 *     one of its attempts runs against the other side: a command that a switch
 *     has received cannot be recalled, and would leave no side.
 *
 * clusterd-protocol(7), section 6.2.
 */

#include <stdio.h>

#include "member_internal.h"

static void
go_out(const char *why, struct bus *bus)
{
	bus_note(bus, NOTE_DIE, why, strlen(why) + 1);
}

void
member_out(const struct prim_id *base, struct bus *bus)
{
	char why[160];

	(void)snprintf(why, sizeof(why),
	    "the others formed primary view %llu without this incarnation",
	    (unsigned long long)base->epoch);
	go_out(why, bus);
}

void
member_fenced(struct member *m, uint16_t node, uint64_t inc, enum evidence e)
{
	struct peer *p = member_peer(m, node);

	if (p == NULL || inc == 0 || e == EVID_REJOIN || e == EVID_HARMLESS)
		return;
	p->fenced_inc = inc;
	for (p = m->peers; p < m->peers + m->npeers; p++)
		p->told &= !out_gets_fences(m, p);
}

/* The members of our base have the fence table. */
bool
out_gets_fences(const struct member *m, const struct peer *p)
{
	return (p->features & FEATURE_0_3) != 0 &&
	    !member_shares_primary(m, p->node, p->inc);
}

void
out_list_fenced(const struct member *m, struct node_set *fenced)
{
	fenced->n = 0;
	for (const struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->fenced_inc != 0)
			set_add(fenced, p->node, p->fenced_inc);
	}
}

bool
out_has_fenced(const struct member *m, const struct node_set *members)
{
	for (const struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->fenced_inc != 0 &&
		    set_has(members, p->node, p->fenced_inc))
			return true;
	}
	return false;
}

/* Has the peer's side fenced a member of our primary view? */
static bool
has_lost_member(const struct member *m, const struct peer *p)
{
	const struct node_set *s = &p->st.fenced;

	for (const struct node_inc *v = s->v; v < s->v + s->n; v++) {
		if (member_shares_primary(m, v->node, v->inc))
			return true;
	}
	return false;
}

/* Until then an attempt of our side may hit the peer's side; 0: none runs. */
uint64_t
out_get_race_end(const struct member *m, const struct peer *rival)
{
	uint64_t end = 0;

	for (const struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (m->view.primary &&
		    set_has(&rival->st.members, p->node, p->fence_inc))
			end = MAX(end, p->fence_result_by);
	}
	return end;
}

/* The latest primary view that we are in, or were READY for. */
static struct prim_id
find_latest_primary(const struct member *m)
{
	struct prim_id ours = m->prim;
	struct prim_list pends;
	unsigned i;

	part_pends(m, &pends);
	for (i = 0; i < pends.n; i++) {
		if (prim_cmp(&pends.v[i], &ours) > 0)
			ours = pends.v[i];
	}
	return ours;
}

static bool
leaves_out(const struct member *m, const struct prim_id *ours,
    const struct prim_id *base, const struct node_set *members)
{
	return ours->epoch != 0 && prim_cmp(base, ours) > 0 &&
	    !set_has(members, m->self, m->inc);
}

/* Compares our view with the peer's base.  ours: epoch 0 if we have none. */
static enum fork_verdict
judge_peer(const struct member *m, const struct prim_id *ours,
    const struct peer *p)
{
	const struct status *st = &p->st;
	bool later = leaves_out(m, ours, &st->base, &st->members), won, lost;

	if (ours->epoch == 0 || set_has(&st->members, m->self, m->inc))
		return FORK_NONE;
	if ((p->features & FEATURE_0_3) == 0)
		return later ? FORK_EARLIER : FORK_NONE;
	if (set_has(&st->fenced, m->self, m->inc)) /* member_out.3 */
		return FORK_FENCED;
	won = out_has_fenced(m, &st->members);
	lost = has_lost_member(m, p) &&
	    !set_has(&st->members, p->node, p->fenced_inc);
	if (lost && !won) /* member_out.4 */
		return FORK_FENCED;
	if (!later)
		return FORK_NONE;
	/* A new incarnation only remembers that view, and may join. */
	if (won && !lost)
		return st->prim.epoch == 0 ? FORK_NONE : FORK_WON;
	if (m->now < out_get_race_end(m, p)) /* member_out.5 */
		return FORK_WAIT;
	return FORK_EARLIER;
}

static void
apply_verdict(struct peer *p, enum fork_verdict verdict, struct bus *bus)
{
	char why[160];

	if (verdict == FORK_EARLIER) {
		member_out(&p->st.base, bus);
	} else if (verdict == FORK_FENCED) {
		(void)snprintf(why, sizeof(why),
		    "%s went on in primary view %llu, and has fenced this side",
		    bus_name(bus, p->node),
		    (unsigned long long)p->st.base.epoch);
		go_out(why, bus);
	} else if (verdict == FORK_WAIT && p->fork != FORK_WAIT) {
		bus_event(bus, EVK_VIEW, EVL_WARN,
		    "%s: has gone on without this node; the fence that is "
		    "running decides which side stays",
		    bus_name(bus, p->node));
	}
	p->fork = verdict;
}

void
member_check_peer(struct member *m, struct peer *p, struct bus *bus)
{
	struct prim_id ours = find_latest_primary(m);

	apply_verdict(p, judge_peer(m, &ours, p), bus);
}

void
member_check_base(const struct member *m, const struct prim_id *base,
    const struct node_set *members, struct bus *bus)
{
	struct prim_id ours = find_latest_primary(m);

	if (leaves_out(m, &ours, base, members))
		member_out(base, bus);
}

void
member_wait_expired(const struct member *m, struct bus *bus)
{
	const struct peer *p, *most = NULL;

	for (p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->up && p->known &&
		    (most == NULL || prim_cmp(&p->st.base, &most->st.base) > 0))
			most = p;
	}
	if (most != NULL && judge_peer(m, &m->prim, most) == FORK_EARLIER)
		member_out(&most->st.base, bus); /* member_out.2 */
}

/* A status may have arrived before the view that it shows to be outdated. */
void
member_check_peers(struct member *m, struct bus *bus)
{
	for (struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->up && p->known)
			member_check_peer(m, p, bus);
	}
}

/* An attempt may have ended, or timed out. */
void
member_check_races(struct member *m, struct bus *bus)
{
	for (struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->up && p->fork == FORK_WAIT)
			member_check_peer(m, p, bus);
	}
}
