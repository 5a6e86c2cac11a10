/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A small volume with a random history, in memory, and a record of its files
 * and of the owners of its blocks.  The seed decides all.  Call these outside
 * of fibers.
 */

#ifndef REGRESS_AGED_H
#define REGRESS_AGED_H

#include "libgfs/check/walk.h"
#include "libgfs/tools/mkfs.h"
#include "volume.h"

/* A volume without these is fresh. */
enum aged_trait {
	AGED_GROWN,	/* by gfs_grow(), between two mounts */
	AGED_CRASHED,	/* its journal is dirty */
	AGED_REUSED,	/* the disk has remains of an earlier volume */
	AGED_NESTED,	/* a file is the image of another volume */
	AGED_TRAITS
};

enum { AGED_FILES = 1024, AGED_PATH = 256, AGED_ROOT = 0 };

/* One name.  A parent comes before its children. */
struct aged_file {
	char		 path[AGED_PATH];	/* "" for the root */
	unsigned	 parent;	/* index */
	uint64_t	 ino, size;
	uint32_t	 mode;
	uint64_t	 sum;		/* of contents and attributes */
	/* By aged_survey(). */
	bool		 whole, placed;
};

/* The blocks that damage can be aimed at. */
enum aged_target {
	AGED_START, AGED_GROUP, AGED_SYSTEM, AGED_JOURNAL, AGED_LOG,
	AGED_DIRECTORY, AGED_DINODE, AGED_TREE, AGED_DATA, AGED_CHANGED,
	AGED_TARGETS
};

struct aged {
	int		 fd;
	int		 earlier;	/* the disk before the last mount */
	uint64_t	 bytes;
	unsigned	 traits;	/* 1 << enum aged_trait */
	struct mkfs	 mkfs;
	struct aged_file files[AGED_FILES];
	unsigned	 nfiles;
	struct map	 owners;	/* block -> user's inode */
	struct map	 pointers;	/* blocks with a file's pointers */
	struct map	 journal;	/* blocks of journal0 */
	struct map	 logged;	/* inodes that the replay changes */
	struct aged_blocks {
		uint64_t	*v;
		size_t		 n;
	}		 targets[AGED_TARGETS];
};

void	 aged_make(struct aged *, uint64_t seed, unsigned traits);
void	 aged_free(struct aged *);
/* Mounts the volume read-only, and looks for each file; false: no mount. */
bool	 aged_survey(struct aged *);

#endif /* REGRESS_AGED_H */
