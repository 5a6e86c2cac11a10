/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The world "early" and its oracles.  Other worlds run as without it. */

#ifndef SIM_EARLY_H
#define SIM_EARLY_H

#include "sim.h"

void	 early_draw(struct sim *);
/* Raises the timeouts of the fence devices. */
void	 early_slow_devices(const struct sim *, struct conf *);
unsigned early_resources(const struct sim *);
/* Clients use no other service, which makes most seeds cheaper. */
bool	 early_only_locks(const struct sim *);
/* The node is cut off, and its clients release nothing. */
bool	 early_keeps_locks(const struct sim *, unsigned node);
void	 early_set_options(struct sim *, unsigned node, struct sim_client *);
/* The client cancels no new lock. */
bool	 early_is_patient(const struct sim *, const struct sim_client *);
/* Mostly false, because a leave ends an early run. */
bool	 early_may_leave(struct sim *);
/* Clients continue to work in the early run after the last death. */
bool	 early_prolongs(const struct sim *);

void	 chk_live_early(struct sim *);
/* done: an M_LS_DONE behind its lsid, which the daemon sent at that time. */
void	 chk_slots_kept(struct sim *, unsigned node, const struct sim_client *,
	    struct rbuf done, uint64_t at);
const char *early_get_space_name(const struct sim *);

#endif /* SIM_EARLY_H */
