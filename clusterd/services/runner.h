/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The service runner: a root child of the parent that runs the services of
 * cluster.yaml on this node.  Its configuration never changes; the parent kills
 * it instead, and its successor goes on from the files and the orphaned locks.
 */

#ifndef RUNNER_H
#define RUNNER_H

#include "config/conf.h"

/* Both messages are M_SERVICES, and travel as they are in memory. */
struct runner_orders {
	uint64_t	 mounted;	/* a bit for each service */
	char		 leave[64];	/* why it must run none, or "" */
};

/* The runner sends it at each change, and each second. */
struct runner_status {
	bool		 guarded;	/* no unit runs without its lock */
	bool		 drained;	/* after leave: all gone or stuck */
};

struct runner_args {
	const struct conf *conf;
	uint16_t	 self;
	const char	*rundir, *statedir;
	struct runner_orders orders;
};

/* For proc_fork(); takes a struct runner_args. */
void	 runner_main(const void *args, int fd) NORETURN;

#endif /* RUNNER_H */
