/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Writes a plan of the checker to its device, and takes it back; undo.c has the
 * rules.  The functions run in a fiber, and return 0 or an errno.
 */

#ifndef GFS_UNDO_H
#define GFS_UNDO_H

#include "check.h"

/*
 * NULL if an undo file may be saved under the path.  Otherwise the suffix, ""
 * or ".old", under which something else would be displaced.
 */
const char *undo_find_obstacle(const char *path);
/*
 * Saves what the plan will overwrite, durably.  An earlier file gets ".old".
 * EEXIST: there is an obstacle.
 */
int	 undo_save(const char *path, struct dev *, const struct check_result *);
/* Writes the plan.  A failure leaves mounts blocked, except under undo.6. */
int	 undo_commit(struct dev *, const struct check_result *);
/*
 * Loads the file into a new overlay on the device, which the caller closes.
 * EBADMSG: the file is damaged.  ESTALE: it belongs to another volume, or the
 * volume has changed since.
 */
int	 undo_load(const char *path, struct dev *, struct dev **old);
/* Writes that overlay.  Without unmark, the superblock keeps mounts away. */
int	 undo_restore(struct dev *, struct dev *old, bool unmark);

#endif /* GFS_UNDO_H */
