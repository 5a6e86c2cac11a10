/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Transactions and the journal.  All transactions between two flushes are one
 * compound; a flush writes jdata, metadata, revokes and a header in the order
 * and with the barriers that crash safety needs.  See log.c for the numbered
 * invariants and reference "GFS2 JOURNALING" in libgfs(7).
 */

#ifndef GFS_LOG_H
#define GFS_LOG_H

#include "cache.h"

/* Why a flush happened; stored in the header (informational). */
#define LHF_UNMOUNT	0x00000001u
#define LHF_NORMAL	0x00000002u
#define LHF_SYNC	0x00000004u
#define LHF_SHUTDOWN	0x00000008u
#define LHF_FREEZE	0x00000010u
#define LHF_RECOVERY	0x00000020u
#define LHF_RGRP_DEMOTE	0x00002000u
#define LHF_INODE_DEMOTE 0x00004000u

/* The journal of this mount: finds the head (must be clean), starts logging. */
int	 log_start(struct gfs *);
/* Empties everything and writes the UNMOUNT header. */
int	 log_stop(struct gfs *);
/*
 * The same with the FREEZE flag, when no change is under way.  The log then
 * writes nothing until log_thaw(), which writes an ordinary header.
 */
int	 log_freeze(struct gfs *);
int	 log_thaw(struct gfs *);

/*
 * Reserves room for blocks metadata/jdata images and revokes.  May wait for a
 * flush.  Nested calls are not allowed.  0 or errno (EROFS, EIO).
 */
int	 trans_begin(struct gfs *, unsigned blocks, unsigned revokes);
/* The same for the times of one dinode; it does not wait for other writers. */
int	 trans_begin_times(struct gfs *);
/* True if only the part of the log is left that is kept for such updates. */
bool	 trans_log_is_full(const struct gfs *);
/*
 * The buffer will be changed by this transaction: call before changing it
 * (the image that an earlier flush still writes is kept apart).
 */
void	 trans_add_meta(struct bh *);
void	 trans_add_jdata(struct bh *);
/* The same for a dinode after an overwrite or a read; see log_owed(). */
void	 trans_add_times(struct bh *);
/* A metadata or jdata block was freed: revoke it, forget its buffer. */
void	 trans_add_revoke(struct glock *, uint64_t blkno);
/* The block is allocated again for metadata/jdata: an unwritten revoke goes. */
void	 trans_unrevoke(struct gfs *, uint64_t blkno);
void	 trans_end(struct gfs *);
/*
 * The same after an operation that may have failed: withdraws if it did so
 * after its first change.  Returns error.
 */
int	 trans_close(struct gfs *, int error);
/* It changes names: that counts for the option dirsync. */
void	 trans_names(struct gfs *);
bool	 trans_active(struct gfs *);	/* this fiber is inside one */

/* Everything that ended before is durable when this returns 0. */
int	 log_flush(struct gfs *, uint32_t lhflags);
/* Would log_flush() now wait for a commit that has not begun? */
bool	 log_has_changes(const struct gfs *);
/* Does a change await its commit, other than of times or of stuffed bytes? */
bool	 log_owed(const struct glock *);
/*
 * The part of demotion that concerns the log: the lock's metadata is
 * logged, home and stable, and no replay writes it any more (L7).
 */
int	 log_clean_glock(struct glock *, uint32_t lhflags);
/* The same, but no block of another lock goes home: ail.1. */
int	 log_revoke_glock(struct glock *, uint32_t lhflags);
/* log_clean_glock() for SH, but the images stay in the log: glops.1. */
int	 log_share_glock(struct glock *, uint32_t lhflags);
/*
 * Does a part of that early if the log has many blocks of the lock, because a
 * demotion stops all users of the file.  Needs no holder.
 */
void	 log_limit_glock(struct glock *);
/*
 * Writes home what the log has committed under this lock; needs no holder.
 * *home: no metadata of the lock differs from the device afterwards.
 */
int	 log_write_home(struct glock *, bool *home);
/*
 * fn is called at the very commit that carries the buffer, with the block as it
 * is in the log now; bh->data may hold younger changes (free in both = free):
 * rgrp.c refreshes its clones here.  fn must not block.
 */
void	 log_on_commit_image(struct bh *, void (*fn)(struct bh *,
	    const uint8_t *image));

/* Statistics for status and tests. */
struct log_stats {
	uint64_t flushes, blocks, revokes, headers;
};
void	 log_stats(const struct gfs *, struct log_stats *);

/*
 * recovery.c.  Replays journal jid if it is dirty, folds its statfs delta
 * and writes a clean header.  The caller holds its JOURNAL lock in EX and its
 * inode lock.  0: clean now (*replayed says whether it was dirty).
 */
int	 recovery_replay(struct gfs *, unsigned jid, bool *replayed);
/*
 * The youngest valid header of a journal.  0, EIO, or EUCLEAN when it holds
 * none (a sentence goes to gfs_log()).
 */
struct journal;
struct log_header;
int	 recovery_head(struct gfs *, const struct journal *,
	    struct log_header *);
/* The same, found sooner if the block from is not far before it. */
int	 recovery_head_from(struct gfs *, const struct journal *, uint32_t from,
	    struct log_header *);
/* recovery_replay() for a journal of jindex_open(). */
int	 recovery_replay_open(struct gfs *, struct journal *, unsigned jid,
	    bool *replayed);
/* Has the journal moved on from this head?  False if it cannot be read. */
bool	 recovery_passed(struct gfs *, const struct journal *,
	    const struct log_header *);

#endif /* GFS_LOG_H */
