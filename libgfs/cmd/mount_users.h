/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the processes that use a mount, by its device number.  No request goes
 * to any file system: a dead one cannot answer, and others may hang.
 */

#ifndef GFS_MOUNT_USERS_H
#define GFS_MOUNT_USERS_H

#include "host/procfs.h"

/* The device number of the mount that contains path; 0 if unknown. */
dev_t	 users_device(int dirfd, const char *path);
/* A process that has a matching file open, or optionally mapped; or 0. */
int	 users_file(dev_t, bool mapped, procfs_match *, void *arg);
/*
 * A process that keeps the file system alive after its unmount here, or 0.
 * Sets *elsewhere if it is mounted in that process's namespace.
 */
int	 users_any(dev_t, bool *elsewhere);

#endif /* GFS_MOUNT_USERS_H */
