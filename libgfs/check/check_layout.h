/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Shared by check_super.c, check_layout.c and check_chain.c. */

#ifndef GFS_CHECK_LAYOUT_H
#define GFS_CHECK_LAYOUT_H

#include "check_int.h"

/* In bytes.  The padding between two groups is less than a group. */
#define CHECK_PADDING		((uint64_t)4 << 20)
#define CHECK_GROUP_MAX		((uint64_t)2 << 30)
#define CHECK_SEARCH_MAX	(4 * CHECK_GROUP_MAX)

/* The remedy if no layout is found. */
#define CHECK_NO_LAYOUT \
	"try fsck.gfs2 on a copy of the device, " \
	"or restore the volume from a backup"

struct reach_run {
	uint64_t	 from, to;
};

/* The inodes that names lead to, and their blocks.  Zero all but c. */
struct reach {
	struct check	*c;
	bool		 known;		/* check_reach() has filled the rest */
	bool		 whole;		/* no directory is damaged */
	struct map	 named;		/* by address: its type + 1 */
	struct addrs	 inodes;	/* the sound ones, ascending */
	VEC(struct reach_run) runs;	/* ascending, with the dinodes */
};

/* The space in which the survey has found no header. */
struct gap {
	uint64_t	 from;		/* the place of the lost header */
	uint64_t	 before;	/* the size of the group before; or 0 */
	uint64_t	 scan, to;	/* the blocks to search */
	uint64_t	 end;		/* of the volume, by statfs; or more */
};

/* Only a header with a checksum describes its group. */
bool	 check_describes(const uint8_t *, uint32_t bsize, uint64_t addr,
	    struct rindex *, uint32_t *skip);
/* The same for a block of the device. */
bool	 check_header(struct check *, uint64_t addr, struct rindex *,
	    uint32_t *skip);
/* Reads all inodes, once.  The volume must have no groups yet. */
void	 check_reach(struct reach *);
void	 check_reach_free(struct reach *);
bool	 check_reaches(struct reach *, uint64_t from, uint64_t to);
/* chain.1.  Above 0: the group is of this volume; below 0: it is not. */
int64_t	 check_score(struct reach *, const struct rindex *);
/* The first header of this volume in the gap, or 0. */
uint64_t check_choose(struct reach *, const struct gap *);
/* chain.5; the headers are given in bytes. */
void	 check_refuse_rivals(struct check *, uint64_t first, uint64_t second);

#endif /* GFS_CHECK_LAYOUT_H */
