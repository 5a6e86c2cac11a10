/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs a scrub beside a simulated mount, in vol_run(). */

#ifndef REGRESS_SCRUBBER_H
#define REGRESS_SCRUBBER_H

#include "libgfs/check/scrub.h"
#include "libgfs/inode/ops.h"

struct scrubber {
	struct gfs	*fs;
	int		 fd;		/* the image */
	unsigned	 part;		/* 0: as in gfs(8) */
	unsigned	 percent;	/* 0: 100 */
	size_t		 memory;	/* 0: plenty */
	uint64_t	 seed;
	/* May be NULL.  Before each call of the mount, and after each pass. */
	void		(*on_call)(const struct scrub_call *);
	void		(*on_pass)(void);

	struct scrub_result result;
	unsigned	 classes;	/* a bit for each that was reported */
	struct scrub_damage first;
};

int	 scrubber_run(struct scrubber *);

#endif /* REGRESS_SCRUBBER_H */
