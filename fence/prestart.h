/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Starts agents before they are needed.  A Python agent takes longer to start
 * than to switch a node off, and a node is silent for a while before it is
 * lost.
 *
 * prestart.1  No device is contacted before the job starts: until then the
 *     agent waits for its input, and knows no device and no node.
 * prestart.2  If we die, the agent has read only "action=status".
 * prestart.3  Only agents built on fencing.py are prestarted.  They read all
 *     input before acting, and the last line with a name wins.
 */

#ifndef FENCE_PRESTART_H
#define FENCE_PRESTART_H

#include "agents.h"
#include "process/run.h"

void	 prestart_init(struct loop *);
/* The node may soon have to be fenced with this device. */
void	 prestart_start(const struct conf_device *, const struct conf_node *);
/*
 * Gives the input to a prestarted run of this agent, which stays held and
 * reports to done.  Returns NULL if there is none, or if the device has a
 * delay, which would be cut short.
 */
struct run *prestart_take(const struct conf_device *, const struct agent *,
	    const void *input, size_t len,
	    void (*done)(void *arg, const struct run_result *), void *arg);
/* Whether this process is a prestarted agent. */
bool	 prestart_runs(pid_t);
/* Stops all prestarted agents. */
void	 prestart_stop(void);

#endif /* FENCE_PRESTART_H */
