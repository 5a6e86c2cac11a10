/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The world "stagger": outages, after which things return one by one. */

#ifndef SIM_STAGGER_H
#define SIM_STAGGER_H

#include "sim.h"

/* Returns the number of nodes.  Without -n, it may also set two_node. */
unsigned stagger_draw_nodes(struct sim *);
void	 stagger_draw_worlds(struct sim *);
void	 stagger_draw_conf(struct sim *, struct conf *);
void	 stagger_draw_device(const struct sim *, struct conf *);
void	 stagger_draw(struct sim *);
/* Until the outage is over, no operator acts. */
bool	 stagger_is_running(const struct sim *);
/* Is the node dead, or without power? */
bool	 stagger_holds(const struct sim *, unsigned node);
/* Does a request wait for a quorum device that is out of reach? */
bool	 stagger_queues(const struct sim *);
/* Do the node's requests to the array wait? */
bool	 stagger_lacks_array(const struct sim *, unsigned node);
/* Does an oracle count the time, so that the driver must not fail by chance? */
bool	 stagger_is_timed(const struct sim *);
/* Runs the outage and the oracles; called every 20 ms. */
void	 chk_stagger(struct sim *);

#endif /* SIM_STAGGER_H */
