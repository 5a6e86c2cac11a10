/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Checks a volume while it is mounted; scrub.c has the rules. */

#ifndef GFS_SCRUB_H
#define GFS_SCRUB_H

#include "libgfs/env/dev.h"
#include "libgfs/volume/scrub_lend.h"

enum scrub_class {
	SCRUB_BAD_GROUP,	/* or the superblock, or the rindex */
	SCRUB_BAD_INODE,
	SCRUB_BAD_STATE,	/* the bitmap contradicts an inode */
	SCRUB_TWO_OWNERS,
	SCRUB_LEAK,
	SCRUB_BAD_ENTRY,
	SCRUB_BAD_LINKS
};

struct scrub_damage {
	enum scrub_class class;
	uint64_t	 inode;		/* or 0 */
	uint64_t	 blkno;
	char		 what[100];	/* a phrase */
};

struct scrub_result {
	unsigned	 passes;
	uint64_t	 damaged;	/* findings */
	uint64_t	 unreadable;	/* the block that ended it, or 0 */
	/* Of the last pass. */
	uint64_t	 inodes;
	uint64_t	 skipped;	/* inodes and groups; too busy */
	uint32_t	 undecided;	/* groups with suspects */
};

struct scrub_ops {
	/* scrub_serve() of the mount. */
	int	(*call)(void *, struct scrub_call *);
	void	(*damage)(void *, const struct scrub_damage *);
	/* After each pass. */
	void	(*progress)(void *, const struct scrub_result *);
	/* Within a pass, after some inodes or a group.  It may be NULL. */
	void	(*advance)(void *, const struct scrub_result *, uint32_t done,
		    uint32_t groups);
};

struct scrub_options {
	struct env	*env;
	struct dev	*dev;		/* the mount's, opened again */
	const struct scrub_ops *ops;
	void		*arg;
	unsigned	 percent;	/* of the time at work, from 1 */
	size_t		 memory;	/* bytes for the maps of groups */
	unsigned	 part;		/* most blocks read under one loan */
	uint64_t	 seed;
};

/*
 * In a fiber.  Returns 0 even if there is damage; ENXIO if the device is not
 * the mount's; or the error of a read or a call.  The caller ends the scrub in
 * the mount, by closing its file or by scrub_leave().
 */
int	 scrub_run(const struct scrub_options *, struct scrub_result *);

#endif /* GFS_SCRUB_H */
