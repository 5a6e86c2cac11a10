/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Lists the file locks and waiters that this node knows. */

#include "plock_int.h"

/* The absent node that blocks a request, or 0. */
static uint16_t
absent_blocker(const struct pl_space *ps, const struct pl_file *pf,
    const struct range *want)
{
	const struct range_file *f = &pf->f;

	if (ps->nabsent == 0)
		return 0;
	if (!ps->complete)
		return ps->absent[0];
	for (unsigned i = range_first(f, want);
	     i < f->n && f->held[i].start <= want->end; i++)
		if (range_conflicts(&f->held[i], want) &&
		    pl_is_absent(ps, f->held[i].who.node))
			return f->held[i].who.node;
	return pl_absent_intent(ps, pf, want);
}

static unsigned
count_blocked(const struct pl_space *ps, const struct pl_file *pf,
    const struct pl_ops *ops, bool blocking)
{
	const struct pl_op *op;
	unsigned n = 0;

	TAILQ_FOREACH(op, ops, entry)
		n += (op->type == PL_LOCK || op->type == PL_TEST) &&
		    op->wait == blocking &&
		    absent_blocker(ps, pf, &op->want) != 0;
	return n;
}

unsigned
plock_waiting_absent(struct plock *p, uint32_t lsid, bool blocking)
{
	struct pl_space *ps = pl_space_find(p, lsid);
	const struct pl_file *pf;
	struct range_file *f;
	unsigned n = 0;

	if (ps == NULL || ps->nabsent == 0)
		return 0;
	RB_FOREACH(f, range_files, &ps->table.files) {
		pf = (const struct pl_file *)f;
		n += count_blocked(ps, pf, &pf->waiting, blocking) +
		    count_blocked(ps, pf, &pf->ops, blocking);
	}
	return n;
}

/* The next lock request that has not taken effect yet. */
static const struct range *
next_queued(const struct pl_file *pf, struct plock_cursor *at)
{
	const struct pl_op *op;
	unsigned n = 0;

	TAILQ_FOREACH(op, &pf->ops, entry)
		if (op->type == PL_LOCK && !op->cancelled &&
		    n++ == at->queued) {
			at->queued++;
			return &op->want;
		}
	return NULL;
}

static bool
is_after(const struct range *r, uint64_t start, uint64_t owner)
{
	return r->start > start || (r->start == start && r->who.number > owner);
}

/*
 * The client reorders a delegated file's locks between two calls, so an index
 * would skip some.  The file has no waiters: their part of the cursor is free.
 */
static const struct range *
next_delegated(const struct range *r, unsigned n, struct plock_cursor *at)
{
	const struct range *next = NULL;

	for (; n > 0; n--, r++)
		if ((at->n == 0 || is_after(r, at->byte, at->age)) &&
		    (next == NULL || is_after(next, r->start, r->who.number)))
			next = r;
	if (next != NULL) {
		at->n++;
		at->byte = next->start;
		at->age = next->who.number;
	}
	return next;
}

/* The file's next entry: held locks, then waiters, then queued requests. */
static bool
next_file_entry(const struct plock *p, const struct pl_space *ps,
    const struct range_file *f, struct plock_cursor *at,
    struct plock_info *info)
{
	const struct pl_file *pf = (const struct pl_file *)f;
	struct range now[DELEG_RANGES];
	const struct range *r = f->held;
	const struct range_wait *w;

	info->queued = false;
	info->waits = pf->delegated == NULL && at->n >= f->n;
	if (pf->delegated != NULL) {
		r = next_delegated(now, pl_peek(p, pf, now), at);
		if (r == NULL)
			return false;
	} else if (!info->waits) {
		r += at->n++;
	} else if ((w = range_wait_next(f, at->exclusive, at->byte, at->age)) !=
	    NULL) {
		at->exclusive = w->want.exclusive;
		at->byte = w->at;
		at->age = w->age;
		r = &w->want;
	} else if ((r = next_queued(pf, at)) != NULL) {
		info->queued = true;
	} else {
		return false;
	}
	info->since = r->who.node == p->self ? r->since : 0;
	info->wanted = !pl_runs(p, ps) || !TAILQ_EMPTY(&f->waits) ||
	    !TAILQ_EMPTY(&pf->ops);
	info->absent = info->waits ? absent_blocker(ps, pf, r) : 0;
	info->whole = f->kind == RANGE_FLOCK;
	info->file = f->number;
	info->exclusive = r->exclusive;
	info->start = r->start;
	info->end = r->end;
	info->node = r->who.node;
	info->pid = r->pid;
	return true;
}

/* The lockspace's next entry from the cursor on. */
static bool
next_space_entry(const struct plock *p, struct pl_space *ps,
    struct plock_cursor *at, struct plock_info *info)
{
	struct range_file key = { .kind = (enum range_kind)at->kind,
		.number = at->file };
	struct range_file *f = RB_NFIND(range_files, &ps->table.files, &key);

	for (; f != NULL; f = RB_NEXT(range_files, &ps->table.files, f)) {
		if ((int)f->kind != at->kind || f->number != at->file)
			*at = (struct plock_cursor){ .lsid = at->lsid,
				.kind = (int)f->kind,
				.file = f->number };
		info->lsid = ps->lsid;
		if (next_file_entry(p, ps, f, at, info))
			return true;
	}
	return false;
}

/* The lockspace with this id, or the next higher one. */
static struct pl_space *
find_space_from(const struct plock *p, uint32_t lsid)
{
	struct pl_space *ps, *best = NULL;

	TAILQ_FOREACH(ps, &p->spaces, entry)
		if (ps->lsid >= lsid && (best == NULL || ps->lsid < best->lsid))
			best = ps;
	return best;
}

bool
plock_next(const struct plock *p, struct plock_cursor *at,
    struct plock_info *info)
{
	struct pl_space *ps;

	while ((ps = find_space_from(p, at->lsid)) != NULL) {
		if (ps->lsid > at->lsid)
			*at = (struct plock_cursor){ .lsid = ps->lsid };
		if (next_space_entry(p, ps, at, info))
			return true;
		*at = (struct plock_cursor){ .lsid = ps->lsid + 1 };
	}
	return false;
}
