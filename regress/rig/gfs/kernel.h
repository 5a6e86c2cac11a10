/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A model of the Linux page cache for a simulated mount, in front of
 * libgfs/ops/mmap_lease.c; kernel.c lists its behaviour.  All calls run in
 * fibers and take virtual time.
 */

#ifndef REGRESS_KERNEL_H
#define REGRESS_KERNEL_H

#include "libgfs/ops/mmap_lease.h"
#include "volume.h"

enum {
	KERNEL_PAGE = 256,
	KERNEL_PAGES = 64,
	KERNEL_FILES = 2,
	/* The smallest size of a full request. */
	KERNEL_PART = (1 << 20) / KERNEL_PAGE
};

/*
 * Write flags: O_APPEND sets both, RWF_APPEND the first; RWF_NOAPPEND leaves
 * only the second.
 */
enum { KERNEL_AT_END = 1, KERNEL_O_APPEND = 2, KERNEL_APPEND = 3 };

struct kpage {
	bool		 there, filled, locked, mapped, dirty;
	unsigned	 writing;	/* unanswered requests */
	uint8_t		 bytes[KERNEL_PAGE];
};

struct kfile {
	struct kernel	*k;
	struct ginode	*ip;
	struct mmap_lease	*pages;
	unsigned	 opens, pins;
	unsigned	 fills;		/* requests so far */
	uint64_t	 size;
	bool		 busy;		/* the kernel's inode lock */
	bool		 in_write;
	bool		 holds;		/* copies are held back */
	unsigned	 held, releases;
	struct kpage	 page[KERNEL_PAGES];
};

struct kernel {
	struct env	*env;
	struct rnd	*rnd;
	bool		 copies;	/* as before Linux 6.16 */
	bool		 caches;	/* opens for writing are cached */
	unsigned	 drop_delay;	/* us: programs run before a drop */
	struct mmap_lease_kernel ops;
	struct kfile	 file[KERNEL_FILES];
	struct waitq	 wq;
	unsigned	 unread;	/* writes in transit to the mount */
	unsigned	 requests;	/* unanswered */
	unsigned	 refilled;	/* most fills for one access */
};

/* The files are in the root, and are called 0, 1, ... */
void	 kernel_start(struct kernel *, struct gfs *, struct rnd *, bool copies);
/* All files must be closed. */
void	 kernel_stop(struct kernel *, struct gfs *);

void	 kernel_open(struct kfile *, bool writer);
void	 kernel_close(struct kfile *, bool writer);

/* Through a mapping.  False: SIGBUS. */
bool	 kernel_load(struct kfile *, uint64_t off, uint32_t *);
bool	 kernel_store(struct kfile *, uint64_t off, uint32_t);

uint32_t kernel_read(struct kfile *, uint64_t off);
void	 kernel_write(struct kfile *, uint64_t off, const void *, size_t,
	    unsigned how);
/* Through a cached descriptor, whose reads are like loads.  0 or an errno. */
int	 kernel_write_cached(struct kfile *, uint64_t off, const void *, size_t,
	    bool append);
/* mmap(2) of a direct descriptor, which drops all pages without a request. */
void	 kernel_map_direct(struct kfile *);
/* close(2) of a second descriptor, by a slow task. */
void	 kernel_hold_copies(struct kfile *);
/* Background writeback of some pages. */
void	 kernel_flush(struct kfile *);
/* futimens(2), by a task that is slow to see the reply. */
void	 kernel_touch(struct kfile *);
/* lseek(2) to the end, when the kernel has to discard the reply. */
uint64_t kernel_end(struct kfile *);

#endif /* REGRESS_KERNEL_H */
