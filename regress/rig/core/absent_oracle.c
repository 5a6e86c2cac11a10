/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The table of clusterd-protocol(7), section 9.5, applied to the records of all
 * present members at once.  No single lock manager has this view.
 */

#include "absent_oracle.h"

static bool
absent_holder_conflicts(const struct dlm_ls *ls, const struct rsb *r, int mode)
{
	const struct lock *lk;
	unsigned at;

	for (at = AT_GRANTED; at <= AT_CONVERT; at++)
		TAILQ_FOREACH(lk, &r->q[at], queue)
			if (!ls_member(ls, lk->node) &&
			    !dlm_compat(lk->gr, mode))
				return true;
	return false;
}

bool
oracle_needs_absent(const struct dlm_ls *const *spaces, unsigned n,
    const char *name, int mode)
{
	const uint8_t *bytes = (const uint8_t *)name;
	const struct dlm_ls *ls = spaces[0];
	size_t len = strlen(name);
	uint64_t hash = dlm_hash(ls->lsid, bytes, len);
	uint16_t keeper = dlm_keeper(ls, hash);
	const struct dir *entry = NULL;
	const struct rsb *r;
	unsigned i;

	for (i = 0; i < n; i++) {
		r = rsb_find(spaces[i], bytes, len);
		if (r != NULL && r->master == spaces[i]->dlm->self)
			return absent_holder_conflicts(spaces[i], r, mode);
		if (spaces[i]->dlm->self == dlm_dirnode(ls, hash))
			entry = dir_find(spaces[i], bytes, len);
	}
	if (entry != NULL && !ls_member(ls, entry->master))
		return true;
	return !ls_member(ls, keeper) &&
	    (ls->nabsent > 1 || ls->dir.nkeepers < 2 ||
		!claim_used_by(ls, keeper));
}
