/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What fencing will do: for people who want to know it before, or while they wait.
 * It asks the same functions that decide it.
 */

#ifndef CORE_PLAN_H
#define CORE_PLAN_H

#include "fencing.h"

/* One attempt: all devices of a level at once. */
struct plan_step {
	unsigned	 level;		/* from 1 */
	unsigned	 ndevices;
	const uint16_t	*devices;	/* into conf.devices */
	uint16_t	 by;		/* node id; 0: there is no other node */
	uint64_t	 most_us;	/* it takes no longer */
	bool		 beside;	/* watchdogs: their time runs from the loss on */
};

/* Attempts until the operator is asked; 0: at once. */
unsigned plan_steps(const struct fencing *, uint16_t node);
/* From 0; they go on after the operator was asked. */
void	 plan_step(const struct fencing *, uint16_t node, unsigned attempt,
	    struct plan_step *);
void	 plan_devices(const struct fencing *, const struct plan_step *,
	    char *text, size_t);	/* their names */
/*
 * Of the i-th entry, which is not done: which device is tried, by whom, how often
 * that has failed and why, and what comes next.
 */
void	 plan_now(const struct fencing *, unsigned i, uint64_t now, char *text,
	    size_t);

#endif /* CORE_PLAN_H */
