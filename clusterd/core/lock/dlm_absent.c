/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Locks in an early epoch (E1 to E3 of lspace.c).  An absent member is lost and
 * not fenced.  It may still use its locks, and grant locks on the resources
 * that it masters.  No message goes to it.
 *
 *	A1	It keeps its granted modes, and the resources that it masters.
 *		Its waiting requests and conversions are dropped.
 *	A2	The keepers stay.  A name whose keeper is absent is looked up at
 *		the stand-in, to which the masters send these names.
 *	A3	The stand-in gives such a name a first master only if the keeper
 *		claimed its names (dlm_claim.c), and no other member is absent.
 *	A4	An operation that depends on an absent member is deferred: it is
 *		in no queue, and causes no blocking callback.  The holder's node
 *		sends it again in the next epoch.
 *	A5	The holder's node completes an operation by itself only if the
 *		lock is left with a mode that is safe whatever an absent master
 *		has done with the operation.
 *	A6	A resource outlives its last lock until the requests for its
 *		value that had to leave its queue have returned.  Otherwise they
 *		would read valid zeros in the place of a lost value.
 *
 * clusterd-protocol(7), section 9.5.
 */

#include "dlm_recover.h"

bool
ls_absent(const struct dlm_ls *ls, uint16_t node)
{
	unsigned i;

	for (i = 0; i < ls->nabsent; i++)
		if (ls->absent[i] == node)
			return true;
	return false;
}

/* A3 */
bool
absent_may_master(const struct dlm_ls *ls, uint64_t hash)
{
	uint16_t keeper;

	if (ls->nabsent == 0)
		return false;
	keeper = dlm_keeper(ls, hash);
	if (!ls_absent(ls, keeper))
		return false;
	return ls->nabsent > 1 || ls->dir.nkeepers < 2 ||
	    !claim_used_by(ls, keeper);
}

/* No outcome of this operation takes anything of mode gr away (A5). */
static bool
only_gains(int gr, int rq, uint32_t flags)
{
	if (gr == DLM_IV)
		return true;
	return (flags & DLM_F_CONVDEADLK) == 0 && rq != gr &&
	    dlm_down(rq, gr) && dlm_down(alternate_mode(rq, flags), gr);
}

/*
 * Other conversions are queued as usual.  DST_LOST carries no mode, so it must
 * not answer a lock whose holder has yet to learn of a demotion.
 */
bool
absent_conflicts(const struct dlm_ls *ls, const struct rsb *r,
    const struct lock *lk, int rq, uint32_t flags)
{
	if (ls->nabsent == 0 || (r->excluded >> rq & 1) == 0 ||
	    (r->excluded >> alternate_mode(rq, flags) & 1) == 0)
		return false;
	return lk == NULL || (!lk->demoted && only_gains(lk->gr, rq, flags));
}

/* ---- the holder's side ------------------------------------------------ */

bool
absent_deferred(const struct dlm_ls *ls, const struct lock *lk)
{
	return lk->deferred && lk->epoch == ls->epoch;
}

/* Every master grants such a conversion at once, and has nothing to reply. */
static bool
only_releases(const struct lock *lk)
{
	return dlm_down(lk->gr, lk->rq) &&
	    ((lk->flags & DLM_F_VALBLK) == 0 ||
		dlm_lvb_act(lk->gr, lk->rq) != LVB_READ);
}

/*
 * A4 and A5.  No present master has a record of the operation, and an absent
 * master's records are discarded at its fence.
 */
void
absent_defer(struct dlm_ls *ls, struct lock *lk)
{
	lk->deferred = lk->rsb->deferred = true;
	lk->returns = lk->op == OP_REQUEST;
	lk->epoch = ls->epoch;
	lk->sent = lk->cancelled = false;
	if (lk->gr == DLM_IV)
		lk->exposed = false;
	if (lk->op == OP_UNLOCK) {
		lk->gr = DLM_IV;
		proc_done(ls, lk, DST_UNLOCKED);
	} else if (lk->op == OP_CONVERT && only_releases(lk)) {
		proc_grant_down(ls, lk);
	} else if ((lk->cancel || lk->user->fail_absent) &&
	    only_gains(lk->gr, lk->rq, lk->flags)) {
		lk->rq = DLM_IV;
		proc_done(ls, lk, lk->cancel ? DST_CANCELED : DST_LOST);
	}
}

/* ---- stage DIR -------------------------------------------------------- */

/* A1 */
static void
keep_granted_mode(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;
	int mode;

	if (!ls_absent(ls, lk->node))
		return;
	for (mode = DLM_CR; mode <= DLM_EX; mode++)
		if (!dlm_compat(lk->gr, mode))
			r->excluded |= (uint8_t)(1 << mode);
}

/* An unlock of our own that has replaced the operation removes the lock. */
static bool
must_leave_queue(const struct dlm_ls *ls, const struct lock *lk)
{
	if (ls_absent(ls, lk->node))
		return true;
	return lk->op != OP_UNLOCK && (lk->sbflags & DLM_SBF_DEMOTED) == 0 &&
	    absent_conflicts(ls, lk->rsb, lk, lk->rq, lk->flags);
}

/* A1 and A4.  A present holder sends the operation again, as a new one. */
static void
dequeue_lock(struct dlm_ls *ls, struct lock *lk)
{
	if (!must_leave_queue(ls, lk))
		return;
	grant_later(ls, lk->rsb);
	if (lk->user == NULL && lk->at == AT_WAIT) {
		if ((lk->flags & DLM_F_VALBLK) != 0 &&
		    !ls_absent(ls, lk->node) && lk->rsb->dequeued < UINT8_MAX)
			lk->rsb->dequeued++; /* A6 */
		lock_free(ls, lk);
		return;
	}
	lock_move(lk, lk->at == AT_WAIT ? AT_COPY : AT_GRANTED, false);
	lk->sent = lk->cancelled = false;
	if (lk->user == NULL) {
		lk->rq = DLM_IV;
		lk->seq--;
	}
}

/* A resource that we master.  False: more work remains. */
static bool
prepare_mastered(struct dlm_ls *ls, struct rsb *r)
{
	static const struct leg legs[] = {
		{ AT_GRANTED, keep_granted_mode },
		{ AT_CONVERT, keep_granted_mode },
		{ AT_CONVERT, dequeue_lock },
		{ AT_WAIT, dequeue_lock },
	};

	if (ls->walk.midway != r)
		r->excluded = 0;
	if (!recover_walk(ls, r, legs, NITEMS(legs)))
		return false;
	if (ls_absent(ls, dlm_keeper(ls, r->hash))) /* A2 */
		recover_send_name(ls, r);
	return true;
}

static void
finish_unlock(struct dlm_ls *ls, struct lock *lk)
{
	if (lk->gr != DLM_IV && lk->op == OP_UNLOCK)
		absent_defer(ls, lk);
	else if (lk->gr != DLM_IV)
		ls->walk.holds_one = true;
}

/*
 * Only a granted lock proves that the absent member still mastered the
 * resource.  Otherwise a present master may have our requests, so the directory
 * is asked again.  False: more work remains.
 */
static bool
prepare_copy(struct dlm_ls *ls, struct rsb *r)
{
	static const struct leg leg = { AT_COPY, finish_unlock };

	if (ls->walk.midway != r)
		ls->walk.holds_one = false;
	if (!recover_walk(ls, r, &leg, 1))
		return false;
	if (!ls->walk.holds_one)
		r->master = 0;
	master_reap(ls, r);
	return true;
}

bool
absent_step(struct dlm_ls *ls)
{
	bool finished = true;
	struct rsb *r;

	while (finished && dlm_spend(ls->dlm)) {
		r = recover_next_rsb(ls);
		if (r == NULL)
			return true;
		if (r->master == ls->dlm->self)
			finished = prepare_mastered(ls, r);
		else if (ls_absent(ls, r->master))
			finished = prepare_copy(ls, r);
	}
	return false;
}
