/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The load of a mount, which the mount sends to the engine every second in an
 * M_MOUNT_LOAD.  `top`, `why fs` and the metrics show it.
 */

#ifndef FS_LOAD_H
#define FS_LOAD_H

#include "base/buf.h"

enum {
	LOAD_BUCKETS = 12,
	LOAD_FILES = 8,
	LOAD_PATH_SIZE = 256,
	LOAD_BYTES_MAX = 4096	/* encoded */
};

/* The whole time of a call, and two disjoint parts of that time. */
enum load_part { PART_CALL = 0, PART_DISK, PART_LOCK, LOAD_PARTS };

/* The first counters are the us of each part, also of unfinished calls. */
enum load_counter {
	LOAD_CALLS = LOAD_PARTS,	/* finished */
	LOAD_READ, LOAD_WRITTEN,	/* bytes */
	LOAD_REQUESTS, LOAD_REQUEST_US,	/* to the disk; their time so far */
	LOAD_MOVES,			/* requests of other nodes for inodes */
	LOAD_CLOCK_US,
	LOAD_COUNTERS
};

struct load_histogram {
	uint64_t	 calls[LOAD_BUCKETS];	/* finished; not cumulative */
	uint64_t	 sum_us;
};

struct load_file {
	uint64_t	 inode;		/* 0: the entry is unused */
	uint64_t	 rate;		/* moves a second */
	uint64_t	 path_age_us;	/* since the mount learned the path */
	char		 path[LOAD_PATH_SIZE];	/* "": not known */
};

struct fs_load {
	uint64_t	 total[LOAD_COUNTERS];	/* since the mount began */
	uint64_t	 recent[LOAD_COUNTERS];	/* of the last few seconds */
	uint64_t	 unfinished;		/* calls */
	struct load_histogram histograms[LOAD_PARTS];
	struct load_file files[LOAD_FILES];
};

/* The upper bounds of the buckets. */
extern const struct load_bound {
	uint64_t	 us;
	const char	*seconds;
} load_bounds[LOAD_BUCKETS];

void	 fs_load_put(struct wbuf *, const struct fs_load *);
/* Returns false if malformed.  A later version may append fields. */
bool	 fs_load_get(struct rbuf *, struct fs_load *);

#endif /* FS_LOAD_H */
