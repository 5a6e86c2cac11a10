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
 * - The engine exits or hangs.  clusterd-kdlm cannot know at once and keeps
 *   granting, but the others wait until its machine has restarted
 *   (ipc/kernel_spaces.h).  A mount stops granting by itself (cl_deleg.2).
 * - This node is lost.  The others treat the files that it owns as locked until
 *   its fence (plock_epoch.3).
 * - The client's requests and local grants could overtake each other: deleg.4.
 */

#include "ipc/shares.h"
#include "plock_int.h"

/* Converts a delegated range to an entry of this node's table. */
static struct range
as_range(const struct plock *p, const struct pl_file *pf,
    const struct deleg_range *r)
{
	const struct range as = { .who = { .node = p->self,
				      .client = pf->last,
				      .number = r->owner },
		.pid = p->marks ? r->pid : r->pid & ~PID_NFS_CLIENT,
		.exclusive = r->exclusive,
		.start = r->start,
		.end = r->end,
		.since = r->since };

	return as;
}

unsigned
pl_peek(const struct plock *p, const struct pl_file *pf, struct range *held)
{
	struct deleg_range r[DELEG_RANGES];
	unsigned n = deleg_read(pf->delegated, pf->slot, false, r);

	for (unsigned i = 0; i < n; i++)
		held[i] = as_range(p, pf, &r[i]);
	return n;
}

void
pl_recall(struct plock *p, struct pl_file *pf)
{
	struct deleg_range r[DELEG_RANGES];
	struct range one;
	unsigned i, n;

	if (pf->delegated == NULL)
		return;
	n = deleg_read(pf->delegated, pf->slot, true, r);
	LIST_REMOVE(pf, delegated_entry);
	pf->delegated = NULL;
	range_drop_owner(&pf->f, p->self, 0);
	for (i = 0; i < n; i++) {
		one = as_range(p, pf, &r[i]);
		if (one.since == 0 || one.since > p->b->now)
			one.since = p->b->now;
		/* The client wrote it, so validate it. */
		if (one.start <= one.end &&
		    range_conflict(&pf->f, &one) == NULL)
			range_restore(&pf->f, &one);
	}
}

void
pl_recall_all(struct plock *p)
{
	while (!LIST_EMPTY(&p->delegated))
		pl_recall(p, LIST_FIRST(&p->delegated));
}

/* The last requester, if it holds all the file's locks. */
static const struct pl_user *
find_only_user(const struct pl_space *ps, const struct pl_file *pf)
{
	const struct pl_user *u;

	for (unsigned i = 0; i < pf->f.n; i++)
		if (pf->f.held[i].who.client != pf->last)
			return NULL;
	STAILQ_FOREACH(u, &ps->users, entry)
		if (u->number == pf->last)
			break;
	return u;
}

/* NULL if the client takes no delegations. */
static struct deleg_table *
find_table(const struct plock *p, uint64_t client)
{
	for (unsigned i = 0; i < DELEG_TABLES; i++)
		if (atomic_load(&p->delegs->client[i]) == client)
			return &p->delegs->table[i];
	return NULL;
}

/* The occupant may be a file of the table's previous client (deleg.6). */
static void
free_slot(struct plock *p, const struct deleg_table *table, unsigned slot)
{
	struct pl_file *pf;

	LIST_FOREACH(pf, &p->delegated, delegated_entry)
		if (pf->delegated == table && pf->slot == slot)
			break;
	if (pf != NULL)
		pl_recall(p, pf);
}

void
pl_delegate(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct deleg_range r[DELEG_RANGES];
	const struct range *held = pf->f.held;
	const struct pl_user *u;
	struct deleg_key key;
	struct deleg_table *table;

	if (p->delegs == NULL || !p->common || pf->owner != p->self ||
	    pf->publishes || !TAILQ_EMPTY(&pf->ops) ||
	    pf->f.n > DELEG_RANGES / 2)
		return;
	if (pl_absent_intent(ps, pf, NULL) != 0) /* plock_intent.3 */
		return;
	u = find_only_user(ps, pf);
	if (u == NULL || (table = find_table(p, u->client)) == NULL)
		return;
	for (unsigned i = 0; i < pf->f.n; i++)
		r[i] = (struct deleg_range){ .owner = held[i].who.number,
			.start = held[i].start,
			.end = held[i].end,
			.since = held[i].since,
			.pid = held[i].pid,
			.exclusive = held[i].exclusive };
	key = (struct deleg_key){ .client = u->client,
		.space = u->lsid,
		.whole = pf->f.kind == RANGE_FLOCK,
		.file = pf->f.number };
	pf->slot = deleg_slot(&key);
	free_slot(p, table, pf->slot);
	pf->delegated = table;
	LIST_INSERT_HEAD(&p->delegated, pf, delegated_entry);
	pf->turns = deleg_generation(table, pf->slot) + 1;
	deleg_grant(table, &key, r, pf->f.n);
}
