/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Wrong clocks, and nodes that are installed anew; see reinstall.c. */

#ifndef SIM_REINSTALL_H
#define SIM_REINSTALL_H

#include "sim.h"

void	 reinstall_draw(struct sim *);
uint64_t clock_read(const struct sim *, unsigned node);	/* us since 1970 */
/* Sets the clock of a node that starts, and returns its incarnation. */
uint64_t clock_boot(struct sim *, unsigned node);
/* The node's next incarnation is above this one. */
void	 clock_outlived(struct sim *, unsigned node, uint64_t inc);
/* The run would end now; true if a reinstallation follows instead. */
bool	 reinstall_begin_last(struct sim *);
/* True once that reinstallation has begun. */
bool	 reinstall_is_last(const struct sim *);
/* Takes the next step if it is due; true until the node has started anew. */
bool	 reinstall_advance(struct sim *);
bool	 reinstall_holds(const struct sim *, unsigned node);

#endif /* SIM_REINSTALL_H */
