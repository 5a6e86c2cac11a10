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
 * after an unmount: with a channel (else -1), nothing is aborted unless that is
 * still connected.
 */
void	 fuse_abort(dev_t dev, int channel);

#endif /* FUSE_ABORT_H */
