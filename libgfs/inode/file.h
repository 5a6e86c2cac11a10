/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads and writes a file's data through the block cache. */

#ifndef GFS_FILE_H
#define GFS_FILE_H

#include "libgfs/common/fs.h"

/* The caller holds the inode's lock. */
int	 file_read(struct ginode *, void *, size_t len, uint64_t off,
	    size_t *got);
/* Zeroes from off to the end of its block, if that block exists. */
int	 file_zero_tail(struct ginode *, uint64_t off);

/* Sets the times for an overwrite of blocks, in a transaction of its own. */
int	 file_touch(struct ginode *);
/* A stuffed file gets blocks, in a transaction of its own. */
int	 file_unstuff(struct ginode *);
/*
 * Zeroes existing or new blocks, in one transaction; the size stays.  done: the
 * bytes written.  Not for stuffed files.
 */
int	 file_write_zeroes(struct ginode *, uint64_t off, uint64_t len,
	    uint64_t *done);

/* In transactions of its own; adds to *put, also before an error. */
int	 file_write_some(struct ginode *, const uint8_t *, size_t len,
	    uint64_t off, size_t *put);
/* In transactions of its own, as gfs_write(): all of it or an error. */
int	 file_write(struct ginode *, const uint8_t *, size_t len, uint64_t off);
/*
 * In a transaction, for logged data whose blocks are there, and in the cache.
 */
int	 file_overwrite(struct ginode *, const uint8_t *, size_t len,
	    uint64_t off);
/*
 * Adds to the end of a file whose data is logged, inside a transaction with
 * room reserved in ip->res; spare more bytes get their block, too.  The last
 * block must be in the cache.
 */
int	 file_append(struct ginode *, const uint8_t *, size_t len,
	    size_t spare);

#endif /* GFS_FILE_H */
