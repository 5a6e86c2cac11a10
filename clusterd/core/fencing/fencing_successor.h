/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A later incarnation of a victim's node that is not a member yet. */

#ifndef CORE_FENCING_SUCCESSOR_H
#define CORE_FENCING_SUCCESSOR_H

#include "fencing.h"

struct victim;

/* Not replicated. */
struct fence_successor {
	uint64_t delay_until;	/* no claim before then; 0: not set yet */
	bool	 claimed;	/* the attempt counts as started */
	uint64_t runs_until;	/* ... and its agents time out then */
	uint64_t told;		/* in the last NOTE_FENCE_RUNS */
	bool	 reported;	/* an event has named the wait for them */
};

/* FM_CLAIM of the current attempt was delivered. */
void	 successor_start_attempt(const struct fencing *, struct victim *,
	    const struct bus *);
void	 successor_end_attempt(struct victim *);
/* After each change: begins the delay, and tells the membership. */
void	 successor_update(const struct fencing *, struct victim *,
	    struct bus *);
/* When the executor may claim the attempt. */
uint64_t successor_start_at(const struct victim *);

#endif /* CORE_FENCING_SUCCESSOR_H */
