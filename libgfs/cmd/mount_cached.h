/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Detects whether writes to a volume pass through this machine's page cache.
 * The kernel may flush them at any time, even after the mount has exited.  So
 * clusterd cannot confirm that the node has no write pending until it reboots.
 */

#ifndef GFS_MOUNT_CACHED_H
#define GFS_MOUNT_CACHED_H

#include "base/compat.h"

/* For an open device or file.  True if in doubt. */
bool	 mount_cached(int fd);

#endif /* GFS_MOUNT_CACHED_H */
