/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Decides how long the kernel may cache a directory's entries. */

#ifndef GFS_DENTRY_LEASE_H
#define GFS_DENTRY_LEASE_H

#include "libgfs/lm/lockops.h"

struct ginode;
struct glock;

/* Of a directory. */
struct dentry_lease {
	uint64_t	 no_leases_until;	/* us; dentry_lease.5 */
	/* Identifies this period of holding the glock; 0 if unset. */
	uint64_t	 tenure;
	uint32_t	 epoch;		/* grows with each change */
	uint8_t		 lookups;	/* under this glock */
	bool		 peer_waited;	/* selects the long backoff */
};

/* Of a mount. */
struct dentry_lease_state {
	uint64_t	 no_leases_until;	/* us; for all directories */
};

/* In a transaction: an entry of the directory changes. */
void	 dentry_lease_changed(struct ginode *);
/* The directory's glock is being released. */
void	 dentry_lease_reset(struct ginode *);
/* The kernel has just started the timeouts of some of its entries. */
void	 dentry_lease_applied(struct ginode *);
/* An entry is renamed from one directory to the other. */
void	 dentry_lease_moved(struct ginode *from, struct ginode *to);
/* For glops.c: another node asks for the lock. */
void	 dentry_lease_contended(struct glock *, enum lm_mode);

#endif /* GFS_DENTRY_LEASE_H */
