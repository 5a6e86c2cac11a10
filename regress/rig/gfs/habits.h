/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The fault modes ("habits") of coherence_test.  The seed of a run draws some
 * of them; HABITS in the environment selects them instead: "exit,torn", "all",
 * "none".
 */

#ifndef HABITS_H
#define HABITS_H

#include "env_sim.h"

enum habit {
	/* How a mount fails; with none of these its node loses power. */
	HABIT_EXIT = 0,
	HABIT_WITHDRAW,
	HABIT_LATE,
	HABIT_FLUSH,
	HABIT_READ,
	/* Properties of the whole run. */
	HABIT_TORN,
	HABIT_LAZY,
	HABIT_REFUSE,
	HABIT_SLOW,
	/* Changes of the volume's free space. */
	HABIT_FULL,
	HABIT_GROW,
	HABIT_JOURNALS,
	/* The fence of a lost node takes long. */
	HABIT_FENCE,
	HABITS,
	HABIT_ENDS = HABIT_TORN,
	HABIT_SPACE = HABIT_FULL
};

/* Returns a bit set. */
unsigned habits_draw(uint64_t seed);
const char *habit_name(enum habit);
static inline bool
habit_in(unsigned set, enum habit h)
{
	return set & 1u << h;
}

/* One mount's path to the disk, and its faults. */
struct path {
	int		 fd;
	uint64_t	 seed;
	bool		 off;		/* its node has no power */
	bool		 torn;		/* pending writes may then be lost */
	uint64_t	 until;		/* ... or land late, until this fence */
	bool		 fails;		/* after skip writes all fail */
	bool		 failed;	/* a write has failed */
	bool		 flush;		/* the next flush fails */
	unsigned	 skip;
	uint64_t	 lands;		/* when the last failed write lands */
	bool		 flaky;		/* reads fail now and then */
	unsigned	 errors;	/* failed reads */
	uint64_t	 bad;		/* offset that always fails; 0: none */
};

/* Decides the outcome of a request on this path. */
struct sim_fate path_judge(struct path *, uint64_t now, enum io_op,
	    uint64_t off, size_t len);

#endif /* HABITS_H */
