/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Divides the time for which a fiber is suspended between the disk and locks.
 *
 * meter.1  A wait for the lock manager or another node counts for locks.
 * meter.2  In any other wait the fiber depends on work of this mount, often on
 *     that of another fiber.  That time counts for the disk while the disk has
 *     a request, else for locks while any fiber waits for a glock.
 * meter.3  No time counts twice.
 *
 * The scheduler passes on the times that it reads anyway.
 */

#ifndef GFS_METER_H
#define GFS_METER_H

#include "env.h"

/* Microseconds. */
struct meter_clocks {
	uint64_t	 now, disk, lock;
};

struct meter {
	struct meter_clocks clocks;	/* meter.2 */
	unsigned	 pending;	/* requests that the disk has */
	unsigned	 lock_waiters;
	uint64_t	 requests;	/* sent to the disk */
	uint64_t	 request_us;	/* their time, also of pending ones */
};

/* The waits of one call. */
struct meter_account {
	struct meter_clocks from;	/* charged up to here */
	uint64_t	 disk_us, lock_us;
	bool		 remote;	/* meter.1 */
};

static inline void
meter_advance(struct meter *m, uint64_t now)
{
	uint64_t passed = now - m->clocks.now;

	m->clocks.now = now;
	if (m->pending > 0) {
		m->clocks.disk += passed;
		m->request_us += passed * m->pending;
	} else if (m->lock_waiters > 0)
		m->clocks.lock += passed;
}

/* The host calls this when it sends a request, and when a request ends. */
static inline void
meter_disk(struct meter *m, uint64_t now, unsigned pending)
{
	meter_advance(m, now);
	m->requests += pending > m->pending;
	m->pending = pending;
}

/* Brings the account of a suspended fiber up to date. */
static inline void
meter_charge(const struct meter *m, struct meter_account *a)
{
	if (a->remote)
		a->lock_us += m->clocks.now - a->from.now;
	else {
		a->disk_us += m->clocks.disk - a->from.disk;
		a->lock_us += m->clocks.lock - a->from.lock;
	}
	a->from = m->clocks;
}

struct meter *env_meter(struct env *);
/* The running fiber's waits go to this account, or with NULL to none. */
void	 env_set_account(struct env *, struct meter_account *);
/* env_wait() for a glock.  remote: meter.1 applies. */
int	 env_wait_lock(struct env *, struct waitq *, uint64_t deadline_us,
	    bool remote);

#endif /* GFS_METER_H */
