/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The callbacks of each type of glock. */

#ifndef GFS_GLOPS_H
#define GFS_GLOPS_H

#include "libgfs/common/fs.h"

const struct glock_ops *glops_for_type(enum glock_type);

#endif /* GFS_GLOPS_H */
