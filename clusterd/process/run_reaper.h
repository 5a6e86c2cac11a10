/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The process between its starter (run.c, or the parent for a provider) and a
 * program, which kills all that the program leaves behind.
 */

#ifndef RUN_REAPER_H
#define RUN_REAPER_H

#include "base/compat.h"

enum reaper_request {
	ASK_TERM = 1,
	ASK_KILL
};

/* The program's exit status, as from waitid(2). */
struct reaper_status {
	int	 code, status;
};

struct reaper_args {
	const char *const *argv;
	const char *user;	/* NULL or "": unchanged */
	int	 in, out, err;	/* the program's */
	int	 ctl;		/* the channel */
	int	 procs, kill;	/* of its cgroup, or -1 */
	bool	 urgent;
	bool	 detaches;	/* see struct run_what */
};

/* The main function of the forked reaper. */
void	 run_reaper(const struct reaper_args *) NORETURN;
/* Kills and reaps all descendants. */
void	 reaper_end_children(void);

#endif /* RUN_REAPER_H */
