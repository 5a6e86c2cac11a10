/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The facts that the fence process keeps across restarts, such as "this plug
 * exists".  A fact is the hash of its description.  The file STATEDIR/plugs is
 * an array of these hashes, the oldest first.
 *
 * facts.1  A damaged or missing file can only lose facts.
 * facts.2  No job waits for a write of the file; a child process does that.
 */

#ifndef FENCE_FACTS_H
#define FENCE_FACTS_H

#include "base/buf.h"

/* Reads the file.  Without this call, the facts are kept only in memory. */
void	 facts_load(const char *statedir);
/* These two take a description, and wipe and free it. */
bool	 facts_has(struct wbuf *);
/* Adds or removes a fact.  Each call also retries a write that has failed. */
void	 facts_set(struct wbuf *, bool holds);
/* The child that writes the file, or 0. */
pid_t	 facts_get_writer(void);
/* Call after SIGCHLD. */
void	 facts_reap_writer(void);

#endif /* FENCE_FACTS_H */
