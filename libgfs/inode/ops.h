/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What the sources of structures and operations (rgrp, bmap, dir, inode,
 * namei, file) share among themselves, beyond fs.h.
 */

#ifndef GFS_OPS_H
#define GFS_OPS_H

#include <errno.h>

#include "libgfs/common/damage.h"
#include "libgfs/format/dirent.h"
#include "libgfs/common/fs.h"

/* Log blocks of a change, besides what the allocator needs. */
enum {
	TR_DINODE = 1, TR_LEAF = 1, TR_EATTR = 1, TR_STATFS = 1,
	TR_QUOTA = 2
};

/* Withdraws for damage that damage.3 names.  Returns EIO. */
int	 fs_corrupt(struct gfs *, uint64_t blkno, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);
/* After the first change of an operation, ENOMEM, EIO and EUCLEAN withdraw. */
int	 fs_halfway(struct gfs *, int error);
/* EROFS or EIO when nothing may be written, else 0. */
int	 fs_writable(const struct gfs *);

/*
 * A new metadata block of this inode, already in the transaction, with its
 * header written and the rest zero.
 */
int	 meta_new(struct ginode *, uint64_t blkno, uint32_t type, struct bh **);
/* A metadata block that is there already, added to the transaction. */
int	 meta_change(struct ginode *, uint64_t blkno, uint32_t type,
	    struct bh **);

static inline bool
inode_is(const struct ginode *ip, uint32_t type)
{
	return (ip->mode & S_IFMT) == type;
}

static inline bool
inode_jdata(const struct ginode *ip)
{
	return (ip->diskflags & GFS2_DIF_JDATA) != 0;
}

/* The volume is full, or a quota. */
static inline bool
no_room(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

/* Bytes that fit behind the dinode. */
static inline uint32_t
stuffed_max(const struct gfs *fs)
{
	return fs->bsize - OD_DINODE_SIZE;
}

static inline struct timespec
inode_now(struct gfs *fs)
{
	uint64_t ns = env_wall_ns(fs->env);
	struct timespec ts;

	ts.tv_sec = (time_t)(ns / 1000000000u);
	ts.tv_nsec = (long)(ns % 1000000000u);
	return ts;
}

/*
 * attr.c: may the caller do it, as all of these locked inodes are now?  0,
 * EACCES or EPERM.
 */
int	 attr_may(const struct ginode *, unsigned want);	/* MAY_... */
int	 attr_may_remove(const struct ginode *dir, const struct ginode *);
int	 attr_may_link(const struct ginode *);
/* The mode of what he makes there: S_ISGID only for a group that he is in. */
uint32_t attr_new_mode(const struct ginode *dir, uint32_t mode);
/* The caller, if he must be judged again as the inode is now; or NULL. */
struct rights_cred *attr_in_doubt(const struct ginode *);
struct perms perms_of(const struct ginode *);
/* The kernel is told the access control list, or that there is none. */
void	 attr_told_acl(struct ginode *);
/* Before he writes, under the same lock in EX: what ends with it. */
int	 attr_end_setid(struct ginode *);

/* inode.c */
struct dir_entry;
/* What a name in this locked directory leads to. */
int	 inode_found(struct ginode *dir, const struct dir_entry *,
	    struct ginode **);
/* Waits while somebody here tries to free it; ESTALE: it is gone. */
int	 inode_await(struct ginode *);
/*
 * The rest of inode_lock() for a lock that was taken otherwise; ESTALE also
 * unless iopen_safe().  On error the caller releases the lock.
 */
int	 inode_locked(struct ginode *, enum glock_state);
/* gate_enter() and inode_lock() in EX, for a change of this inode alone. */
int	 inode_begin(struct ginode *, struct gholder *);
void	 inode_end(struct ginode *, struct gholder *);
/* In the table: no reference is taken; else NULL. */
struct ginode *inode_find(struct gfs *, uint64_t addr);
/* Freed: out of the table, of no more use to anybody. */
void	 inode_forget(struct ginode *);
/* A new inode for this directory: its locks at once or EAGAIN, without waiting. */
int	 inode_new(struct ginode *dir, uint64_t addr, bool is_dir,
	    struct gholder *, struct ginode **);
/* ESTALE when peers have noted that this very inode was freed. */
int	 inode_check_lvb(const struct ginode *);
void	 inode_set_lvb(struct ginode *);
/* nlink and the times, for the operations; then inode_update(). */
void	 inode_touch(struct ginode *, bool mtime);
/* F5 of file.c: instead of both. */
int	 inode_written_over(struct ginode *);
/* F6 of file.c: inode_update() when only the times have changed. */
int	 inode_update_times(struct ginode *);
/* An operation on its name has changed it: gfs_on_loss(). */
void	 inode_named(struct ginode *);

/* iopen.c.  It has a name in this directory, which is locked. */
void	 iopen_found(struct ginode *, struct ginode *dir);
/* Is that name still there for certain? */
bool	 iopen_has_name(const struct ginode *);
/* Can no other node have freed it? */
bool	 iopen_safe(const struct ginode *);
/* The iopen lock in SH, unless held; ESTALE: the inode was freed. */
int	 iopen_hold(struct ginode *);
/* A holder of that lock, for an inode that is not in the table; and its end. */
int	 iopen_get(struct gfs *, uint64_t addr, unsigned flags, uint64_t deadline,
	    struct gholder **);
void	 iopen_put(struct gholder **);

/* namei.c */
int	 namei_find(struct ginode *dir, const struct dname *, struct ginode **,
	    unsigned *type);
/* The directory is locked: may names be added or removed? */
int	 namei_may_change(const struct ginode *dir);
bool	 dname_is_dot(const struct dname *);	/* "." or ".." */

/* rgrp.c, rgrp_alloc.c */
/* The block lies in the data area of some rgrp, or may: R4 of rgrp.c. */
bool	 rgrp_block_ok(struct gfs *, uint64_t blkno);
/* The same range, in one rgrp? */
bool	 rgrp_range_ok(struct gfs *, uint64_t blkno, uint64_t n);
/* The exact test, outside transactions; only unknown blocks wait for the rindex. */
int	 rgrp_confirm(struct ginode *, uint64_t blkno, uint64_t n);
/* The state of a block under a shared lock. */
int	 rgrp_read_state(struct gfs *, uint64_t blkno, unsigned *state);
/* Reports damage of the inode unless these blocks of the held rgrp have that state. */
int	 rgrp_expect(const struct rgrp_hold *, struct ginode *, uint64_t blkno,
	    uint64_t n, unsigned state);
/* A free block for a dinode, not in the transaction yet; avoid: not this. */
int	 rgrp_pick_dinode(struct rgrp_hold *, uint64_t goal, uint64_t avoid,
	    uint64_t *blkno);
/* Blocks that may be allocated from this hold now. */
unsigned rgrp_available(const struct rgrp_hold *);

/* bmap.c, bmap_alloc.c, bmap_trunc.c */
struct metapath {
	unsigned	 height;
	unsigned	 idx[12];	/* [0]: in the dinode */
};
/* Blocks that a tree of this height can map; saturates. */
uint64_t bmap_capacity(const struct gfs *, unsigned height);
bool	 bmap_path(const struct gfs *, uint64_t lblk, unsigned height,
	    struct metapath *);
unsigned bmap_height_for(const struct gfs *, uint64_t lblk);
/* Pointers in the block at this level: 0 is the dinode. */
unsigned bmap_nptrs(const struct gfs *, unsigned level);
unsigned bmap_ptr_off(unsigned level, unsigned idx);
/* Most new blocks, indirect ones included, to map n blocks from lblk. */
unsigned bmap_need(const struct ginode *, uint64_t lblk, uint64_t n);
/* A pointer read from disk: 0, or the error of damage_found(). */
int	 bmap_check_ptr(struct ginode *, uint64_t in, uint64_t ptr);
/*
 * If the indirect block of pointer idx is not cached, starts to read it and its
 * siblings up or down to pointer last.  Returns how many siblings it has passed.
 */
unsigned bmap_ahead(struct ginode *, const struct bh *, unsigned level,
	    unsigned idx, uint64_t last);
int	 bmap_alloc(struct ginode *, uint64_t lblk, uint64_t maxlen,
	    struct extent *);
/* bmap_cache.c.  Without memory, the file gets no table. */
void	 bmap_cache_enable(struct ginode *);
void	 bmap_cache_drop(struct ginode *);
/* Clears the entries for the blocks from lblk on and before end. */
void	 bmap_cache_clear(struct ginode *, uint64_t lblk, uint64_t end);
/* The entry for the leaf that maps this block, or NULL. */
uint64_t *bmap_cache_entry(const struct ginode *, uint64_t lblk);
/* bmap_check.c: may the blocks from lblk on and before end be freed? */
int	 bmap_check_range(struct ginode *, uint64_t lblk, uint64_t end);
/* Can the block that this offset cuts in two be found? */
int	 bmap_check_tail(struct ginode *, uint64_t off);
/*
 * Frees every block that maps nothing but blocks from lblk on and before end;
 * own transactions, after bmap_check_range().
 */
int	 bmap_free_range(struct ginode *, uint64_t lblk, uint64_t end);
/*
 * Frees single blocks that hang on the inode otherwise (leaves, attributes):
 * one transaction that also logs the dinode, and in which clear() removes
 * the reference, with room for extra more log blocks.
 */
int	 bmap_free_one(struct ginode *, uint64_t blkno, unsigned extra,
	    int (*clear)(struct ginode *, void *), void *);

/* dir.c, dir_hash.c, dir_read.c: the caller holds the directory's lock. */
struct dir_entry {
	struct inum	 num;
	unsigned	 type;
};
int	 dir_search(struct ginode *, const struct dname *, struct dir_entry *);
/* Grows the directory until the name fits; own transactions. */
int	 dir_make_room(struct ginode *, const struct dname *);
#define DIR_ADD_BLOCKS	(TR_LEAF + TR_DINODE)
/* In a transaction, after dir_make_room(). */
int	 dir_add(struct ginode *, const struct dname *, const struct inum *,
	    uint32_t mode);
int	 dir_remove(struct ginode *, const struct dname *);
int	 dir_retarget(struct ginode *, const struct dname *,
	    const struct inum *, uint32_t mode);
/* The records "." and ".." of a new directory, in its dinode's buffer. */
void	 dir_init(struct ginode *, struct bh *, const struct inum *parent);
/* If the leaf of this slot is not cached, starts to read it and the next ones. */
void	 dir_leaves_ahead(struct ginode *, uint32_t slot);
/* Frees leaves and hash table of a directory nobody can reach any more. */
int	 dir_dealloc(struct ginode *);

/* dir_hash.c */
int	 dir_leaf_of(struct ginode *, uint32_t hash, uint64_t *leaf);
int	 dir_table_get(struct ginode *, uint32_t slot, uint64_t *leaf);
/* Are these slots readable, and do they all name this leaf?  0: any leaf. */
int	 dir_table_check(struct ginode *, uint32_t slot, uint32_t n,
	    uint64_t leaf);
int	 dir_table_set(struct ginode *, uint32_t slot, uint32_t n,
	    uint64_t leaf);
unsigned dir_table_blocks(const struct ginode *, uint32_t n);
int	 dir_grow(struct ginode *, uint32_t hash);
/*
 * A walk along a chain that the disk leads us; zero it at the start.  Reports
 * damage if this leaf was there before.  Others get their turn now and then.
 */
struct dir_walk {
	uint64_t	 mark;
	unsigned	 steps, next;
};
int	 dir_walk_on(struct ginode *, struct dir_walk *, uint64_t leaf);
int	 dir_leaf(struct ginode *, uint64_t blkno, struct bh **,
	    struct leaf_hdr *);

/* file.c.  Somebody has read it, and holds no lock: its access time may be due. */
void	 inode_accessed(struct ginode *);
/* The caller holds the inode's lock. */
int	 file_read(struct ginode *, void *, size_t len, uint64_t off,
	    size_t *got);
/* Zeroes from off to the end of its block, if that block exists. */
int	 file_zero_tail(struct ginode *, uint64_t off);
/* readahead.c: a program has read, or written, these bytes; the lock is still held. */
void	 readahead_read(struct ginode *, uint64_t off, size_t len);
void	 readahead_written(struct ginode *, uint64_t off, size_t len);
void	 readahead_written_direct(struct ginode *, uint64_t off, size_t len);
/* Reads the first len bytes ahead, and waits for the first block. */
void	 readahead_start(struct ginode *, uint64_t len);
/* Sets the times for an overwrite of blocks, in a transaction of its own. */
int	 file_touch(struct ginode *);
/* A stuffed file gets blocks, in a transaction of its own. */
int	 file_unstuff(struct ginode *);
/*
 * Writes zeroes over what is there, or into new blocks, in one transaction; the
 * size stays.  done: how far it came.  Not for stuffed files.
 */
int	 file_write_zeroes(struct ginode *, uint64_t off, uint64_t len,
	    uint64_t *done);
/*
 * zero.c: the same, but long runs bypass the cache.  The caller is the only
 * holder of the inode's glock.
 */
int	 zero_some(struct ginode *, uint64_t off, uint64_t len, uint64_t *done);

/* In transactions of its own; adds to *put, also before an error. */
int	 file_write_some(struct ginode *, const uint8_t *, size_t len,
	    uint64_t off, size_t *put);
/* In transactions of its own, as gfs_write(): all of it or an error. */
int	 file_write(struct ginode *, const uint8_t *, size_t len, uint64_t off);
/* In a transaction, for logged data whose blocks are there, and in the cache. */
int	 file_overwrite(struct ginode *, const uint8_t *, size_t len,
	    uint64_t off);
/*
 * Adds to the end of a file whose data is logged, inside a transaction with room
 * reserved in ip->res; spare more bytes get their block, too.  What is in the last
 * block now must be in the cache.
 */
int	 file_append(struct ginode *, const uint8_t *, size_t len, size_t spare);

/* direct.c: all of the write or an error; EAGAIN: it must use the cache. */
int	 direct_write(struct ginode *, const struct gfs_write *);
/*
 * fill.c: allocates the holes of a write below the size, and caches their data.
 * *all: the range had no block.  EAGAIN: the write needs the glock alone.
 */
int	 direct_fill(struct ginode *, const struct gfs_write *, bool *all);

/*
 * falloc.c: before the file grows over bytes that are not written, zeroes the blocks
 * that it has between its size and end.  In its lock; own transactions.
 */
int	 falloc_clear(struct ginode *, uint64_t end);

/* unlinked.c */
/* Frees the inode if nobody in the cluster uses it any more. */
void	 unlinked_delete(struct ginode *);
/* Tries it later, again and again. */
void	 unlinked_queue(struct gfs *, uint64_t addr, uint64_t delay_us);
/* It has just lost its last name here. */
void	 unlinked_nameless(struct ginode *);
/* The allocator, or the walk, has found this dinode unlinked.  False: the queue is full. */
bool	 unlinked_found(struct gfs *, uint64_t addr, bool walk);
/*
 * Waits up to half a second for what is queued or being freed, unless others have it
 * open.  True: something was freed, or still is; another call may bring more.
 */
bool	 unlinked_drain(struct gfs *);
/* Will a removed file be freed after a lost node's fence? */
bool	 unlinked_postponed(const struct gfs *);
bool	 unlinked_emptied(const struct ginode *);

#endif /* GFS_OPS_H */
