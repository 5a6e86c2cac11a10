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
 * clusterd-protocol(7), section 6.2.
 */

#include <stdio.h>

#include "member_internal.h"

void
member_out(const struct prim_id *base, struct bus *bus)
{
	char why[160];

	(void)snprintf(why, sizeof(why),
	    "the others formed primary view %llu without this incarnation",
	    (unsigned long long)base->epoch);
	bus_note(bus, NOTE_DIE, why, strlen(why) + 1);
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
	const struct status *most = NULL;
	const struct peer *p;

	for (p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->up && p->known &&
		    (most == NULL || prim_cmp(&p->st.base, &most->base) > 0))
			most = &p->st;
	}
	if (most != NULL &&
	    leaves_out(m, &m->prim, &most->base, &most->members))
		member_out(&most->base, bus); /* member_out.2 */
}

/* A status may have arrived before the view that it shows to be outdated. */
void
member_check_peers(const struct member *m, struct bus *bus)
{
	const struct peer *p;

	for (p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->up && p->known)
			member_check_base(m, &p->st.base, &p->st.members, bus);
	}
}
