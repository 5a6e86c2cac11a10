/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state that the guard's three files share; guard.c has the rules. */

#ifndef GFS_GUARD_INT_H
#define GFS_GUARD_INT_H

#include "guard.h"
#include "mount_lockfile.h"

/* The device, and loop devices and files with the same blocks. */
#define GUARD_PATHS	16

struct guard_cluster;

struct guard {
	struct tool	*tool;
	struct guard_opts opts;
	int		 fd;
	struct dev	*dev;
	struct sb	 sb;		/* bsize 0: not valid */
	uint8_t		*sb_bytes;	/* DEV_ALIGN of them, as first read */
	struct log_header *heads;	/* seq 0: unreadable */
	unsigned	 nheads;
	char		*why;		/* of the call under way */
	size_t		 whylen;
	bool		 mounts;	/* guard.6 */
	bool		 only_replays;	/* guard.7 */
	bool		 overrides;	/* guard.7 */

	/* guard_local.c */
	struct claim {
		struct hold hold;
		int	 fd;
	}		 claims[GUARD_PATHS];
	unsigned	 nclaims;
	char		 unclaimed[GUARD_WHY];	/* why a claim failed, or "" */

	/* guard_cluster.c */
	struct guard_cluster *cluster;
	bool		 live;		/* a member provably uses dev */
	uint32_t	 copy_of;	/* the table that last proved a copy */
	char		 lost[320];	/* why no write is permitted, or "" */
};

/* Puts the sentence into g->why, and returns the error. */
int	 guard_say(struct guard *, int error, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);

/* guard.1.  A claim that fails for an unknown reason only sets g->unclaimed. */
int	 guard_claim(struct guard *);
void	 guard_unclaim(struct guard *);

/*
 * guard.2.  ENOTCONN: there is no daemon, or it has no quorum, or its cluster
 * is not that of the table.  *group is the group that the cluster knows
 * (mmp.8).
 */
int	 guard_hold(struct guard *, const char *table, uint64_t *group);
/* After that: lm_ops.has_machine for a struct guard. */
bool	 guard_has_machine(void *guard, uint32_t machine);
/* Refuses if the device is mounted under the table with this od_crc32(). */
int	 guard_other_table(struct guard *, uint32_t sum);
/* Returns when g->lost is up to date. */
void	 guard_poll(struct guard *);
void	 guard_leave(struct guard *);

#endif /* GFS_GUARD_INT_H */
