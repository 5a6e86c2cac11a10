/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The pages that the kernel has of an open file of a shared volume: for mappings, for
 * programs that run, for sendfile(2).  The rules are in pages.c; nothing here knows FUSE.
 * All of it is called in fibers, and waits there.
 */

#ifndef GFS_PAGES_H
#define GFS_PAGES_H

#include "gfs.h"

#define PAGES_END	UINT64_MAX	/* of every file */

/* What the kernel does when it is told. */
struct pages_kernel {
	/*
	 * Throws away the pages from off to end; those that were changed are written
	 * first.  Waits for each page that is being filled.  0 or an errno.
	 */
	int	(*drop)(void *arg, uint64_t id, uint64_t off, uint64_t end);
	/*
	 * The file has this size at least.  That is done a moment after the time that is
	 * put in *begun; then it waits if the last page is being filled.
	 */
	void	(*grow)(void *arg, uint64_t id, uint64_t size, uint64_t *begun);
	/* Whatever it has sent by now has come.  NULL: drop waits for what it writes. */
	void	(*settle)(void *arg);
	/* A fiber of pages.c begins, or has ended: pages_free() comes after that. */
	void	(*works)(void *arg, uint64_t id, bool begins);
	size_t	 page;		/* bytes */
};

struct pages;

/* Some of the file that is being filled, or written; the caller's memory. */
struct span {
	TAILQ_ENTRY(span) entry;
	uint64_t	 off, end;
	bool		 waits;		/* a fill, at a gate; a gate, for its pages to go */
};

/* id: for the kernel.  NULL: no memory.  The inode is open until pages_free(). */
struct pages *pages_new(struct env *, struct ginode *, const struct pages_kernel *,
	    void *arg, uint64_t id);
void	 pages_free(struct pages *);	/* NULL is fine */

/* Before the file is open for writing once more: 0 or an errno.  And after that. */
int	 pages_open_writer(struct pages *);
void	 pages_close_writer(struct pages *);

/* The kernel fills pages.  pages_filled() when it has the answer, also after an error. */
int	 pages_fill(struct pages *, struct span *, void *buf, size_t len,
	    uint64_t off, size_t *got);
void	 pages_filled(struct pages *, struct span *);
/* It writes pages that were changed.  The answer follows at once. */
int	 pages_write_back(struct pages *, const void *buf, size_t len, uint64_t off);
/* gfs_write() of a program. */
int	 pages_write(struct pages *, const void *buf, size_t len, uint64_t off,
	    bool append, size_t *put);

/* The kernel takes the file for *size bytes long, or longer.  0 or an errno. */
int	 pages_tell_size(struct pages *, uint64_t *size);
/*
 * Attributes were read just now.  True: the kernel has been told a size since, and will
 * drop an answer that it had asked for before.
 */
bool	 pages_size(struct pages *);
/* Programs may have mapped it to write.  NULL is fine. */
bool	 pages_stored_to(const struct pages *);
/* Attributes were read just now, for SETATTR or LINK; it need not be open. */
void	 pages_believed(struct env *, struct ginode *);
/* What programs have stored is in the file then. */
int	 pages_collect(struct pages *);
/* For gfs_loss.recall; does not wait.  False: no memory. */
bool	 pages_recall(struct pages *);

#endif /* GFS_PAGES_H */
