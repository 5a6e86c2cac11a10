/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The second keeper.  After the loss of a member, the survivors know the master
 * of every name, except where the lost member is both keeper and master.  So a
 * keeper that is about to master one of its own names first records that at the
 * next keeper by weight:
 *
 *	keeper -DM_CLAIM-> second keeper -DM_NOTED-> keeper, which is master now
 *
 * The second keeper is also the stand-in if the keeper alone is absent.  A name
 * without an entry there is free: the absent keeper cannot get its DM_NOTED.
 *
 *	C1	A member that claims grants nothing on a name that it keeps,
 *		unless the second keeper has an entry for that name.
 *	C2	Each member announces in the DM_END of stage DIR whether it
 *		claims in this epoch.  It establishes C1 before it runs.
 *	C3	Only the reply to the latest claim of this epoch counts, because
 *		a DM_REMOVE may have followed an earlier claim.
 *
 * A claim costs a round trip where no message was needed, so only nodes that
 * are in the lockspace for a mount or for jobs claim.  No member claims in an
 * early epoch.
 *
 * An entry that outlives its resource only makes the name wait for the fence.
 *
 * clusterd-protocol(7), section 9.5.
 */

#include "dlm_int.h"

void
claim_stop(struct dlm_ls *ls, bool claims)
{
	ls->dir.claims_anew = claims && !ls->dir.claims;
	ls->dir.claims = claims;
	ls->dir.old_claims = ls->dlm->nextid;
	if (claims)
		claim_add_member(ls, ls->dlm->self);
}

void
claim_add_member(struct dlm_ls *ls, uint16_t node)
{
	if (!claim_used_by(ls, node) &&
	    ls->dir.nclaimers < NITEMS(ls->dir.claimers))
		ls->dir.claimers[ls->dir.nclaimers++] = node;
}

bool
claim_used_by(const struct dlm_ls *ls, uint16_t node)
{
	unsigned i;

	for (i = 0; i < ls->dir.nclaimers; i++)
		if (ls->dir.claimers[i] == node)
			return true;
	return false;
}

uint16_t
claim_needed(const struct dlm_ls *ls, const struct rsb *r)
{
	return ls->dir.claims ? dlm_second_keeper(ls, r->hash) : 0;
}

bool
claim_pending(const struct dlm_ls *ls, const struct rsb *r)
{
	return r->claim > ls->dir.old_claims;
}

void
claim_send(struct dlm_ls *ls, struct rsb *r, uint16_t second)
{
	struct dlm_msg m = {
		.type = DM_CLAIM,
		.id = ++ls->dlm->nextid,
		.name = r->name,
		.namelen = r->namelen,
	};

	r->claim = m.id;
	ls_send(ls, second, &m);
}

/* The lookup of another node may have taken the name since the claim. */
static void
on_noted(struct dlm_ls *ls, uint16_t second, struct dlm_msg *m)
{
	struct rsb *r = rsb_find(ls, m->name, m->namelen);
	const struct dir *d = dir_find(ls, m->name, m->namelen);
	uint16_t self = ls->dlm->self;

	if (r == NULL || !claim_pending(ls, r) || r->claim != m->id) /* C3 */
		return;
	r->claim = 0;
	if (r->master == 0 && (d == NULL || d->master == self)) {
		dir_set(ls, m->name, m->namelen, self);
		r->master = self;
	}
	if (r->master != self) {
		m->type = DM_REMOVE;
		ls_send(ls, second, m);
	}
	proc_push_all(ls, r);
	master_reap(ls, r);
}

void
claim_message(struct dlm_ls *ls, uint16_t node, const struct dlm_msg *in)
{
	uint64_t hash = dlm_hash(ls->lsid, in->name, in->namelen);
	uint16_t keeper = in->type == DM_CLAIM ? node : ls->dlm->self;
	uint16_t second = in->type == DM_CLAIM ? ls->dlm->self : node;
	struct dlm_msg m = *in;

	if (ls->nabsent > 0 || dlm_keeper(ls, hash) != keeper ||
	    dlm_second_keeper(ls, hash) != second) {
		ls->dlm->nrejects++;
		return;
	}
	if (m.type == DM_NOTED) {
		on_noted(ls, node, &m);
		return;
	}
	dir_set(ls, m.name, m.namelen, node);
	m.type = DM_NOTED;
	ls_send(ls, node, &m);
}
