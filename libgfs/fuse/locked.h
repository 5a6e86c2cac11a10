/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The files that programs may have locked.  See mount_locked.h. */

#ifndef GFS_LOCKED_H
#define GFS_LOCKED_H

#include "base/compat.h"
#include "ipc/hold_file.h"

void	 locked_add(struct locked *, uint64_t ino);
void	 locked_remove(struct locked *, uint64_t ino);

#endif /* GFS_LOCKED_H */
