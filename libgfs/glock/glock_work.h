/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What glock.c (holders, table) and glock_work.c (requests, demotion) share.
 */

#ifndef GFS_GLOCK_WORK_H
#define GFS_GLOCK_WORK_H

#include "libgfs/common/fs.h"

#define GLOCK_HOLD_US	50000	/* a grant that is in use is kept so long */
#define GLOCK_LINGER_US	2000	/* between two uses */
#define GLOCK_HASTY	64	/* demands at most, after it was kept in vain */
/* Long enough for the commit, after which it costs nothing to let go. */
#define GLOCK_EXPIRE_US	3000000
#define GLOCK_RETRY_US	20000	/* a request that was not to be had */
#define GLOCK_WORKERS	16	/* fibers that demote at the same time */
#define GLOCK_BYTES	1024	/* of the block cache for each glock that is kept */
#define GLOCK_LEAST	4096
#define GLOCK_MOST	900000	/* clusterd gives a million */

struct glockd {
	const struct glock_ops	*(*ops_for)(enum glock_type);
	STAILQ_HEAD(, glock)	 work;		/* demoting, no fiber yet */
	TAILQ_HEAD(glock_timers, glock) timers;	/* by hold_until */
	struct waitq		 wq;		/* the timer fiber */
	struct waitq		 idle;		/* glock_drop_all, glock_exit */
	unsigned		 fibers;	/* workers and the timer */
	unsigned		 workers;
	unsigned		 waiting;	/* W7 */
	unsigned		 nbusy;		/* glocks busy or demoting; callers in fence */
	unsigned		 rgrps;		/* glocks of that type */
	/* glock_absent.c */
	struct waitq		 fence;
	bool			 refusals;	/* since the last recovery */
	unsigned		 rootless;	/* seconds without the root's glock */
	/* idle.c */
	uint8_t			 round;
	unsigned		 calm;		/* idle.6: rounds */
	uint64_t		 round_at;	/* us; not before */
	enum glock_type		 next_type;	/* the round continues at this glock */
	uint64_t		 next_number;
	uint64_t		 quiet_until;	/* us: about refused requests */
	uint64_t		 read_at;	/* us: I4 of inode.c */
	bool			 paused;	/* demotions wait */
	bool			 dropped;	/* no request may follow */
	bool			 inline_work;	/* the timer fiber demotes */
	bool			 stop;
};

RB_PROTOTYPE(glock_tree, glock, node, glock_cmp)
int	 glock_cmp(const struct glock *, const struct glock *);

/* Does whatever can be done now; the glock may be gone afterwards. */
void	 glock_run(struct glock *);
void	 glock_free(struct glock *);
/* W7: the running demotion begins, or ends, to ask for other locks. */
void	 glock_work_waits(struct gfs *, bool begins);
/* Ends an expiry: somebody here or elsewhere wants it. */
void	 glock_keep(struct glock *);
/* Unused glocks beyond glock_table.max are asked to go. */
void	 glock_trim(struct gfs *);
/* A waiter leaves the queue with this result and is woken. */
void	 glock_fail(struct glock *, struct gholder *, int error);
/* glock_absent.c: the request in flight has ended with EHOSTDOWN. */
void	 glock_refuse(struct glock *);

#endif /* GFS_GLOCK_WORK_H */
