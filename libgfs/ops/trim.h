/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Discards freed blocks, with the mount option discard. */

#ifndef GFS_TRIM_H
#define GFS_TRIM_H

#include "libgfs/common/fs.h"

/*
 * Start when
 * the volume may be written; stop after log_stop(), which frees the last ones.
 */
int	 trim_start(struct gfs *);
void	 trim_stop(struct gfs *);
/* For glops.c, before an rgrp's lock is released; its log is clean. */
void	 trim_leave(struct glock *);

#endif /* GFS_TRIM_H */
