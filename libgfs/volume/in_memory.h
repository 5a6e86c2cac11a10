/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Mounts and replays whose writes go to an overlay (dev_overlay()); mount.c.
 * All run in a fiber, and return 0, or an errno and a sentence in why.
 */

#ifndef GFS_IN_MEMORY_H
#define GFS_IN_MEMORY_H

#include "libgfs/common/gfs.h"
#include "libgfs/env/dev.h"

/*
 * gfs_mount() of an open device, which stays open after gfs_unmount(); the
 * options device and fd are ignored.  An overlay needs lm_none.  A mount that
 * withdraws revokes the device's permit.
 */
int	 mount_dev(struct env *, struct dev *, const struct gfs_mount *,
	    struct gfs **, char *why, size_t whylen);

/*
 * A read-only gfs_mount() that replays dirty journals in memory.  A shared
 * volume that needs this must have no other member, and is then mounted without
 * locks: see mount_is_shared().
 */
int	 mount_in_memory(struct env *, const struct gfs_mount *, struct gfs **,
	    char *why, size_t whylen);
bool	 mount_is_shared(struct gfs *);

/*
 * Opens the master directory and the journals, without locks or a replay.  If
 * any journal could be opened, the result is set even with an error; it ends
 * with gfs_unmount().
 */
int	 mount_inspect(struct env *, struct dev *, struct gfs **, char *why,
	    size_t whylen);

/* The outcome for one journal. */
struct replayed {
	unsigned	 jid;
	bool		 dirty;		/* it was, and has been replayed */
	/*
	 * EUCLEAN: its file or log is damaged, and nothing of it was replayed.
	 * Any other error is one of the device, the scratch file or memory.
	 */
	int		 error;
	const char	*why;		/* a sentence, if there is an error */
};

/*
 * Replays every dirty journal to the device, and calls fn for each journal that
 * jindex names, in ascending order.  It takes no lock, and needs only the
 * superblock (with lock_dlm or lock_nolock), the master directory and jindex;
 * it fails if one of those is unusable.  A journal's error goes to fn alone.
 */
int	 mount_replay_all(struct env *, struct dev *,
	    void (*fn)(void *, const struct replayed *), void *arg, char *why,
	    size_t whylen);

#endif /* GFS_IN_MEMORY_H */
