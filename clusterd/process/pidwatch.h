/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reports the exit of processes that are not our children.  A process has
 * exited when all its threads have left the kernel, so none is in the middle of
 * a write.
 */

#ifndef PIDWATCH_H
#define PIDWATCH_H

#include "base/loop.h"

struct pidwatch;

/* Never returns NULL.  ended() is not called from inside pidwatch_add(). */
struct pidwatch *pidwatch_new(struct loop *,
	    void (*ended)(void *arg, uint64_t client, uint32_t pid), void *arg);
void	 pidwatch_free(struct pidwatch *);
/* A missing process counts as exited.  Returns -1 with errno on failure. */
int	 pidwatch_add(struct pidwatch *, uint64_t client, uint32_t pid);

#endif /* PIDWATCH_H */
