/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lists the processes with an open or mapped file, or a working or root
 * directory, on a volume.  Device numbers are compared, so bind mounts and
 * containers count.  Also lists the loop devices, overlays and containers'
 * mounts that use it.  Reading /proc may block, so only children call these.
 */

#ifndef VOLUME_USERS_H
#define VOLUME_USERS_H

#include "base/buf.h"
#include "volume_loops.h"

/* Does this user, or the job that this ancestor leads, end in time? */
typedef bool volume_user_ends(const void *arg, pid_t, bool ancestor);

/* The reader has any number of mount points.  True if a process is listed. */
bool	 volume_users(struct rbuf *, volume_user_ends *, const void *arg,
	    char *text, size_t size);
void	 volume_users_of(const char *dir, char *text, size_t size);
/*
 * The users of earlier mounts on dir.  The file record keeps the device numbers
 * of those and of the present mount, also across a restart of the daemon.
 */
void	 volume_stale_users(const char *dir, const char *record, char *text,
	    size_t size);
/* Does the mount on dir have the file of this dead loop device? */
bool	 volume_has_loop_file(const char *dir, const struct loop_device *);

#endif /* VOLUME_USERS_H */
