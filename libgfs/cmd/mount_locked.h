/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tracks the files that programs have locked, beyond the end of a mount.  When
 * the server exits, other nodes can get those locks.  A surviving program would
 * not notice if it reopened its files on a replacement mount, as a script under
 * flock(1) does with each command.  So the volume is not mounted again while
 * any process has such a file open.
 *
 * The list is part of the hold file, so it outlives all processes of the mount.
 */

#ifndef GFS_MOUNT_LOCKED_H
#define GFS_MOUNT_LOCKED_H

#include "libgfs/fuse/locked.h"
#include "libgfs/tools/mount_lockfile.h"

/*
 * Creates an empty list for the mount with that device number.  NULL if /run is
 * full; every file then counts as locked.
 */
struct locked *locked_new(const struct hold *, dev_t mount, const char *dir);
/*
 * For the owner of the hold file, after the mount on dir has exited.  Returns a
 * process that still uses a file that was locked there, or 0.
 */
int	 locked_user(const struct hold *, const char *dir);

#endif /* GFS_MOUNT_LOCKED_H */
