/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Open addressing with linear probing; at most half of the slots are used. */

#include "map.h"

/* The finalizer of SplitMix64. */
uint64_t
map_mix(uint64_t x)
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

static struct map_slot *
slot_of(const struct map *m, uint64_t key)
{
	size_t i = (size_t)map_mix(key) & (m->size - 1);

	while (m->slots[i].key != 0 && m->slots[i].key != key)
		i = (i + 1) & (m->size - 1);
	return &m->slots[i];
}

uint64_t *
map_find(const struct map *m, uint64_t key)
{
	struct map_slot *s = m->size == 0 ? NULL : slot_of(m, key);

	return s == NULL || s->key == 0 ? NULL : &s->value;
}

uint64_t *
map_add(struct map *m, uint64_t key)
{
	struct map_slot *s;

	if (2 * (m->used + 1) > m->size) {
		struct map grown = { .size = MAX(2 * m->size, 16u),
			.used = m->used };

		grown.slots = calloc(grown.size, sizeof(*s));
		if (grown.slots == NULL)
			return NULL;
		for (size_t i = 0; i < m->size; i++)
			if (m->slots[i].key != 0)
				*slot_of(&grown, m->slots[i].key) = m->slots[i];
		free(m->slots);
		*m = grown;
	}
	s = slot_of(m, key);
	m->used += s->key == 0;
	s->key = key;
	return &s->value;
}

void
map_free(struct map *m)
{
	free(m->slots);
	*m = (struct map){ 0 };
}
