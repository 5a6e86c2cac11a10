/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Waiters for byte ranges, and deadlock detection.
 *
 * range_wait.3  A waiter is filed under a byte at which a held lock blocks it.
 * range_wait.4  A request begins to wait only if none of its blockers waits for
 *     it, directly or indirectly.  Only fcntl(2) promises this, and the search
 *     ends after SEARCH_MAX steps, on all nodes alike.
 *
 * There may be thousands of waiters, and every node applies every change.  So a
 * change checks only the waiters filed under its bytes.  A lock that still
 * blocks one of them blocks all others in its range too, except its owner's.
 */

#include "range.h"

/*
 * Less than a millisecond.  All nodes must count alike to decide alike:
 * changing this number, or the way of counting, needs a feature bit.
 */
#define SEARCH_MAX 10000

static int
compare_u64(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

static int
spot_cmp(const struct range_wait *a, const struct range_wait *b)
{
	int c = compare_u64(a->want.exclusive, b->want.exclusive);

	if (c == 0)
		c = compare_u64(a->at, b->at);
	return c != 0 ? c : compare_u64(a->age, b->age);
}

static int
own_cmp(const struct range_wait *a, const struct range_wait *b)
{
	int c = range_owner_cmp(&a->want.who, &b->want.who);

	if (c == 0)
		c = compare_u64(a->file->kind, b->file->kind);
	if (c == 0)
		c = compare_u64(a->file->number, b->file->number);
	return c != 0 ? c : spot_cmp(a, b);
}

RB_PROTOTYPE(range_spots, range_wait, spot, spot_cmp)
RB_PROTOTYPE(range_owns, range_wait, own, own_cmp)
RB_GENERATE(range_spots, range_wait, spot, spot_cmp)
RB_GENERATE(range_owns, range_wait, own, own_cmp)

/* range_wait.3 */
static void
stop_at(struct range_table *t, struct range_wait *w, const struct range *by)
{
	w->at = MAX(w->want.start, by->start);
	RB_INSERT(range_spots, &w->file->spots, w);
	RB_INSERT(range_owns, &t->owns, w);
}

static void
leave_spot(struct range_table *t, struct range_wait *w)
{
	RB_REMOVE(range_spots, &w->file->spots, w);
	RB_REMOVE(range_owns, &t->owns, w);
}

void
range_wait(struct range_table *t, struct range_file *f,
    const struct range *want, uint64_t id)
{
	struct range_wait *w = calloc(1, sizeof(*w));

	ASSERT(w != NULL);
	w->file = f;
	w->id = id;
	w->age = ++t->next_age;
	w->want = *want;
	TAILQ_INSERT_TAIL(&f->waits, w, entry);
	stop_at(t, w, range_conflict(f, want));
}

void
range_wait_free(struct range_table *t, struct range_wait *w)
{
	if (w->file != NULL) {
		leave_spot(t, w);
		TAILQ_REMOVE(&w->file->waits, w, entry);
	} else {
		TAILQ_REMOVE(&t->granted, w, entry);
	}
	free(w);
}

const struct range_wait *
range_wait_next(const struct range_file *f, bool exclusive, uint64_t at,
    uint64_t age)
{
	struct range_wait key = { .at = at, .age = age + 1 };
	struct range_spots spots = f->spots;

	key.want.exclusive = exclusive;
	return RB_NFIND(range_spots, &spots, &key);
}

bool
range_cancel(struct range_table *t, struct range_file *f, uint16_t node,
    uint64_t id)
{
	struct range_wait *w;

	TAILQ_FOREACH(w, &f->waits, entry)
		if (w->id == id && w->want.who.node == node) {
			range_wait_free(t, w);
			return true;
		}
	return false;
}

/* Waking waiters. */

/* The lock that blocks the waiter at its byte, or NULL. */
static const struct range *
find_blocker(const struct range_wait *w)
{
	struct range byte = w->want;

	byte.start = byte.end = w->at;
	return range_conflict(w->file, &byte);
}

/* The waiter's byte is free: grant it, or file it under another byte. */
static void
retry_waiter(struct range_table *t, struct range_wait *w)
{
	struct range_file *f = w->file;
	const struct range *by = range_conflict(f, &w->want);

	leave_spot(t, w);
	if (by != NULL) {
		stop_at(t, w, by);
		return;
	}
	TAILQ_REMOVE(&f->waits, w, entry);
	w->file = NULL;
	TAILQ_INSERT_TAIL(&t->granted, w, entry);
	w->want.since = t->now;
	range_restore(f, &w->want);
}

/* Moves the key past the blocking lock; false if that ends at the last byte. */
static bool
step_over(struct range_wait *key, const struct range *by)
{
	key->at = by->end + 1;
	key->age = 0;
	return by->end < UINT64_MAX;
}

/* Checks one owner's waiters, which its own locks do not block. */
static void
wake_own(struct range_table *t, struct range_file *f,
    const struct range_change *c, bool exclusive)
{
	struct range_wait key = { .file = f, .at = c->start }, *w;
	const struct range *by;

	key.want.who = c->who;
	key.want.exclusive = exclusive;
	while ((w = RB_NFIND(range_owns, &t->owns, &key)) != NULL &&
	    w->file == f && range_same(&w->want.who, &c->who) &&
	    w->want.exclusive == exclusive && w->at <= c->end) {
		by = find_blocker(w);
		if (by != NULL) {
			if (!step_over(&key, by))
				break;
			continue;
		}
		key.at = w->at;
		key.age = w->age + 1;
		retry_waiter(t, w);
	}
}

static void
wake_waiters(struct range_table *t, struct range_file *f,
    const struct range_change *c, bool exclusive)
{
	struct range_wait key = { .at = c->start }, *w;
	struct range_change own = *c;
	const struct range *by;
	bool more;

	key.want.exclusive = exclusive;
	while ((w = RB_NFIND(range_spots, &f->spots, &key)) != NULL &&
	    w->want.exclusive == exclusive && w->at <= c->end) {
		by = find_blocker(w);
		if (by != NULL) {
			own.who = by->who;
			own.start = w->at;
			own.end = MIN(by->end, c->end);
			more = step_over(&key, by);
			wake_own(t, f, &own, exclusive);
			if (!more)
				break;
			continue;
		}
		key.at = w->at;
		key.age = w->age + 1;
		retry_waiter(t, w);
	}
}

/* Is the first exclusive waiter in these bytes older than the first shared? */
static bool
exclusive_first(struct range_file *f, const struct range_change *c)
{
	struct range_wait key = { .at = c->start }, *s, *x;

	s = RB_NFIND(range_spots, &f->spots, &key);
	key.want.exclusive = true;
	x = RB_NFIND(range_spots, &f->spots, &key);
	return x != NULL && x->at <= c->end &&
	    (s == NULL || s->want.exclusive || s->at > c->end ||
		x->age < s->age);
}

/* A grant may downgrade its owner's lock, which appends another change. */
void
range_settle(struct range_table *t, struct range_file *f)
{
	struct range_change c;
	unsigned i;
	bool first;

	for (i = 0; i < f->nchanges && !TAILQ_EMPTY(&f->waits); i++) {
		c = f->changes[i];
		first = exclusive_first(f, &c);
		if (c.got) {
			wake_own(t, f, &c, first);
			wake_own(t, f, &c, !first);
		} else {
			wake_waiters(t, f, &c, first);
			wake_waiters(t, f, &c, !first);
		}
	}
	f->nchanges = 0;
}

void
range_wait_check(const struct range_wait *w)
{
	ASSERT(w->want.start <= w->at && w->at <= w->want.end);
	ASSERT(find_blocker(w) != NULL); /* range_wait.3 */
}

/* Deadlocks. */

STAILQ_HEAD(todo, range_wait);

/* Queues each waiting request of this owner for the search, once. */
static void
add_waits(struct range_table *t, const struct range_owner *who,
    struct todo *todo, unsigned *steps)
{
	const struct range_file first = { .kind = RANGE_FCNTL };
	struct range_wait key = { .want = { .who = *who } }, *w;

	key.file = (struct range_file *)(uintptr_t)&first;
	for (w = RB_NFIND(range_owns, &t->owns, &key);
	     w != NULL && range_same(&w->want.who, who) &&
	     w->file->kind == RANGE_FCNTL && ++*steps <= SEARCH_MAX;
	     w = RB_NEXT(range_owns, &t->owns, w)) {
		if (w->search == t->searches)
			continue;
		w->search = t->searches;
		STAILQ_INSERT_TAIL(todo, w, todo);
	}
}

/*
 * Does this owner block the request?  Queues the waits of all other blockers.
 */
static bool
is_blocked_by(struct range_table *t, const struct range_file *f,
    const struct range *want, const struct range_owner *who, struct todo *todo,
    unsigned *steps)
{
	unsigned i;

	for (i = range_first(f, want); i < f->n &&
	     f->held[i].start <= want->end && ++*steps <= SEARCH_MAX;
	     i++) {
		if (!range_conflicts(&f->held[i], want))
			continue;
		if (range_same(&f->held[i].who, who))
			return true;
		add_waits(t, &f->held[i].who, todo, steps);
	}
	return false;
}

/* range_wait.4 */
bool
range_deadlock(struct range_table *t, const struct range_file *f,
    const struct range *want)
{
	struct todo todo = STAILQ_HEAD_INITIALIZER(todo);
	const struct range_wait *w;
	unsigned steps = 0;

	t->searches++;
	(void)is_blocked_by(t, f, want, &want->who, &todo, &steps);
	STAILQ_FOREACH(w, &todo, todo)
		if (is_blocked_by(t, w->file, &w->want, &want->who, &todo,
			&steps))
			return true;
	return false;
}
