/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Victims that are cut off from the disks, but not off.  Their mounts are
 * harmless, and their programs may still rely on locks.  A mount on another
 * disk counts as a program (lspace_cover.c).  The entry of such a victim has
 * the evidence FABRIC, and is not done.
 *
 *   PENDING -a storage level succeeds, programs may run-> cut off
 *   cut off -a later level, FM_CONFIRM, or a newer incarnation-> DONE
 *
 * fencing_cut.1  Only a view with FEATURE_CUT has such entries.  In other views
 *     they are ordinary pending entries, and a storage fence fails while a
 *     lockspace waits for the victim's programs (fencing_run.c).
 * fencing_cut.2  In a view with FEATURE_CUT, no entry is done while programs of
 *     its victim may run.  So the state file lists that victim.
 * fencing_cut.3  A view from scratch takes the state from its leader's file,
 *     unless the view can fork, or the leader was alone (fencing_recall()): a
 *     later incarnation may have regained its key then.  In each case the fence
 *     restarts at its first level.
 * fencing_cut.4  With two_node, a lost voter that is not off may win the race,
 *     also after it was cut off.  A node without a vote must not give a new
 *     incarnation of the other voter quorum, or the old result of the fence.
 *     So it ends before it is ready for such a view, except for an override.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "core/common/version.h"
#include "fencing_internal.h"

bool
cut_known(const struct fencing *f)
{
	return (f->view.features & FEATURE_CUT) != 0;
}

bool
cut_may_run(const struct fencing *f, const struct victim *v)
{
	return f->may_run(f->used_arg, v->node, v->inc);
}

/* Lets the volumes recover. */
static void
mark_cut(struct victim *v, const char *text, struct bus *bus)
{
	v->evidence = EVID_FABRIC;
	v->done = bus->now;
	strlcpy(v->text, text, sizeof(v->text));
	bus_note(bus, NOTE_STORE, NULL, 0);
	fencing_tell(v, EVID_FABRIC, bus);
	bus_event(bus, EVK_FENCE, EVL_INFO,
	    "fence: %s is cut off from the disks after %llu ms (fabric): "
	    "volumes on those disks recover, and locks of programs wait until "
	    "it is off or back",
	    bus_name(bus, v->node),
	    (unsigned long long)((v->done - v->since) / 1000));
}

/* The operator's request is fulfilled, unless a lockspace waits for more. */
static void
answer_request(struct fencing *f, struct victim *v, struct bus *bus)
{
	char said[256], name[FENCING_NAME];

	if (f->relied_on(f->used_arg, v->node, v->inc) != NULL)
		return;
	v->requested = false;
	snprintf(said, sizeof(said),
	    "node %s is fenced (fabric): it is cut off from the disks; locks "
	    "of programs wait until it is off or back",
	    fencing_name(f, v->node, name));
	cmd_answer(f, v->node, FM_REQUEST, 0, said, bus);
}

void
cut_received(struct fencing *f, struct victim *v, const char *text,
    struct bus *bus)
{
	if (!victim_is_cut(v)) {
		mark_cut(v, text, bus);
		fencing_record_result(f, v, bus);
	}
	answer_request(f, v, bus);
}

void
cut_resume(struct fencing *f, struct victim *v, struct bus *bus)
{
	if (v->state != FS_MANUAL || f->conf->fence_manual ||
	    fencing_rounds(f, v) == 0)
		return;
	v->state = FS_PENDING;
	fencing_assign(f, v, bus);
}

/* fencing_cut.2: a view with an earlier release has completed this entry. */
static void
reopen_entry(struct fencing *f, struct victim *v, struct bus *bus)
{
	v->state = FS_MANUAL;
	v->told = v->requested = v->outdated = false;
	v->earlier = f->first;
	v->attempt = 0;
	v->executor = 0;
	v->exec_inc = 0;
	v->nag_at = bus->now;
	cut_resume(f, v, bus);
}

/*
 * fencing_cut.1.  The first version takes a storage fence for a power switch,
 * so no device is started again while it is a member.
 */
static void
downgrade_entry(struct fencing *f, struct victim *v, struct bus *bus)
{
	v->evidence = (enum evidence)0;
	if ((f->view.features & FEATURE_EVIDENCE) != 0)
		cut_resume(f, v, bus);
}

void
cut_view(struct fencing *f, struct bus *bus)
{
	for (struct victim *v = f->v; v < f->v + f->n; v++) {
		if (!cut_known(f)) {
			if (victim_is_cut(v))
				downgrade_entry(f, v, bus);
		} else if (v->evidence != EVID_FABRIC) {
			cut_resume(f, v, bus);
		} else if (v->state == FS_DONE && !fencing_is_back(f, v) &&
		    cut_may_run(f, v)) {
			reopen_entry(f, v, bus);
		}
	}
}

/* fencing_cut.3 */
void
cut_recall(const struct fencing *f, struct victim *v, struct bus *bus)
{
	const struct fence_recalled *r;

	if (!cut_known(f) || !f->view.scratch || view_forks(&f->view) ||
	    v->state == FS_DONE)
		return;
	for (r = f->recalled; r < f->recalled + f->nrecalled; r++)
		if (r->cut && r->node == v->node && r->inc == v->inc)
			mark_cut(v, "it was cut off before all nodes stopped",
			    bus);
}

static bool
is_voter(const struct fencing *f, uint16_t node)
{
	const struct voter *v = electorate_voter(&f->view.elect, node);

	return v != NULL && v->votes > 0;
}

/* Is a voter outside the next view not known to be off? */
static bool
may_have_rival(const struct fencing *f, const struct view *next)
{
	const struct electorate *e = &f->view.elect;

	for (const struct voter *v = e->v; v < e->v + e->n; v++)
		if (!f->has_state && v->votes > 0 &&
		    view_find(next, v->node) == NULL)
			return true;
	for (unsigned i = 0; i < next->nlost; i++)
		if (!next->lost[i].clean && is_voter(f, next->lost[i].node) &&
		    view_find(next, next->lost[i].node) == NULL)
			return true;
	for (const struct victim *v = f->v; v < f->v + f->n; v++)
		if ((v->state != FS_DONE || v->evidence == EVID_FABRIC) &&
		    !v->rejoined && is_voter(f, v->node) &&
		    view_find(next, v->node) == NULL)
			return true;
	return false;
}

/* fencing_cut.4 */
void
fencing_check_view(const struct fencing *f, const struct view *next,
    struct bus *bus)
{
	static const char why[] =
	    "it has no vote, and one voter has restarted while the other may "
	    "still run; see: status";

	if (!f->view.elect.two_node || !next->primary ||
	    next->tally.rule == VOTE_OVERRIDE)
		return;
	for (unsigned i = 0; i < f->view.n; i++) {
		const struct view_member *m = &f->view.members[i];

		if (is_voter(f, m->node) && view_has(next, m->node, m->inc))
			return;
	}
	if (may_have_rival(f, next))
		bus_note(bus, NOTE_DIE, why, sizeof(why));
}
