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

#include "gate.h"
#include "gfs.h"
#include "libgfs/env/dev.h"
#include "libgfs/format/ondisk.h"
#include "rights.h"
#include "stats.h"
#include "withdraw.h"

/* The higher modules whose state is embedded below. */
#include "libgfs/glock/glock.h"
#include "libgfs/inode/atime.h"
#include "libgfs/inode/bmap_cache.h"
#include "libgfs/inode/iopen.h"
#include "libgfs/journal/held.h"
#include "libgfs/ops/dentry_lease.h"
#include "libgfs/ops/namei.h"
#include "libgfs/ops/zero.h"
#include "libgfs/volume/mount.h"
#include "libgfs/volume/shutdown.h"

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
 * The extended attributes that permissions depend on.  ea_cache_load() reads
 * them with the dinode.
 */
struct ea_memo {
	bool		 known;
	bool		 caps;		/* the program has capabilities */
	int		 error;		/* why access is NULL, or 0 */
	int		 inherit_error;
	struct acl	*access;	/* the lists; NULL: there is none */
	struct acl	*inherit;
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
	uint64_t		 found_in;	/* iopen.c: the directory of a name, */
	uint64_t		 found_at;	/* its lease.tenure then; or 0 */
	unsigned		 refs;		/* in-core references */
	unsigned		 opens;		/* open files of users */
	unsigned		 direct_writers; /* direct.9 */
	bool			 overtaken;	/* by gfs_getattr(): direct.9 */
	bool			 valid;		/* the fields below are current */
	bool			 deleting;	/* being freed by this node */
	bool			 gone;		/* freed: ESTALE, not in the table */
	bool			 wanted;	/* a peer waits to delete it */
	bool			 nameless;	/* O_TMPFILE; may be linked */
	bool			 known;		/* the fields were read at least once */
	bool			 ceded;		/* the kernel may cache stale names */
	bool			 unhurried;	/* gfs_unhurried() */
	bool			 ended_setid;	/* by a write: gfs_setid_ended() */
	bool			 kept;		/* the kernel's pages: mmap_lease.14 */
	struct rgrp_hold	*res;		/* bmap_map() allocates from here */
	uint64_t		 zeroed_to;	/* falloc.3: up to this block, */
	uint32_t		 zeroed_in;	/* in this gfs.generation */
	uint32_t		 atime_retry;	/* s: after a refused try for EX */
	struct dentry_lease	 lease;
	struct size_watch	*watch;		/* size_watch.c; or NULL */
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
	struct withdraw_state	 withdraw;
	struct mount_options	 opts;

	/* derived from the block size (derive() of sb.c) */
	uint32_t		 bsize;
	unsigned		 bshift;
	uint32_t		 diptrs, inptrs, ldptrs, databufs, jbsize, hash_ptrs;
	unsigned		 max_height;
	uint64_t		 heightsize[12];

	struct glock_table	 glocks;
	struct glockd		*glockd;
	struct waitq		 verdicts;	/* for the end of ginode.deleting */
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
	struct quota		*quota;		/* NULL: quotas are off */
	struct recover		*recover;
	struct freeze		*freeze;	/* NULL: not mounted completely */
	struct lender		*lender;	/* NULL: no scrub runs here */
	void			(*logfn)(void *, const char *);	/* or NULL */
	void			*logarg;
	const struct gfs_loss	*loss;		/* gfs_on_loss(), or NULL */
	void			*loss_arg;

	struct ginode		*master, *root, *jindex, *rindex, *per_node;
	struct ginode		*statfs_master, *statfs_local;
	struct ginode		*quota_change, *quota_file;
	int64_t			 statfs_delta[3];  /* total, free, dinodes */
	int64_t			 statfs_total[3];  /* master file, last read */
	struct state		 state;		/* stats.c */
	struct shutdown_state	 ending;	/* shutdown.c */
	struct gate		 gate;
	struct held		 held;
	struct atime_state	 atime;
	struct bmap_cache_state	 bmap_cache;
	struct iopen_state	 iopen;
	struct dentry_lease_state lease;
	struct namei_state	 namei;
	struct zero_state	 zero;
	struct mount_locks	 locks;		/* held for the whole mount */
};

#endif /* GFS_FS_H */
