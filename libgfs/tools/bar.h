/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The progress bar of fsck.gfs and gfs scrub, on the standard error. */

#ifndef GFS_BAR_H
#define GFS_BAR_H

#include "base/compat.h"

struct bar {
	unsigned	 shown;		/* 0: the bar is not on the screen */
};

/* Draws "WORD ROUND [===   ] 50%", unless it is there.  Rounds count from 1. */
void	 bar_show(struct bar *, const char *word, unsigned round, uint64_t done,
	    uint64_t total);
/* Erases the bar.  Call this before any other output. */
void	 bar_clear(struct bar *);

#endif /* GFS_BAR_H */
