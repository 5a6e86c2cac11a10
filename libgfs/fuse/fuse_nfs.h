/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Frees the file locks of dead NFS clients.  The kernel's NFS server does that
 * at a conflict, but it cannot see the conflicts on a shared volume.  So its
 * locks carry a mark in their pid, and a mount that finds a marked lock in its
 * way asks the holder's node to expire the client (nfs_clients.h).
 *
 * fuse_nfs.1  No lock is released here.  The NFS server closes the files of an
 *     expired client, and that releases its locks like those of any owner.
 * fuse_nfs.2  Only a conflict costs messages: at most one fruitless probe a
 *     second for the same start of a range.
 * fuse_nfs.3  A mount has one question in flight, and lets one call wait for a
 *     probe.  So a slow node cannot occupy all threads of the NFS server.  An
 *     expiry that hangs, as on a frozen volume, delays the next question.
 */

#ifndef GFS_FUSE_NFS_H
#define GFS_FUSE_NFS_H

#include "libgfs/lm/lockops.h"

struct fuse_host;

/* For a request that waits: starts a probe for a dead client in its way. */
void	 fuse_nfs_start_probe(struct fuse_host *, const struct lm_range *);
/* The same, and waits a few seconds at most.  True if a client was expired. */
bool	 fuse_nfs_expire_holder(struct fuse_host *, const struct lm_range *);
/* fuse_locks.c: call once a second; starts probes for waiting requests. */
void	 fuse_locks_probe_waiters(struct fuse_host *);

#endif /* GFS_FUSE_NFS_H */
