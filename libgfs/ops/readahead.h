/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Read-ahead and write-behind for sequential access. */

#ifndef GFS_READAHEAD_H
#define GFS_READAHEAD_H

#include "libgfs/common/fs.h"

/* A program has read, or written, these bytes; the lock is still held. */
void	 readahead_read(struct ginode *, uint64_t off, size_t len);
void	 readahead_written(struct ginode *, uint64_t off, size_t len);
void	 readahead_written_direct(struct ginode *, uint64_t off, size_t len);
/* Reads the first len bytes ahead, and waits for the first block. */
void	 readahead_start(struct ginode *, uint64_t len);

#endif /* GFS_READAHEAD_H */
