/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Preallocated blocks behind a file's end. */

#ifndef GFS_FALLOC_H
#define GFS_FALLOC_H

#include "libgfs/common/fs.h"

/*
 * Before the file grows over bytes that are not written, zeroes the blocks
 * that it has between its size and end.  In its lock; own transactions.
 */
int	 falloc_clear(struct ginode *, uint64_t end);

#endif /* GFS_FALLOC_H */
