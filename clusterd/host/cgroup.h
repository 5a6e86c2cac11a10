/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs programs in cgroups (v2) below our own, so that all their descendants
 * can be killed.
 */

#ifndef CGROUP_H
#define CGROUP_H

#include "base/compat.h"

struct group {
	unsigned id;		/* 0: none */
	int	 procs, kill;	/* cgroup.procs, cgroup.kill; or -1 */
};

/*
 * Kills the processes that a predecessor with the same parent left in its
 * cgroups.  Without this call, or without cgroup v2, cgroup_new() makes none.
 */
void	 cgroup_init(void);
void	 cgroup_new(struct group *);
/* Kills the remaining processes, and removes the cgroup. */
void	 cgroup_end(struct group *);

#endif /* CGROUP_H */
