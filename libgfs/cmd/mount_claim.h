/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * One mount of a volume at a time on a node.
 */

#ifndef GFS_MOUNT_CLAIM_H
#define GFS_MOUNT_CLAIM_H

#include "libgfs/tools/mount_lockfile.h"
#include "mount_opts.h"

#define MOUNT_THERE	-2

/*
 * Claims the volume that fd is open on, for as long as the descriptor that comes
 * back is open, here or in a child: a block device so that mkfs, fsck
 * and the kernel respect it, a file by flock(2).  hold is taken with it.
 *
 * Refused where the volume is mounted already, by us or the kernel; a mount that
 * is just ending is waited for, however much it has to write.  alone: no lock manager keeps others from it, so
 * that it is refused, too, if somebody else on this machine has claimed it.
 *
 * Returns the descriptor to go on with, and closes fd if it is another one.  -1:
 * refused, fd is closed, and why, of len bytes, has a sentence.  MOUNT_THERE: it
 * is on this very folder, since clusterd(8) has mounted it again while somebody
 * was about to do so; that one is told, and both are content.
 */
int	 mount_claim(int fd, const struct mount_opts *, bool alone,
	    struct hold *hold, char *why, size_t len);

/*
 * What stands between dir and a mount on it: 0, or ENOENT, ENOTDIR and the like;
 * ENOTCONN, if it is a mount whose process died; ETIMEDOUT, if it is one that does
 * not answer within 3 s, since its cluster has no quorum for example.
 */
int	 mount_dir_error(const char *dir);
/* If all processes of the mount on dir were killed, frees the programs that wait there. */
void	 mount_abort_killed(const char *dir);

#endif /* GFS_MOUNT_CLAIM_H */
