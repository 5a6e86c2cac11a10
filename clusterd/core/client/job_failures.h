/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Counts the failures that this node's jobs report with M_JOB_FAILED.  The
 * counts are neither replicated nor stored.
 */

#ifndef CORE_JOB_FAILURES_H
#define CORE_JOB_FAILURES_H

#include "core/common/bus.h"

/* systemd has started a failed job again within this time. */
#define JOB_RESTART_US	UINT64_C(15000000)

enum {
	JOB_FAILURES_MAX = 64,	/* jobs; a further one replaces the oldest */
	JOB_NAME_MAX = 64
};

/* A series of failures of one job. */
struct job_failure {
	char		 name[JOB_NAME_MAX + 1];
	uint8_t		 status;	/* of the last one */
	unsigned	 count;
	uint64_t	 first, last;	/* us */
	uint64_t	 until;		/* us: end of the condition */
};

/* Handles and answers M_JOB_FAILED. */
void	 job_failures_add(struct job_failure[JOB_FAILURES_MAX],
	    const struct note *, struct bus *);

#endif /* CORE_JOB_FAILURES_H */
