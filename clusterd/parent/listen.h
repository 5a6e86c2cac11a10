/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Opens the listening sockets for clients, anew for each engine. */

#ifndef LISTEN_H
#define LISTEN_H

#include "base/loop.h"
#include "parent.h"

struct listeners;

/*
 * opened gets each socket, and owns it; type is its message for the engine.
 */
struct listeners *listeners_new(struct loop *, const struct parent_setup *,
	    void (*opened)(void *arg, uint32_t type, int fd), void *arg);
void	 listeners_free(struct listeners *);
/* For a new engine. */
void	 listeners_begin(struct listeners *);
/* Applies changed groups to the sockets; open connections stay. */
void	 listeners_groups(struct listeners *, const struct parent_setup *);

#endif /* LISTEN_H */
