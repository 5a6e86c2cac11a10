/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The hold file, through which a node's commands find the mount of a volume.
 * The mount's processes keep it locked while they run, and record their state
 * in it.
 */

#ifndef GFS_MOUNT_LOCKFILE_H
#define GFS_MOUNT_LOCKFILE_H

#include <sys/stat.h>

#include "base/compat.h"
#include "ipc/hold_file.h"

struct hold {
	int	 fd;	/* -1: no file */
	char	 path[64];
};

struct hold_record {
	enum hold_state	 state;
	int		 pid;
	bool		 again;	/* remounted by clusterd(8) */
	dev_t		 dev;	/* from HOLD_SERVES on; 0: unknown */
	enum hold_end	 end;
	int		 tool;	/* set by the caller: hold_tool() */
};

/*
 * Locks the file for a new mount; children inherit the lock.  False if another
 * mount holds it, which hold_read() identifies.  If the file cannot be created,
 * returns true with h->fd -1.
 */
bool	 hold_take(struct hold *, const struct stat *volume);
/*
 * After hold_take(): marks the lock as that of a tool (guard.h), and leaves the
 * contents alone.  hold_tool() returns the pid of such a tool, or 0.
 */
void	 hold_as_tool(const struct hold *);
int	 hold_tool(const struct hold *);
/* Discards what the previous mount has left in the file. */
void	 hold_begin(const struct hold *);
/* Opens the file of an existing mount, if any. */
void	 hold_find(struct hold *, const struct stat *volume);
/* Has that mount exited? */
bool	 hold_is_free(const struct hold *);
void	 hold_write(const struct hold *, enum hold_state, bool again);
void	 hold_serves(const struct hold *, bool again, dev_t mount);
/* Records the cause, unless the mount has one already or has never served. */
void	 hold_ends(const struct hold *, enum hold_end);
/* False if no state was written yet. */
bool	 hold_read(const struct hold *, struct hold_record *);
/* Closes the file in this process; removes it if the mount has ended. */
void	 hold_close(struct hold *, bool ended);

#endif /* GFS_MOUNT_LOCKFILE_H */
