/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A volume outside the storage fence; see coverage.c. */

#ifndef SIM_COVERAGE_H
#define SIM_COVERAGE_H

#include "sim.h"

/* The step of SE_RESERVE that belongs to coverage_event(). */
#define COVERAGE_STEP	99

struct sim_coverage {
	bool	 on;
	uint64_t gap_at;		/* when the volume gets the disk */
	uint64_t judged[SIM_NODES_MAX];	/* the last mount that was covered */
	uint64_t warned[SIM_NODES_MAX];	/* ... that was told of the gap */
	uint64_t spread[SIM_NODES_MAX];	/* ... and has told the members */
};

/* Gives the storage fence a list of disks in some runs. */
void	 coverage_draw(struct sim *, struct sim_coverage *,
	    struct conf_device *);
void	 coverage_event(struct sim *, struct sim_coverage *);
bool	 coverage_misses(const struct sim *, const struct sim_coverage *,
	    unsigned node);
/* reserve.c: does the node's mount write on without its key? */
bool	 reserve_misses_mount(const struct sim *, unsigned node);

#endif /* SIM_COVERAGE_H */
