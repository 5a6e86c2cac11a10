/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Cache timeouts and invalidation.  The rules are in fuse_cache.c. */

#ifndef GFS_FUSE_CACHE_H
#define GFS_FUSE_CACHE_H

#include "fuse_host.h"

struct fuse_conn_info;
struct fuse_file_info;
struct fuse_init_out;

/* For INIT: selects the kernel's cache features. */
void	 fuse_cache_init(struct fuse_host *, struct fuse_conn_info *);
/* Adds flags to the reply to INIT that Debian 12's libfuse does not know. */
void	 fuse_cache_init_reply(const struct fuse_host *,
	    struct fuse_init_out *);
/* The timeout for a node's attributes, in seconds. */
double	 fuse_cache_attr(const struct fuse_host *, struct fnode *,
	    enum attr_lease_reply);
/* The timeout for an entry of dir that was read at this gfs_names_epoch(). */
double	 fuse_cache_name(struct fuse_host *, struct fnode *dir, uint32_t epoch);
/*
 * In a fiber, before a reply with this node or a rename into it: waits until
 * its twins' entry leases expire.  True if it slept.
 */
bool	 fuse_cache_twin(struct fuse_host *, struct fnode *);
/*
 * fuse_cache.10: may set FH_CACHED.  Call the second at the close, or after a
 * failure.
 */
void	 fuse_cache_choose(struct fuse_host *, struct fnode *,
	    struct fuse_file_info *);
void	 fuse_cache_close(struct fnode *);
/* In a fiber: sets the cache flags for the reply to open(2) or opendir(3). */
void	 fuse_cache_open(struct fuse_host *, struct fnode *,
	    struct fuse_file_info *);
void	 fuse_cache_opendir(const struct fuse_host *, const struct fnode *,
	    struct fuse_file_info *);

/* attr_lease.5. */
void	 fuse_cache_raced(struct fuse_host *, struct fnode *);
/* For gfs_on_loss(); the argument is the host. */
extern const struct gfs_loss fuse_cache_loss;
/* In a fiber, after a change of entries: invalidates the affected inodes. */
void	 fuse_cache_renamed(struct fuse_host *);
/* In a fiber: invalidates after a change that the kernel did not request. */
void	 fuse_cache_changed(struct fuse_host *, struct fnode *);
/* In a fiber, after a requested change of attributes: applies fuse_cache.7. */
void	 fuse_cache_set(struct fuse_host *, struct fnode *);

#endif /* GFS_FUSE_CACHE_H */
