/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of the fence process, which is restarted when it exits.
 */

#ifndef FENCE_CHILD_H
#define FENCE_CHILD_H

#include "parent.h"
#include "process/supervise.h"

struct fence_child_ops {
	void	(*started)(void *arg);	/* after each start */
	void	(*stopped)(void *arg);	/* after fence_child_stop() */
	void	(*idle)(void *arg);	/* after fence_child_end_jobs() */
};

struct fence_child {
	struct supervised	 proc;
	const struct parent_setup *set;
	const struct fence_child_ops *ops;
	struct loop_timer	*limit;
	bool			 stopping;
	bool			 busy;	/* until idle() is called */
};

void	 fence_child_init(struct fence_child *, struct loop *,
	    const struct parent_setup *, const struct fence_child_ops *);
/* Kills the process. */
void	 fence_child_free(struct fence_child *);
void	 fence_child_start(void *fence_child);
/* Sends the new configuration; agents that it affects are terminated. */
void	 fence_child_conf(struct fence_child *);
void	 fence_child_verbose(struct fence_child *);
/* After the engine's exit: terminates all agents, then calls idle(). */
void	 fence_child_end_jobs(struct fence_child *);
/* Asks the process to exit.  False: none runs, and stopped() is not called. */
bool	 fence_child_stop(struct fence_child *);

#endif /* FENCE_CHILD_H */
