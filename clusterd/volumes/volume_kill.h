/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Kills the programs of a volume's dead mounts, for the key kill_stale. */

#ifndef VOLUME_KILL_H
#define VOLUME_KILL_H

#include <sys/types.h>

/* Each stage includes those before it. */
enum kill_stage {
	KILL_NOBODY = 0,
	KILL_LOCKERS,		/* they prevent the next mount */
	KILL_WRITERS,
	KILL_CONTAINERS		/* and the users of loop devices */
};

/* Records that the mount on dir has this device number now. */
void	 volume_record_device(const char *rundir, const char *dir, dev_t);
/*
 * Searches all processes once, and prints a line on standard error for each
 * kill.  live is the present mount on dir, or 0.  Only children call this,
 * because it may block.
 */
void	 volume_kill(const char *rundir, const char *dir, dev_t live,
	    enum kill_stage);

#endif /* VOLUME_KILL_H */
