/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>

#include "slab.h"

enum {
	WORDS = SLAB_SIZE / 512 / 64,
	EMPTY_MAX = 8 /* empty slabs kept for reuse */
};

struct slab {
	TAILQ_ENTRY(slab) entry;
	uint8_t *mem;
	unsigned used;	       /* blocks */
	uint64_t taken[WORDS]; /* bitmap of used blocks */
};

uint8_t *
slab_map(void)
{
	uint8_t *p = mmap(NULL, 2 * (size_t)SLAB_SIZE, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	size_t before;

	if (p == MAP_FAILED)
		return NULL;
	before = (SLAB_SIZE - (uintptr_t)p % SLAB_SIZE) % SLAB_SIZE;
	if (before > 0)
		munmap(p, before);
	munmap(p + before + SLAB_SIZE, SLAB_SIZE - before);
	(void)madvise(p + before, SLAB_SIZE, MADV_HUGEPAGE);
	return p + before;
}

static bool
is_full(const struct slabs *ss, const struct slab *s)
{
	return s->used == (unsigned)SLAB_SIZE >> ss->shift;
}

static void
unmap_slab(struct slabs *ss, struct slab *s)
{
	TAILQ_REMOVE(&ss->all, s, entry);
	munmap(s->mem, SLAB_SIZE);
	free(s);
}

void
slabs_init(struct slabs *ss, unsigned shift)
{
	ASSERT(SLAB_SIZE >> shift <= WORDS * 64);
	TAILQ_INIT(&ss->all);
	ss->empty = 0;
	ss->shift = shift;
}

void
slabs_free(struct slabs *ss)
{
	struct slab *s, *next;

	TAILQ_FOREACH_SAFE(s, &ss->all, entry, next)
		unmap_slab(ss, s);
}

uint8_t *
slab_alloc(struct slabs *ss, struct slab **out)
{
	struct slab *s = TAILQ_FIRST(&ss->all);
	size_t word = 0, bit;

	if (s == NULL || is_full(ss, s)) {
		s = calloc(1, sizeof(*s));
		if (s == NULL || (s->mem = slab_map()) == NULL) {
			free(s);
			return NULL;
		}
		TAILQ_INSERT_HEAD(&ss->all, s, entry);
		ss->empty++;
	}
	while (s->taken[word] == UINT64_MAX)
		word++;
	bit = (size_t)__builtin_ctzll(~s->taken[word]);
	s->taken[word] |= UINT64_C(1) << bit;
	ss->empty -= s->used++ == 0;
	if (is_full(ss, s)) {
		TAILQ_REMOVE(&ss->all, s, entry);
		TAILQ_INSERT_TAIL(&ss->all, s, entry);
	}
	*out = s;
	return s->mem + ((word * 64 + bit) << ss->shift);
}

void
slab_release(struct slabs *ss, struct slab *s, const uint8_t *block)
{
	size_t i = (size_t)(block - s->mem) >> ss->shift;

	if (is_full(ss, s)) {
		TAILQ_REMOVE(&ss->all, s, entry);
		TAILQ_INSERT_HEAD(&ss->all, s, entry);
	}
	s->taken[i / 64] &= ~(UINT64_C(1) << i % 64);
	if (--s->used > 0)
		return;
	if (ss->empty < EMPTY_MAX)
		ss->empty++;
	else
		unmap_slab(ss, s);
}
