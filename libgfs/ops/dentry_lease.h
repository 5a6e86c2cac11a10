/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Decides how long the kernel may cache a directory's entries. */

#ifndef GFS_DENTRY_LEASE_H
#define GFS_DENTRY_LEASE_H

#include "libgfs/lm/lockops.h"

struct ginode;
struct glock;

/* Of an inode; most fields concern only directories. */
struct dentry_lease {
	uint64_t	 no_leases_until;	/* us; dentry_lease.5 */
	/* Identifies this period of holding the glock; 0 if unset. */
	uint64_t	 tenure;
	uint64_t	 stamp;		/* dentry_lease.7; 0 if unset */
	/* The last entry of this inode that got a timeout; 0 if none did. */
	uint64_t	 cached_stamp, cached_until;
	uint64_t	 watched_until;	/* us; dentry_lease.8 */
	uint64_t	 attrs_ended;	/* the stamp when attrs_cached ended */
	uint32_t	 epoch;		/* grows with each change */
	uint16_t	 keepers;	/* N7 of rename.c */
	uint8_t		 lookups;	/* under this glock */
	bool		 attrs_cached;	/* by the kernel, under this glock */
	bool		 peer_waited;	/* selects the long backoff */
};

/* Of a mount. */
struct dentry_lease_state {
	uint64_t	 no_leases_until;	/* us; for all directories */
	uint64_t	 stamps;	/* dentry_lease.7: the latest */
	unsigned	 keepers;	/* of the rename lock */
};

/* In a transaction: an entry of the directory changes. */
void	 dentry_lease_changed(struct ginode *);
/* The directory's glock is being released. */
void	 dentry_lease_reset(struct ginode *);
/* The kernel has just started the timeouts of some of its entries. */
void	 dentry_lease_applied(struct ginode *);
/* An entry is renamed from one directory to the other. */
void	 dentry_lease_moved(struct ginode *from, struct ginode *to);
/* dentry_lease.7: notes whether the glock is here, and returns the present. */
uint64_t dentry_lease_stamp(struct ginode *);
/* Has the glock been here ever since that stamp?  Accepts NULL. */
bool	 dentry_lease_stayed(const struct ginode *, uint64_t stamp);
void	 dentry_lease_watch(struct ginode *);	/* dentry_lease.8 */
/* Could the kernel check permissions without a request, after that stamp? */
bool	 dentry_lease_hid_check(const struct ginode *, uint64_t stamp);
/* For glops.c: another node asks for the lock. */
void	 dentry_lease_contended(struct glock *, enum lm_mode);

#endif /* GFS_DENTRY_LEASE_H */
