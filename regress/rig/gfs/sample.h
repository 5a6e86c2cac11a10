/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A tree with every kind of block, for tests of the checker.  Each regular file
 * can be recognized by its contents, wherever a repair puts it.  It needs no
 * ATF, so that the fuzz target can use it.
 */

#ifndef REGRESS_SAMPLE_H
#define REGRESS_SAMPLE_H

#include "libgfs/common/gfs.h"

/* The first files; "many/..." follow.  TOP has the second name dir/link. */
enum {
	SAMPLE_TOP, SAMPLE_MID, SAMPLE_DEEP, SAMPLE_BIG, SAMPLE_BIG2,
	SAMPLE_ATTR, SAMPLE_ATTR2, SAMPLE_LIST, SAMPLE_LIST2,
	SAMPLE_MAX = 1024
};
/* dir, dir/sub, dir/sub/deep; and two hashed ones. */
enum { SAMPLE_D_DIR, SAMPLE_D_SUB, SAMPLE_D_DEEP, SAMPLE_D_MANY,
	SAMPLE_D_CLASH, SAMPLE_DIRS };

struct sample {
	unsigned	 bsize, n;
	uint64_t	 dirs[SAMPLE_DIRS];
	struct sample_file {
		char		 path[280];
		uint64_t	 ino;
		bool		 whole, placed;	/* by sample_survey() */
	}		 files[SAMPLE_MAX];
};

/*
 * Makes n files, 64 or more.  32 names in "clash" share this many bits of their
 * hashes; 17 give the largest hash table, and a chain of leaves.
 */
void	 sample_make(struct sample *, struct gfs *, unsigned bsize, unsigned n,
	    unsigned bits);
/* Searches the whole tree, which may be damaged; returns the whole files. */
unsigned sample_survey(struct sample *, struct gfs *);

#endif /* REGRESS_SAMPLE_H */
