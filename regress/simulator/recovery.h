/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Recoveries of lockspaces: a world that interrupts them, and their oracles. */

#ifndef SIM_RECOVERY_H
#define SIM_RECOVERY_H

#include "sim.h"

/* interrupt.c */
void	 interrupt_draw(struct sim *);
bool	 interrupt_holds(const struct sim *, unsigned node); /* no boot */
void	 interrupt_traced(struct sim *, unsigned node, const char *line);
void	 interrupt_event(struct sim *, const struct sim_event *);

/* chk_recovery.c: after each step of a node */
void	 chk_recovery_step(struct sim *, unsigned node);

#endif /* SIM_RECOVERY_H */
