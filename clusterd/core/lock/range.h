/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Locks of programs on files: who has which bytes, and who waits for some.
 * Semantics are those of fcntl(2) and, with RANGE_FLOCK, of flock(2).  The table
 * knows nothing of nodes: plock.c keeps the same one on all of them.
 */

#ifndef CORE_RANGE_H
#define CORE_RANGE_H

#include "base/compat.h"

/* Locks of different kinds do not see each other. */
enum range_kind { RANGE_FCNTL = 1, RANGE_FLOCK };

/* Who does not conflict with itself. */
struct range_owner {
	uint16_t	 node;
	uint64_t	 client;
	uint64_t	 number;	/* the client's */
};

struct range {
	struct range_owner who;
	uint32_t	 pid;		/* for people only */
	bool		 exclusive;
	uint64_t	 start, end;	/* the last byte is in it */
	uint64_t	 since;		/* us, for people: asked or granted; 0: unknown */
};

struct range_file;

struct range_wait {
	TAILQ_ENTRY(range_wait) entry;	/* of its file, or of those granted */
	RB_ENTRY(range_wait) spot;	/* of its file, by sort and byte */
	RB_ENTRY(range_wait) own;	/* of the table, by owner */
	STAILQ_ENTRY(range_wait) todo;	/* of the search for a deadlock */
	struct range_file *file;
	uint64_t	 id;		/* with want.who.node: whose request */
	uint64_t	 at;		/* a byte that somebody keeps from it */
	uint64_t	 age;		/* lower: waits longer */
	uint64_t	 search;	/* the last one that came here */
	struct range	 want;
};

TAILQ_HEAD(range_waits, range_wait);
RB_HEAD(range_spots, range_wait);
RB_HEAD(range_owns, range_wait);

/* Bytes that an owner has given up, or got; somebody may wait for that. */
struct range_change {
	struct range_owner who;
	bool		 got;
	uint64_t	 start, end;
};

/* How far the ranges up to this one go: the exclusive ones, and any. */
struct range_reach {
	uint64_t	 exclusive, any;
};

/* What is locked in one file; users may begin a struct of their own with it. */
struct range_file {
	RB_ENTRY(range_file) entry;
	struct range_table *table;
	enum range_kind	 kind;
	uint64_t	 number;
	unsigned	 n, room;
	struct range	*held;		/* ascending by start, then owner */
	struct range_reach *reach;	/* of each */
	struct range_waits waits;	/* oldest first */
	struct range_spots spots;	/* the same */
	struct range_change *changes;	/* for range_settle() */
	unsigned	 nchanges, change_room;
};

RB_HEAD(range_files, range_file);

struct range_table {
	size_t		 size;		/* of what begins with a range_file */
	struct range_files files;
	unsigned	 nfiles;
	uint16_t	 self;		/* set while the table is empty */
	unsigned	 nown;		/* ranges of that node in all files */
	struct range_owns owns;		/* all who wait */
	struct range_waits granted;	/* nobody has been told yet */
	uint64_t	 next_age, searches;
	uint64_t	 now;		/* us: the since of a request that is granted */
};

enum range_result {
	RANGE_DONE = 0,
	RANGE_BUSY,		/* it conflicts, and does not wait */
	RANGE_WAITS,
	RANGE_DEADLOCK		/* it would wait for ever */
};

void	 range_init(struct range_table *, size_t size);
void	 range_free(struct range_table *);
/* The file; with make, as a new one whose other bytes are 0; or NULL. */
struct range_file *range_file(struct range_table *, enum range_kind,
	    uint64_t number, bool make);
/* Nothing may be locked in it, nor wait. */
void	 range_file_drop(struct range_table *, struct range_file *);
RB_PROTOTYPE(range_files, range_file, entry, range_file_cmp)

bool	 range_same(const struct range_owner *, const struct range_owner *);
/* The first one that keeps this from being locked, or NULL. */
const struct range *range_conflict(const struct range_file *,
	    const struct range *);
/* id names the request if it waits; then its end is in granted, or range_cancel(). */
enum range_result range_lock(struct range_table *, struct range_file *,
	    const struct range *, bool wait, uint64_t id);
void	 range_unlock(struct range_table *, struct range_file *,
	    const struct range *);
/* To unlock this would leave two ranges of one. */
bool	 range_splits(const struct range_file *, const struct range *);
/* Takes it in without a question: it has been granted before. */
void	 range_restore(struct range_file *, const struct range *);
/* False: it does not wait. */
bool	 range_cancel(struct range_table *, struct range_file *, uint16_t node,
	    uint64_t id);
void	 range_wait_free(struct range_table *, struct range_wait *);
/* Who waits, by sort, byte and age: the first behind these, or NULL. */
const struct range_wait *range_wait_next(const struct range_file *,
	    bool exclusive, uint64_t at, uint64_t age);
/* Removes what a node has, or one client there; 0: all of them.  Who waits for it does
   so until range_settle(). */
void	 range_forget(struct range_file *, uint16_t node, uint64_t client);
/* The same of all other nodes. */
void	 range_keep(struct range_file *, uint16_t node);
/* Grants what can be had now. */
void	 range_settle(struct range_table *, struct range_file *);
void	 range_check(const struct range_table *);

/* For range*.c only. */
bool	 range_conflicts(const struct range *, const struct range *);
int	 range_owner_cmp(const struct range_owner *, const struct range_owner *);
/* The first that may keep this from being locked. */
unsigned range_first(const struct range_file *, const struct range *want);
/* It would wait for ever. */
bool	 range_deadlock(struct range_table *, const struct range_file *,
	    const struct range *want);
void	 range_wait(struct range_table *, struct range_file *,
	    const struct range *want, uint64_t id);
void	 range_wait_check(const struct range_wait *);

#endif /* CORE_RANGE_H */
