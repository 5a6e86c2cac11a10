/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The world "sick", and its oracles. */

#ifndef SIM_SICK_H
#define SIM_SICK_H

#include "sim.h"

unsigned sick_draw_nodes(const struct sim *);
void	 sick_draw(struct sim *);
/* Is this datagram lost?  Otherwise adds to its delay. */
bool	 sick_drops(struct sim *, unsigned from, unsigned to, unsigned link,
	    size_t len, uint64_t *delay);
void	 sick_traced(struct sim *, unsigned node, const char *line);
/* Called every 20 ms: starts the fault, and checks the healthy nodes. */
void	 chk_sick(struct sim *);

#endif /* SIM_SICK_H */
