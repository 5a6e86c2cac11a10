/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Writes files and directories straight to a device that is not mounted; system
 * files get the form that mkfs.gfs2 gives them.  layout.h has the superblock
 * and the resource groups.
 *
 * The caller owns the bitmaps: it allocates each dinode, and take() gives all
 * other blocks.  Nothing is read or flushed.  The functions run in a fiber, and
 * return 0 or an errno when their writes have ended.
 */

#ifndef GFS_BUILD_H
#define GFS_BUILD_H

#include "libgfs/env/dev.h"
#include "libgfs/format/layout.h"

struct builder {
	struct dev	*dev;	/* NULL: only allocate */
	uint32_t	 bsize;
	int64_t		 now;	/* seconds since 1970 */
	/* Allocates 1 to *n consecutive blocks, and sets *n; or ENOSPC. */
	int		(*take)(void *arg, uint64_t *n, uint64_t *blkno);
	void		*arg;
};

/* Fills a zeroed block, or the payload of a stuffed file, whose addr is 0. */
typedef void build_fill(const struct builder *, const void *arg, uint64_t lblk,
	    uint64_t addr, uint8_t *);

struct build_entry {
	const char	*name;	/* no NUL needed */
	unsigned	 len;
	unsigned	 type;	/* DT_* */
	struct inum	 num;
};

/* Bytes of one record in the file "quota", and of the file "inum". */
enum { BUILD_QUOTA_SIZE = 88, BUILD_INUM_SIZE = 8 };

/* A dinode of root's, with one link, the current time and no contents. */
void	 build_dinode(const struct builder *, struct dinode *,
	    const struct inum *, uint32_t mode, uint32_t flags);
/*
 * Writes a file of d->size bytes and its dinode.  It sets height, and adds the
 * blocks that it takes to d->blocks.  lblks: the n blocks that are no holes,
 * ascending; NULL: there are no holes.
 */
int	 build_tree(const struct builder *, struct dinode *d,
	    const uint64_t *lblks, size_t n, build_fill *, const void *arg);
/*
 * The same for a directory of any size.  The entries include "." and "..".  It
 * also sets size, depth, entries, nlink, the format and its flags.
 */
int	 build_entries(const struct builder *, struct dinode *d,
	    const struct build_entry *, size_t n);

/* How many blocks a journal takes, with its dinode and indirect blocks. */
uint64_t build_journal_blocks(uint32_t bsize, uint64_t bytes);
/* A clean journal. */
int	 build_journal(const struct builder *, const struct inum *,
	    uint64_t bytes);
/* An empty quota_changeN; 1 MB is usual. */
int	 build_quota_change(const struct builder *, const struct inum *,
	    uint64_t bytes);
/*
 * One of rindex, quota, statfs, inum, statfs_changeN and inum_rangeN.  data
 * NULL: zeroes.  format is GFS2_FORMAT_RI, GFS2_FORMAT_QU, or else 0.
 */
int	 build_file(const struct builder *, const struct inum *,
	    uint32_t format, const void *data, size_t len);
/*
 * A directory with "." and ".." and n more entries.  system: master, jindex or
 * per_node; else the root.
 */
int	 build_dir(const struct builder *, const struct inum *,
	    const struct inum *parent, bool system, const struct build_entry *,
	    size_t n);

#endif /* GFS_BUILD_H */
