/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps mkfs.gfs, gfs tune and fsck.gfs away from a mounted volume, and mounts
 * away from them; guard.c has the rules.  All functions run in a fiber of
 * tool_run(), and return 0 or an errno with a sentence in why, which does not
 * begin with the device's name.
 *
 * The order: guard_open(); read; guard_begin(); write; guard_end();
 * guard_close().  The device refuses writes outside of begin and end, and after
 * the guard has lost the cluster.
 */

#ifndef GFS_GUARD_H
#define GFS_GUARD_H

#include "libgfs/env/dev.h"
#include "libgfs/format/ondisk.h"
#include "tool.h"

#define GUARD_WHY	640	/* bytes that any sentence fits into */

struct gfs;
struct gfs_mount;
struct guard;

struct guard_opts {
	const char	*device;
	const char	*socket;	/* of clusterd; NULL: the usual one */
	/*
	 * NULL, or a lock table that the volume is known by.  It is guarded if
	 * the superblock is damaged.
	 */
	const char	*table;
	bool		 fresh;		/* a blank device is expected, too */
	bool		 readonly;	/* guard.3 does not apply */
	bool		 alone;		/* --alone: see guard.3 */
};

/*
 * Opens the device, whatever it holds.  EBUSY: the volume is in use, and why
 * names the node.  ENOTCONN: the volume's cluster cannot be asked.
 */
int	 guard_open(struct tool *, const struct guard_opts *, struct guard **,
	    char *why, size_t whylen);
struct dev *guard_dev(const struct guard *);
/*
 * The superblock at the time of guard_open(), or NULL if it is not valid.  Its
 * lockproto begins with "fsck_" if a tool was interrupted.
 */
const struct sb *guard_sb(const struct guard *);
/*
 * guard.4: makes the volume unmountable, then permits writes.  EBUSY: somebody
 * has written to it since guard_open(); it is unchanged.
 */
int	 guard_begin(struct guard *, char *why, size_t whylen);
/*
 * Flushes, writes the superblock with "lock_" in place of "fsck_", and flushes.
 * sb NULL: the superblock is the one that the device has now.
 */
int	 guard_end(struct guard *, const struct sb *, char *why, size_t whylen);
/* Why a write has failed with this error: the lost cluster, or the disk. */
const char *guard_strerror(const struct guard *, int error);
void	 guard_close(struct guard *);	/* NULL is allowed */

/*
 * gfs_mount() under guard.6; socket may be NULL.  ENOTUNIQ: the device may be a
 * copy, but no member has proved that.  After a success, why has a warning or "".
 */
int	 guard_mount(struct tool *, const struct gfs_mount *,
	    const char *socket, struct gfs **, char *why, size_t whylen);
/* The same for the replay that a read-only mount needs; see guard.7. */
int	 guard_replay(struct tool *, const struct gfs_mount *,
	    const char *socket, struct gfs **, char *why, size_t whylen);

/*
 * mount_inspect() of a device that a tool may have marked; needs no guard.  If
 * the superblock is valid, *sb has it, else its bsize is 0.
 */
int	 guard_inspect(struct env *, struct dev *, struct sb *, struct gfs **,
	    char *why, size_t whylen);

#endif /* GFS_GUARD_H */
