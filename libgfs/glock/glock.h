/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Glocks: the cluster locks of the file system with what they protect.  A
 * glock held by this node in a mode caches data and metadata under it until
 * another node wants it.  Names, modes, order and demotion are those of the
 * kernel's gfs2 (gfs2-glocks), so that volumes stay exchangeable.
 *
 * Lock order: rename -> inodes (parent before child, equals by number) ->
 * rgrps (ascending) -> transaction.  Never wait for a glock inside a
 * transaction, never take an inode glock while holding an rgrp glock.
 */

#ifndef GFS_GLOCK_H
#define GFS_GLOCK_H

#include "libgfs/env/env.h"
#include "libgfs/lm/lockops.h"

struct gfs;
struct bh;

enum glock_type {
	GL_NONDISK = 1, GL_INODE = 2, GL_RGRP = 3, GL_META = 4, GL_IOPEN = 5,
	GL_FLOCK = 6, GL_PLOCK = 7, GL_QUOTA = 8, GL_JOURNAL = 9,
	GL_SIGN = 32,	/* not the kernel's: device_check.c, by journal */
	GL_CLOSING,	/* not the kernel's: plock_close.c, by inode */
	GL_WATCH, GL_SIZE, GL_APPEND	/* the same: size_watch.c */
};

/* Numbers of the GL_NONDISK locks. */
enum {
	GLN_MOUNT = 0, GLN_LIVE, GLN_FREEZE, GLN_RENAME, GLN_CONTROL, GLN_MOUNTED,
	GLN_JOURNALS = 32,	/* not the kernel's: jindex_add.c */
	GLN_SCRUB = 40,		/* not the kernel's: scrub_lend.c */
	GLN_WRITING = 44, GLN_FREEZER, GLN_CACHED, /* not the kernel's: freeze.c */
	GLN_MAPPED = 48,	/* not the kernel's: shutdown.c */
	GLN_UNCHECKED = 64	/* plus a journal's number; A5 there */
};
/* control and mounted are no glocks: recover_ctl.c asks for them itself. */

enum glock_state { GLS_UN = 0, GLS_SH, GLS_DF, GLS_EX };

/* Flags of a request. */
#define GLF_TRY		0x0001	/* EAGAIN instead of waiting */
#define GLF_TRY_1CB	0x0002	/* ... after asking the holders once */
#define GLF_ANY		0x0004	/* SH or DF, whichever is cheaper */
#define GLF_EXACT	0x0008	/* EX held does not satisfy SH */
#define GLF_NOEXP	0x0010	/* works during recovery */
#define GLF_NOCACHE	0x0020	/* drop the lock when released */
#define GLF_SKIP	0x0040	/* do not instantiate (do not read the object) */
#define GLF_NODE_SCOPE	0x0080	/* several local holders may share EX */
#define GLF_LENT	0x0100	/* SH is granted before all others while it is lent */
#define GLF_BESIDE	0x0200	/* EX for the node; shares it here as SH does */
#define GLF_WEAK	0x0400	/* a new SH conflicts only with EX: LM_CR */
#define GLF_WITHIN	0x4000	/* stays within the size: resumes no truncation */
#define GLF_ADMITS	0x8000	/* SH that lets other SH overtake: S8 */
#define GLF_REFUSABLE	0x0800	/* EHOSTDOWN instead of waiting for a fence */

struct glock;

/* One holder; lives on the caller's (fiber's) stack. */
struct gholder {
	TAILQ_ENTRY(gholder)	 entry;
	struct glock		*gl;	/* NULL: not held */
	enum glock_state	 state;
	unsigned		 flags;
	int			 error;
	bool			 granted;
	bool			 queued;
	struct waitq		 wq;
};

/* What each type of lock does; one table per type in glops.c. */
struct glock_ops {
	/* W1 of glock_work.c.  Called by a holder, it empties the lock's log. */
	int	(*sync)(struct glock *);
	/* Before dropping to UN (data_only: DF): forget what was cached. */
	void	(*inval)(struct glock *, bool data_only);
	/* First holder after a grant: read the object. */
	int	(*instantiate)(struct glock *);
	/* A remote node asks for the lock (inode, iopen). Must not block. */
	void	(*callback)(struct glock *, enum lm_mode wanted);
	/* It is wanted, and lent.  Must not block.  False: ask again later. */
	bool	(*recall)(struct glock *);
	bool	 lvb;		/* the type has a value block */
	bool	 hold_time;	/* minimum hold applies (inodes) */
};

/* There is one for each file in memory, so it is packed. */
struct glock {
	RB_ENTRY(glock)		 node;		/* in glock_table, by (type, number) */
	uint64_t		 number;
	enum glock_type		 type;
	unsigned		 refs;
	TAILQ_ENTRY(glock)	 lru;
	struct gfs		*fs;
	const struct glock_ops	*ops;
	void			*object;	/* struct ginode, struct rgrp, ... */

	struct lm_lock		 lm;
	enum glock_state	 state:2;	/* what this node holds */
	enum glock_state	 target:2;	/* of the request in flight */
	enum glock_state	 demote:2;	/* wanted by others */
	enum glock_state	 lent:2;	/* it stays in this state at least */
	bool			 busy:1;	/* request in flight */
	bool			 demoting:1;	/* sync/inval running */
	bool			 demand:1;	/* demote is valid */
	bool			 remote:1;	/* ... and from another node */
	bool			 instantiated:1;
	bool			 instantiating:1; /* a holder runs instantiate */
	bool			 parked:1;	/* granted during recovery: NOEXP only */
	bool			 delayed:1;	/* demote only after hold_until */
	bool			 expires:1;	/* ... for nobody: glock_expire() */
	bool			 unwind:1;	/* convert deadlocked: go by UN */
	bool			 retry:1;	/* wait for hold_until, then ask again */
	bool			 asked:1;	/* the request is glock_ask()'s */
	bool			 raised:1;	/* S9 of glock_state.c */
	bool			 lingers:1;	/* delayed, and nobody has come since */
	bool			 unlogged:1;	/* written to without a commit */
	bool			 unshared:1;	/* in EX since the inode was made */
	bool			 changed:1;	/* held in EX, or left: scrub_lend.c */
	bool			 limiting:1;	/* log_limit_glock() runs */
	bool			 streamed:1;	/* to its end: readahead.3 */
	bool			 on_lru:1, on_work:1, on_timer:1;
	uint8_t			 refused;	/* glock_absent.c: a bit for each state */
	uint8_t			 hasty;		/* so many demands more: no delay */
	uint8_t			 vain;		/* ... after the next delay in vain */
	uint8_t			 needed_in;	/* a round of idle.c */
	uint16_t		 req_flags;	/* GLF_* of the request in flight */
	uint16_t		 admitting;	/* holders with GLF_ADMITS */
	STAILQ_ENTRY(glock)	 work;		/* to be demoted, glock_work.c */
	TAILQ_ENTRY(glock)	 timer;		/* waits for hold_until */
	uint64_t		 hold_until;	/* us; inodes only */
	uint64_t		 fair_until;	/* us; the end of its hold time */
	uint64_t		 used_at;	/* us; a holder has left */
	uint64_t		 keep_until;	/* us; it stays in SH at least */
	uint64_t		 grant_gen;	/* grows with every grant */
	uint64_t		 flushed_gen;	/* at the last fsync: F8 of file.c */
	uint64_t		 owed;		/* a compound: log_owed(), glops.3 */
	TAILQ_HEAD(, gholder)	 holders;	/* granted */
	TAILQ_HEAD(, gholder)	 waiters;	/* first come first served */
	struct waitq		 wq;

	/* Buffers under this lock (cache.c owns the lists). */
	LIST_HEAD(, bh)		 bufs;		/* every cached buffer */
	unsigned		 nlog;		/* buffers pinned in the log */
	unsigned		 nail;		/* buffers on an AIL list */
	unsigned		 nrevokes;	/* revokes queued for this lock */
	unsigned		 ndirty;	/* dirty file-data buffers */
};

/* May a replay, now or after the next commit, write a block of the lock? */
static inline bool
glock_in_log(const struct glock *gl)
{
	return gl->nlog > 0 || gl->nail > 0 || gl->nrevokes > 0;
}

/* All glocks of a mount. */
struct glock_table {
	RB_HEAD(glock_tree, glock) tree;
	TAILQ_HEAD(, glock)	 lru;
	unsigned		 n;
	unsigned		 max;		/* unused ones go beyond it */
};

/* No reference is taken; NULL: there is none. */
struct glock *glock_find(struct gfs *, enum glock_type, uint64_t number);
/* Finds or makes the glock; the caller gets a reference. 0 or ENOMEM. */
int	 glock_get(struct gfs *, enum glock_type, uint64_t number,
	    struct glock **);
void	 glock_hold(struct glock *);
void	 glock_put(struct glock *);

void	 gholder_init(struct gholder *);
/*
 * Waits until held.  Returns 0, EAGAIN (try), EIO (withdrawn or the cluster
 * is gone), EINTR (env_stop()), or the error of instantiate.  *gh holds a
 * reference until glock_release(), which is a no-op on one that is not held.
 */
int	 glock_acquire(struct glock *, enum glock_state, unsigned flags,
	    struct gholder *);
void	 glock_release(struct gholder *);
/* By a holder: one more like it, also in EX, for work that another fiber finishes. */
void	 glock_hold_beside(struct glock *, struct gholder *);
/* glock_acquire(), but gives up with ETIMEDOUT at deadline_us. */
int	 glock_acquire_until(struct glock *, enum glock_state, unsigned flags,
	    uint64_t deadline_us, struct gholder *);
/*
 * Somebody will want it soon: if this node has nothing of it, the lock manager is asked now.
 * Nobody waits; flags: 0 or GLF_TRY_1CB.
 */
void	 glock_ask(struct gfs *, enum glock_type, uint64_t number,
	    enum glock_state, unsigned flags);
/*
 * Tries to convert an unused SH to EX, and wakes gl->wq at the answer.  Readers
 * are served meanwhile (S9).  False: no request was made.
 */
bool	 glock_raise(struct glock *);
/* By a holder in this state: it stays so.  GLS_UN, by anybody: that is over. */
void	 glock_lend(struct glock *, enum glock_state);
/* What it protects is gone: it goes, too, in a while, unless somebody uses it anew. */
void	 glock_expire(struct glock *);
/* glock_get() and glock_acquire() in one; the holder keeps the reference. */
int	 glock_lock(struct gfs *, enum glock_type, uint64_t number,
	    enum glock_state, unsigned flags, struct gholder *);
/*
 * All of n holders' glocks in EX, in a safe order, with time-out and retry
 * (rename).  gh[i].gl is set by the caller, with a reference.
 */
int	 glock_acquire_all(struct gfs *, struct gholder *gh, unsigned n);
/* Likewise, but gives up with ETIMEDOUT after so many time-outs; 0: never. */
int	 glock_try_all(struct gfs *, struct gholder *gh, unsigned n,
	    unsigned rounds);

/*
 * glock_absent.c.  Ends an attempt that began with env_set_refusable(true), which
 * returned nested.  After EHOSTDOWN it waits, unless an outer attempt will.  True:
 * try again.  False: *error is the result.
 */
bool	 glock_retry(struct gfs *, bool nested, int *error);
/* Waits for a recovery, for a second at most.  0: try again. */
int	 glock_await_fence(struct gfs *, uint64_t deadline_us);
/* The lock manager has finished a recovery, so its refusals are obsolete. */
void	 glock_recovered(struct gfs *);
/* The host calls it once a second, in any context. */
void	 gfs_regain_locks(struct gfs *);
/* idle.c; likewise. */
void	 gfs_release_idle(struct gfs *);

/*
 * Unmount: gives back every lock held in EX, and waits for all that is under
 * way.  No glock sends a request afterwards.
 */
void	 glock_drop_all(struct gfs *);

/* Before the first and after the last glock; the backend is up in between. */
int	 glock_init(struct gfs *,
	    const struct glock_ops *(*ops_for)(enum glock_type));
void	 glock_exit(struct gfs *);
/*
 * No demotion runs from pause (which waits for those that do) to resume: while
 * the log stops, nothing may write to it.
 */
void	 glock_pause(struct gfs *);
void	 glock_resume(struct gfs *);
/* The mount is finished: nobody waits any more, everybody gets EIO. */
void	 glock_fail_all(struct gfs *);
/* Grants parked since fs->recovering was set are used from here on. */
void	 glock_thaw(struct gfs *);

/* Upcalls of the backend (never block). */
void	 glock_ast(void *fs, struct lm_lock *, int error);
void	 glock_bast(void *fs, struct lm_lock *, enum lm_mode wanted);
void	 glock_unlocked(void *fs, struct lm_lock *);
extern const struct lm_up glock_upcalls; /* recover_ctl.c; arg: struct gfs */

/*
 * glock_state.c: what a glock does next, decided from the struct alone.
 */
enum glock_action {
	GLA_NONE = 0,
	GLA_GRANT,	/* glock_first() becomes a holder */
	GLA_REQUEST,	/* ask the lock manager for what the first waiter wants */
	GLA_DEMOTE,	/* give way to gl->demote */
	GLA_UNWIND,	/* convert deadlock: to UN, then ask again */
	GLA_RECALL,	/* one of these two is due, and the kernel has something */
	GLA_DISPOSE	/* nobody refers to it and it holds nothing */
};
enum glock_action glock_next(const struct glock *, uint64_t now_us);
/* The waiter whose turn it is, or NULL. */
struct gholder *glock_first(const struct glock *);
bool	 glock_may_grant(const struct glock *, const struct gholder *);
bool	 glock_demand_met(const struct glock *);
/* A further demand: two different ones amount to UN. */
void	 glock_demand(struct glock *, enum glock_state);
enum lm_mode glock_mode(enum glock_state);
enum glock_state glock_state_of(enum lm_mode);
enum glock_state glock_bast_state(enum lm_mode wanted);
const char *glock_state_name(enum glock_state);
/* LM_NAME_LEN bytes, no NUL: the name in the lock manager. */
void	 glock_name(char *dst, enum glock_type, uint64_t number);

/* glock_absent.c: a lock was refused because of a node that awaits its fence. */
bool	 gfs_absent(const struct gfs *);

#endif /* GFS_GLOCK_H */
