/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Declarations shared by cmd_lock.c, lock_run.c and lock_signal.c. */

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
	int64_t		 grace_ms;	/* until SIGKILL, in a planned end */
	int64_t		 hurry_ms;	/* ... and after a failure */
	bool		 movable, signal_main;
	bool		 must_end;	/* at a standby or a stop of clusterd */
	bool		 failed;	/* movable, and not stopped */
	struct cl_lockspace *space;
	struct cl_lock	*lock;		/* NULL: not asked for, or gone */
	bool		 joined, granted;
	int		 error;		/* why there is no lock */
	char		 why[256];	/* the daemon's sentence, or "" */
};

/* Runs the command under the granted lock, and unlocks; the exit code. */
int	 lock_run(struct lock_job *);

/* lock_signal.c.  A process that gets the signals of our process group. */
struct group_probe {
	pid_t		 pid;		/* -1: there is none */
	int		 fd;
};

/* The signals in question must be blocked. */
void	 probe_start(struct group_probe *, const struct lock_job *);
bool	 probe_has_signal(const struct group_probe *, int sig);
void	 probe_stop(struct group_probe *);

/* signalled: a process group that has had the signal, or one of these. */
enum { NO_GROUP = -1, ALL_GROUPS = 0 };

void	 signal_process(pid_t, int sig, pid_t signalled);
void	 signal_children(int sig, pid_t signalled);
void	 terminate_descendants(pid_t signalled);

#endif /* LOCK_RUN_H */
