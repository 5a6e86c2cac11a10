/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The helpers that the sources of structures and operations share: meta.c.
 */

#ifndef GFS_OPS_H
#define GFS_OPS_H

#include <errno.h>

#include "damage.h"
#include "libgfs/format/dirent.h"
#include "libgfs/common/fs.h"

/* Log blocks of a change, besides what the allocator needs. */
enum {
	TR_DINODE = 1, TR_LEAF = 1, TR_EATTR = 1, TR_STATFS = 1,
	TR_QUOTA = 2
};

/* Withdraws for damage that damage.3 names.  Returns EIO. */
int	 fs_corrupt(struct gfs *, uint64_t blkno, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);
/* After the first change of an operation, ENOMEM, EIO and EUCLEAN withdraw. */
int	 fs_halfway(struct gfs *, int error);
/* EROFS or EIO when nothing may be written, else 0. */
int	 fs_writable(const struct gfs *);

/*
 * A new metadata block of this inode, already in the transaction, with its
 * header written and the rest zero.
 */
int	 meta_new(struct ginode *, uint64_t blkno, uint32_t type, struct bh **);
/* A metadata block that is there already, added to the transaction. */
int	 meta_change(struct ginode *, uint64_t blkno, uint32_t type,
	    struct bh **);

static inline bool
inode_is(const struct ginode *ip, uint32_t type)
{
	return (ip->mode & S_IFMT) == type;
}

static inline bool
inode_jdata(const struct ginode *ip)
{
	return (ip->diskflags & GFS2_DIF_JDATA) != 0;
}

/* The volume is full, or a quota. */
static inline bool
no_room(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

/* Bytes that fit behind the dinode. */
static inline uint32_t
stuffed_max(const struct gfs *fs)
{
	return fs->bsize - OD_DINODE_SIZE;
}

static inline struct timespec
inode_now(struct gfs *fs)
{
	uint64_t ns = env_wall_ns(fs->env);
	struct timespec ts;

	ts.tv_sec = (time_t)(ns / 1000000000u);
	ts.tv_nsec = (long)(ns % 1000000000u);
	return ts;
}

#endif /* GFS_OPS_H */
