/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "deleg.h"

/* Bits of a slot's state.  The higher bits count delegations and changes. */
#define SECOND	   UINT64_C(1) /* the second list is current */
#define DELEGATED  UINT64_C(2)
#define GENERATION UINT64_C(4)

#define READ_TRIES 8 /* for listings, which race with the client */

static unsigned
get_list(const struct deleg_list *l, struct deleg_range *r)
{
	uint64_t n = atomic_load_explicit(&l->n, memory_order_relaxed);
	const _Atomic uint64_t *w;
	unsigned i;

	n = MIN(n, (uint64_t)DELEG_RANGES);
	for (i = 0; i < n; i++) {
		w = l->word[i];
		r[i].owner = atomic_load_explicit(&w[0], memory_order_relaxed);
		r[i].start = atomic_load_explicit(&w[1], memory_order_relaxed);
		r[i].end = atomic_load_explicit(&w[2], memory_order_relaxed);
		r[i].pid =
		    (uint32_t)atomic_load_explicit(&w[3], memory_order_relaxed);
		r[i].exclusive =
		    atomic_load_explicit(&w[3], memory_order_relaxed) >> 32 !=
		    0;
		r[i].since = atomic_load_explicit(&w[4], memory_order_relaxed);
	}
	return (unsigned)n;
}

static void
put_list(struct deleg_list *l, const struct deleg_range *r, unsigned n)
{
	_Atomic uint64_t *w;
	unsigned i;

	atomic_store_explicit(&l->n, n, memory_order_relaxed);
	for (i = 0; i < n; i++) {
		w = l->word[i];
		atomic_store_explicit(&w[0], r[i].owner, memory_order_relaxed);
		atomic_store_explicit(&w[1], r[i].start, memory_order_relaxed);
		atomic_store_explicit(&w[2], r[i].end, memory_order_relaxed);
		atomic_store_explicit(&w[3],
		    (uint64_t)r[i].exclusive << 32 | r[i].pid,
		    memory_order_relaxed);
		atomic_store_explicit(&w[4], r[i].since, memory_order_relaxed);
	}
}

static uint64_t
pack_space(const struct deleg_key *k)
{
	return (uint64_t)k->whole << 32 | k->space;
}

/* The engine's side. */

unsigned
deleg_slot(const struct deleg_key *k)
{
	return (unsigned)((k->file + pack_space(k) * 31) % DELEG_SLOTS);
}

void
deleg_grant(struct deleg_table *l, const struct deleg_key *k,
    const struct deleg_range *r, unsigned n)
{
	struct deleg_slot *p = &l->place[deleg_slot(k)];
	uint64_t state = atomic_load(&p->state);

	ASSERT(n <= DELEG_RANGES);
	atomic_store_explicit(&p->client, k->client, memory_order_relaxed);
	atomic_store_explicit(&p->space, pack_space(k), memory_order_relaxed);
	atomic_store_explicit(&p->file, k->file, memory_order_relaxed);
	put_list(&p->list[state & SECOND], r, n); /* deleg.2 */
	atomic_store(&p->state, (state + GENERATION) | DELEGATED);
}

unsigned
deleg_read(struct deleg_table *l, unsigned place, bool back,
    struct deleg_range *r)
{
	struct deleg_slot *p = &l->place[place];
	unsigned n, tries = 0;
	uint64_t state;

	if (back) {
		state = atomic_fetch_and(&p->state, ~DELEGATED);
		return get_list(&p->list[state & SECOND], r);
	}
	do {
		state = atomic_load(&p->state);
		n = get_list(&p->list[state & SECOND], r);
		atomic_thread_fence(memory_order_acquire);
	} while (atomic_load(&p->state) != state && ++tries < READ_TRIES);
	return n;
}

uint64_t
deleg_generation(struct deleg_table *l, unsigned place)
{
	return atomic_load(&l->place[place].state) / GENERATION;
}

void
deleg_revoke_all(struct deleg *page)
{
	for (unsigned t = 0; t < DELEG_TABLES; t++) {
		if (atomic_load(&page->client[t]) == 0)
			continue;
		for (unsigned i = 0; i < DELEG_SLOTS; i++)
			atomic_fetch_and(&page->table[t].place[i].state,
			    ~DELEGATED);
	}
}

/* The client's side. */

/* The first conflicting range by start and owner, as in the cluster's table. */
static const struct deleg_range *
find_conflict(const struct deleg_range *r, unsigned n,
    const struct deleg_range *want)
{
	const struct deleg_range *found = NULL;

	for (; n > 0; n--, r++)
		if (r->start <= want->end && want->start <= r->end &&
		    (r->exclusive || want->exclusive) &&
		    r->owner != want->owner &&
		    (found == NULL || r->start < found->start ||
			(r->start == found->start && r->owner < found->owner)))
			found = r;
	return found;
}

/* Removes these bytes from their owner's ranges.  r has one spare entry. */
static unsigned
cut_range(struct deleg_range *r, unsigned n, const struct deleg_range *want)
{
	unsigned i = 0;

	while (i < n) {
		if (r[i].owner != want->owner || r[i].end < want->start ||
		    want->end < r[i].start) {
			i++;
		} else if (r[i].start < want->start && r[i].end > want->end) {
			/* No other range of the owner can overlap. */
			r[n] = r[i];
			r[n].start = want->end + 1;
			r[i].end = want->start - 1;
			return n + 1;
		} else if (r[i].start < want->start) {
			r[i++].end = want->start - 1;
		} else if (r[i].end > want->end) {
			r[i++].start = want->end + 1;
		} else {
			r[i] = r[--n];
		}
	}
	return n;
}

/* Merges adjacent ranges of the same owner and mode into want. */
static unsigned
merge_ranges(struct deleg_range *r, unsigned n, struct deleg_range *want)
{
	unsigned i = 0;

	while (i < n)
		if (r[i].owner == want->owner &&
		    r[i].exclusive == want->exclusive &&
		    ((r[i].end < want->start && r[i].end + 1 == want->start) ||
			(want->end < r[i].start &&
			    want->end + 1 == r[i].start))) {
			want->start = MIN(want->start, r[i].start);
			want->end = MAX(want->end, r[i].end);
			r[i] = r[--n];
		} else {
			i++;
		}
	return n;
}

/* deleg.6 */
static bool
has_key(const struct deleg_slot *p, const struct deleg_key *k)
{
	return atomic_load(&p->client) == k->client &&
	    atomic_load(&p->space) == pack_space(k) &&
	    atomic_load(&p->file) == k->file;
}

enum deleg_result
deleg_apply(struct deleg_table *l, const struct deleg_key *k,
    enum deleg_op what, const struct deleg_range *want,
    struct deleg_range *found)
{
	struct deleg_slot *p = &l->place[deleg_slot(k)];
	/* A split and the new range need two more entries. */
	struct deleg_range r[DELEG_RANGES + 2], new = *want;
	uint64_t state = atomic_load(&p->state), next = state;
	const struct deleg_range *c = NULL;
	unsigned n;

	if ((state & DELEGATED) == 0 || !has_key(p, k))
		return DELEG_ASK;
	n = get_list(&p->list[state & SECOND], r);
	if (what != DELEG_UNLOCK)
		c = find_conflict(r, n, want);
	/* A refused conversion of flock(2) releases the old lock. */
	if (c != NULL && k->whole)
		return DELEG_ASK;
	if (c == NULL && what != DELEG_TEST) {
		n = cut_range(r, n, want);
		if (what == DELEG_LOCK) {
			n = merge_ranges(r, n, &new);
			r[n++] = new;
		}
		if (n > DELEG_RANGES)
			return DELEG_ASK;
		next = (state ^ SECOND) + GENERATION;
		put_list(&p->list[next & SECOND], r, n); /* deleg.2 */
	}
	if (!atomic_compare_exchange_strong(&p->state, &state,
		next)) /* deleg.1, deleg.3 */
		return DELEG_ASK;
	if (c == NULL)
		return DELEG_DONE;
	if (found != NULL)
		*found = *c;
	return DELEG_BUSY;
}
