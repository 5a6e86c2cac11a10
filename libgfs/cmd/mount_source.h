/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Chooses the source of a shared mount, its first field in the mount table.
 * Samba identifies files by that text, so all nodes need the same.  The plain
 * source is the path of the disk that was opened.  The common source is a link
 * to that path, named after the lock table.
 *
 * A path that the operator or fstab gives stays the source, since mount -a
 * looks for it.  For other mounts the first rule that applies decides:
 *
 * mount_source.1  Another node has a plain source: so has this mount, because
 *     earlier releases know no other kind.  It takes that node's path if the
 *     path leads to the same disk here.
 * mount_source.2  Another node has the common source: so has this mount.
 * mount_source.3  The first mount takes the common source if mount.gfs has
 *     searched for the path, and if every member knows these rules.
 *
 * The sources can still differ, as when an earlier release joins later.
 * `health` compares them.
 */

#ifndef GFS_MOUNT_SOURCE_H
#define GFS_MOUNT_SOURCE_H

#include "mount_opts.h"

/*
 * Call once, as root and in a fiber, when the mount is in the lockspace of
 * table.  searched says that o->device was found for a tag, or is the map of a
 * given path.
 */
const char *source_choose(const struct mount_opts *o, const char *table,
	    bool searched);

#endif /* GFS_MOUNT_SOURCE_H */
