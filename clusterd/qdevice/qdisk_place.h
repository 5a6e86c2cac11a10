/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Chooses where on the quorum disk a node writes its next block.
 *
 * A failed write may still reach the disk when a path or an array recovers, and
 * overwrite a newer block.  The disk would then forget a promise, and both
 * sides of a split could continue.  So each node has four places, and readers
 * take its block with the highest sequence number.
 *
 * qdisk_place.1  The newest block never goes to a place that a failed write may
 *     still reach.  That place is avoided for an hour, also across restarts.
 * qdisk_place.2  A node never reuses a sequence number, so a late write is
 *     older than all later blocks, wherever it lands.
 * qdisk_place.3  While writes fail, no further place is used up: the last
 *     failed place is tried first, and the next one only after that succeeds.
 *
 * clusterd-protocol(7), section 6.11.
 */

#ifndef QDISK_PLACE_H
#define QDISK_PLACE_H

#include "ipc/writes.h"

#define QDISK_PLACES	4
#define QDISK_LATE_S	3600	/* the longest delay of a failed write */

/* Kept in a local file, which outlives all processes. */
struct qdisk_notes {
	uint64_t	 magic;
	uint64_t	 seq;		/* the last one used */
	uint64_t	 failed[QDISK_PLACES];	/* s, CLOCK_BOOTTIME; 0: none */
	uint32_t	 begun;		/* place + 1 of an unfinished write */
	uint32_t	 last; /* place + 1 of the last, if it failed */
	/* place + 1 of a write that a power failure may have interrupted */
	uint32_t	 noted;
	char		 boot[BOOT_LEN]; /* the boot of failed[]'s clock */
};

/* The current contents of this node's places. */
struct qdisk_own {
	uint64_t	 seq[QDISK_PLACES];	/* 0: no block of ours */
	bool		 damaged[QDISK_PLACES];
	bool		 taken[QDISK_PLACES];	/* belongs to another node */
};

/* Write one block with this number to these places, in order. */
struct qdisk_plan {
	uint64_t	 seq;
	unsigned	 n;			/* 0: no place is free */
	unsigned	 place[2 + QDISK_PLACES];
	uint64_t	 free_at;		/* when the first one will be */
};

enum qdisk_end {
	QDISK_DONE = 0,
	QDISK_REFUSED,		/* cannot reach the disk later */
	QDISK_FAILED		/* may still reach it */
};

/*
 * Validates the record after a start; resets it and returns false if invalid.
 */
bool	 qdisk_notes_take(struct qdisk_notes *);
/* Returns true if the record is from another boot or machine. */
bool	 qdisk_notes_boot(struct qdisk_notes *, const char boot[BOOT_LEN]);
/*
 * Clears the marks of writes that can no longer arrive; a leftover mark would
 * count again after the next boot.  late is the longest delay of a failed
 * write, in the unit of now.
 */
void	 qdisk_expire(struct qdisk_notes *, uint64_t now, uint64_t late);
void	 qdisk_plan(struct qdisk_notes *, const struct qdisk_own *,
	    uint64_t now, uint64_t late, struct qdisk_plan *);
/*
 * Call these in order around each write, and sync the record after the first,
 * so that qdisk_place.1 also holds across a power failure.  A process that is
 * killed between the first two has written nothing.
 */
void	 qdisk_notes_write(struct qdisk_notes *, unsigned place, uint64_t seq);
void	 qdisk_begins(struct qdisk_notes *, unsigned place, uint64_t seq);
void	 qdisk_ends(struct qdisk_notes *, unsigned place, enum qdisk_end,
	    uint64_t now, uint64_t late);

#endif /* QDISK_PLACE_H */
