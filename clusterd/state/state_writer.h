/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The process that writes the durable state.  The engine has a direct channel
 * to it, so that it does not depend on the parent, and the parent does not wait
 * for the disk.  A failed write is retried; the engine promises nothing
 * meanwhile.
 */

#ifndef STATE_WRITER_H
#define STATE_WRITER_H

#include "base/loop.h"
#include "process/proc.h"
#include "store.h"

struct state_writer;

/* The store is open; from now on only the new process writes it. */
struct state_writer *state_writer_new(struct loop *, struct store *,
	    const struct proc_opts *);
/* The process usually exits before this returns; a hung disk may delay it. */
void	 state_writer_free(struct state_writer *);
/*
 * For a new engine: stores a new incarnation, loads the state into the store,
 * and returns a channel for M_STORE.  0, or -1 after logging.  Blocks on the
 * disk, which is safe while no engine runs.
 */
int	 state_writer_incarnate(struct state_writer *, uint64_t *incarnation,
	    int *engine);

#endif /* STATE_WRITER_H */
