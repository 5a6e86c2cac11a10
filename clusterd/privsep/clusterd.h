/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* What the parent, the engine and the beat process share. */

#ifndef CLUSTERD_DAEMON_H
#define CLUSTERD_DAEMON_H

#include "config/conf_pipe.h"
#include "process/child.h"

#define CONF_FILE	"/etc/cluster/cluster.yaml"
#define STATE_DIR	"/var/lib/clusterd"
#define RUN_DIR		"/run/clusterd"

/* Exit status of our own processes, besides sysexits(3). */
enum {
	EXIT_EVICTED = 3	/* the engine must be started anew */
};

/* Shared memory: the engine writes it, the beat process looks at it. */
struct beat_page {
	_Atomic uint64_t rounds;	/* of the engine's loop; it only grows */
};

#endif /* CLUSTERD_DAEMON_H */
