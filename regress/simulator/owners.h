/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The world "owners"; see owners.c. */

#ifndef SIM_OWNERS_H
#define SIM_OWNERS_H

#include "sim.h"

void	 owners_draw(struct sim *);
/* Sends M_LS_OWNER once after each join. */
void	 owners_announce(struct sim *, unsigned node, struct sim_client *);
/* True: the client waits for a request, and leaves this lock as it is. */
bool	 owners_blocked(struct sim *, unsigned node, const struct sim_client *,
	    const struct sim_lock *);
/* Moves a new lock to another resource, and returns further flags for it. */
void	 owners_resource(struct sim *, const struct sim_client *,
	    struct sim_lock *);
uint32_t owners_flags(struct sim *);
/* A node has made a step, or has traced a line. */
void	 chk_owners_step(struct sim *);
void	 chk_owners_line(struct sim *, unsigned node, const char *line);
void	 chk_live_owners(struct sim *);

#endif /* SIM_OWNERS_H */
