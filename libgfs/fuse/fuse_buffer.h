/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Buffers for requests and replies that the device can use.  fuse_buffer.c */

#ifndef GFS_FUSE_BUFFER_H
#define GFS_FUSE_BUFFER_H

#include "base/compat.h"

enum {
	BUFFER_DATA = 1 << 20,	/* bytes that one request reads or writes */
	BUFFER_HEAD = 4096,	/* usable bytes before the data */
	BUFFER_LARGE = 256 << 10, /* bytes: so much data is worth a huge page */
	BUFFERS_KEPT = 16	/* even in an idle pool */
};

/* A pool starts zeroed, except for max. */
struct fuse_buffers {
	SLIST_HEAD(, idle_buffer) idle;	/* last used first */
	unsigned	 nidle;
	unsigned	 unused;	/* least nidle since the last trim */
	unsigned	 nlent;
	unsigned	 nhuge;		/* idle or lent */
	unsigned	 max;		/* buffers beyond it are not reused */
};

/* Returns the address of the data, which is aligned; NULL if out of memory. */
void	*fuse_buffer_get(struct fuse_buffers *);
/* used: the bytes that the buffer has carried. */
void	 fuse_buffer_put(struct fuse_buffers *, void *, size_t used);
/* Direct transfers of this size use the pool while fewer buffers are lent. */
unsigned fuse_buffers_limit(const struct fuse_buffers *, size_t);
/* Frees the buffers that were idle since the last call, but BUFFERS_KEPT. */
void	 fuse_buffers_trim(struct fuse_buffers *);
void	 fuse_buffers_free(struct fuse_buffers *);

#endif /* GFS_FUSE_BUFFER_H */
