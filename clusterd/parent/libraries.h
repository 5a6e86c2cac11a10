/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds out whether the daemon or a mount runs a library that an update has
 * replaced.  Reading the mappings of a mount may block, so a child does that,
 * and only after a change in a folder from which the daemon has a library.
 */

#ifndef LIBRARIES_H
#define LIBRARIES_H

#include "volumes/mounts.h"

#define OUTDATED_MAX	128

/* It starts zeroed. */
struct libraries {
	uint64_t stamp;			/* of the folders, at the last search */
	pid_t	 child;
	int	 fd;
	pid_t	 outdated[OUTDATED_MAX];
};

void	 libraries_poll(struct libraries *, const struct mounts *);
bool	 libraries_are_replaced(const struct libraries *, pid_t);
/* True if both files can be read, and have the same bytes. */
bool	 libraries_compare_files(const char *, const char *);

#endif /* LIBRARIES_H */
