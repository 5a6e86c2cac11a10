/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The kernel's page cache, on local and shared volumes. */

#ifndef GFS_FUSE_PAGES_H
#define GFS_FUSE_PAGES_H

#include "fuse_host.h"

struct fuse_conn_info;

/* For INIT. */
void	 fuse_pages_init(struct fuse_host *, struct fuse_conn_info *);
/* In a fiber, for each open.  0 or an errno. */
int	 fuse_pages_open(struct fuse_host *, struct fnode *, bool writer,
	    enum mmap_lease_writer);
/* In a fiber, at a close: drops the bytes of killed writers from the pages. */
void	 fuse_pages_drop_unsent(struct fuse_host *, struct fnode *,
	    uint64_t fh);
/* In a fiber: serves the writeback of dirty pages.  0 or an errno. */
int	 fuse_pages_write_back(struct fuse_host *, struct fnode *,
	    const void *buf, size_t len, uint64_t off);
/* In a request's fiber: gfs_getattr() for any reply but a truncation's. */
int	 fuse_pages_getattr(struct fuse_host *, struct ginode *, struct stat *);
/* For gfs_loss; the argument is the host. */
bool	 fuse_pages_recall(void *, struct ginode *);
/*
 * In a fiber: writes back the stores made through mappings of the file.
 * locked: the request holds the kernel's inode lock, and does not truncate.
 */
void	 fuse_pages_collect(struct fuse_host *, struct fnode *, bool locked);
/* The same for all files, in parallel. */
void	 fuse_pages_save(struct fuse_host *);
/* Starts fuse_pages_save() in the background, then calls fuse_host_end(). */
void	 fuse_pages_finish(struct fuse_host *);
/* Calls gfs_guard_mappings() for this host.  0 or an errno. */
int	 fuse_pages_guard(struct fuse_host *);
/* After a withdrawal: drops everything that the kernel caches. */
void	 fuse_pages_withdrawn(struct fuse_host *);

#endif /* GFS_FUSE_PAGES_H */
