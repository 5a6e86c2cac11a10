/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The plan of a recovery is what a member retains of the directory, and which
 * members it takes for keepers, claimers and absent.  Each member derives its
 * plan from the epochs that it has seen.  If two plans differed, one member
 * would discard entries that the other does not send again, and a name would
 * get two masters.  So the members compare their plans before they run.
 *
 * dlm_plan.1  With FEATURE_AGREE, the DM_END of stage LOCKS has a digest of the
 *     sender's plan.  Without the feature no member prunes.
 * dlm_plan.2  In every view, the DM_END of stage DIR tells whether the sender
 *     has kept its directory.  Only a member in its first epoch follows the
 *     others.
 * dlm_plan.3  A member that sees another plan does not finish its stage, and
 *     causes a new epoch.  That one follows an interrupted recovery, and so
 *     rebuilds the whole directory.
 *
 * clusterd-protocol(7), section 9.4.
 */

#include "dlm_recover.h"

/* Members list the same nodes in different orders. */
static uint64_t
hash_nodes(uint32_t role, const uint16_t *nodes, unsigned n)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < n; i++)
		sum += dlm_hash(role << 16 | nodes[i], NULL, 0);
	return sum;
}

/*
 * The plan is final after stage DIR.  The last ordinary run also decides
 * whether an early epoch keeps the table of file locks (plock_epoch.1).
 */
uint64_t
plan_digest(const struct dlm_ls *ls)
{
	uint64_t digest =
	    (uint64_t)ls->dir.kept | (uint64_t)ls->dir.retell << 1;

	if (!ls->dlm->agrees)
		return 0;
	if (ls->nabsent > 0 || ls->dir.nformer > 0)
		digest |= ls->plan.ordinary_run << 2;
	return digest + hash_nodes(1, ls->dir.keepers, ls->dir.nkeepers) +
	    hash_nodes(2, ls->dir.former, ls->dir.nformer) +
	    hash_nodes(3, ls->dir.claimers, ls->dir.nclaimers) +
	    hash_nodes(4, ls->absent, ls->nabsent);
}

/*
 * dlm_plan.3.  Beside an earlier version only a view can begin the new epoch.
 * A view stops all lockspaces, so this one causes no second view.
 */
void
plan_restart(struct dlm_ls *ls)
{
	static const char why[] = "it recovers a lockspace in another way";
	struct bus *b = ls->dlm->b;
	struct note *n;

	ls->work = LW_IDLE;
	bus_event(b, EVK_LOCKSPACE, EVL_WARN,
	    "lockspace %s: needs a full recovery, because %s has chosen "
	    "another kind of recovery for epoch %llu",
	    ls->name, bus_name(b, ls->plan.differs),
	    (unsigned long long)ls->epoch);
	if (ls->dlm->agrees) {
		n = bus_note(b, NOTE_LS_STAGE, NULL, 0);
		n->lsid = ls->lsid;
		n->ls_stage.epoch = ls->epoch;
		n->ls_stage.restart = true;
	} else if (!ls->plan.reset) {
		ls->plan.reset = true;
		n = bus_note(b, NOTE_PEER_RESET, why, sizeof(why));
		n->node = ls->plan.differs;
	}
}
