/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Aborts the kernel's connection of a FUSE mount whose processes were killed.
 * A killed gfs-teller may wait in the kernel for a request that stays unread;
 * its descriptor keeps the connection, and so every program on the mount waits,
 * too.
 */

#ifndef FUSE_ABORT_H
#define FUSE_ABORT_H

#include <sys/types.h>

/*
 * As root; dev is the device number of the mount.  The kernel reuses the number
 * after an unmount.  So if channel is not -1, the mount is aborted only while
 * that descriptor is still connected.
 */
void	 fuse_abort(dev_t dev, int channel);
/*
 * As root: aborts the connection of each mount whose file in the directory
 * (HOLD_DIR) is unlocked.  The number in that file may have been reused, so
 * either the mount table must still show the file's volume with that number, or
 * a killed gfs-teller must have the file open.  The teller's blocked call keeps
 * the number in use, also after a lazy unmount.
 */
void	 fuse_abort_killed(const char *holds);

#endif /* FUSE_ABORT_H */
