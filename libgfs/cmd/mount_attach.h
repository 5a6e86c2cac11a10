/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Attaches a volume to its mount point.  The underlying directory is never
 * exposed between a dead mount and its replacement, since programs would write
 * there.  Only umount(8) uncovers it.
 */

#ifndef GFS_MOUNT_ATTACH_H
#define GFS_MOUNT_ATTACH_H

#include "mount_opts.h"

/* Opens /dev/fuse.  Returns the descriptor, or -1 and a message. */
int	 mount_channel(char *why, size_t len);
/*
 * Creates a detached FUSE mount.  Returns its descriptor, or -1 and a message.
 */
int	 mount_make(const struct mount_opts *, const char *source, int fuse,
	    char *why, size_t len);
/* The same for mount_sync.h, of the type fuseblk; or -1 with errno. */
int	 mount_make_empty(int device, int fuse);
/*
 * Attaches the mount to o->dir.  A dead mount there is replaced atomically.
 * Before Linux 6.5 the dead mount stays beneath the new one, and a plain
 * umount(2) uncovers it.  Returns 0, or -1 and a message.
 */
int	 mount_attach(int mount, const struct mount_opts *, char *why,
	    size_t len);

/*
 * Call after the server has exited.  Invalidates the root's attributes, so that
 * every path lookup fails at once despite the kernel's caches.  Then aborts the
 * connection with that device number, and closes the channel.
 */
void	 mount_dead(int channel, dev_t);

#endif /* GFS_MOUNT_ATTACH_H */
