/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The event loop of rig.h and site.h: runs whole nodes in virtual time, and
 * checks a node after each step.  The owner creates the nodes and performs
 * their actions.  The fuzz corpus and the seeds of tests depend on this order:
 *
 * 1. Deliveries that are due at the same time run in the order of posting.
 * 2. A delivery runs before a timer that is due at the same time.
 * 3. Timers that are due at the same time run in the order of the machines.
 */

#ifndef RUNNER_H
#define RUNNER_H

#include "core/node/node_internal.h"

#define RUNNER_MACHINES	10

/* An event on its way to a machine. */
struct delivery {
	TAILQ_ENTRY(delivery) entry;
	uint64_t	 at;
	unsigned	 from, to;
	uint64_t	 inc;		/* recipient's incarnation; 0: any */
	struct event	 ev;
	uint8_t		 data[];
};

struct runner {
	uint64_t	*now;		/* the owner's clock */
	bool		 wall;		/* events get it as wall time, too */
	unsigned	 n;
	struct {
		struct node **node;	/* the owner's; *node is NULL if down */
		bool	 deaf;		/* gets no datagrams and no timers */
		uint64_t restart_at;	/* when to call boot(); 0: never */
	}		 m[RUNNER_MACHINES];
	TAILQ_HEAD(deliveries, delivery) queue;	/* by time */
	void		*arg;
	/* Performs an action; returns true to keep it from being freed. */
	bool		(*act)(void *arg, unsigned machine, unsigned from,
			    struct action *);
	/* Called after the actions of each step. */
	void		(*stepped)(void *arg, unsigned machine);
	void		(*boot)(void *arg, unsigned machine);
};

/* Queues an event with a copy of the data; the caller fills in the rest. */
struct delivery *runner_post(struct runner *, unsigned to, uint64_t delay,
	    enum event_type, const void *, size_t);
/* Discards the queued events of this type for the machines of the mask. */
void	 runner_drop(struct runner *, unsigned mask, enum event_type);
void	 runner_clear(struct runner *);
/* Gives an event to a running machine; from is the sender of a datagram. */
void	 runner_step(struct runner *, unsigned machine, unsigned from,
	    struct event *);
void	 runner_act(struct runner *, unsigned machine, unsigned from,
	    struct actions *);
/* Advances the clock by us; aborts on reaching the limit of events. */
void	 runner_run(struct runner *, uint64_t us, uint64_t limit);

#endif /* RUNNER_H */
