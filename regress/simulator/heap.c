/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* What will happen, by time; what was planned first comes first. */

#include "sim.h"

/* Without branches, because their outcome cannot be predicted. */
static bool
before(const struct planned *a, const struct planned *b)
{
	return (a->at < b->at) | ((a->at == b->at) & (a->order < b->order));
}

/* Fills the hole at i with p, or with an ancestor that comes later than p. */
static void
sift_up(struct heap *h, unsigned i, struct planned p)
{
	for (; i > 0 && before(&p, &h->v[(i - 1) / 2]); i = (i - 1) / 2)
		h->v[i] = h->v[(i - 1) / 2];
	h->v[i] = p;
}

struct sim_event *
heap_add(struct heap *h, uint64_t at, enum sim_event_type type)
{
	/* glibc's calloc(3) bypasses its cache of small blocks. */
	struct sim_event *e = malloc(sizeof(*e));

	ASSERT(e != NULL);
	if (h->n == h->cap) {
		h->cap = MAX(h->cap * 2, 256U);
		h->v = reallocarray(h->v, h->cap, sizeof(*h->v));
		ASSERT(h->v != NULL);
	}
	*e = (struct sim_event){ .at = at, .order = h->order++, .type = type };
	sift_up(h, h->n++, (struct planned){ at, e->order, e });
	return e;
}

/* Moves the hole down to a leaf, and fills it with the last entry. */
struct sim_event *
heap_take(struct heap *h)
{
	struct sim_event *e;
	unsigned i = 0, k;

	if (h->n == 0)
		return NULL;
	e = h->v[0].e;
	h->n--;
	for (; (k = 2 * i + 1) < h->n; i = k) {
		k += before(&h->v[k + 1], &h->v[k]);
		h->v[i] = h->v[k];
	}
	sift_up(h, i, h->v[h->n]);
	return e;
}

void
event_free(struct sim_event *e)
{
	free(e->data);
	free(e);
}

void
heap_clear(struct heap *h)
{
	unsigned i;

	for (i = 0; i < h->n; i++)
		event_free(h->v[i].e);
	free(h->v);
	memset(h, 0, sizeof(*h));
}
