/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The in-core inode table. */

#ifndef GFS_INODE_H
#define GFS_INODE_H

#include "libgfs/common/fs.h"

struct dir_entry;

int	 inode_get(struct gfs *, uint64_t addr, uint64_t formal,
	    struct ginode **);		/* formal 0: any */
/* The same for a block that may be anything: inode_lock() finds out. */
int	 inode_guess(struct gfs *, uint64_t addr, struct ginode **);
void	 inode_hold(struct ginode *);
void	 inode_put(struct ginode *);	/* may evict, may block */
/* Reads the dinode under the held inode glock into the fields above. */
int	 inode_refresh(struct ginode *);
/* Writes the fields into the dinode block inside a transaction. */
int	 inode_update(struct ginode *);
/* The dinode's buffer, checked; a reference. */
int	 inode_bh(struct ginode *, struct bh **);
/* Caches that buffer before a transaction, where a failed read withdraws. */
int	 inode_preread(struct ginode *);

/*
 * glock_acquire() of the inode's lock; the fields are valid and a truncation
 * that a crash cut short is finished (EX) when it returns 0.  ESTALE: freed.
 */
int	 inode_lock(struct ginode *, enum glock_state, unsigned flags,
	    struct gholder *);
/*
 * inode_lock() for callers that can use cached attributes instead: ETIMEDOUT
 * after a second, or EHOSTDOWN at once.
 */
int	 inode_lock_soon(struct ginode *, enum glock_state, unsigned flags,
	    struct gholder *);
/* For glops.c; gl->object is the inode, or NULL. */
int	 inode_instantiate(struct glock *);
void	 inode_inval(struct glock *);		/* the fields are stale */

/* The inode of an entry in this locked directory. */
int	 inode_found(struct ginode *dir, const struct dir_entry *,
	    struct ginode **);
/* Waits while somebody here tries to free it; ESTALE: it is gone. */
int	 inode_await(struct ginode *);
/*
 * The rest of inode_lock() for a lock that was taken otherwise; ESTALE also
 * unless iopen_safe().  On error the caller releases the lock.
 */
int	 inode_locked(struct ginode *, enum glock_state, unsigned flags);
/* gate_begin() and inode_lock() in EX, for a change of this inode alone. */
int	 inode_begin(struct ginode *, struct gholder *);
void	 inode_end(struct ginode *, struct gholder *);
/* In the table: no reference is taken; else NULL. */
struct ginode *inode_find(struct gfs *, uint64_t addr);
/* Freed: out of the table, of no more use to anybody. */
void	 inode_forget(struct ginode *);
/*
 * A new inode for this directory: its locks at once or EAGAIN, without waiting.
 */
int	 inode_new(struct ginode *dir, uint64_t addr, bool is_dir,
	    struct gholder *, struct ginode **);
/* ESTALE when peers have noted that this very inode was freed. */
int	 inode_check_lvb(const struct ginode *);
void	 inode_set_lvb(struct ginode *);
/* nlink and the times, for the operations; then inode_update(). */
void	 inode_touch(struct ginode *, bool mtime);
/* F5 of file.c: replaces inode_touch() and inode_update(). */
int	 inode_written_over(struct ginode *);
/* F6 of file.c: inode_update() when only the times have changed. */
int	 inode_update_times(struct ginode *);
/* A link, unlink or rename has changed the inode: gfs_on_loss(). */
void	 inode_named(struct ginode *);

#endif /* GFS_INODE_H */
