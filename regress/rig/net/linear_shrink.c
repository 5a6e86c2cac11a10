/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Shortens a rejected history.  A call goes only if no remaining call could
 * notice its effect, so the short history shows a fault of the long one.
 */

#include "linear.h"

static bool
uses_slot(const struct call *c, enum slot slot)
{
	return c->path.base == slot || c->to.base == slot;
}

static bool
changes_data(const struct call *c)
{
	return c->kind == TRUNCATE || c->kind == APPEND;
}

static bool
may_notice(const struct call *other, const struct call *c)
{
	if (c->error != 0 || c->kind >= STAT || other->end < c->start)
		return false;
	if (changes_data(c))
		return other->kind >= STAT && other->kind != LIST;
	if (c->kind == OPEN && (c->flags & (CREAT | TRUNC)) == 0)
		return other->program == c->program &&
		    uses_slot(other, find_slot(c));
	return true;
}

/* Did a truncation empty the history's only file between these calls? */
static bool
is_erased(const struct history *h, const struct call *c,
    const struct call *other)
{
	size_t inodes = 0, erasures = 0;

	for (const struct call *e = h->calls; e < h->calls + h->count; e++) {
		inodes += e->error == 0 && creates_inode(e);
		erasures += e->error == 0 && e->kind == TRUNCATE &&
		    e->value == 0 && c->end < e->start && e->end < other->start;
	}
	return changes_data(c) && inodes == 1 && erasures > 0;
}

static bool
is_noticed(const struct history *h, size_t call)
{
	for (size_t i = 0; i < h->count; i++)
		if (i != call && may_notice(&h->calls[i], &h->calls[call]) &&
		    !is_erased(h, &h->calls[call], &h->calls[i]))
			return true;
	return false;
}

/* Drops the calls after the first idle moment by which the fault has shown. */
static void
cut_tail(struct history *h, size_t max_states)
{
	size_t all = h->count;
	uint64_t busy_until = 0;

	for (h->count = 0; h->count < all; h->count++) {
		const struct call *next = &h->calls[h->count];

		if (next->start > busy_until &&
		    search_order(h, max_states).verdict == REJECTED)
			return;
		busy_until = MAX(busy_until, next->end);
	}
}

static bool
drop_call(struct history *h, size_t call, size_t max_states)
{
	static struct history trial;

	if (is_noticed(h, call))
		return false;
	trial = *h;
	trial.calls[call] = trial.calls[--trial.count];
	if (search_order(&trial, max_states).verdict != REJECTED)
		return false;
	*h = trial;
	return true;
}

void
shrink_history(struct history *h, size_t max_states)
{
	bool shorter = true;

	cut_tail(h, max_states);
	while (shorter) {
		shorter = false;
		for (size_t i = h->count; i-- > 0;)
			shorter |= drop_call(h, i, max_states);
	}
}
