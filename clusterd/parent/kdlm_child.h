/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of clusterd-kdlm, which drives the kernel's DLM.  It runs
 * while the engine is in service, if the configuration needs kernel lockspaces.
 */

#ifndef KDLM_CHILD_H
#define KDLM_CHILD_H

#include "base/loop.h"
#include "config/conf.h"
#include "selffence/watchdog_feed.h"
#include "parent.h"
#include "volumes/volumes.h"

#define KDLM_PROGRAM	"clusterd-kdlm"	/* in clusterd's folder */

struct kdlm_child;

/* Calls ended after a requested exit.  Borrows its arguments.  Never NULL. */
struct kdlm_child *kdlm_child_new(struct loop *, const struct parent_setup *,
	    struct volumes *, struct watchdog_feed *, void (*ended)(void *arg),
	    void *arg);
void	 kdlm_child_free(struct kdlm_child *);
/* The engine is in service. */
void	 kdlm_child_begin(struct kdlm_child *);
/* Terminates the process once the kernel has left its lockspaces. */
void	 kdlm_child_stop(struct kdlm_child *);
/* True while a requested exit is pending. */
bool	 kdlm_child_busy(const struct kdlm_child *);
/* Call every second while busy.  Replaces text if lockspaces are in use. */
void	 kdlm_child_progress(struct kdlm_child *, char *text, size_t size);
/*
 * After the engine's exit: reboots if the kernel uses lockspaces; or if there
 * are persistent locks, and an engine of this daemon has served.
 */
void	 kdlm_child_lost(struct kdlm_child *, bool served);
/* For clusterd -n: reports why kernel lockspaces cannot be used here. */
void	 kdlm_check(const struct conf *, void (*report)(void *,
	    const struct conf_finding *), void *);

#endif /* KDLM_CHILD_H */
