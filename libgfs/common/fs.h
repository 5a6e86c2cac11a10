/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What the sources of libgfs share: the mount and the in-core inode.  Every
 * struct has one owner, named here; others go through its functions.
 */

#ifndef GFS_FS_H
#define GFS_FS_H

#include <sys/stat.h>
#include <time.h>

#include "cache.h"
#include "libgfs/env/dev.h"
#include "shutdown.h"
#include "gate.h"
#include "gfs.h"
#include "glock.h"
#include "held.h"
#include "log.h"
#include "libgfs/format/ondisk.h"
#include "rights.h"
#include "stats.h"
#include "withdraw.h"

struct rgrps;	/* rgrp.c */
struct journal;	/* jindex.c: one per journal file, with its extent map */
struct logstate;	/* log.c */
struct cache;	/* cache.c */
struct recover;	/* recover_ctl.c: the control-lock protocol */
struct unlinked;	/* unlinked.c */
struct statfs_fiber;	/* statfs.c */
struct rgrp_hold;
struct glockd;	/* glock_work.c: demotion and hold timers */
struct jindex_add;	/* jindex_add.c */
struct trimmer;	/* trim.c */
struct quota;	/* quota.c */
struct quota_claim;	/* quota_limit.c */
struct freeze;	/* freeze.c */
struct size_watch;	/* size_watch.c */
struct lender;	/* scrub_lend.c */

/*
 * What permissions depend on besides the dinode's own fields.  ea_cache_load()
 * reads it with them, where the inode has extended attributes at all.
 */
struct ea_memo {
	bool		 known;
	bool		 caps;		/* the program has capabilities */
	int		 error;		/* why access is NULL, or 0 */
	int		 inherit_error;
	uint32_t	 sum;		/* of the bytes of access */
	struct acl	*access;	/* the lists; NULL: there is none */
	struct acl	*inherit;
};

/* Of a directory; dentry_lease.c. */
struct names {
	uint64_t	 shy_until;	/* us */
	uint64_t	 tenure;	/* of the lock, unlike all others; or 0 */
	uint32_t	 epoch;
	uint8_t		 asked;		/* under this lock */
	bool		 waited;	/* another node has */
};

/*
 * The in-core inode.  Fields from the dinode are valid while the inode glock
 * is held in SH or better; refreshed by the glock's instantiate.
 */
struct ginode {
	struct gfs		*fs;
	uint64_t		 addr;		/* block of the dinode = st_ino */
	uint64_t		 formal;	/* formal number = generation */
	struct glock		*gl;		/* GL_INODE */
	struct gholder		*iopen;		/* GL_IOPEN in SH, or NULL */
	uint64_t		 found_in;	/* iopen.c: a directory, */
	uint64_t		 found_at;	/* its names.tenure then; or 0 */
	unsigned		 refs;		/* in-core references */
	unsigned		 opens;		/* open files of users */
	unsigned		 direct_writers; /* direct.9 */
	bool			 overtaken;	/* by gfs_getattr(): direct.9 */
	bool			 valid;		/* the fields below are current */
	bool			 deleting;	/* being freed by this node */
	bool			 gone;		/* freed: ESTALE, not in the table */
	bool			 wanted;	/* a peer waits to delete it */
	bool			 nameless;	/* never had a name, may get one */
	bool			 known;		/* the fields were read at least once */
	bool			 ceded;		/* the kernel may have stale names of it */
	bool			 unhurried;	/* gfs_unhurried() */
	bool			 ended_setid;	/* by a write: gfs_setid_ended() */
	struct rgrp_hold	*res;		/* bmap_map() allocates from here */
	uint64_t		 zeroed_to;	/* falloc.3: up to this block, */
	uint32_t		 zeroed_in;	/* in this gfs.generation */
	struct names		 names;
	struct size_watch		*watch;		/* size_watch.c; or NULL */
	struct gfs_sized	 sized;
	struct gfs_told		 told;
	uint64_t		*leaves;	/* bmap_cache.c; or NULL */
	size_t			 nleaves;

	uint32_t		 mode, uid, gid, nlink;
	uint32_t		 major, minor;
	uint32_t		 diskflags;
	uint64_t		 size, blocks;
	struct timespec		 atime, mtime, ctime;
	uint64_t		 goal;
	uint64_t		 generation;
	uint32_t		 payload_format;
	uint16_t		 height, depth;
	uint32_t		 entries;
	uint64_t		 eattr;
	struct ea_memo		 ea;
};

struct gfs {
	struct env		*env;
	struct dev		*dev;
	struct sb		 sb;		/* ondisk.h, decoded */
	char			 table[64];	/* cluster:name in use */
	bool			 readonly;
	bool			 withdrawn;
	char			 withdraw_why[256];
	enum hold_end		 withdraw_cause;
	int			 disk_error;	/* of that cause, or 0 */
	bool			 noatime, nodiratime, strictatime;
	bool			 sync, dirsync;	/* every change, or of names, at once */
	bool			 discard;	/* what is freed; trim.c */

	/* derived from the block size (derive() of sb.c) */
	uint32_t		 bsize;
	unsigned		 bshift;
	uint32_t		 diptrs, inptrs, ldptrs, databufs, jbsize, hash_ptrs;
	unsigned		 max_height;
	uint64_t		 heightsize[12];

	RB_HEAD(glock_tree, glock)	 glocks;
	TAILQ_HEAD(, glock)	 glock_lru;
	unsigned		 nglocks;
	unsigned		 glocks_max;	/* unused ones go beyond it */
	struct glockd		*glockd;
	struct waitq		 verdicts;	/* a ginode.deleting has ended */
	const struct lm_ops	*lmops;
	struct lm		*lm;
	bool			 recovering;	/* ordinary grants held back */
	unsigned		 slot;		/* ours, from 1 */
	unsigned		 jid;		/* ours, slot - 1 */
	uint32_t		 generation;	/* of the lockspace */
	uint64_t		 slots;		/* taken in it, by bit (slot - 1) */

	struct cache		*cache;
	struct logstate		*log;
	struct rgrps		*rgrps;
	struct unlinked		*unlinked;
	struct statfs_fiber	*statfs_fiber;
	struct journal		**journals;	/* jindex.c */
	unsigned		 njournals;
	struct jindex_add	*adder;
	struct trimmer		*trimmer;
	struct quota		*quota;		/* NULL: nobody counts */
	struct recover		*recover;
	struct freeze		*freeze;	/* NULL: not mounted completely */
	struct lender		*lender;	/* NULL: no scrub runs here */
	void			(*logfn)(void *, const char *);	/* or NULL */
	void			*logarg;
	size_t			 cache_bytes;
	uint64_t		 commit_us;	/* period of the log flush */
	const struct gfs_loss	*loss;		/* gfs_on_loss(), or NULL */
	void			*loss_arg;
	uint64_t		 names_shy_until; /* dentry_lease.c */
	bool			 root_used;	/* a name in it was looked up */
	unsigned		 in_a_row;	/* new inodes; namei.c */
	uint64_t		 tenures;	/* iopen.c */
	bool			 direct_used;	/* since zero.c last paused */
	size_t			 nleaves;	/* of all inodes: bmap_cache.3 */
	uint64_t		 sought[61];	/* O4 there: inodes, by a hash */

	struct ginode		*master, *root, *jindex, *rindex, *per_node;
	struct ginode		*statfs_master, *statfs_local;
	struct ginode		*quota_change, *quota_file;
	int64_t			 statfs_delta[3];  /* total, free, dinodes */
	int64_t			 statfs_total[3];  /* master file, last read */
	struct state		 state;		/* stats.c */
	struct shutdown_state	 ending;	/* shutdown.c */
	struct gate		 gate;
	struct held		 held;

	/* held for the whole mount */
	struct gholder		 gh_mount, gh_live, gh_sb, gh_journal, gh_jinode,
				 gh_statfs, gh_quota, gh_freeze;
};

/* jindex.c: is this inode one of the file system's own, and how many times? */
bool	 mount_has(const struct gfs *, uint64_t addr);
unsigned mount_count_uses(const struct gfs *, uint64_t addr);

/* No lock can be had at the moment; or not for a longer time, either. */
bool	 gfs_stands(const struct gfs *);
bool	 gfs_inquorate(const struct gfs *);
/* glock_absent.c: a lock was refused because of a node that awaits its fence. */
bool	 gfs_absent(const struct gfs *);
/* One line for the operator, through gfs_mount.log. */
void	 gfs_log(struct gfs *, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* inode.c: the in-core inode table. */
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
 * For answers that may be what is known already: ETIMEDOUT after a second, or
 * EHOSTDOWN at once.
 */
int	 inode_lock_soon(struct ginode *, enum glock_state, unsigned flags,
	    struct gholder *);
/* What glops.c calls; gl->object is the inode, or NULL. */
int	 inode_instantiate(struct glock *);
void	 inode_inval(struct glock *);		/* the fields are stale */

/* iopen.c, for glops.c.  A peer wants iopen: let go unless open here. Any context. */
void	 iopen_callback(struct glock *, enum lm_mode);
/* This lock of an inode goes; returns when it may, or the mount is withdrawn. */
void	 iopen_before_release(struct glock *);

/* dentry_lease.c: in a transaction, one of the directory changes; its lock goes. */
void	 dentry_lease_changed(struct ginode *);
void	 dentry_lease_reset(struct ginode *);
/* The kernel has just started the timeouts of some of its entries. */
void	 dentry_lease_applied(struct ginode *);
/* One is renamed from here to there. */
void	 dentry_lease_moved(struct ginode *from, struct ginode *to);
/* What glops.c calls: another node asks for the lock. */
void	 dentry_lease_contended(struct glock *, enum lm_mode);

/* unlinked.c: the fiber that frees inodes whose last user has died. */
int	 unlinked_start(struct gfs *);	/* after log_start() and rgrp_init() */
void	 unlinked_stop(struct gfs *);	/* before log_stop(); waits */
/*
 * After a journal was replayed: looks through all rgrps, in the background,
 * for inodes whose last user died with its node.  Any context.
 */
void	 unlinked_scan(struct gfs *);

/* bmap.c: where the file's block lblk is. new: it was allocated just now. */
struct extent { uint64_t blkno; uint64_t len; bool new; };
/* create: in a transaction, with bmap_need() blocks reserved in ip->res. */
int	 bmap_map(struct ginode *, uint64_t lblk, uint64_t maxlen, bool create,
	    struct extent *);		/* hole: blkno 0 */
int	 bmap_unstuff(struct ginode *);		/* in a transaction */
int	 bmap_truncate(struct ginode *, uint64_t size);	/* own transactions */
int	 bmap_resume_truncate(struct ginode *);

/* rgrp.c: allocation.  A reservation holds the rgrp's glock in EX. */
struct rgrp_hold {
	struct gholder	 gh;
	struct rgrp	*rg;
	struct quota_claim *claim;	/* ends with the hold; or NULL */
};
int	 rgrp_init(struct gfs *);		/* reads rindex */
/* What glops.c calls; gl->object is the rgrp, or NULL. */
int	 rgrp_instantiate(struct glock *);
void	 rgrp_inval(struct glock *);	/* before cache_inval(): lets go of it */
void	 rgrp_destroy(struct gfs *);
/*
 * An rgrp with at least n free blocks for the inode, near its goal; outside a
 * transaction.  EDQUOT: they would exceed a limit of its owner or group.
 */
int	 rgrp_reserve(struct gfs *, struct ginode *near, unsigned n,
	    struct rgrp_hold *);
/* The same; may_shrink: the caller will ask for less, rather than wait for a fence. */
int	 rgrp_reserve_part(struct gfs *, struct ginode *near, unsigned n,
	    bool may_shrink, struct rgrp_hold *);
/* rgrp_reserve() for a caller that has made its own quota claim. */
int	 rgrp_reserve_claimed(struct gfs *, struct ginode *near, unsigned n,
	    struct rgrp_hold *);
void	 rgrp_release(struct rgrp_hold *);
/* Blocks of log space that allocating from this hold may need. */
unsigned rgrp_log_blocks(const struct rgrp_hold *, unsigned nblocks);
/* Inside a transaction. *n in: wanted, out: got, consecutive. */
int	 rgrp_alloc_blocks(struct rgrp_hold *, struct ginode *, uint64_t goal,
	    unsigned *n, uint64_t *blkno);
int	 rgrp_alloc_dinode(struct rgrp_hold *, struct ginode *dir,
	    uint64_t *blkno, uint64_t *generation);
/* The rgrp of a block, locked EX; for freeing, outside a transaction. */
int	 rgrp_hold_block(struct gfs *, uint64_t blkno, struct rgrp_hold *);
bool	 rgrp_contains(const struct rgrp_hold *, uint64_t blkno);
void	 rgrp_free_blocks(struct rgrp_hold *, struct ginode *, uint64_t blkno,
	    unsigned n, bool meta);
void	 rgrp_unlink_dinode(struct rgrp_hold *, uint64_t blkno); /* 3 -> 2 */
void	 rgrp_name_dinode(struct rgrp_hold *, uint64_t blkno); /* 2 -> 3 */
void	 rgrp_free_dinode(struct rgrp_hold *, struct ginode *);	/* 2 -> 0 */

/*
 * statfs.c.  Start: statfs_master and statfs_local are set and gh_statfs
 * holds the local one in EX; reads both, starts the fiber that adds the
 * local change to the master every 30 s.  Stop: adds it a last time.
 */
int	 statfs_start(struct gfs *);
void	 statfs_stop(struct gfs *);		/* before log_stop() */
int	 statfs_sync(struct gfs *);
/* A mount has died: its change file is taken over soon.  Any context. */
void	 statfs_look(struct gfs *);
/* quota_work() has something to do.  Any context. */
void	 statfs_wake(struct gfs *);
/* For a freeze: moves all statfs and quota changes into the common files. */
void	 statfs_settle(struct gfs *);
/* The note that a walk for orphans is owed; set in a transaction of its own. */
bool	 statfs_has_orphans(const struct gfs *);
void	 statfs_note_orphans(struct gfs *, bool owed);
/* Inside a transaction with a block for it; every change of free space or dinodes. */
void	 statfs_change(struct gfs *, int64_t total, int64_t free,
	    int64_t dinodes);

/*
 * sb.c, jindex.c.  sb_read() reads through dev.c alone, since it runs before
 * there is a cache or a lock, fills in sb and every size derived from it.
 */
int	 sb_read(struct gfs *, char *why, size_t whylen);
int	 jindex_load(struct gfs *, char *why, size_t whylen);
/* Where block n of the journal is on the device. */
uint64_t jindex_map(const struct journal *, uint32_t n);
uint32_t jindex_blocks(const struct journal *);
uint64_t jindex_inode(const struct journal *);	/* address of its dinode */
void	 jindex_free(struct gfs *);	/* also after a failed load */

/*
 * jindex_add.c: journals for members that have none.  Start when the volume may be
 * written; stop before log_stop(); look when members have changed, in any context.
 */
int	 jindex_add_start(struct gfs *);
void	 jindex_add_wake(struct gfs *);
void	 jindex_add_stop(struct gfs *);

/*
 * trim.c: with fs->discard, the device hears of blocks that were freed.  Start when
 * the volume may be written; stop after log_stop(), which frees the last ones.
 */
int	 trim_start(struct gfs *);
void	 trim_stop(struct gfs *);
/* What glops.c calls before an rgrp's lock goes, and its log is clean. */
void	 trim_leave(struct glock *);

/*
 * freeze.c.  Start as the last step of a mount.  Stop first; that waits for the
 * end of another node's freeze.
 */
int	 freeze_start(struct gfs *);
void	 freeze_stop(struct gfs *);
/* Ends a freeze that this mount has asked for.  Any context. */
void	 freeze_cancel(struct gfs *);

/*
 * recover_ctl.c: who replays whose journal, by the kernel's control and
 * mounted locks.
 */
int	 recover_init(struct gfs *);
void	 recover_exit(struct gfs *);	/* after the backend is gone */
/*
 * Waits until the backend told our slot, then for our turn to mount.
 * *first: nobody else has the volume mounted, we replay every journal.
 */
int	 recover_enter(struct gfs *, bool *first, char *why, size_t whylen);
/* The first mounter has replayed everything: others may come. */
int	 recover_first_done(struct gfs *);
/* From here on we replay the journals of those who die. */
int	 recover_start(struct gfs *);
/*
 * Waits until no journal awaits its replay; *dirty: one did.  An error: journal
 * *jid cannot be replayed here, and no other node does it.
 */
int	 recover_await(struct gfs *, bool *dirty, unsigned *jid);
void	 recover_stop(struct gfs *);
void	 recover_wake(struct gfs *);	/* fs->withdrawn changed */
/*
 * Replays one journal under its locks. EAGAIN: another node is at it.
 * EROFS: it is dirty, and we may not write.
 */
int	 recover_journal(struct gfs *, unsigned jid, bool *replayed);

const struct glock_ops *glops_for_type(enum glock_type);

#endif /* GFS_FS_H */
