/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The queues of a resource, at its master: who may be granted, who is told to
 * give way, and what happens to the value block.
 *
 * A resource has locks that are granted, that convert (they keep their old
 * mode meanwhile, and it still excludes others) and that wait.  Conversions
 * go before new locks; each queue is first come, first served, except where
 * a flag says otherwise.  The rules are those of the kernel's dlm, so that a
 * client sees the same answers from either.
 *
 * A queue may be long.  So a pass looks at one lock of each kind (dlm_rsb.c)
 * to find the next for which it does something, and what one call leaves
 * undone is finished by later ones.
 */

#include "dlm_int.h"

/* Whoever is in its queue with none of them can only wait for its turn. */
#define WAYS_OUT (DLM_F_CONVDEADLK | DLM_F_NODLCKWT | DLM_F_ALTPR | DLM_F_ALTCW)

/* Incompatible with anybody's granted mode but its own? */
static bool
conflict(const struct rsb *r, const struct lock *lk, int rq)
{
	int mode;

	for (mode = DLM_CR; mode <= DLM_EX; mode++)
		if (!dlm_compat(mode, rq) && queue_held(r, lk, mode))
			return true;
	return false;
}

/*
 * Is mode rq compatible, and is it this lock's turn?  now: it is looked at for
 * the first time; otherwise it already stands in a queue.
 */
bool
grant_order(const struct rsb *r, const struct lock *lk, int rq, bool now)
{
	const struct lock_list *convertq = &r->q[AT_CONVERT];
	const struct lock_list *waitq = &r->q[AT_WAIT];
	bool convert = lk->gr != DLM_IV;

	if (lk->flags & DLM_F_EXPEDITE)
		return true;
	if (conflict(r, lk, rq))
		return false;
	if (convert && r->regrant)
		return true;
	if (now && convert)
		return (lk->flags & DLM_F_QUECVT) == 0 || TAILQ_EMPTY(convertq);
	if (lk->flags & DLM_F_NOORDER)
		return true;
	if (convert)
		return TAILQ_FIRST(convertq) == lk;
	if (!TAILQ_EMPTY(convertq))
		return false;
	return now ? TAILQ_EMPTY(waitq) : TAILQ_FIRST(waitq) == lk;
}

/*
 * Two conversions that wait for each other: one asks for a mode that the other
 * one's granted mode excludes.  For those behind it a lock is in the way only
 * if the wait is mutual.  So a lock like lk is in a deadlock if it stands
 * behind this number; INT64_MAX: nowhere.
 */
static int64_t
deadlock_behind(struct dlm_ls *ls, const struct lock *lk)
{
	const struct rsb *r = lk->rsb;
	const struct place *kind = NULL, *p;
	int64_t from = INT64_MAX;

	while ((kind = queue_kind(r, AT_CONVERT, kind)) != NULL) {
		ls->dlm->looked++;
		p = kind->lk == lk ? queue_behind(r, kind, kind->number) : kind;
		if (p == NULL || dlm_compat(lk->gr, p->lk->rq))
			continue;
		if (!dlm_compat(p->lk->gr, lk->rq))
			return INT64_MIN;
		from = MIN(from, p->number);
	}
	return from;
}

/* Who is only coming would be the last. */
static bool
deadlocked(const struct lock *lk, int64_t behind)
{
	return (lk->place != NULL ? lk->place->number : INT64_MAX) > behind;
}

/*
 * The mode that lk may have now, which may be the alternate one, or IV; and
 * from where on it would be in a deadlock, for who may not have it.
 */
static int
may_have(struct dlm_ls *ls, const struct lock *lk, bool now, int64_t *behind)
{
	const struct rsb *r = lk->rsb;
	int alt = DLM_IV;

	*behind = INT64_MAX;
	if (grant_order(r, lk, lk->rq, now))
		return lk->rq;
	if (lk->place != NULL && (lk->place->kind & WAYS_OUT) == 0)
		return DLM_IV;
	if (lk->gr != DLM_IV && (lk->flags & DLM_F_NOQUEUE) == 0)
		*behind = deadlock_behind(ls, lk);
	if (deadlocked(lk, *behind))
		return DLM_IV;
	if (lk->rq != DLM_PR && (lk->flags & DLM_F_ALTPR))
		alt = DLM_PR;
	else if (lk->rq != DLM_CW && (lk->flags & DLM_F_ALTCW))
		alt = DLM_CW;
	return alt != DLM_IV && grant_order(r, lk, alt, now) ? alt : DLM_IV;
}

/*
 * Also takes the ways out: demotion in a deadlock of conversions, and the
 * alternate mode.  May change lk's modes.
 */
bool
grant_possible(struct dlm_ls *ls, struct lock *lk, bool now, bool *deadlock)
{
	int64_t behind;
	int mode = may_have(ls, lk, now, &behind);

	*deadlock = false;
	if (mode != DLM_IV) {
		if (mode != lk->rq)
			lk->sbflags |= DLM_SBF_ALTMODE;
		lk->rq = (int8_t)mode;
		return true;
	}
	if (!deadlocked(lk, behind))
		return false;
	if (lk->flags & DLM_F_CONVDEADLK) {
		queue_change(lk, DLM_NL);
		lk->sbflags |= DLM_SBF_DEMOTED;
	} else {
		*deadlock = true;
	}
	return false;
}

/* The value block's part in a grant from lk->gr to lk->rq. */
static void
grant_lvb(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;
	enum dlm_lvb_act act = dlm_lvb_act(lk->gr, lk->rq);

	if (act == LVB_READ) {
		if ((lk->flags & DLM_F_VALBLK) == 0)
			return;
		/* A value block never written reads as zeros and is valid,
		   unless nobody can know that it was not. */
		lk->lvbread = true;
		if (r->lvb == NULL) {
			if (r->unknown)
				lk->sbflags |= DLM_SBF_VALNOTVALID;
			return;
		}
		lk->lvbseq = r->lvbseq;
	} else if (act == LVB_WRITE) {
		if (lk->flags & DLM_F_IVVALBLK) {
			r->notvalid = true;
			return;
		}
		if ((lk->flags & DLM_F_VALBLK) == 0 || lk->lvb == NULL)
			return;
		memcpy(rsb_lvb(ls, r), lk->lvb, ls->lvblen);
		lk->lvbseq = ++r->lvbseq;
		r->notvalid = false;
	}
	if (r->notvalid)
		lk->sbflags |= DLM_SBF_VALNOTVALID;
}

/*
 * An unlock may write too; only a writer's word counts.  Who is granted that
 * mode while it gives up has brought none: lvb is what it knew before.
 */
void
grant_unlock_lvb(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;

	if (lk->gr < DLM_PW)
		return;
	if (lk->flags & DLM_F_IVVALBLK) {
		r->notvalid = true;
		/* It was about to be written, so zeros are not valid either. */
		r->unknown = r->unknown || lk->lvbdirty;
		return;
	}
	if ((lk->flags & DLM_F_VALBLK) == 0 || !lk->lvbdirty)
		return;
	memcpy(rsb_lvb(ls, r), lk->lvb, ls->lvblen);
	r->lvbseq++;
	r->notvalid = false;
}

/* The holder may be told again of whoever comes next. */
void
grant_lock(struct dlm_ls *ls, struct lock *lk)
{
	grant_lvb(ls, lk);
	queue_leave(lk);
	lk->gr = lk->rq;
	lk->rq = DLM_IV;
	lk->highbast = DLM_NL;
	lk->since = ls->dlm->b->now;
	queue_enter(lk, AT_GRANTED, false);
}

/* ---- passes over the queues ----------------------------------------- */

/* grant_more() goes on with it. */
void
grant_later(struct dlm_ls *ls, struct rsb *r)
{
	if (r->unfinished)
		return;
	r->unfinished = true;
	STAILQ_INSERT_TAIL(&ls->unfinished, r, more);
}

/*
 * The first of this kind from p on for which a pass does something.  What is
 * granted to none of them before p is not granted to later ones either; but a
 * deadlock may begin behind it.
 */
static struct place *
changes(struct dlm_ls *ls, struct place *p)
{
	int64_t behind;

	if (may_have(ls, p->lk, false, &behind) != DLM_IV)
		return p;
	if ((p->kind & (DLM_F_CONVDEADLK | DLM_F_NODLCKWT)) == 0)
		return NULL;
	return deadlocked(p->lk, behind) ? p :
					   queue_behind(p->lk->rsb, p, behind);
}

/* The same for all kinds of a queue, behind this number. */
static struct lock *
next_change(struct dlm_ls *ls, const struct rsb *r, enum lock_at at,
    int64_t after)
{
	struct place *kind = NULL, *best = NULL, *p;

	while ((kind = queue_kind(r, at, kind)) != NULL) {
		ls->dlm->looked++;
		p = kind->number > after ? kind : queue_behind(r, kind, after);
		if (p == NULL || (best != NULL && p->number > best->number))
			continue;
		p = changes(ls, p);
		if (p != NULL && (best == NULL || p->number < best->number))
			best = p;
	}
	return best == NULL ? NULL : best->lk;
}

/* True: others may profit from it. */
static bool
convert_one(struct dlm_ls *ls, struct lock *lk)
{
	int gr = lk->gr;
	bool deadlock;

	if (grant_possible(ls, lk, false, &deadlock)) {
		grant_lock(ls, lk);
		master_finish(ls, lk, DST_GRANTED);
		return true;
	}
	if (deadlock && (lk->flags & DLM_F_NODLCKWT) != 0 &&
	    lk->highbast < lk->rq) {
		/* It must back off itself; it is told once. */
		lk->highbast = lk->rq;
		queue_change(lk, gr);
		master_bast(ls, lk, lk->rq);
	}
	return lk->gr != gr;
}

/* Each grant may make an earlier one possible.  False: there is more to do. */
static bool
convert_pass(struct dlm_ls *ls, struct rsb *r)
{
	int64_t after = INT64_MIN;
	bool again = false;
	struct lock *lk;

	for (;;) {
		lk = next_change(ls, r, AT_CONVERT, after);
		if (lk == NULL && !again)
			return true;
		if (lk == NULL) {
			again = false;
			after = INT64_MIN;
			continue;
		}
		if (!dlm_spend(ls->dlm))
			return false;
		after = lk->place->number;
		again |= convert_one(ls, lk);
	}
}

static bool
wait_pass(struct dlm_ls *ls, struct rsb *r)
{
	int64_t after = INT64_MIN;
	struct lock *lk;
	bool deadlock;

	while ((lk = next_change(ls, r, AT_WAIT, after)) != NULL) {
		if (!dlm_spend(ls->dlm))
			return false;
		after = lk->place->number;
		/*
		 * Who waits here may not know that it does, and then it looks
		 * its master up again.  Were it told of the grant meanwhile, it
		 * could unlock it, and then the lookup would make a lock that
		 * nobody holds.  So it is answered when it has asked again.
		 */
		lk->unheard = lk->user == NULL && lk->epoch != ls->epoch;
		if (grant_possible(ls, lk, false, &deadlock)) {
			grant_lock(ls, lk);
			master_finish(ls, lk, DST_GRANTED);
		}
	}
	return true;
}

/* ---- callbacks ------------------------------------------------------ */

/* Who was looked at for this mode need not be for these; a bit for each. */
static const uint8_t covers[] = {
	[DLM_CR] = 1 << DLM_CR,
	[DLM_CW] = 1 << DLM_CR | 1 << DLM_CW,
	[DLM_PR] = 1 << DLM_CR | 1 << DLM_PR,
	[DLM_PW] = 1 << DLM_CR | 1 << DLM_CW | 1 << DLM_PR | 1 << DLM_PW,
	[DLM_EX] = 0xff,
};

/* Passing by one costs little of what telling it does. */
#define PASS_BY 16

/* One list after the other; false: there is more to do. */
static bool
renew(struct dlm_ls *ls, struct rsb *r)
{
	struct lock *lk;

	while ((lk = r->unseen) != NULL || r->renewing == AT_GRANTED) {
		if (lk == NULL) {
			r->renewing = AT_CONVERT;
			r->unseen = TAILQ_FIRST(&r->q[AT_CONVERT]);
			continue;
		}
		if (++ls->walk.passed % PASS_BY == 0 && !dlm_spend(ls->dlm))
			return false;
		ls->dlm->looked++;
		r->unseen = lock_beside(lk, true);
		lk->highbast = lk->seen = 0;
		if (lk->place != NULL)
			queue_change(lk, lk->gr);
	}
	return true;
}

/*
 * Callbacks of an epoch that is over may have been dropped.  Nobody is told
 * anything before all who may have to be are known.
 */
static bool
refresh(struct dlm_ls *ls, struct rsb *r)
{
	if (r->told == (uint32_t)ls->epoch)
		return true;
	if (r->renews != (uint32_t)ls->epoch) {
		r->renews = (uint32_t)ls->epoch;
		r->renewing = AT_GRANTED;
		r->unseen = TAILQ_FIRST(&r->q[AT_GRANTED]);
		r->fromhead = false;
	}
	if (!renew(ls, r))
		return false;
	r->told = (uint32_t)ls->epoch;
	return true;
}

/* Must this holder give way for one of these modes?  It is told once. */
static void
tell_one(struct dlm_ls *ls, struct lock *lk, uint8_t modes)
{
	int mode, high = DLM_NL;

	for (mode = DLM_CR; mode <= DLM_EX; mode++) {
		if ((modes >> mode & 1) == 0)
			continue;
		lk->seen |= covers[mode];
		if (!dlm_compat(lk->gr, mode))
			high = mode;
	}
	if (high <= lk->highbast)
		return;
	lk->highbast = (int8_t)high;
	if (lk->place != NULL)
		queue_change(lk, lk->gr);
	master_bast(ls, lk, high);
}

/* Where tell() begins: at the end of the list, or as far as it had come. */
static struct lock *
begin_at(const struct rsb *r, enum lock_at at, bool head, uint8_t modes)
{
	struct lock *lk = r->unseen;

	if (lk != NULL && lk->at == at && r->fromhead == head &&
	    (modes & ~lk->seen) != 0)
		return lk;
	return head ? TAILQ_FIRST(&r->q[at]) : TAILQ_LAST(&r->q[at], lock_list);
}

static bool
put_off(struct rsb *r, struct lock *lk, bool head)
{
	r->unseen = lk;
	r->fromhead = head;
	return false;
}

/*
 * Whoever comes into a list, at either end of it, has been looked at for
 * nothing.  So these are between that end and the first one that was, and who
 * is looked at next is the one beside that.  False: there is more to do.
 */
static bool
tell(struct dlm_ls *ls, struct rsb *r, enum lock_at at, bool head,
    const struct lock *skip, uint8_t modes)
{
	struct lock *lk = begin_at(r, at, head, modes), *in;
	unsigned n = 0;

	if (lk == NULL || (modes & ~lk->seen) == 0)
		return true;
	while (
	    (in = lock_beside(lk, head)) != NULL && (modes & ~in->seen) != 0) {
		ls->dlm->looked++;
		if (++n % PASS_BY == 0 && !dlm_spend(ls->dlm))
			return put_off(r, lk, head);
		lk = in;
	}
	for (; lk != NULL; lk = lock_beside(lk, !head)) {
		if (!dlm_spend(ls->dlm))
			return put_off(r, lk, head);
		ls->dlm->looked++;
		if (lk == skip)
			lk->seen = 0xff;
		else
			tell_one(ls, lk, modes);
	}
	r->unseen = NULL;
	return true;
}

/* Tells those who are in the way of somebody who waits, or did not. */
static bool
tell_pending(struct dlm_ls *ls, struct rsb *r)
{
	struct place *kind = NULL;
	uint8_t modes = r->owed;

	while ((kind = queue_kind(r, AT_CONVERT, kind)) != NULL)
		modes |= (uint8_t)(1 << kind->lk->rq);
	while ((kind = queue_kind(r, AT_WAIT, kind)) != NULL)
		modes |= (uint8_t)(1 << kind->lk->rq);
	modes &= ~(uint8_t)(1 << DLM_NL);
	if (!tell(ls, r, AT_GRANTED, false, NULL, modes) ||
	    !tell(ls, r, AT_CONVERT, false, NULL, r->owed) ||
	    !tell(ls, r, AT_CONVERT, true, NULL, r->owed))
		return false;
	r->owed = 0;
	r->unseen = NULL;
	return true;
}

/* Tells the holders whom a lock of this mode waits for, or failed on. */
void
grant_basts(struct dlm_ls *ls, struct rsb *r, struct lock *skip, int mode,
    bool converting_too)
{
	uint8_t modes = (uint8_t)(1 << mode);
	bool done;

	if (mode == DLM_NL)
		return;
	/* One at a time goes through a long list. */
	done = refresh(ls, r) && r->unseen == NULL &&
	    tell(ls, r, AT_GRANTED, false, skip, modes);
	/* It was not told, and may have to be for another one. */
	if (skip->at == AT_GRANTED)
		lock_move(skip, AT_GRANTED, false);
	if (converting_too)
		done = done && tell(ls, r, AT_CONVERT, false, skip, modes) &&
		    tell(ls, r, AT_CONVERT, true, skip, modes);
	if (done)
		return;
	if (converting_too)
		r->owed |= modes;
	grant_later(ls, r);
}

/* ---- what others call ----------------------------------------------- */

void
grant_convertq(struct dlm_ls *ls, struct rsb *r)
{
	if (!convert_pass(ls, r))
		grant_later(ls, r);
}

/*
 * Something was given back: grants whatever is possible now, and tells those
 * who still stand in the way.
 */
void
grant_pending(struct dlm_ls *ls, struct rsb *r)
{
	if (refresh(ls, r) && convert_pass(ls, r) && wait_pass(ls, r) &&
	    tell_pending(ls, r))
		r->regrant = false;
	else
		grant_later(ls, r);
}

void
grant_more(struct dlm_ls *ls)
{
	struct rsb *r;

	while (
	    ls->dlm->left > 0 && (r = STAILQ_FIRST(&ls->unfinished)) != NULL) {
		STAILQ_REMOVE_HEAD(&ls->unfinished, more);
		r->unfinished = false;
		if (r->pushing)
			proc_push_all(ls, r);
		grant_pending(ls, r);
		master_reap(ls, r);
	}
}
