/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The kernel's cached pages of an open file on a shared volume, which serve
 * mappings, executables, sendfile(2) and cached descriptors.  The rules are in
 * mmap_lease.c.  The module is independent of FUSE.  Its functions run in
 * fibers and may block.
 */

#ifndef GFS_MMAP_LEASE_H
#define GFS_MMAP_LEASE_H

#include "libgfs/common/gfs.h"
#include "task_watch.h"

#define MMAP_LEASE_END	UINT64_MAX	/* past the end of any file */

enum {
	/* Invalidate the replies in flight, even if the size is unchanged. */
	GROW_DROP_REPLIES = 1,
	/*
	 * No pages are cached: drop grow's empty page, which splits read-ahead.
	 */
	GROW_NO_PAGES = 2
};

/* Whether grow works on this kernel; a mount reads one size back. */
struct raise_check {
	uint64_t	 due;		/* us; UINT64_MAX after a success */
	bool		 failed;
};

/* Operations on the kernel's cache. */
struct mmap_lease_kernel {
	/*
	 * Writes back and drops the pages from off to end.  Waits for each page
	 * that is being filled.  0 or an errno.
	 */
	int	(*drop)(void *arg, uint64_t id, uint64_t off, uint64_t end);
	/* Raises the cached size, without waiting for pages.  0 or an errno. */
	int	(*grow)(void *arg, uint64_t id, uint64_t size, unsigned flags);
	/* Waits until all requests that the kernel has sent have been read. */
	void	(*settle)(void *arg);
	/*
	 * Waits until the inode lock is free.  NULL if drop awaits writeback.
	 */
	int	(*barrier)(void *arg, uint64_t id);
	/* Has any request of the mount been blocked for a second? */
	bool	(*call_waits)(void *arg);
	task_read_fn *task;
	/* A fiber of this module starts or exits; the lease must outlive it. */
	void	(*pin)(void *arg, uint64_t id, bool begins);
	size_t	 page;		/* bytes */
	/* Can the current fill of one page fail?  May block; may be NULL. */
	bool	(*may_refuse)(void *arg);
	bool	 background;	/* the mount has announce=background */
	/*
	 * For mmap_lease_lower.c, or NULL: a descriptor of the file, and its
	 * stat(2).  Without sync that call returns the cached size.  0 or an
	 * errno.
	 */
	int	(*open)(void *arg, uint64_t id, int *fd);
	int	(*stat)(void *arg, int fd, bool sync, struct stat *);
	void	(*close)(void *arg, int fd);
	struct raise_check *raise_check;	/* or NULL */
	/*
	 * For cached writes: like drop, but returns EAGAIN when it waits for a
	 * page.  The rest of the range is then dropped at some later time.
	 */
	int	(*drop_unlocked)(void *arg, uint64_t id, uint64_t off,
		    uint64_t end);
};

struct mmap_lease;

/* A descriptor that is open for writing. */
enum mmap_lease_writer {
	WRITER_MAPS,	/* O_RDWR */
	WRITER_CACHED,	/* the same, and write(2) uses the pages */
	WRITER_ONLY	/* O_WRONLY, which cannot be mapped */
};

/* A range that is being filled, or a gate.  The caller owns the memory. */
struct span {
	TAILQ_ENTRY(span) entry;
	uint64_t	 off, end;
	bool		 waits; /* fill: at a gate; gate: still dropping */
	bool		 blocks_write;	/* fill: mmap_lease_lower.9 */
};

/*
 * id names the file to the kernel.  The inode must stay open until
 * mmap_lease_free().  NULL if out of memory.
 */
struct mmap_lease *mmap_lease_new(struct env *, struct ginode *,
	    const struct mmap_lease_kernel *, void *arg, uint64_t id);
void	 mmap_lease_free(struct mmap_lease *);	/* accepts NULL */

/* Call before each reply to an open, and before the next function. */
int	 mmap_lease_opened(struct mmap_lease *);
/* Notes an open that allows reading. */
void	 mmap_lease_open_reader(struct mmap_lease *);
/*
 * mmap_lease.14: may this task's open keep the pages?  Call right before the
 * reply.
 */
bool	 mmap_lease_keep(struct mmap_lease *, uint32_t task);
/* Counts the opens for writing.  0 or an errno.  Both may block. */
int	 mmap_lease_open_writer(struct mmap_lease *, enum mmap_lease_writer);
void	 mmap_lease_close_writer(struct mmap_lease *, enum mmap_lease_writer);

/* Fills pages.  Call mmap_lease_filled() after the reply, even an error. */
int	 mmap_lease_fill(struct mmap_lease *, struct span *, uint32_t task,
	    void *buf, size_t len, uint64_t off, size_t *got);
void	 mmap_lease_filled(struct mmap_lease *, struct span *);
/* A request proves that the task's earlier calls are over.  Accepts NULL. */
void	 mmap_lease_task_returned(struct mmap_lease *, uint32_t task);
/* Writes back dirty pages.  The reply must follow without blocking. */
int	 mmap_lease_write_back(struct mmap_lease *, const void *buf, size_t len,
	    uint64_t off);

/* A write(2) by a program. */
struct mmap_lease_write {
	struct gfs_write w;	/* append is cleared for RWF_NOAPPEND */
	uint32_t	 task;
	bool		 cached; /* the kernel has copied it into the pages */
};
/* Call mmap_lease_replied() after the reply, even an error. */
int	 mmap_lease_write(struct mmap_lease *, struct mmap_lease_write *);
void	 mmap_lease_replied(struct mmap_lease *,
	    const struct mmap_lease_write *);
/* Call when a request proves that earlier calls have left the inode lock. */
void	 mmap_lease_call_ended(struct mmap_lease *);
int	 mmap_lease_fallocate(struct mmap_lease *, int mode, uint64_t off,
	    uint64_t len);
/* gfs_setattr() with a size. */
int	 mmap_lease_truncate(struct mmap_lease *, const struct stat *,
	    unsigned mask);
/* The same for a file that has no lease. */
int	 mmap_lease_truncate_closed(struct ginode *, const struct stat *,
	    unsigned mask);

/*
 * Raises the kernel's cached size to the last size read, if the cached size may
 * be smaller or if anyway is set.  0 or an errno.
 */
int	 mmap_lease_push_size(struct mmap_lease *, bool force);
/* Call between reading for read(2) and the reply. */
void	 mmap_lease_after_read(struct mmap_lease *);
/* The task of the last call that set the size has sent another request. */
void	 mmap_lease_size_applied(struct mmap_lease *);
/* Could the kernel's cached size equal this offset? */
bool	 mmap_lease_may_be_size(const struct mmap_lease *, uint64_t off);
/* Call before reading the attributes for GETATTR. */
void	 mmap_lease_await_append(struct mmap_lease *);
/*
 * Call right after reading the attributes.  True if it raised the cached size,
 * so that the kernel will discard the reply to an earlier request.
 */
bool	 mmap_lease_size(struct mmap_lease *);
/* gfs_getattr() for a reply, open or not; see mmap_lease_lower.1. */
int	 mmap_lease_getattr(struct ginode *, struct stat *);
/* Call before the reply to close(2): mmap_lease_lower.7.  Accepts NULL. */
void	 mmap_lease_await_probe(struct mmap_lease *);
/* Has the kernel asked for pages since the first open?  Accepts NULL. */
bool	 mmap_lease_has_had_pages(const struct mmap_lease *);
/* May the file have dirty pages?  Accepts NULL. */
bool	 mmap_lease_may_be_dirty(const struct mmap_lease *);
/* Call right after reading the attributes for SETATTR or LINK, open or not. */
void	 mmap_lease_size_replied(struct ginode *, bool truncated);
/*
 * Writes back the stores made through mappings.  locked: the request holds the
 * kernel's inode lock, and does not truncate.
 */
int	 mmap_lease_collect(struct mmap_lease *, bool locked);
/* For gfs_loss.recall; does not block.  False if out of memory. */
bool	 mmap_lease_recall(struct mmap_lease *);

#endif /* GFS_MMAP_LEASE_H */
