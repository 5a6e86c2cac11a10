/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A table of byte-range locks and their waiters, with the semantics of fcntl(2)
 * or, for RANGE_FLOCK, flock(2).  It does no replication: plock.c keeps the
 * same table on all nodes.
 */

#ifndef CORE_RANGE_H
#define CORE_RANGE_H

#include "base/compat.h"

/* Locks of different kinds do not see each other. */
enum range_kind { RANGE_FCNTL = 1, RANGE_FLOCK };

/* A lock owner; its locks never conflict with each other. */
struct range_owner {
	uint16_t	 node;
	uint64_t	 client;
	uint64_t	 number;	/* chosen by the client */
};

struct range {
	struct range_owner who;
	uint32_t	 pid;		/* for display only */
	bool		 exclusive;
	uint64_t	 start, end;	/* inclusive */
	uint64_t	 since;		/* us, for display; 0: unknown */
};

struct range_file;

struct range_wait {
	TAILQ_ENTRY(range_wait) entry;	/* in its file, or in granted */
	RB_ENTRY(range_wait) spot;	/* in its file, by mode and byte */
	RB_ENTRY(range_wait) own;	/* in the table, by owner */
	STAILQ_ENTRY(range_wait) todo;	/* in the deadlock search */
	struct range_file *file;
	uint64_t	 id;		/* request id on want.who.node */
	uint64_t	 at;		/* a byte at which it is blocked */
	uint64_t	 age;		/* lower is older */
	uint64_t	 search;	/* last search that visited it */
	struct range	 want;
};

TAILQ_HEAD(range_waits, range_wait);
RB_HEAD(range_spots, range_wait);
RB_HEAD(range_owns, range_wait);

/* Bytes that an owner has released or acquired; a waiter may be unblocked. */
struct range_change {
	struct range_owner who;
	bool		 got;
	uint64_t	 start, end;
};

/*
 * The highest end of the exclusive ranges, and of all ranges, up to this one.
 */
struct range_reach {
	uint64_t	 exclusive, any;
};

/* One file's locks.  Callers may embed it as a struct's first member. */
struct range_file {
	RB_ENTRY(range_file) entry;
	struct range_table *table;
	enum range_kind	 kind;
	uint64_t	 number;
	unsigned	 n, capacity;
	struct range	*held;		/* ascending by start, then owner */
	struct range_reach *reach;	/* one per range */
	struct range_waits waits;	/* oldest first */
	struct range_spots spots;	/* the same, by mode and byte */
	struct range_change *changes;	/* for range_settle() */
	unsigned	 nchanges, change_capacity;
};

RB_HEAD(range_files, range_file);

struct range_table {
	size_t		 size;		/* of the caller's file struct */
	struct range_files files;
	unsigned	 nfiles;
	uint16_t	 self;		/* set while the table is empty */
	unsigned	 nown;		/* that node's ranges in all files */
	struct range_owns owns;		/* all waiters */
	struct range_waits granted;	/* granted, not yet answered */
	uint64_t	 next_age, searches;
	uint64_t	 now;		/* us: `since' of new grants */
};

enum range_result {
	RANGE_DONE = 0,
	RANGE_BUSY,		/* conflict, and no wait */
	RANGE_WAITS,
	RANGE_DEADLOCK
};

void	 range_init(struct range_table *, size_t size);
void	 range_free(struct range_table *);
/* Finds the file, or returns NULL.  With make, creates it zeroed if missing. */
struct range_file *range_file(struct range_table *, enum range_kind,
	    uint64_t number, bool make);
/* The file must have no locks and no waiters. */
void	 range_file_drop(struct range_table *, struct range_file *);
RB_PROTOTYPE(range_files, range_file, entry, range_file_cmp)

bool	 range_same(const struct range_owner *, const struct range_owner *);
bool	 range_conflicts(const struct range *, const struct range *);
/* The index of the first range that may conflict with want. */
unsigned range_first(const struct range_file *, const struct range *want);
/* The first held range that conflicts with this one, or NULL. */
const struct range *range_conflict(const struct range_file *,
	    const struct range *);
/* A request that waits keeps id until it is in `granted' or cancelled. */
enum range_result range_lock(struct range_table *, struct range_file *,
	    const struct range *, bool wait, uint64_t id);
void	 range_unlock(struct range_table *, struct range_file *,
	    const struct range *);
/* Would this unlock split a range in two? */
bool	 range_splits(const struct range_file *, const struct range *);
/* Inserts a range that was granted earlier, without a check. */
void	 range_restore(struct range_file *, const struct range *);
/* Returns false if there is no such waiter. */
bool	 range_cancel(struct range_table *, struct range_file *, uint16_t node,
	    uint64_t id);
void	 range_wait_free(struct range_table *, struct range_wait *);
/* The first waiter after this key, by mode, byte and age; or NULL. */
const struct range_wait *range_wait_next(const struct range_file *,
	    bool exclusive, uint64_t at, uint64_t age);
/*
 * Removes the locks of one client of a node, or with client 0 of the whole
 * node.  Waiters stay blocked until range_settle().
 */
void	 range_drop_owner(struct range_file *, uint16_t node, uint64_t client);
/* Removes the locks of all other nodes. */
void	 range_keep(struct range_file *, uint16_t node);
/* Grants the waiters that are no longer blocked. */
void	 range_settle(struct range_table *, struct range_file *);
void	 range_check(const struct range_table *);

/* For range*.c only. */
int	 range_owner_cmp(const struct range_owner *,
	    const struct range_owner *);
/* Would waiting for want deadlock? */
bool	 range_deadlock(struct range_table *, const struct range_file *,
	    const struct range *want);
void	 range_wait(struct range_table *, struct range_file *,
	    const struct range *want, uint64_t id);
void	 range_wait_check(const struct range_wait *);

#endif /* CORE_RANGE_H */
