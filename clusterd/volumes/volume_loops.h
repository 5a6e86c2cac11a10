/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The loop devices whose files lie on a volume.  No process has such a file
 * open.  These functions may block, so only children call them.
 */

#ifndef VOLUME_LOOPS_H
#define VOLUME_LOOPS_H

#include <sys/types.h>

#include <dirent.h>
#include <limits.h>

#include "base/compat.h"

struct loop_device {
	char	 node[32];	/* /dev/loopN */
	char	 file[PATH_MAX];	/* as the kernel names it */
	dev_t	 dev;		/* of that file; 0: unknown */
	int	 error;		/* why it is unknown */
	DIR	*list;
};

/*
 * Steps through the attached loop devices.  The struct starts zeroed, and holds
 * resources until this returns false.
 */
bool	 loops_next(struct loop_device *);
/* Does its file lie on the mount with this device number and mount point? */
bool	 loop_is_on(const struct loop_device *, dev_t, const char *dir);
/* Writes back those devices and their file systems; a failure sets error. */
void	 loops_flush(dev_t, const char *dir, char *error, size_t size);

#endif /* VOLUME_LOOPS_H */
