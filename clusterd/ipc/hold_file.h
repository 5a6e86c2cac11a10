/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The lock files in which mount.gfs publishes its state (mount_lockfile.h), and
 * which the daemon reads.  Each has one line: the state, whether clusterd
 * mounted it, the pid, the mount's device number or 0, and an enum hold_end.
 * Earlier versions neither write nor read that last number.  A list of locked
 * files may follow (libgfs/cmd/mount_locked.h).
 *
 * The worker keeps the cause of its end current, so the cause is final when the
 * worker exits, even by SIGKILL.  Its parent then removes the file.  After a
 * failure it keeps the line under the same name with a leading dot, which
 * earlier versions ignore, until the volume's next mount has served and ended.
 */

#ifndef HOLD_FILE_H
#define HOLD_FILE_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#define HOLD_DIR	"/run/mount.gfs"
/* The flags of mount.gfs; the daemon parses its command line, too. */
#define MOUNT_GFS_FLAGS	"dfno:rst:v"
/* The option by which clusterd marks the mounts of auto: true. */
#define MOUNT_CONFIGURED "comment=cluster.yaml"

enum hold_state {
	HOLD_STARTS = 1,
	HOLD_SERVES,
	HOLD_ENDS,	/* unmounted or stopped; writing back */
	HOLD_CLEAN,	/* all data is on disk */
	HOLD_LOCKED	/* exited, but a locked file is still open */
};

/* Why a mount has ended.  The numbers are stored. */
enum hold_end {
	/* Unmount or SIGTERM; or it never served, or is an earlier version. */
	HOLD_END_ASKED = 0,
	/* A new mount may succeed. */
	HOLD_END_KILLED,	/* killed or crashed while it served */
	HOLD_END_FAULT,		/* lost its daemon, its notifier or memory */
	HOLD_END_DISK,		/* a disk error that may pass */
	/* From here on, only an operator may mount the volume again. */
	HOLD_END_DAMAGE,
	HOLD_END_FENCED,	/* EBADE: a reservation conflict */
	HOLD_END_FOREIGN	/* mmp.7: another cluster uses the volume */
};

/* The offset of a u8 enum hold_writes.  Earlier versions leave it 0. */
#define HOLD_WRITES_AT	63

enum hold_writes {
	HOLD_WRITES_FINE = 0,
	HOLD_WRITES_HELD,	/* the array refuses them; the mount retries */
	HOLD_WRITES_LOST	/* the stop has dropped writes to mappings */
};

#define LOCKED_MAX	4096

/* The layout of the hold file.  line is written with pwrite(2). */
struct locked {
	char		 line[64];
	char		 dir[256];
	uint64_t	 dev;	/* of the mount; 0: no list */
	uint64_t	 more;	/* files that did not fit */
	uint64_t	 file[LOCKED_MAX];	/* 0: free */
};

/* Opens a running worker's file, which stays readable after its exit; or -1. */
int	 hold_open(pid_t worker);
/* These take that descriptor.  The device is 0 until the mount serves. */
dev_t	 hold_get_device(int fd);
bool	 hold_has_held_writes(int fd);
/* After the worker's exit: has it served, and not written everything? */
bool	 hold_has_lost_writes(int fd);

/* Call after the worker has exited.  Its parent may still run. */
enum hold_end hold_end_of(pid_t worker);
/* A worker rewrites its line each second while its disk does not answer. */
bool	 hold_is_fresh(pid_t worker);

#endif /* HOLD_FILE_H */
