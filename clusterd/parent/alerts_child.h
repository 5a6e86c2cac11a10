/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of clusterd-alerts, which runs while cluster.yaml names a
 * recipient or a program.  Nothing waits for it.
 */

#ifndef ALERTS_CHILD_H
#define ALERTS_CHILD_H

#include "base/loop.h"

struct alerts_child;

struct alerts_child *alerts_child_new(struct loop *);
void	 alerts_child_free(struct alerts_child *);
/* Starts, replaces or stops the process to match the configuration. */
void	 alerts_child_conf(struct alerts_child *);
/* ALERTS_TEST: the client gets its answer when the program has ended. */
void	 alerts_child_test(struct alerts_child *, uint64_t client,
	    uint32_t msgid);

#endif /* ALERTS_CHILD_H */
