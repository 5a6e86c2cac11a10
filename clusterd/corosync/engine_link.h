/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Connects the rings to the engine, the clock, the log and their file. */

#ifndef COROSYNC_ENGINE_LINK_H
#define COROSYNC_ENGINE_LINK_H

#include "base/loop.h"
#include "rings.h"

struct engine_link;

/*
 * number_fd is the file that keeps the ring number across restarts, or -1.
 * connect() must be answered with engine_link_adopt(), at once or later.  It
 * and the ops get arg, and are first called from the loop.
 */
struct engine_link *engine_link_new(struct loop *, const struct rings_conf *,
	    int number_fd, const struct rings_ops *, void (*connect)(void *),
	    void *arg);
void	 engine_link_free(struct engine_link *);
/* Takes a connection to the control socket.  With -1 it retries later. */
void	 engine_link_adopt(struct engine_link *, int fd);
struct rings *engine_link_rings(const struct engine_link *);
/* Call it at the end of each turn of the loop. */
void	 engine_link_flush(struct engine_link *);

#endif /* COROSYNC_ENGINE_LINK_H */
