/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of the membership provider: it runs the program of
 * membership.provider, and forwards its reports to the engine.
 */

#ifndef PROVIDER_CHILD_H
#define PROVIDER_CHILD_H

#include "parent.h"
#include "process/supervise.h"

struct provider_child;

struct provider_child *provider_child_new(struct loop *,
	    const struct parent_setup *, struct supervised *engine);
void	 provider_child_free(struct provider_child *);
/* Starts, replaces or stops the program to match the configuration. */
void	 provider_child_conf(struct provider_child *);
/* A new engine is in service, and learns why there is no report. */
void	 provider_child_engine(struct provider_child *);

#endif /* PROVIDER_CHILD_H */
