/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Searches for an order of the model's steps that gives each call its recorded
 * result.  All steps of a call come after those of every call that had ended
 * before its start.  The search is depth first, and visits no world twice.  It
 * knows a world by a hash of 64 bits: a collision could only cause a rejection.
 */

#include <err.h>

#include "linear_model.h"

struct search {
	const struct history *history;
	const struct call *calls[PROGRAMS][CALLS + 1];
	size_t world_size; /* the later inodes are unused */
	uint64_t *visited;
	size_t slots, max_states, most_done;
	struct outcome outcome;
};

static int
compare_starts(const void *a, const void *b)
{
	const struct call *x = a, *y = b;

	return (x->start > y->start) - (x->start < y->start);
}

static unsigned
mask_last_name(const struct path *p)
{
	return p->len > 0 ? 1U << p->name[p->len - 1] : 0;
}

static unsigned
mask_changed_names(const struct call *c)
{
	if (c->error != 0 || c->kind > RENAME)
		return 0;
	/* A symbolic link can lead open(2) to any name. */
	if (c->kind == OPEN)
		return c->flags & CREAT ? (1U << NAMES) - 1 : 0;
	return mask_last_name(&c->path) | mask_last_name(&c->to);
}

static void
number_inodes(struct history *h)
{
	uint64_t known[UINT8_MAX];
	size_t count = 0, n;

	for (size_t i = 0; i < h->count * NAMES; i++) {
		struct seen *seen = &h->calls[i / NAMES].seen[i % NAMES];

		if (seen->type == 0)
			continue;
		for (n = 0; n < count && known[n] != seen->ino; n++)
			continue;
		if (n == NITEMS(known))
			errx(2, "the history has too many inode numbers");
		known[n] = seen->ino;
		count = MAX(count, n + 1);
		seen->number = n + 1;
	}
}

static void
prepare_search(struct search *s, struct history *h, struct world *w)
{
	size_t counts[PROGRAMS] = { 0 }, inodes = TOP_INODE + 1;

	qsort(h->calls, h->count, sizeof(h->calls[0]), compare_starts);
	number_inodes(h);
	for (struct call *c = h->calls; c < h->calls + h->count; c++) {
		s->calls[c->program][counts[c->program]++] = c;
		if (c->error == 0 && creates_inode(c))
			c->inode = inodes++;
		if (inodes > INODES)
			errx(2, "the history creates too many inodes");
		c->contended = 0;
		for (struct call *o = h->calls; o < h->calls + h->count; o++)
			if (o != c && o->start <= c->end && c->start <= o->end)
				c->contended |= mask_changed_names(o);
	}
	init_world(w, inodes);
	s->history = h;
	s->world_size =
	    offsetof(struct world, inodes) + inodes * sizeof(struct inode);
}

static uint64_t
hash_world(const struct search *s, const struct world *w)
{
	uint64_t hash = 0, word;

	for (size_t i = 0; i < s->world_size; i += sizeof(word)) {
		memcpy(&word, (const char *)w + i, sizeof(word));
		hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
		hash ^= hash >> 32;
	}
	return hash != 0 ? hash : 1;
}

static uint64_t *
find_hash(const struct search *s, uint64_t hash)
{
	size_t i = hash & (s->slots - 1);

	while (s->visited[i] != 0 && s->visited[i] != hash)
		i = (i + 1) & (s->slots - 1);
	return &s->visited[i];
}

static void
grow_table(struct search *s)
{
	uint64_t *old = s->visited;
	size_t count = s->slots;

	s->slots = MAX(count * 4, 1024);
	s->visited = calloc(s->slots, sizeof(*s->visited));
	if (s->visited == NULL)
		err(2, "calloc");
	for (size_t i = 0; i < count; i++)
		if (old[i] != 0)
			*find_hash(s, old[i]) = old[i];
	free(old);
}

/* Returns false if the world has been visited before. */
static bool
visit_world(struct search *s, const struct world *w)
{
	uint64_t hash = hash_world(s, w), *slot;

	if (s->outcome.states * 2 >= s->slots)
		grow_table(s);
	slot = find_hash(s, hash);
	if (*slot != 0)
		return false;
	*slot = hash;
	s->outcome.states++;
	return true;
}

/* Lists the calls that may take a step, by their ends. */
static size_t
list_running(const struct search *s, const struct world *w,
    const struct call *running[PROGRAMS])
{
	size_t count = 0, kept = 0, at;

	for (size_t i = 0; i < PROGRAMS; i++) {
		const struct call *c = s->calls[i][w->programs[i].done];

		if (c == NULL)
			continue;
		for (at = count++; at > 0 && running[at - 1]->end > c->end;
		     at--)
			running[at] = running[at - 1];
		running[at] = c;
	}
	for (size_t i = 0; i < count; i++)
		if (running[i]->start <= running[0]->end)
			running[kept++] = running[i];
	return kept;
}

static bool
take_sure_step(const struct search *s, struct world *w, const struct call *c)
{
	struct world next;

	memcpy(&next, w, s->world_size);
	if (take_step(&next, c, 0) != SURE)
		return false;
	memcpy(w, &next, s->world_size);
	return true;
}

static void
note_progress(struct search *s, const struct world *w, const struct call *next)
{
	size_t done = 0;

	for (size_t i = 0; i < PROGRAMS; i++)
		done += w->programs[i].done;
	if (done >= s->most_done) {
		s->most_done = done;
		s->outcome.stuck = next - s->history->calls;
	}
}

static enum verdict
explore_world(struct search *s, struct world *w)
{
	const struct call *running[PROGRAMS];
	size_t count = list_running(s, w, running);
	enum verdict verdict = REJECTED;
	struct world next;

	for (size_t i = 0; i < count;)
		if (take_sure_step(s, w, running[i++])) {
			count = list_running(s, w, running);
			i = 0;
		}
	if (count == 0)
		return ACCEPTED;
	if (!visit_world(s, w))
		return REJECTED;
	if (s->outcome.states > s->max_states)
		return UNDECIDED;
	note_progress(s, w, running[0]);
	for (size_t i = 0; i < count * NAMES && verdict == REJECTED; i++) {
		const struct call *c = running[i / NAMES];

		if (i % NAMES > 0 && c->kind != LIST)
			continue;
		memcpy(&next, w, s->world_size);
		if (take_step(&next, c, i % NAMES) != BLOCKED)
			verdict = explore_world(s, &next);
	}
	return verdict;
}

struct outcome
search_order(struct history *h, size_t max_states)
{
	struct search s = { .max_states = max_states };
	struct world w;

	prepare_search(&s, h, &w);
	s.outcome.verdict = explore_world(&s, &w);
	free(s.visited);
	return s.outcome;
}
