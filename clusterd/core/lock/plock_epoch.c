/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The table of file locks at the start of an epoch.
 *
 * An ordinary epoch builds a new table from the members' own locks (plock.2).
 * An early epoch runs before the fence, while the lost nodes are absent and
 * their programs may still rely on locks.  It keeps the table, which is the
 * same on all survivors (O4), and sends no locks.  So the table stays complete
 * if a second node is lost during the recovery.
 *
 * plock_epoch.1  An early epoch keeps the table, and grants, only if the table
 *     is complete: its first epoch has run, in a view in which all nodes obey
 *     plock_epoch.2.  Otherwise requests wait for the fence.
 * plock_epoch.2  OPS and DROP are safe messages, except for the requests of
 *     plock_intent.2.  So every lock that a lost node has granted is one of its
 *     ranges in the survivors' table, or in a file that it owns there, or in
 *     its intent, or one of its waiters in a file with any node's intent.
 * plock_epoch.3  An absent node's ranges stay.  The other three cases become
 *     its intent; its other waiters are dropped.  Only an ordinary epoch, which
 *     runs after the fence, removes its ranges and intents.
 * plock_epoch.4  A survivor's unlock or downgrade may have taken effect on an
 *     absent node alone, which then locked the bytes within its intent.  Such a
 *     request is doubtful.  It must not fail before the fence, or its owner
 *     would rely on the old lock: a downgrade waits, even if it is cancelled.
 * plock_epoch.5  A node publishes a file that it owns after PL_IDLE_US without
 *     a request.  Otherwise its loss would block each file that it had ever
 *     locked last, and new files with the same inode numbers.
 *
 * A lost node that was behind the survivors relies on no more than that, since
 * only its own requests release its locks and files.  It grants nothing in a
 * later epoch, because none can run there (plock.3).
 */

#include <errno.h>

#include "plock_int.h"

bool
pl_is_absent(const struct pl_space *ps, uint16_t node)
{
	for (unsigned i = 0; i < ps->nabsent; i++)
		if (ps->absent[i] == node)
			return true;
	return false;
}

void
pl_drop(struct pl_space *ps, struct pl_file *pf, uint16_t node, uint64_t user)
{
	struct range_wait *w, *next;

	range_drop_owner(&pf->f, node, user);
	TAILQ_FOREACH_SAFE(w, &pf->f.waits, entry, next)
		if (w->want.who.node == node && w->want.who.client == user)
			range_wait_free(&ps->table, w);
}

void
pl_drop_gone(const struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	const struct pl_user *g;

	STAILQ_FOREACH(g, &ps->gone, entry)
		pl_drop(ps, pf, p->self, g->number);
}

/* Requeues waiting and in-flight requests, and completes cancelled ones. */
static void
restart_ops(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct pl_op *op, *next;

	TAILQ_CONCAT(&pf->waiting, &pf->ops, entry);
	TAILQ_CONCAT(&pf->ops, &pf->waiting, entry);
	pf->in_flight = 0;
	TAILQ_FOREACH_SAFE(op, &pf->ops, entry, next)
		if ((op->cancelled && !op->doubtful) || op->type == PL_CANCEL) {
			TAILQ_REMOVE(&pf->ops, op, entry);
			pl_answer(p, ps, op, ECANCELED, NULL);
		}
}

/* Keeps only our own clients' locks. */
static void
clear_file(const struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	range_keep(&pf->f, p->self);
	pl_drop_gone(p, ps, pf);
	pl_intent_clear(pf);
	pf->owner = 0;
}

/* An agreed unlock may have granted these waiters on their own node alone. */
static void
keep_absent_waiters(const struct pl_space *ps, struct pl_file *pf)
{
	const struct range_wait *w;

	if (SLIST_EMPTY(&pf->intents))
		return;
	TAILQ_FOREACH(w, &pf->f.waits, entry)
		if (pl_is_absent(ps, w->want.who.node))
			pl_intent_add(pf, &w->want);
}

/* A failed conversion of flock(2) releases the old lock in any case. */
static bool
is_doubtful(const struct pl_space *ps, const struct pl_file *pf,
    const struct pl_op *op)
{
	struct range bytes = op->want;
	const struct range *r;

	bytes.exclusive = true;
	if (pl_absent_intent(ps, pf, &bytes) == 0)
		return false;
	if (op->type != PL_LOCK)
		return op->type == PL_UNLOCK;
	if (op->want.exclusive || pf->f.kind != RANGE_FCNTL)
		return false;
	for (unsigned i = range_first(&pf->f, &op->want);
	     i < pf->f.n && pf->f.held[i].start <= bytes.end; i++) {
		r = &pf->f.held[i];
		if (r->exclusive && r->end >= bytes.start &&
		    range_same(&r->who, &bytes.who))
			return true;
	}
	return false;
}

/* plock_epoch.4 */
static void
mark_doubtful(const struct pl_space *ps, struct pl_file *pf)
{
	unsigned n = pf->in_flight;
	struct pl_op *op;

	TAILQ_FOREACH(op, &pf->waiting, entry)
		op->doubtful = is_doubtful(ps, pf, op);
	for (op = TAILQ_FIRST(&pf->ops); n > 0; n--, op = TAILQ_NEXT(op, entry))
		op->doubtful = is_doubtful(ps, pf, op);
}

/* plock_epoch.3 */
static void
keep_file(const struct plock *p, const struct pl_space *ps, struct pl_file *pf,
    const struct ls_event *ev)
{
	const struct range all = { .who = { .node = pf->owner },
		.exclusive = true,
		.end = UINT64_MAX };

	for (unsigned i = 0; i < ev->nmembers; i++)
		pl_intent_remove(pf, ev->members[i].node);
	if (pf->owner == 0 || pf->owner == p->self)
		return;
	/* The owner may have published a part of its locks; that is void. */
	range_drop_owner(&pf->f, pf->owner, 0);
	if (pl_is_absent(ps, pf->owner)) {
		pl_intent_add(pf, &all);
		pf->owner = 0;
	}
}

static void
restart_file(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    const struct ls_event *ev)
{
	struct range_wait *w;

	keep_absent_waiters(ps, pf);
	mark_doubtful(ps, pf);
	while ((w = TAILQ_FIRST(&pf->f.waits)) != NULL)
		range_wait_free(&ps->table, w);
	if (ps->complete)
		keep_file(p, ps, pf, ev);
	else
		clear_file(p, ps, pf);
	pf->publishes = pf->asked = pf->intends = false;
	restart_ops(p, ps, pf);
}

void
pl_restart(struct plock *p, struct pl_space *ps, const struct ls_event *ev)
{
	struct range_file *f, *next;
	struct pl_user *g;

	ps->epoch = ev->epoch;
	ps->nabsent = ev->nlost;
	ASSERT(ps->nabsent <= NITEMS(ps->absent));
	for (unsigned i = 0; i < ps->nabsent; i++)
		ps->absent[i] = ev->lost[i].node;
	ps->safe = p->safe;
	ps->complete = ps->complete && ev->early; /* plock_epoch.1 */
	ps->sent = ps->complete;
	RB_FOREACH_SAFE(f, range_files, &ps->table.files, next) {
		restart_file(p, ps, (struct pl_file *)f, ev);
		if (pl_idle((struct pl_file *)f))
			range_file_drop(&ps->table, f);
	}
	/* An ordinary epoch needed the lost nodes only for plock_epoch.4. */
	if (!ev->early)
		ps->nabsent = 0;
	/* A kept table still has the locks of departed users. */
	STAILQ_FOREACH(g, &ps->gone, entry)
		g->sent = false;
	if (!ps->complete)
		pl_free_users(&ps->gone);
}

void
pl_fenced(struct plock *p, struct pl_space *ps)
{
	struct range_file *f;
	struct pl_file *pf;
	struct pl_op *op;

	RB_FOREACH(f, range_files, &ps->table.files) {
		pf = (struct pl_file *)f;
		TAILQ_FOREACH(op, &pf->ops, entry)
			op->doubtful = false;
		restart_ops(p, ps, pf);
	}
}
