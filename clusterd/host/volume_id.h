/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Identifies GFS2 volumes by their superblocks, and finds them by a tag:
 * UUID=uuid, or LABEL=lock table.  The disks themselves are read, because udev
 * and the page cache do not notice what another node has written.  So these
 * functions need root, and block while a disk does.
 */

#ifndef VOLUME_ID_H
#define VOLUME_ID_H

#include <limits.h>

#include "base/compat.h"

#define VOLUME_WHY	400	/* bytes that a message fits into */
/* These begin the lines on standard error before and after a long wait. */
#define VOLUME_WAITS	"waiting for the disk "
#define VOLUME_ANSWERED	"got an answer from the disk "

struct volume_id {
	char	 uuid[37];
	char	 label[65];	/* the lock table, safe for a terminal */
};

static inline bool
volume_is_tag(const char *name)
{
	return strncmp(name, "UUID=", 5) == 0 || strncmp(name, "LABEL=", 6) == 0;
}

/* Returns 0, EMEDIUMTYPE if the device holds no GFS2 volume, or an errno. */
int	 volume_read_id(const char *device, struct volume_id *);
bool	 volume_has_tag(const struct volume_id *, const char *tag);
/*
 * Copies the device of a tag to path, and any other name as volume_use_map()
 * leaves it.  For a tag, a device that is a part of another, such as a path of
 * a multipath map, is never chosen.  Returns 0; or a message, and ENOENT if no
 * device has the tag or ENOTUNIQ if several have.
 */
int	 volume_resolve(const char *name, char path[PATH_MAX],
	    char why[VOLUME_WHY]);
/* Replaces a path of a multipath disk by its map, if that exists. */
void	 volume_use_map(char path[PATH_MAX]);
/* Is this a path of a multipath disk, with or without a map?  Reads no disk. */
bool	 volume_is_one_path(const char *device);
/* Do both paths lead to one block device, or to one file? */
bool	 volume_same_device(const char *, const char *);
/* The same for a name that may be a tag. */
bool	 volume_names_device(const char *name, const char *device);

#endif /* VOLUME_ID_H */
