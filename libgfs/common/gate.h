/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The gate at which changes wait while the volume is frozen.  See gate.c. */

#ifndef GFS_GATE_H
#define GFS_GATE_H

#include "libgfs/env/env.h"

struct gfs;
struct ginode;

enum gate_state {
	GATE_OPEN = 0,
	GATE_CLOSING,	/* changes finish, and mapped pages are written back */
	GATE_CLOSED,	/* only the freezing fiber changes the volume */
	GATE_FROZEN	/* the journal is clean, or about to be */
};

/* gate.6: how the long work of a change reacts to a freeze. */
enum gate_manner {
	GATE_FINISH = 0,
	GATE_RESTART,	/* a program's call: see gate_restart() */
	GATE_DEFER	/* a deleter, which also stops for an unmount */
};

struct gate {
	enum gate_state	 state;		/* set by freeze.c */
	bool		 wanted;	/* a freeze is coming, or has come */
	bool		 ending;	/* so is the unmount */
	unsigned	 inside;	/* fibers */
	unsigned	 needy;		/* of those: gate.7 */
	uint64_t	 finished;	/* blocks: gate.8 */
	uint64_t	 since, until;	/* us: of the freeze */
	char		 asker[24];	/* the host that has asked for it */
	struct waitq	 wq;		/* the state has changed */
};

/*
 * Begins a change, before its first glock; ip is the file whose contents or
 * attributes change, or NULL.  Waits while the volume is frozen.  Returns 0,
 * EINTR, or the error of fs_writable().  Calls may nest.
 */
int	 gate_enter(struct gfs *, const struct ginode *ip);
/* The same for work that can be put off: false instead of a wait or error. */
bool	 gate_try(struct gfs *);
void	 gate_leave(struct gfs *);
/* Waits as gate_enter() does, but does not enter.  0, EINTR or EIO. */
int	 gate_await(struct gfs *, const struct ginode *ip);
/* One step of that wait, for a caller with a condition of its own. */
int	 gate_await_change(struct gfs *);
/* Would that wait? */
bool	 gate_blocks(const struct gfs *, const struct ginode *ip);

/* gate_enter() for a caller that repeats its change while gate_restart(). */
int	 gate_begin(struct gfs *, const struct ginode *ip);
/* After gate_leave().  If *error is ERESTART, waits for the thaw. */
bool	 gate_restart(struct gfs *, const struct ginode *ip, int *error);
/* Inside the gate.  Returns the old manner. */
enum gate_manner gate_set_manner(enum gate_manner);
/* Between the steps of work on so many blocks: 0, ERESTART or EINTR. */
int	 gate_check(struct gfs *, uint64_t blocks);
#define GATE_LONG	UINT64_MAX
/* Would the deleter of a large file stop now? */
bool	 gate_defers(const struct gfs *);
/* gate.7.  Returns whether the change is a program's, and not the mount's. */
bool	 gate_need_space(struct gfs *);

#endif /* GFS_GATE_H */
