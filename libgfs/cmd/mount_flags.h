/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The kernel's flags of a mounted volume, for mount.gfs and umount.gfs. */

#ifndef GFS_MOUNT_FLAGS_H
#define GFS_MOUNT_FLAGS_H

#include "base/compat.h"

/* The options that the mount table shows for dir, or NULL; free(3) them. */
char	*mount_shown_options(const char *dir);
/* The flags of mount(2) among the options. */
unsigned long mount_parse_flags(const char *options);
/*
 * Waits until all changes of the volume are on stable storage.  Returns 0,
 * EROFS if its server cannot write, or another errno.
 */
int	 mount_commit(const char *dir);
/* Remounts with these flags, and commits for MS_RDONLY.  Prints any failure. */
bool	 mount_set_flags(const char *dir, unsigned long flags);

#endif /* GFS_MOUNT_FLAGS_H */
