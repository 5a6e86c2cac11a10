/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The open files of a mount with pagecache.  See fuse_listed.c. */

#ifndef GFS_FUSE_LISTED_H
#define GFS_FUSE_LISTED_H

#include "base/compat.h"

/* The longest wait for the drop of all listed files. */
#define LISTED_DROP_S 20

/* Call before the processes of the mount are forked.  0 or an errno. */
int	 listed_init(void);
/* Adds a node id that is not listed.  False if there is no room. */
bool	 listed_add(uint64_t id);
void	 listed_remove(uint64_t id);
bool	 listed_is_empty(void);
/* Calls drop for each id, and then removes that id. */
void	 listed_drain(void (*drop)(uint64_t id));

#endif /* GFS_FUSE_LISTED_H */
