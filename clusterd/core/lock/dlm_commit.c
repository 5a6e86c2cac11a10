/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Stage RUN of a recovery (dlm_recover.c).  New masters take over their
 * resources and choose the value blocks.  Then this node sends its pending
 * operations again, and handles the messages that arrived meanwhile.
 *
 * clusterd-protocol(7), section 9.4.
 */

#include "dlm_recover.h"

static void
keep_newer_lvb(struct known *k, const struct lock *lk)
{
	if (k->is && (int32_t)(lk->lvbseq - k->seq) <= 0)
		return;
	k->is = true;
	k->bad = lk->lvbbad;
	k->seq = lk->lvbseq;
	memcpy(k->lvb, lk->lvb, sizeof(k->lvb));
}

/* Records what this lock knows of its resource's value block. */
static void
collect_lvb(struct testimony *t, const struct lock *lk)
{
	t->left = t->left || lk->lvblast;
	/* Our own new requests know no value. */
	if (!lk->untold &&
	    (lk->user == NULL || lk->op != OP_REQUEST || lk->returns))
		t->untold = false;
	if (lk->lvb == NULL)
		return;
	t->any = t->any || lk->gr != DLM_IV;
	if (lk->lvblast)
		keep_newer_lvb(&t->last, lk);
	if (lk->gr > DLM_CR && lk->lvbgood)
		keep_newer_lvb(&t->sure, lk);
	keep_newer_lvb(&t->best, lk);
}

/*
 * The value block of a resource whose master went.  A lock above CR kept
 * writers out and so knows the value; otherwise the newest known one is the
 * best guess, and marked as such.
 */
static void
choose_lvb(struct dlm_ls *ls, struct rsb *r)
{
	const struct testimony *t = &ls->walk.heard;
	/* A master that left cleanly has marked the last value. */
	const struct known *sure = t->left ? &t->last : &t->sure;
	const struct known *best = sure->is ? sure : &t->best;

	r->unknown = !t->any && !t->left && !t->untold;
	if (t->left ? !t->last.is : !t->any)
		return;
	r->notvalid = !sure->is || sure->bad;
	memcpy(rsb_lvb(ls, r), best->lvb, DLM_LVB_MAX);
	r->lvbseq = best->seq;
}

/* Our own lock on a resource that we are becoming the master of. */
static void
adopt_own_lock(struct lock *lk)
{
	struct dlm_msg m;

	lk->exposed = lk->gr != DLM_IV;
	if (lk->gr == DLM_IV)
		return;
	recover_describe(lk, &m);
	lk->gr = m.mode;
	lk->bequest = false;
	lk->lvblast = (m.flags & DLM_LAST) != 0;
	lk->untold = (m.flags & DLM_UNTOLD) != 0;
	lk->lvbseq = m.lvbseq;
	lk->lvbgood = (m.flags & DLM_F_VALBLK) != 0;
	lk->lvbbad = (m.sbflags & DLM_SBF_VALNOTVALID) != 0;
	lk->demoted = (m.sbflags & DLM_SBF_DEMOTED) != 0;
	if (lk->gr != DLM_IV)
		lock_move(lk, AT_GRANTED, false);
}

/*
 * Handles a lock in one step, because its client may start another operation
 * before the walk is over.  Completes what recover_describe() counted as done.
 */
static void
take_over(struct dlm_ls *ls, struct lock *lk)
{
	if (lk->user != NULL)
		adopt_own_lock(lk);
	collect_lvb(&ls->walk.heard, lk);
	if (lk->user == NULL) {
		if (lk->gr == DLM_IV && lk->rq == DLM_IV && !lk->returns)
			lock_free(ls, lk);
		return;
	}
	lk->lvbread = false;
	if (lk->op == OP_UNLOCK) {
		proc_done(ls, lk, DST_UNLOCKED);
	} else if (lk->op == OP_CONVERT && lk->gr == lk->rq) {
		lk->rq = DLM_IV;
		proc_done(ls, lk, DST_GRANTED);
	}
}

/* Our granted locks are left to the last leg, so that they enter last. */
static void
take_over_rest(struct dlm_ls *ls, struct lock *lk)
{
	if (lk->user == NULL || lk->gr == DLM_IV || lk->op == OP_UNLOCK)
		take_over(ls, lk);
}

static bool
rebuild_resource(struct dlm_ls *ls, struct rsb *r)
{
	static const struct leg legs[] = {
		{ AT_COPY, take_over_rest },
		{ AT_GRANTED, take_over },
		{ AT_COPY, take_over },
	};

	if (ls->walk.midway != r) {
		memset(&ls->walk.heard, 0, sizeof(ls->walk.heard));
		ls->walk.heard.untold = !ls->anylost;
	}
	if (!recover_walk(ls, r, legs, NITEMS(legs)))
		return false;
	choose_lvb(ls, r);
	r->master = ls->dlm->self;
	r->rebuilt = false;
	return true;
}

static void
follow_one(struct dlm_ls *ls, struct lock *lk)
{
	lk->bequest = lk->lvblast = false;
	if (lk->gr == DLM_IV)
		lk->exposed = lk->returns;
	if (lk->op == OP_UNLOCK && !lk->returns &&
	    (lk->gr == DLM_IV || lk->dropped))
		proc_done(ls, lk, DST_UNLOCKED);
	else
		lk->dropped = false;
}

/* Our locks follow the resource to its new master, if it has one. */
static bool
follow_new_master(struct dlm_ls *ls, struct rsb *r)
{
	static const struct leg leg = { AT_COPY, follow_one };

	if (!recover_walk(ls, r, &leg, 1))
		return false;
	r->master = r->remaster;
	return true;
}

/*
 * After a pause without the lease, the walk finds operations that were sent in
 * this epoch.  They must not be sent twice: the second reply could arrive when
 * it means another lock.
 */
static bool
is_under_way(const struct dlm_ls *ls, const struct lock *lk)
{
	return lk->epoch == ls->epoch;
}

/* The change of master is final from here on.  False: more work remains. */
static bool
commit_resource(struct dlm_ls *ls, struct rsb *r)
{
	if (r->lookup != NULL && !is_under_way(ls, r->lookup))
		r->lookup = NULL;
	if (r->rebuilt) {
		if (!rebuild_resource(ls, r))
			return false;
	} else if (r->master != 0 && r->master != ls->dlm->self &&
	    ls_gone(ls, r->master)) {
		if (!follow_new_master(ls, r))
			return false;
	}
	r->remaster = 0;
	r->deferred &= ls->nabsent > 0;
	return true;
}

/* The departed members are accounted for. */
static void
commit_end(struct dlm_ls *ls)
{
	ls->nleavers = 0;
	if (ls->npurged + ls->nrebuilt > 0)
		bus_event(ls->dlm->b, EVK_LOCKSPACE, EVL_INFO,
		    "lockspace %s: %llu locks dropped, %llu locks moved, "
		    "because members left",
		    ls->name, (unsigned long long)ls->npurged,
		    (unsigned long long)ls->nrebuilt);
	ls->npurged = ls->nrebuilt = 0;
	if (ls->anygone)
		memset(ls->gone, 0, DLM_NODE_IDS / 8);
	ls->anygone = ls->anylost = false;
}

/*
 * One step of a commit that the next recovery has overtaken; grants come after
 * that.  True: it is over.
 */
bool
recover_commit(struct dlm_ls *ls)
{
	struct rsb *r;

	while (dlm_spend(ls->dlm)) {
		r = recover_next_rsb(ls);
		if (r == NULL) {
			commit_end(ls);
			return true;
		}
		if (!commit_resource(ls, r))
			break;
		if (RB_EMPTY(&r->places) && !rsb_empty(r))
			continue;
		r->regrant = r->master == ls->dlm->self;
		grant_later(ls, r);
	}
	return false;
}

/*
 * With a kept directory no master changes, and only the pending operations
 * have to be sent again.
 */
void
recover_run(struct dlm_ls *ls)
{
	struct dir *d, *next;

	ls->walk.begun = false;
	ls->work = LW_COMMIT;
	if (!ls->dir.kept)
		return;
	commit_end(ls);
	for (d = RB_MIN(dir_tree, &ls->dirs); d != NULL && ls->dir.retell;
	     d = next) {
		next = RB_NEXT(dir_tree, &ls->dirs, d);
		if (d->epoch != (uint32_t)ls->epoch)
			dir_free(ls, d);
	}
	ls->walk.nextop = TAILQ_FIRST(&ls->ops);
	ls->work = LW_OPS;
}

void
commit_step_resources(struct dlm_ls *ls)
{
	struct rsb *r;

	while (dlm_spend(ls->dlm)) {
		r = recover_next_rsb(ls);
		if (r == NULL) {
			commit_end(ls);
			ls->work = LW_OPS;
			ls->walk.nextop = TAILQ_FIRST(&ls->ops);
			return;
		}
		if (!commit_resource(ls, r))
			return;
		/* Without waiters there is no grant and no callback. */
		if (r->master == ls->dlm->self && !RB_EMPTY(&r->places)) {
			r->regrant = true;
			grant_pending(ls, r);
		}
		master_reap(ls, r);
	}
}

/* Sends the pending operations again, oldest first. */
void
commit_step_ops(struct dlm_ls *ls)
{
	struct lock *lk;
	struct rsb *r;

	while (dlm_spend(ls->dlm)) {
		lk = ls->walk.nextop;
		if (lk == NULL) {
			ls->work = LW_PARKED;
			return;
		}
		ls->walk.nextop = TAILQ_NEXT(lk, inflight);
		r = lk->rsb;
		/* The lookup of an earlier epoch gets no reply. */
		if (r->lookup != NULL && !is_under_way(ls, r->lookup))
			r->lookup = NULL;
		/* An operation in one of our own queues keeps its place. */
		if (lk->at != AT_CONVERT && lk->at != AT_WAIT) {
			if (!is_under_way(ls, lk))
				lk->sent = lk->cancelled = false;
		} else if (r->told != (uint32_t)ls->epoch) {
			grant_pending(ls, r);
		}
		proc_push(ls, lk);
		master_reap(ls, r);
	}
}

/* Messages of members that began to run before us, in order of arrival. */
void
commit_step_parked(struct dlm_ls *ls)
{
	struct parked *p, *next;

	TAILQ_FOREACH_SAFE(p, &ls->parked, entry, next) {
		if (p->epoch != ls->epoch || p->data[0] == DM_LEFT)
			continue;
		if (!dlm_spend(ls->dlm))
			return;
		TAILQ_REMOVE(&ls->parked, p, entry);
		ls->parkedlen -= p->len;
		ls_dispatch(ls, p->node, p->data, p->len);
		free(p);
	}
	ls->work = LW_IDLE;
}
