/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Delegations.  A file that this node owns and only one client uses is
 * delegated to that client, if it supports this (ipc/deleg.h).  The client
 * then grants locks without asking.  This is safe in each case:
 *
 * - Another node requests the file.  Its request arrives in the order, and the
 *   file is recalled before this node publishes its locks (plock.3).
 * - The lockspace stops, or this node is cut off.  All files are recalled in
 *   the same step, long before the nodes resend their locks (plock.2).
 * - A request would have to wait.  The client sends it as usual, and the file
 *   is recalled before the request is handled (plock.4).
 * - The client exits or leaves.  Its files are recalled, and their locks are
 *   dropped with the rest.
 * - The engine exits.  The client cannot know at once and keeps granting, but
 *   the others wait until its machine has restarted (ipc/kernel_spaces.h).
 * - This node is lost.  The others treat the files that it owns as locked until
 *   its fence (plock_epoch.3).
 * - The client's requests and local grants could overtake each other: deleg.4.
 */

#include "plock_int.h"

/* Converts a delegated range to an entry of this node's table. */
static struct range
as_range(const struct plock *p, const struct pl_file *pf,
    const struct deleg_range *r)
{
	const struct range as = { .who = { .node = p->self,
				      .client = pf->last,
				      .number = r->owner },
		.pid = r->pid,
		.exclusive = r->exclusive,
		.start = r->start,
		.end = r->end };

	return as;
}

/*
 * Clients keep no times: after any change, a lock counts as held since `now'.
 */
static uint64_t
held_since(const struct plock *p, const struct pl_file *pf, unsigned i,
    uint64_t now)
{
	return i < pf->f.n &&
		deleg_generation(p->delegs, pf->delegated - 1) == pf->turns ?
	    pf->f.held[i].since :
	    now;
}

unsigned
pl_peek(const struct plock *p, const struct pl_file *pf, struct range *held)
{
	struct deleg_range r[DELEG_RANGES];
	unsigned n = deleg_read(p->delegs, pf->delegated - 1, false, r);

	for (unsigned i = 0; i < n; i++) {
		held[i] = as_range(p, pf, &r[i]);
		held[i].since = held_since(p, pf, i, 0);
	}
	return n;
}

void
pl_recall(struct plock *p, struct pl_file *pf)
{
	struct deleg_range r[DELEG_RANGES];
	uint64_t since[DELEG_RANGES];
	struct range one;
	unsigned i, n;

	if (pf->delegated == 0)
		return;
	n = deleg_read(p->delegs, pf->delegated - 1, true, r);
	for (i = 0; i < n; i++)
		since[i] = held_since(p, pf, i, p->b->now);
	p->delegated[pf->delegated - 1] = NULL;
	pf->delegated = 0;
	range_drop_owner(&pf->f, p->self, 0);
	for (i = 0; i < n; i++) {
		one = as_range(p, pf, &r[i]);
		one.since = since[i];
		/* The client wrote it, so validate it. */
		if (one.start <= one.end &&
		    range_conflict(&pf->f, &one) == NULL)
			range_restore(&pf->f, &one);
	}
}

void
pl_recall_all(struct plock *p)
{
	unsigned i;

	for (i = 0; i < DELEG_SLOTS; i++)
		if (p->delegated[i] != NULL)
			pl_recall(p, p->delegated[i]);
}

/*
 * The last requester, if it takes delegations and holds all the file's locks.
 */
static const struct pl_user *
delegate_of(const struct plock *p, const struct pl_space *ps,
    const struct pl_file *pf)
{
	uint64_t client = atomic_load(&p->delegs->client);
	const struct pl_user *u;
	unsigned i;

	STAILQ_FOREACH(u, &ps->users, entry)
		if (u->number == pf->last)
			break;
	if (u == NULL || client == 0 || u->client != client)
		return NULL;
	for (i = 0; i < pf->f.n; i++)
		if (pf->f.held[i].who.client != u->number)
			return NULL;
	return u;
}

void
pl_delegate(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct deleg_range r[DELEG_RANGES];
	const struct range *held = pf->f.held;
	const struct pl_user *u;
	unsigned i, place;

	if (p->delegs == NULL || !p->common || pf->owner != p->self ||
	    pf->publishes || !TAILQ_EMPTY(&pf->ops) ||
	    pf->f.kind != RANGE_FCNTL || pf->f.n > DELEG_RANGES / 2)
		return;
	if (pl_absent_intent(ps, pf, NULL) != 0) /* plock_intent.3 */
		return;
	u = delegate_of(p, ps, pf);
	if (u == NULL)
		return;
	for (i = 0; i < pf->f.n; i++)
		r[i] = (struct deleg_range){ .owner = held[i].who.number,
			.start = held[i].start,
			.end = held[i].end,
			.pid = held[i].pid,
			.exclusive = held[i].exclusive };
	place = deleg_slot(u->lsid, pf->f.number);
	if (p->delegated[place] != NULL)
		pl_recall(p, p->delegated[place]);
	p->delegated[place] = pf;
	pf->delegated = place + 1;
	pf->turns = deleg_generation(p->delegs, place) + 1;
	deleg_grant(p->delegs, place, u->lsid, pf->f.number, r, pf->f.n);
}
