/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * mount -o remount: changes the kernel's flags, such as ro and nosuid, and
 * refuses to change an option of the server.
 */

#ifndef GFS_MOUNT_REMOUNT_H
#define GFS_MOUNT_REMOUNT_H

#include "base/compat.h"

/* Returns an exit code of mount(8), or -1 if no remount is requested. */
int	 mount_remount(int argc, char **argv);

#endif /* GFS_MOUNT_REMOUNT_H */
