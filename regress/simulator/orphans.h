/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The hooks of the world "orphans"; in other runs they do nothing. */

#ifndef SIM_ORPHANS_H
#define SIM_ORPHANS_H

#include "sim.h"

void	 orphans_draw(struct sim *);
void	 orphans_boot(struct sim *, unsigned node);
void	 orphans_event(struct sim *, const struct sim_event *);
/* ACT_BIND, a message or a close; false: it is for another client. */
bool	 orphans_deliver(struct sim *, unsigned node, const struct action *);
/* False: the daemon cannot stop yet, and node_stop() follows when it can. */
bool	 orphans_stop(struct sim *, unsigned node);
void	 orphans_engine_ends(struct sim *, unsigned node);
/* May no engine begin before the machine is reset? */
bool	 orphans_hold(const struct sim *, unsigned node);
void	 orphans_power_off(struct sim *, unsigned node);
/* Is a stop of some node still to come? */
bool	 orphans_restless(const struct sim *);
bool	 orphans_done(struct sim *, bool over);

#endif /* SIM_ORPHANS_H */
