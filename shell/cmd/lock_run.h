/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Declarations shared by cmd_lock.c and lock_run.c. */

#ifndef LOCK_RUN_H
#define LOCK_RUN_H

#include "shell/ui/shell.h"

struct lock_job {
	struct shell	*sh;
	const char	*name;
	char *const	*argv;		/* the command */
	enum cl_mode	 mode;
	int64_t		 wait_ms;	/* -1: for ever; 0: --try */
	int64_t		 hold_ms;	/* --at-least */
	int64_t		 grace_ms;	/* from SIGTERM to SIGKILL */
	struct cl_lockspace *space;
	struct cl_lock	*lock;		/* NULL: not asked for, or gone */
	bool		 joined, granted;
	int		 error;		/* why there is no lock */
	char		 why[256];	/* the daemon's sentence, or "" */
};

/* Runs the command under the granted lock, and unlocks; the exit code. */
int	 lock_run(struct lock_job *);

#endif /* LOCK_RUN_H */
