/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The event loop of a program that uses a device without mounting it.
 */

#ifndef GFS_TOOL_H
#define GFS_TOOL_H

#include "libgfs/env/env.h"

struct tool {
	struct env	*env;
	void		*event_base;	/* struct event_base * */
};

/*
 * Runs fn in a fiber of a new env, and returns its result.  If there is no
 * memory for that, prints a message and exits with the status failure.
 */
int	 tool_run(int (*fn)(struct tool *, void *), void *arg, int failure);

#endif /* GFS_TOOL_H */
