/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides when the kernel may cache the attributes of an inode on a shared
 * volume.  The rules follow from how the kernel handles replies that race with
 * invalidations; regress/gfs/attr_lease_test models that.
 *
 * attr_lease.1  A reply gets a cache timeout only if we held the glock,
 *     uncontended, from the read to the reply.  So all such replies precede the
 *     invalidation.
 * attr_lease.2  Only replies to LOOKUP and GETATTR get a timeout, because the
 *     kernel discards those if they race with the invalidation.  It applies all
 *     other replies whenever they arrive.
 * attr_lease.3  The caller of a discarded reply uses the previously cached
 *     attributes, which must not be older than the glock.  So the first reply
 *     under a glock has no timeout, and needs no invalidation.  An inode that
 *     is new to the kernel has no previous attributes.
 * attr_lease.4  The attributes are invalidated before the glock is released.
 *     If the kernel does not know the inode, a reply that creates it is in
 *     flight.  The invalidation is then retried until the kernel knows the
 *     inode or sends FORGET.
 * attr_lease.5  Before Linux 6.14, such a reply recreates a forgotten inode
 *     with attributes that were already invalidated.  So the invalidation is
 *     repeated at once.
 * attr_lease.6  The kernel caches ACLs, and their absence, without a timeout,
 *     so attr_lease.4 applies to them too.  It does not cache a reply that
 *     races with the invalidation.
 *
 * If a reply is discarded because it raced with an invalidation or a write, its
 * task uses the previous mode, as does a second task that races with the next
 * invalidation.  fuse_mode.c ensures that this mode is not outdated.
 */

#include "attr_lease.h"

bool
attr_lease_grant(struct attr_lease *l, enum attr_lease_reply answer,
    bool steady)
{
	bool first = !l->known;

	if (!steady)
		return false; /* attr_lease.1 */
	l->known = true;
	if (answer == ATTR_LEASE_OTHER)
		return false; /* attr_lease.2 */
	if (first && answer != ATTR_LEASE_NEW)
		return false; /* attr_lease.3 */
	l->out = true;
	return true;
}

void
attr_lease_acl(struct attr_lease *l)
{
	l->out = true; /* attr_lease.6 */
}

bool
attr_lease_outstanding(const struct attr_lease *l)
{
	return l->out;
}

bool
attr_lease_invalidated(struct attr_lease *l, bool unknown)
{
	if (unknown)
		return false; /* attr_lease.4 */
	l->out = false;
	return true;
}

void
attr_lease_raced(struct attr_lease *l)
{
	l->out = true; /* attr_lease.5 */
}

void
attr_lease_end(struct attr_lease *l)
{
	l->known = false;
	l->out = false;
}
