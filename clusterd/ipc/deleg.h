/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Delegation of file locks: a client decides the locks of a file in memory that
 * it shares with the engine.  The engine delegates a file that no other client
 * uses, and can revoke that at any time without waiting for the client.
 *
 * deleg.1  Each slot's state says whether a file is delegated, and which of two
 *          lock lists is current.  The client commits a change by updating the
 *          state.  If the delegation was revoked first, the change has no
 *          effect, and the client asks the engine.
 * deleg.2  The client writes the list that is not current.  The engine writes
 *          the current one, before it delegates.
 * deleg.3  A read that races with a write is discarded, because the state has
 *          changed.
 * deleg.4  The client decides nothing about a file while a request for that
 *          file is pending at the engine: that would reorder the requests.
 * deleg.5  A table has one client, with one thread: a client may write to a
 *          list long after the revocation.  So a table passes to the next
 *          client only when the last one has unmapped it.
 * deleg.6  A slot names its client.  The engine may still be serving the
 *          table's previous client, which has the same lockspace numbers.
 */

#ifndef DELEG_H
#define DELEG_H

#include <stdatomic.h>

#include "base/compat.h"
#include "writes.h"

#define DELEG_FILE   "delegations" /* beside the sockets */
#define DELEG_TABLES 16
#define DELEG_KERNEL 0		/* the table of clusterd-kdlm; mounts follow */
#define DELEG_SLOTS  47
#define DELEG_RANGES 32		/* a file with more is not delegated */
#define DELEG_ALIGN  65536	/* a multiple of every page size */

struct deleg_key {
	uint64_t	 client;
	uint32_t	 space;		/* the client's id for the lockspace */
	bool		 whole;		/* the file's flock(2) locks */
	uint64_t	 file;
};

/* Ranges of one owner do not overlap. */
struct deleg_range {
	uint64_t	 owner, start, end;	/* inclusive */
	uint64_t	 since;		/* clock_steady_us(); 0: unknown */
	uint32_t	 pid;
	bool		 exclusive;
};

struct deleg_list {
	_Atomic uint64_t n;
	_Atomic uint64_t word[DELEG_RANGES][5];
};

struct deleg_slot {
	_Atomic uint64_t state;
	_Atomic uint64_t client, space, file;
	struct deleg_list list[2];
};

/* The padding lets a mount map its own table and nothing else. */
struct deleg_table {
	struct deleg_slot place[DELEG_SLOTS];
	char		 pad[2 * DELEG_ALIGN -
			    DELEG_SLOTS * sizeof(struct deleg_slot)];
};

struct deleg {
	char		 boot[BOOT_LEN];	/* page_open() */
	_Atomic uint64_t client[DELEG_TABLES];	/* of each table; or 0 */
	char		 pad[DELEG_ALIGN - BOOT_LEN - DELEG_TABLES * 8];
	struct deleg_table table[DELEG_TABLES];
};

/* The engine's side. */

/* The slot for this file; several files hash to each slot. */
unsigned deleg_slot(const struct deleg_key *);
/* Delegates a file.  The slot must be free. */
void	 deleg_grant(struct deleg_table *, const struct deleg_key *,
	    const struct deleg_range *, unsigned n);
/*
 * Copies the slot's ranges, at most DELEG_RANGES, and returns their number.
 * The client wrote them.  With back, revokes the delegation first.
 */
unsigned deleg_read(struct deleg_table *, unsigned place, bool back,
	    struct deleg_range *);
/* Grows by one with each deleg_grant(), and with each change by the client. */
uint64_t deleg_generation(struct deleg_table *, unsigned place);
/* Revokes all delegations of an earlier engine. */
void	 deleg_revoke_all(struct deleg *);

/* The client's side. */

enum deleg_op { DELEG_LOCK, DELEG_UNLOCK, DELEG_TEST };

enum deleg_result {
	DELEG_ASK = 0,	/* nothing has changed; ask the engine */
	DELEG_DONE,	/* for a test: there is no conflict */
	DELEG_BUSY	/* *found conflicts */
};

enum deleg_result deleg_apply(struct deleg_table *, const struct deleg_key *,
	    enum deleg_op, const struct deleg_range *want,
	    struct deleg_range *found);

#endif /* DELEG_H */
