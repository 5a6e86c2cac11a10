/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of the gateway, clusterd-corosync.  It runs from the first
 * engine's start to the daemon's stop, if the configuration has
 * "serve: corosync".
 */

#ifndef GATEWAY_CHILD_H
#define GATEWAY_CHILD_H

#include "config/conf.h"
#include "parent.h"
#include "process/supervise.h"

struct gateway_child;

/* The status is sent to engine.  Borrows its arguments.  Never NULL. */
struct gateway_child *gateway_child_new(struct loop *, struct parent_setup *,
	    struct supervised *engine);
void	 gateway_child_free(struct gateway_child *);
/* An engine is in service. */
void	 gateway_child_begin(struct gateway_child *);
/* The configuration has changed. */
void	 gateway_child_conf(struct gateway_child *);
/* An operator has typed reload: a gateway that is down is started at once. */
void	 gateway_child_retry(struct gateway_child *);
/* corosync.service starts or stops. */
void	 gateway_child_follow_unit(struct gateway_child *, bool start);
bool	 gateway_child_runs(const struct gateway_child *);
/* The daemon stops. */
void	 gateway_child_stop(struct gateway_child *);
/* For clusterd -n: reports a program that is not installed. */
void	 gateway_check(const struct conf *, void (*report)(void *,
	    const struct conf_finding *), void *);

#endif /* GATEWAY_CHILD_H */
