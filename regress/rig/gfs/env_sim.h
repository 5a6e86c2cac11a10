/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Disk faults for tests on the simulated host.  Without a judge callback a
 * request executes when it is submitted.  With a judge and a latency it
 * executes at its start or its end, depending on the seed, and the judge
 * decides the outcome.  A failed write may still execute, partly and over newer
 * writes, as after a path failure, a controller reset or a power loss.
 */

#ifndef GFS_ENV_SIM_H
#define GFS_ENV_SIM_H

#include "libgfs/env/env.h"

struct sim_fate {
	int		 error;		/* reported errno; 0: success */
	uint64_t	 lands; /* when a failed write lands; 0: never */
	bool		 torn;		/* each sector lands or not */
};

/* fd identifies the mount: each has its own descriptor. */
typedef struct sim_fate (*env_sim_judge)(void *arg, int fd, enum io_op,
	    uint64_t off, size_t len);
void	 env_sim_disk(struct env *, env_sim_judge, void *arg);
/* Every request takes this long, so virtual time counts round trips. */
void	 env_sim_fixed(struct env *, unsigned us);
/*
 * Reads of this descriptor copy from a mapping, which is cheaper than pread(2).
 * The file must stay open, and must not shrink, until the next call.
 */
void	 env_sim_map(int fd);

#endif /* GFS_ENV_SIM_H */
