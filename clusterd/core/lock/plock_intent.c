/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Intents: bytes in which a node may hold locks that the table does not show.
 *
 * A lost node may have delivered agreed messages that no survivor has.  So in a
 * view with FEATURE_EARLY requests are safe messages (plock_epoch.2), which
 * costs a round trip.  A node that keeps a file busy avoids that cost: it
 * announces the range and mode of its locks once, and then sends agreed
 * messages.  If the node is lost, all of its intent counts as possibly locked.
 *
 * plock_intent.1  An intent is a safe message.  The agreed requests that it
 *     covers follow it in the order, so no node delivers one of them before all
 *     members hold the intent.
 * plock_intent.2  Requests are agreed only if their sender has an intent for
 *     the file, it covers all their locks, and they cannot make the sender the
 *     file's owner.
 * plock_intent.3  A lock or test that conflicts with an absent node's intent is
 *     neither sent nor decided here.  It stays queued until the next epoch, or
 *     until it is cancelled.  Its file is not delegated.
 */

#include "plock_int.h"

/* A file is busy from this many messages in one period, for one more period. */
#define BUSY_MESSAGES  100
#define BUSY_PERIOD_US UINT64_C(1000000)
#define TIMER_MIN_US   UINT64_C(250000)

/* The replicated intents. */

static struct pl_intent *
find_intent(const struct pl_file *pf, uint16_t node)
{
	struct pl_intent *in;

	SLIST_FOREACH(in, &pf->intents, entry)
		if (in->range.who.node == node)
			break;
	return in;
}

/* Makes `to' cover r; returns false if it did already. */
static bool
widen_range(struct range *to, const struct range *r)
{
	if (to->start <= r->start && r->end <= to->end &&
	    (to->exclusive || !r->exclusive))
		return false;
	to->start = MIN(to->start, r->start);
	to->end = MAX(to->end, r->end);
	to->exclusive |= r->exclusive;
	return true;
}

void
pl_intent_add(struct pl_file *pf, const struct range *r)
{
	struct pl_intent *in = find_intent(pf, r->who.node);

	if (in != NULL) {
		(void)widen_range(&in->range, r);
		return;
	}
	in = calloc(1, sizeof(*in));
	ASSERT(in != NULL);
	in->range = *r;
	SLIST_INSERT_HEAD(&pf->intents, in, entry);
}

void
pl_intent_remove(struct pl_file *pf, uint16_t node)
{
	struct pl_intent *in = find_intent(pf, node);

	if (in == NULL)
		return;
	SLIST_REMOVE(&pf->intents, in, pl_intent, entry);
	free(in);
}

void
pl_intent_clear(struct pl_file *pf)
{
	while (!SLIST_EMPTY(&pf->intents))
		pl_intent_remove(pf, SLIST_FIRST(&pf->intents)->range.who.node);
}

/* This node's intents. */

static bool
count_message(struct pl_file *pf, uint64_t now)
{
	if (now >= pf->period_end) {
		pf->period_end = now + BUSY_PERIOD_US;
		pf->messages = 0;
	}
	if (++pf->messages >= BUSY_MESSAGES)
		pf->busy_until = now + BUSY_PERIOD_US;
	return now < pf->busy_until;
}

bool
pl_intend(struct plock *p, struct pl_space *ps, struct pl_file *pf, unsigned n)
{
	const struct pl_op *op = TAILQ_FIRST(&pf->ops);
	bool wider = false;

	if (!count_message(pf, p->b->now))
		return false;
	for (; n > 0; n--, op = TAILQ_NEXT(op, entry)) {
		if (op->type != PL_LOCK)
			continue;
		if (!pf->intends) {
			pf->intent = op->want;
			pf->intends = wider = true;
		}
		wider |= widen_range(&pf->intent, &op->want);
	}
	if (wider) {
		pl_send_intent(p, ps, pf); /* plock_intent.1 */
		p->deadline = MIN(p->deadline, pf->busy_until);
	}
	return pf->intends;
}

/* Each timer walks all files, so they share a few timers a second. */
static void
wake_at(struct plock *p, uint64_t at)
{
	p->deadline = MIN(p->deadline, MAX(at, p->b->now + TIMER_MIN_US));
}

/* Withdraws the intent for a file that is no longer busy. */
static void
expire_intent(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	if (p->b->now < pf->busy_until) {
		wake_at(p, pf->busy_until);
		return;
	}
	pf->intends = false;
	pl_send_intent(p, ps, pf);
}

/* A delegate's requests show only in the generation of its slot. */
static void
watch_owned(struct plock *p, struct pl_file *pf)
{
	uint64_t turns = pf->seen_turns;

	if (pf->delegated != NULL)
		turns = deleg_generation(pf->delegated, pf->slot);
	if (turns != pf->seen_turns && turns != pf->turns)
		pf->used_at = p->b->now;
	pf->seen_turns = turns;
	wake_at(p, pf->used_at + PL_IDLE_US);
}

static void
space_timer(struct plock *p, struct pl_space *ps)
{
	struct range_file *f;
	struct pl_file *pf;

	RB_FOREACH(f, range_files, &ps->table.files) {
		pf = (struct pl_file *)f;
		if (pf->intends)
			expire_intent(p, ps, pf);
		if (pf->owner == p->self)
			watch_owned(p, pf);
	}
	if (pl_runs(p, ps))
		pl_disown(p, ps, true); /* plock_epoch.5 */
}

void
plock_timer(struct plock *p, struct bus *b)
{
	struct pl_space *ps;

	if (b->now < p->deadline)
		return;
	p->b = b;
	p->deadline = UINT64_MAX;
	TAILQ_FOREACH(ps, &p->spaces, entry)
		if (ps->safe)
			space_timer(p, ps);
	p->b = NULL;
}

uint64_t
plock_deadline(const struct plock *p)
{
	return p->deadline;
}

/* The intents of absent nodes. */

uint16_t
pl_absent_intent(const struct pl_space *ps, const struct pl_file *pf,
    const struct range *want)
{
	const struct pl_intent *in;

	SLIST_FOREACH(in, &pf->intents, entry)
		if (pl_is_absent(ps, in->range.who.node) &&
		    (want == NULL || range_conflicts(&in->range, want)))
			return in->range.who.node;
	return 0;
}

/*
 * An owner's requests keep their order, except that they pass its blocking lock
 * requests, as they pass a waiter.
 */
static bool
is_behind(const struct pl_ops *deferred, const struct pl_op *op)
{
	const struct pl_op *d;

	TAILQ_FOREACH_REVERSE(d, deferred, pl_ops, entry)
		if ((d->type != PL_LOCK || !d->wait) && !d->cancelled &&
		    range_same(&d->want.who, &op->want.who))
			return true;
	return false;
}

/* plock_intent.3, plock_epoch.4 */
static bool
needs_fence(const struct pl_space *ps, const struct pl_file *pf,
    const struct pl_op *op)
{
	return op->type != PL_UNLOCK &&
	    (op->doubtful || pl_absent_intent(ps, pf, &op->want) != 0);
}

void
pl_defer(const struct pl_space *ps, struct pl_file *pf, struct pl_ops *deferred)
{
	struct pl_op *op, *next;

	if (pl_absent_intent(ps, pf, NULL) == 0)
		return;
	TAILQ_FOREACH_SAFE(op, &pf->ops, entry, next) {
		if (op->type == PL_CANCEL ||
		    (!needs_fence(ps, pf, op) && !is_behind(deferred, op)))
			continue;
		TAILQ_REMOVE(&pf->ops, op, entry);
		TAILQ_INSERT_TAIL(deferred, op, entry);
	}
}
