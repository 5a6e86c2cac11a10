/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Cluster-wide file locks with the semantics of fcntl(2) and flock(2).  A
 * lockspace's client requests them on behalf of its processes.
 */

#ifndef CORE_PLOCK_H
#define CORE_PLOCK_H

#include "lspace.h"

struct deleg;
struct plock;

/*
 * lspace is only read, for a lockspace's stage.  deleg is the table for
 * delegations to a client, or NULL.
 */
struct plock *plock_new(const struct lspace *, uint16_t self, struct deleg *);
void	 plock_free(struct plock *);
/*
 * NOTE_VIEW after lspace; NOTE_LS before dlm, whose work ends a stage
 * (plock.2); NOTE_CLIENT_GONE.
 */
void	 plock_note(struct plock *, const struct note *, struct bus *);
/* An ordered lockspace message.  Returns false if it is not about plocks. */
bool	 plock_ordered(struct plock *, const struct note *, struct bus *);
/* M_PLOCK, M_PLOCK_CANCEL; lsid is the cluster-wide id. */
void	 plock_request(struct plock *, uint32_t lsid, const struct note *,
	    struct bus *);
void	 plock_timer(struct plock *, struct bus *);
uint64_t plock_deadline(const struct plock *);
void	 plock_check(const struct plock *);

/* For SHOW rows: a lock or a waiting request, as this node knows it. */
struct plock_info {
	uint32_t	 lsid;
	uint64_t	 file;
	bool		 whole;		/* by flock(2) */
	bool		 exclusive, waits;
	uint64_t	 start, end;
	uint16_t	 node;
	uint32_t	 pid;
	uint64_t	 since;		/* us; 0 for other nodes */
	bool		 queued;	/* waits for the lockspace or order */
	bool		 wanted;	/* the file may have waiters */
	uint16_t	 absent;	/* it waits for this lost node, or 0 */
};
/* A listing's cursor; starts zeroed. */
struct plock_cursor {
	uint32_t	 lsid;
	int		 kind;
	uint64_t	 file;
	unsigned	 n;		/* first the held locks */
	bool		 exclusive;
	uint64_t	 byte, age;
	unsigned	 queued;	/* last the requests in flight */
};
/* The next lock or request; false at the end. */
bool	 plock_next(const struct plock *, struct plock_cursor *,
	    struct plock_info *);
/*
 * This node's requests that wait for a lost node, during an early run: those
 * with PL_WAITS, or those without.
 */
unsigned plock_waiting_absent(struct plock *, uint32_t lsid, bool blocking);

#endif /* CORE_PLOCK_H */
