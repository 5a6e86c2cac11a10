/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The held byte ranges of files.  Waiters are in range_wait.c.
 *
 * range.1  Ranges of different owners overlap only if both are shared.
 * range.2  Ranges of one owner do not overlap, and those of one mode do not
 *          touch.
 *
 * There is no fair queueing: as on one machine, a request that conflicts with
 * no held lock is granted at once.
 *
 * A program may lock thousands of ranges, and every node pays for that.  So
 * each range records the highest end so far (its reach), which allows a binary
 * search.
 */

#include "range.h"

static int
range_file_cmp(const struct range_file *a, const struct range_file *b)
{
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	return a->number < b->number ? -1 : a->number > b->number;
}

RB_GENERATE(range_files, range_file, entry, range_file_cmp)

void
range_init(struct range_table *t, size_t size)
{
	ASSERT(size >= sizeof(struct range_file));
	t->size = size;
	RB_INIT(&t->files);
	t->self = 0;
	t->nfiles = t->nown = 0;
	RB_INIT(&t->owns);
	TAILQ_INIT(&t->granted);
	t->next_age = t->searches = t->now = 0;
}

void
range_free(struct range_table *t)
{
	struct range_file *f;
	struct range_wait *w;

	while ((w = RB_ROOT(&t->owns)) != NULL)
		range_wait_free(t, w);
	while ((w = TAILQ_FIRST(&t->granted)) != NULL)
		range_wait_free(t, w);
	while ((f = RB_ROOT(&t->files)) != NULL) {
		f->n = 0;
		range_file_drop(t, f);
	}
}

struct range_file *
range_file(struct range_table *t, enum range_kind kind, uint64_t number,
    bool make)
{
	struct range_file key = { .kind = kind, .number = number }, *f;

	f = RB_FIND(range_files, &t->files, &key);
	if (f != NULL || !make)
		return f;
	f = calloc(1, t->size);
	ASSERT(f != NULL);
	f->table = t;
	f->kind = kind;
	f->number = number;
	TAILQ_INIT(&f->waits);
	RB_INIT(&f->spots);
	RB_INSERT(range_files, &t->files, f);
	t->nfiles++;
	return f;
}

void
range_file_drop(struct range_table *t, struct range_file *f)
{
	ASSERT(f->n == 0 && TAILQ_EMPTY(&f->waits));
	RB_REMOVE(range_files, &t->files, f);
	t->nfiles--;
	free(f->held);
	free(f->reach);
	free(f->changes);
	free(f);
}

bool
range_same(const struct range_owner *a, const struct range_owner *b)
{
	return a->node == b->node && a->client == b->client &&
	    a->number == b->number;
}

int
range_owner_cmp(const struct range_owner *a, const struct range_owner *b)
{
	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	if (a->client != b->client)
		return a->client < b->client ? -1 : 1;
	return a->number < b->number ? -1 : a->number > b->number;
}

bool
range_conflicts(const struct range *a, const struct range *b)
{
	return a->start <= b->end && b->start <= a->end &&
	    (a->exclusive || b->exclusive) && !range_same(&a->who, &b->who);
}

/* Only exclusive ranges block a shared request. */
unsigned
range_first(const struct range_file *f, const struct range *want)
{
	unsigned lo = 0, hi = f->n, mid;
	uint64_t reach;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		reach = want->exclusive ? f->reach[mid].any :
					  f->reach[mid].exclusive;
		if (reach < want->start)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/* The first range that may contain this byte or a later one. */
static unsigned
find_range_from(const struct range_file *f, uint64_t byte)
{
	const struct range want = { .exclusive = true, .start = byte };

	return range_first(f, &want);
}

const struct range *
range_conflict(const struct range_file *f, const struct range *want)
{
	unsigned i;

	for (i = range_first(f, want);
	     i < f->n && f->held[i].start <= want->end; i++)
		if (range_conflicts(&f->held[i], want))
			return &f->held[i];
	return NULL;
}

/* One owner's ranges. */

static void
note_change(struct range_file *f, const struct range *r, bool got)
{
	struct range_change *more;

	if (TAILQ_EMPTY(&f->waits))
		return;
	if (f->nchanges == f->change_capacity) {
		f->change_capacity =
		    f->change_capacity == 0 ? 4 : 2 * f->change_capacity;
		more =
		    reallocarray(f->changes, f->change_capacity, sizeof(*more));
		ASSERT(more != NULL);
		f->changes = more;
	}
	more = &f->changes[f->nchanges++];
	more->who = r->who;
	more->got = got;
	more->start = r->start;
	more->end = r->end;
}

/*
 * Recomputes the reach after ranges i to j have changed.  Stops at the first
 * later range whose reach is unchanged.
 */
static void
update_reach(struct range_file *f, unsigned i, unsigned j)
{
	struct range_reach reach = { 0 };

	if (i > 0)
		reach = f->reach[i - 1];
	for (; i < f->n; i++) {
		reach.any = MAX(reach.any, f->held[i].end);
		if (f->held[i].exclusive)
			reach.exclusive = MAX(reach.exclusive, f->held[i].end);
		if (i > j && reach.any == f->reach[i].any &&
		    reach.exclusive == f->reach[i].exclusive)
			break;
		f->reach[i] = reach;
	}
}

/* Removes ranges i to j - 1. */
static void
close_gap(struct range_file *f, unsigned i, unsigned j)
{
	if (i == j)
		return;
	memmove(&f->held[i], &f->held[j], (f->n - j) * sizeof(*f->held));
	memmove(&f->reach[i], &f->reach[j], (f->n - j) * sizeof(*f->reach));
	f->n -= j - i;
}

/* How much this range adds to range_table.nown. */
static unsigned
count_own(const struct range_file *f, const struct range *r)
{
	return r->who.node == f->table->self;
}

static void
grow_ranges(struct range_file *f)
{
	struct range_reach *reach;
	struct range *held;

	f->capacity = f->capacity == 0 ? 4 : 2 * f->capacity;
	held = reallocarray(f->held, f->capacity, sizeof(*held));
	reach = reallocarray(f->reach, f->capacity, sizeof(*reach));
	ASSERT(held != NULL && reach != NULL);
	f->held = held;
	f->reach = reach;
}

static void
insert_range(struct range_file *f, const struct range *r)
{
	unsigned lo = 0, hi = f->n, mid;

	if (f->n == f->capacity)
		grow_ranges(f);
	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (f->held[mid].start < r->start ||
		    (f->held[mid].start == r->start &&
			range_owner_cmp(&f->held[mid].who, &r->who) < 0))
			lo = mid + 1;
		else
			hi = mid;
	}
	memmove(&f->held[lo + 1], &f->held[lo], (f->n - lo) * sizeof(*r));
	memmove(&f->reach[lo + 1], &f->reach[lo],
	    (f->n - lo) * sizeof(*f->reach));
	f->held[lo] = *r;
	f->n++;
	f->table->nown += count_own(f, r);
	update_reach(f, lo, lo);
}

/* Removes these bytes from their owner's ranges. */
static void
cut_range(struct range_file *f, const struct range *r)
{
	unsigned first = find_range_from(f, r->start), i, to = first;
	struct range old, right;
	bool split = false;

	for (i = first; i < f->n && f->held[i].start <= r->end; i++) {
		old = f->held[i];
		if (!range_same(&old.who, &r->who) || old.end < r->start) {
			f->held[to++] = old;
			continue;
		}
		if (old.end > r->end) {
			split = true;
			right = old;
			right.start = r->end + 1;
			old.end = r->end;
		}
		if (old.start < r->start) {
			f->held[to] = old;
			f->held[to++].end = r->start - 1;
			old.start = r->start;
		} else {
			f->table->nown -= count_own(f, &old);
		}
		note_change(f, &old, false);
	}
	close_gap(f, to, i);
	update_reach(f, first, to);
	if (split)
		insert_range(f, &right);
}

/* range.2: merges adjacent ranges of the same owner and mode into r. */
static void
merge_adjacent(struct range_file *f, struct range *r)
{
	unsigned i = find_range_from(f, r->start - (r->start > 0));
	const struct range *o;

	while (i < f->n && f->held[i].start <= r->end + (r->end < UINT64_MAX)) {
		o = &f->held[i];
		if (range_same(&o->who, &r->who) &&
		    o->exclusive == r->exclusive &&
		    ((o->end < r->start && o->end + 1 == r->start) ||
			(r->end < o->start && r->end + 1 == o->start))) {
			r->start = MIN(r->start, o->start);
			r->end = MAX(r->end, o->end);
			f->table->nown -= count_own(f, o);
			close_gap(f, i, i + 1);
			update_reach(f, i, i);
		} else {
			i++;
		}
	}
}

static void
filter_ranges(struct range_file *f, uint16_t node, uint64_t client, bool keep)
{
	unsigned i, to = 0;

	for (i = 0; i < f->n; i++)
		if ((f->held[i].who.node == node &&
			(client == 0 || f->held[i].who.client == client)) ==
		    keep) {
			f->held[to++] = f->held[i];
		} else {
			f->table->nown -= count_own(f, &f->held[i]);
			note_change(f, &f->held[i], false);
		}
	close_gap(f, to, f->n);
	update_reach(f, 0, f->n);
}

void
range_drop_owner(struct range_file *f, uint16_t node, uint64_t client)
{
	filter_ranges(f, node, client, false);
}

void
range_keep(struct range_file *f, uint16_t node)
{
	filter_ranges(f, node, 0, true);
}

void
range_restore(struct range_file *f, const struct range *r)
{
	struct range new = *r;

	cut_range(f, r);
	merge_adjacent(f, &new);
	insert_range(f, &new);
	note_change(f, r, true);
}

/* Does the owner already hold these bytes in this mode? */
static bool
has_range(const struct range_file *f, const struct range *r)
{
	unsigned i;

	for (i = find_range_from(f, r->start);
	     i < f->n && f->held[i].start <= r->start; i++)
		if (range_same(&f->held[i].who, &r->who) &&
		    f->held[i].exclusive == r->exclusive &&
		    f->held[i].end >= r->end)
			return true;
	return false;
}

/* Requests. */

enum range_result
range_lock(struct range_table *t, struct range_file *f, const struct range *r,
    bool wait, uint64_t id)
{
	/* flock(2) releases the old lock before it converts. */
	if (f->kind == RANGE_FLOCK && !has_range(f, r)) {
		cut_range(f, r);
		range_settle(t, f);
	}
	if (range_conflict(f, r) == NULL) {
		range_restore(f, r);
		range_settle(t, f);
		return RANGE_DONE;
	}
	if (!wait)
		return RANGE_BUSY;
	if (f->kind == RANGE_FCNTL && range_deadlock(t, f, r))
		return RANGE_DEADLOCK;
	range_wait(t, f, r, id);
	return RANGE_WAITS;
}

void
range_unlock(struct range_table *t, struct range_file *f, const struct range *r)
{
	cut_range(f, r);
	range_settle(t, f);
}

bool
range_splits(const struct range_file *f, const struct range *r)
{
	unsigned i;

	for (i = find_range_from(f, r->start);
	     i < f->n && f->held[i].start < r->start; i++)
		if (f->held[i].end > r->end &&
		    range_same(&f->held[i].who, &r->who))
			return true;
	return false;
}

/* range.1, range.2 */
static void
check_pair(const struct range *a, const struct range *b)
{
	ASSERT(!range_conflicts(a, b)); /* range.1 */
	if (!range_same(&a->who, &b->who))
		return;
	ASSERT(a->end < b->start); /* range.2 */
	ASSERT(a->exclusive != b->exclusive ||
	    a->end + 1 < b->start); /* range.2 */
}

void
range_check(const struct range_table *t)
{
	struct range_files files = t->files;
	const struct range_wait *w;
	unsigned i, j, n = 0;
	struct range_file *f;

	RB_FOREACH(f, range_files, &files) {
		for (i = 0; i < f->n; i++) {
			n += count_own(f, &f->held[i]);
			for (j = i + 1; j < f->n; j++)
				check_pair(&f->held[i], &f->held[j]);
		}
		TAILQ_FOREACH(w, &f->waits, entry) {
			ASSERT(w->file == f);
			range_wait_check(w);
		}
	}
	ASSERT(n == t->nown);
}
