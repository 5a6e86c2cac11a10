/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tracks the requests in progress.  See fuse_wait.c. */

#ifndef GFS_FUSE_WAIT_H
#define GFS_FUSE_WAIT_H

#include "libgfs/env/meter.h"

struct fuse_caller;

struct fuse_waiting {
	TAILQ_ENTRY(fuse_waiting) entry;
	struct fiber		*fiber;
	const struct fuse_caller *caller;
	uint64_t		 unique;	/* the kernel's request id */
	uint64_t		 since;		/* us */
	void			(*signalled)(void *); /* cancels a plock */
	void			*arg;
	bool			 for_program;	/* waits for a plock */
	bool			 interrupted;	/* got FUSE_INTERRUPT */
	bool			 write_back;	/* never interrupted */
	bool			 counted;	/* by fuse_load.c, with: */
	struct meter_account	 account;
};

struct fuse_waits {
	struct env		*env;
	TAILQ_HEAD(fuse_waiting_list, fuse_waiting) all; /* oldest first */
	struct fuse_waiting	*next;		/* next to poll */
	struct waitq		 wq;
	uint64_t		 came;		/* total requests */
	bool			 awake;
	bool			 stop;
};

/* Starts the polling fiber.  0 or an errno. */
int	 fuse_waits_start(struct fuse_waits *, struct env *);
void	 fuse_waits_stop(struct fuse_waits *);
/* Registers the request that the current fiber serves. */
void	 fuse_waits_add(struct fuse_waits *, struct fuse_waiting *);
void	 fuse_waits_remove(struct fuse_waits *, struct fuse_waiting *);
/* The request of the current fiber. */
struct fuse_waiting *fuse_waits_self(struct fuse_waits *);
/*
 * Counts the requests blocked for a second or more, except those that wait for
 * plocks.  Sets *longest to the longest wait, in us.
 */
unsigned fuse_waits_long(const struct fuse_waits *, uint64_t *longest);
/* At shutdown: interrupts all requests except writeback. */
void	 fuse_waits_interrupt_all(struct fuse_waits *);
/* Handles FUSE_INTERRUPT for this request. */
void	 fuse_waits_signal(struct fuse_waits *, uint64_t unique);

#endif /* GFS_FUSE_WAIT_H */
