/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The daemon's replies as tables, and the tables derived from them.  Each
 * metric family is built from the rows of one table.
 */

#ifndef METRICS_ANSWERS_H
#define METRICS_ANSWERS_H

#include "shell/health/health.h"

struct count;

/* Continues enum answer (shell/health/health.h). */
enum {
	Q_FS = A_MAX, Q_HISTORY, Q_COUNTERS, Q_LATENCY,
	Q_ASKED,		/* the tables before this are queried */
	Q_SELF = Q_ASKED,	/* one row: up, health, version */
	Q_FOUND,		/* conditions that hold */
	Q_REJECTED,		/* peer, reason, packets */
	Q_FENCED,		/* target, result, times */
	Q_MAX
};

struct answers {
	struct table *t[Q_MAX];	/* NULL: not known */
};

/* The query name for M_SHOW, or NULL if observers may not ask it. */
const char *answers_question(unsigned);
/* Builds the derived tables.  down: why the daemon is unreachable, or NULL. */
void	 answers_complete(struct answers *, const char *down, struct count *);
void	 answers_free(struct answers *);

#endif /* METRICS_ANSWERS_H */
