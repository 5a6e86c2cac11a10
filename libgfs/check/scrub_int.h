/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Shared by the files of the scrub. */

#ifndef GFS_SCRUB_INT_H
#define GFS_SCRUB_INT_H

#include <errno.h>

#include "scrub.h"
#include "walk.h"

/* An error of a step: it has no result, as if one of its loans had broken. */
enum { RETRY = EINPROGRESS };

/* A byte for each block of a group that has a map. */
enum {
	CELL_OWNERS = 0x03,	/* in this pass; stops at 2 */
	CELL_USED = 0x04,	/* in this pass's bitmap */
	CELL_TRACKED = 0x08,	/* in scrub.tracked */
	CELL_BLOCK_CLEARED = 0x10,
	CELL_NAMES_CLEARED = 0x20
};

struct scrub_group {
	uint64_t	 block_sum, name_sum;	/* of this pass; 0: sound */
	uint8_t		*cells;		/* NULL: no map */
	uint16_t	*names;		/* name_sum by block */
	unsigned	 age;		/* passes with a map */
	bool		 sound;
};

/* A walk's results, valid only if the walk's loans did not break. */
struct fact {
	uint64_t	 addr;
	/* FACT_BLOCKS: the first pointer's place.  Else hash_identity(). */
	uint64_t	 value;
	uint32_t	 n;		/* blocks, or names */
	enum { FACT_BLOCKS, FACT_ENTRY, FACT_LINKS } kind;
};

/* A part of an inode. */
struct claim {
	uint64_t	 inode, from;
	/* Unless from is 0: it is valid only for this inode and hash table. */
	uint64_t	 formal;
	uint16_t	 depth;
};

static inline bool
claim_fits(const struct claim *c, const struct dinode *di)
{
	return c->from == 0 ||
	    (c->formal == di->num.formal && c->depth == di->depth);
}

/* The block that an entry leads to. */
struct target {
	uint64_t	 identity;	/* 0: no inode with links */
	uint32_t	 names;		/* that it should have */
	int64_t		 ctime;
	uint32_t	 ctime_nsec;
};

enum suspect_kind { SUSPECT_LEAK, SUSPECT_OWNED, SUSPECT_NAMES };

/* A suspect that one pass tracks. */
struct suspect {
	uint64_t	 addr;
	enum suspect_kind kind;
	struct claim	 claims[2];	/* its owners, or a wrong entry */
	unsigned	 nclaims;
	uint32_t	 generation;	/* SUSPECT_LEAK: when the watch began */
	struct target	 before;	/* SUSPECT_NAMES */
	uint32_t	 names;		/* ... that the pass has counted */
};

struct scrub {
	const struct scrub_options *o;
	struct scrub_result *result;
	struct scrub_call call;
	uint64_t	 key, random;
	uint64_t	 rested;	/* us: the end of the last pause */

	struct walk_volume vol;
	uint64_t	 root, master, rindex;
	struct scrub_group *groups;	/* as many as vol.groups */
	size_t		 memory;	/* left for maps */

	/* The current attempt. */
	unsigned	 nloans, limit;
	bool		 keep;
	struct walk	 walk;
	struct walk_group bitmap;	/* of scrub_state() */
	struct fact	*facts;
	size_t		 nfacts, facts_size;
	bool		 found;
	struct scrub_damage damage;	/* the first */

	struct suspect	*suspects;
	size_t		 nsuspects;
	struct map	 tracked;	/* scrub_key() to an index */
};

/* scrub_read.c */
int	 scrub_start(struct scrub *);
/* Sends scrub.call with one number. */
int	 scrub_ask(struct scrub *, enum scrub_op, uint64_t number);
/* The same, but waits while the cluster recovers. */
int	 scrub_ask_patiently(struct scrub *, enum scrub_op, uint64_t number);
void	 scrub_rest(struct scrub *);
/*
 * Runs a step until none of its loans has broken, then reports the damage that
 * it has found.  ETIMEDOUT: the step's inodes or groups are too busy.
 */
int	 scrub_attempt(struct scrub *, int (*)(struct scrub *, void *), void *);
/* Takes the groups that the volume has gained. */
int	 scrub_read_rindex(struct scrub *);
/* For steps: */
void	 scrub_found(struct scrub *, enum scrub_class, uint64_t inode,
	    uint64_t blkno, const char *fmt, ...) PRINTF_LIKE(5, 6);
int	 scrub_read_group(struct scrub *, uint32_t g, bool keep,
	    struct walk_group *);
int	 scrub_state(struct scrub *, uint64_t blkno, unsigned *state);
/* Appends the facts of a part of an inode whose lock is lent. */
int	 scrub_walk(struct scrub *, struct claim, const uint8_t *dinode);
/* Borrows the lock, and replaces the facts with those of this part. */
int	 scrub_examine(struct scrub *, struct claim);
/* S1, after scrub_examine(): forgets the walk unless it is of a dinode. */
int	 scrub_confirm(struct scrub *);

/* scrub_prove.c */
/* Before a pass: chooses the suspects to track. */
int	 scrub_track(struct scrub *);
struct suspect *scrub_suspect(const struct scrub *, uint64_t addr, bool names);
/* After the pass: reports those suspects that can be proved. */
int	 scrub_prove(struct scrub *);

static inline bool
block_disagrees(uint8_t cell)
{
	return (cell & CELL_OWNERS) != ((cell & CELL_USED) != 0);
}

#endif /* GFS_SCRUB_INT_H */
