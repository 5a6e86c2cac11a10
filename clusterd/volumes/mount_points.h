/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The mount points of this node's automatic volumes.  The daemon records those
 * of the revision in force for mount.clusterd, which runs before /var is
 * mounted.  So the record is beside cluster.yaml, in the file ".mounts":
 *
 *   1 NODE-ID CLUSTER
 *   NAME user|kernel MOUNT-POINT
 *   ...
 *   - serve corosync		if cluster.yaml has that
 */

#ifndef MOUNT_POINTS_H
#define MOUNT_POINTS_H

#include "config/conf.h"

/* Starts zeroed.  Of an entry only the name, driver and mount point are set. */
struct mount_points {
	uint16_t	 node;		/* 0: unknown */
	char		 cluster[CONF_NAME_MAX + 1];
	bool		 serves;
	unsigned	 n;
	struct conf_fs	 fs[2 * CONF_FS_MAX];
};

/* Adds the node's automatic volumes, except on mount points that it has. */
void	 mount_points_add(struct mount_points *, const struct conf *);
/* dir is from cover_resolve(). */
bool	 mount_points_has(const struct mount_points *, const char *dir);
bool	 mount_points_equal(const struct mount_points *,
	    const struct mount_points *);
/* False if there is no record. */
bool	 mount_points_read(struct mount_points *, const char *conffile);
/* 0, or -1 with errno. */
int	 mount_points_write(const struct mount_points *, const char *conffile);
void	 mount_points_remove(const char *conffile);

#endif /* MOUNT_POINTS_H */
