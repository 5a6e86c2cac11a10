/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The status of a mount for operators: free space, blocked requests, an
 * unresponsive disk, and the files that nodes contend for.
 */

#ifndef GFS_STATS_H
#define GFS_STATS_H

#include "libgfs/glock/fault_report.h"

struct gfs;

#define STATS_FILES 32	/* files tracked; the least contended is evicted */

struct state {
	struct {
		uint64_t	 file;	/* 0: none */
		unsigned	 n;
		unsigned	 inherited; /* of n, from evicted files */
	}		 contended[STATS_FILES];
	struct {
		uint64_t	 file;	/* 0: none */
		unsigned	 rate;	/* handovers a second, at least 1 */
	}		 moved[LM_TURNS]; /* most often, in the last period */
	uint64_t	 moves;		/* the total of all files */
	uint64_t	 since;		/* us: start of the period */
	bool		 silent;	/* an unresponsive disk was logged */
	struct lm_state	 sent;
	struct troubles	 troubles;
};

/* Counts another node's request for an inode's glock. */
void	 stats_contended(struct gfs *, uint64_t file);
/* Sends the state to clusterd at once, as after a growth of the volume. */
void	 stats_grown(struct gfs *);
/* Every second: rereads the totals if another node may have changed them. */
void	 statfs_watch(struct gfs *);
/* Sends the final status; gfs_tell() is not called afterwards. */
void	 gfs_tell_end(struct gfs *);

#endif /* GFS_STATS_H */
