/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The state of a mount in progress, for mount.c and mount_journal.c.  Each step
 * returns 0, or an errno with a sentence in why.
 */

#ifndef MOUNTING_H
#define MOUNTING_H

#include "libgfs/common/fs.h"

struct mounting {
	struct gfs		*fs;
	const struct gfs_mount	*opts;
	struct dev		*dev;		/* NULL: opts names it */
	struct dev		*overlay;	/* of mount_in_memory() */
	int			(*guard)(void *, const struct gfs *);
	void			*guard_arg;
	char			*why;
	size_t			 whylen;
	bool			 advised;	/* why has a remedy already */
	bool			 first;
	/* A member that writes has confirmed our device. */
	bool			 writer;
	bool			 replayed;	/* a journal was dirty */
	struct gholder		 unchecked;	/* jindex_add.5 */
};

/* Describes a failure that has no sentence yet, and returns the error. */
int	 mount_say(struct mounting *, int error, const char *what);
int	 mount_lock(struct gfs *);

/* mount_journal.c, in the order of a mount. */
int	 mount_find_journal(struct mounting *);
int	 mount_own_journal(struct mounting *);
int	 mount_check_disk(struct mounting *);
int	 mount_replay(struct mounting *);

#endif /* MOUNTING_H */
