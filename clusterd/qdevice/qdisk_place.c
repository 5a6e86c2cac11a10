/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "qdisk_place.h"

#define NOTES_MAGIC UINT64_C(0x31736574706c6371) /* "qclptes1" */
/* No node writes this often. */
#define SEQ_HIGHEST (UINT64_C(1) << 48)

bool
qdisk_notes_take(struct qdisk_notes *n)
{
	if (n->magic == NOTES_MAGIC && n->seq <= SEQ_HIGHEST &&
	    n->begun <= QDISK_PLACES && n->last <= QDISK_PLACES &&
	    n->noted <= QDISK_PLACES)
		return true;
	memset(n, 0, sizeof(*n));
	n->magic = NOTES_MAGIC;
	return false;
}

bool
qdisk_notes_boot(struct qdisk_notes *n, const char boot[BOOT_LEN])
{
	unsigned i;

	if (memcmp(n->boot, boot, BOOT_LEN) == 0)
		return false;
	memcpy(n->boot, boot, BOOT_LEN);
	if (n->noted != 0)
		n->begun = n->noted;
	for (i = 0; i < QDISK_PLACES; i++)
		if (n->failed[i] != 0)
			n->failed[i] = UINT64_MAX;
	return true;
}

void
qdisk_expire(struct qdisk_notes *n, uint64_t now, uint64_t late)
{
	unsigned i;

	for (i = 0; i < QDISK_PLACES; i++) {
		/* A mark from another boot starts its wait now. */
		if (n->failed[i] > now)
			n->failed[i] = MAX(now, 1u);
		else if (n->failed[i] != 0 && now - n->failed[i] >= late)
			n->failed[i] = 0;
	}
}

static uint64_t
free_at(const struct qdisk_notes *n, unsigned place, uint64_t late)
{
	return n->failed[place] == 0 ? 0 : n->failed[place] + late;
}

/* Resolves a write whose result was not seen, from the disk's contents. */
static void
settle_write(struct qdisk_notes *n, const struct qdisk_own *own, uint64_t now,
    uint64_t late)
{
	unsigned place = n->begun - 1;

	if (n->begun == 0)
		return;
	qdisk_ends(n, place,
	    own->seq[place] >= n->seq ? QDISK_DONE : QDISK_FAILED, now, late);
}

/* The place of the newest block if it is free, else the first free one. */
static bool
choose_place(struct qdisk_notes *n, const struct qdisk_own *own, uint64_t now,
    uint64_t late, struct qdisk_plan *p, unsigned *best)
{
	unsigned i, newest = 0;
	bool found = false;
	uint64_t at;

	for (i = 1; i < QDISK_PLACES; i++)
		if (own->seq[i] > own->seq[newest])
			newest = i;
	p->free_at = UINT64_MAX;
	for (i = 0; i < QDISK_PLACES; i++) {
		if (own->taken[i])
			continue;
		at = free_at(n, i, late);
		p->free_at = MIN(p->free_at, at);
		if (at > now) /* qdisk_place.1 */
			continue;
		if (!found || i == newest)
			*best = i;
		found = true;
	}
	return found;
}

void
qdisk_plan(struct qdisk_notes *n, const struct qdisk_own *own, uint64_t now,
    uint64_t late, struct qdisk_plan *p)
{
	unsigned i, best = 0;

	memset(p, 0, sizeof(*p));
	qdisk_expire(n, now, late);
	settle_write(n, own, now, late);
	p->seq = n->seq;
	for (i = 0; i < QDISK_PLACES; i++)
		p->seq = MAX(p->seq, own->seq[i]);
	p->seq++; /* qdisk_place.2 */
	if (!choose_place(n, own, now, late, p, &best))
		return;
	/* qdisk_place.3; the place may belong to a node added since. */
	if (n->last != 0 && n->last - 1 != best && !own->taken[n->last - 1])
		p->place[p->n++] = n->last - 1;
	p->place[p->n++] = best;
	/* Overwrite places that a late write has torn. */
	for (i = 0; i < QDISK_PLACES; i++)
		if (own->damaged[i] && i != best && i != n->last - 1)
			p->place[p->n++] = i;
}

void
qdisk_notes_write(struct qdisk_notes *n, unsigned place, uint64_t seq)
{
	ASSERT(place < QDISK_PLACES && seq >= n->seq);
	n->seq = seq;
	n->noted = place + 1;
}

void
qdisk_begins(struct qdisk_notes *n, unsigned place, uint64_t seq)
{
	ASSERT(place < QDISK_PLACES && seq >= n->seq);
	n->seq = seq;
	n->begun = place + 1;
}

void
qdisk_ends(struct qdisk_notes *n, unsigned place, enum qdisk_end end,
    uint64_t now, uint64_t late)
{
	n->begun = n->noted = 0;
	if (end == QDISK_FAILED) {
		n->failed[place] = now;
		n->last = place + 1;
	} else if (end == QDISK_DONE && free_at(n, place, late) <= now)
		n->last = 0;
}
