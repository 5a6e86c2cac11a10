/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The comparison of the members' plans for a recovery. */

#ifndef CORE_DLM_PLAN_H
#define CORE_DLM_PLAN_H

#include <stdbool.h>
#include <stdint.h>

struct dlm_ls;

struct plan {
	bool		 joins;		/* this is our first epoch */
	bool		 reset;		/* a session, since the last run */
	uint16_t	 differs;	/* a member with another plan, or 0 */
	uint64_t	 ordinary_run;	/* the last epoch that ran, not early */
};

uint64_t plan_digest(const struct dlm_ls *);
void	 plan_restart(struct dlm_ls *);

#endif /* CORE_DLM_PLAN_H */
