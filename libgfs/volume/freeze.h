/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Freezes and thaws the volume on all nodes. */

#ifndef GFS_FREEZE_H
#define GFS_FREEZE_H

#include "libgfs/common/fs.h"

/*
 * Start as the last step of a mount.  Stop first; that waits for the
 * end of another node's freeze.
 */
int	 freeze_start(struct gfs *);
void	 freeze_stop(struct gfs *);
/* Ends a freeze that this mount has asked for.  Any context. */
void	 freeze_cancel(struct gfs *);

#endif /* GFS_FREEZE_H */
