/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The checker of fsck.gfs.  It replays, checks and repairs a volume on an
 * overlay, and only reads the device; undo.h writes the result.  check.c has
 * the rules.
 */

#ifndef GFS_CHECK_H
#define GFS_CHECK_H

#include "libgfs/env/dev.h"
#include "libgfs/format/ondisk.h"

#define CHECK_MEMORY	((size_t)256 << 20)

/* The blocks that have refused a write of undo_commit() with a medium error. */
struct unwritable {
	uint64_t	 blocks[16];
	unsigned	 n;
};

struct check_opts {
	size_t		 memory;	/* bytes of maps; 0: CHECK_MEMORY */
	/* For a new superblock: NULL for none, "" for lock_nolock. */
	const char	*table;
	uint64_t	 group;		/* chain.5: a header's byte, or 0 */
	bool		 salvage;	/* check.4 */
	bool		 quota;		/* count the usage anew */
	bool		 quick;		/* stop if all journals are clean */
	/* NULL, or the plan replaces each journal with one of these blocks. */
	struct unwritable *unwritable;
	/* Each may be NULL.  A line has no control characters. */
	void		(*line)(void *arg, const char *);
	void		(*progress)(void *arg, unsigned sweep,
			    uint32_t groups_done, uint32_t groups);
	void		*arg;
};

struct check_result {
	/* The overlay with the repaired volume; the caller closes it. */
	struct dev	*plan;
	struct sb	 sb;		/* of the plan */
	struct unwritable *unwritable;	/* of the options */
	bool		 skipped;	/* by the option quick */
	bool		 sound;		/* the plan has passed a check */
	bool		 recounted;	/* by the option quota */
	unsigned	 replayed;	/* journals */
	uint64_t	 findings;	/* damage */
	uint64_t	 losses;	/* findings that cost users' data */
	uint64_t	 lost_inodes;
	uint64_t	 lost_bytes;	/* of files, at most */
	uint64_t	 salvageable;	/* inodes that the option would keep */
	bool		 lost_journal;	/* it may have been dirty */
	bool		 drastic;	/* check.5: the user must agree */
	uint64_t	 inodes, blocks, free_blocks;	/* of the plan */
	char		 why[256];	/* on failure */
};

/*
 * In a fiber.  Returns 0 whatever the damage; or an errno, and then no plan.
 * EMEDIUMTYPE: there is no usable superblock, and opts->table is NULL.
 */
int	 check_volume(struct env *, struct dev *, const struct check_opts *,
	    struct check_result *);

#endif /* GFS_CHECK_H */
