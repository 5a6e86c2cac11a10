/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The directory after a leave or a fence (FEATURE_AGREE).  All members become
 * keepers, as in a full rebuild, but most names keep their keeper.  Their
 * entries stay, and masters send only the other names.
 *
 *	P1	A recovery prunes only if the epoch before it ran or was early.
 *		The directory is then complete, no rebuild is half done, and no
 *		member is new.  A recovery that is interrupted is followed by a
 *		full one.  It runs only if all members prune (dlm_plan.c).
 *	P2	An entry stays if this node was and is the name's keeper, and
 *		the master is still a member.  So the entries of stand-ins and
 *		second keepers go.
 *	P3	A master sends a name if its keeper has changed.  A keeper that
 *		claims also sends its own names to their second keepers (C2).
 *	P4	A retained entry may be stale, as after a join, and dir_denied()
 *		corrects it.  It never hides a departed master: a node becomes
 *		master only through the keeper's entry, and the entry changes
 *		only after that node has dropped the resource.
 *
 * clusterd-protocol(7), section 9.4.
 */

#include "dlm_recover.h"

/* P1.  The keepers are still those of the epoch before. */
void
prune_begin(struct dlm_ls *ls, bool complete)
{
	ls->dir.nformer = 0;
	ls->walk.nextdir = NULL;
	if (!complete || !ls->anygone || !ls->dlm->agrees)
		return;
	ls->dir.nformer = ls->dir.nkeepers;
	memcpy(ls->dir.former, ls->dir.keepers, sizeof(ls->dir.former));
	ls->walk.nextdir = RB_MIN(dir_tree, &ls->dirs);
}

/* P2 */
bool
prune_step(struct dlm_ls *ls)
{
	uint16_t self = ls->dlm->self;
	struct dir *d;

	while ((d = ls->walk.nextdir) != NULL) {
		if (!dlm_spend(ls->dlm))
			return false;
		ls->walk.nextdir = RB_NEXT(dir_tree, &ls->dirs, d);
		if (ls_gone(ls, d->master) ||
		    dlm_former_keeper(ls, d->hash) != self ||
		    dlm_keeper(ls, d->hash) != self)
			dir_free(ls, d);
	}
	return true;
}

/* P3.  A recovery that does not prune sends every name. */
bool
prune_must_send(const struct dlm_ls *ls, const struct rsb *r)
{
	uint16_t keeper;

	if (ls->dir.nformer == 0)
		return true;
	keeper = dlm_keeper(ls, r->hash);
	return keeper != dlm_former_keeper(ls, r->hash) ||
	    (keeper == ls->dlm->self && ls->dir.claims);
}
