/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lock backends of libgfs ("lock modules"): lock_none.c (single node),
 * lock_cluster.c (the lock manager of clusterd through libclusterd), and the
 * tests' in-process cluster.  glock.c is the only caller.  Names, modes,
 * flags and value blocks are those of the kernel's gfs2 and dlm.
 */

#ifndef GFS_LOCKOPS_H
#define GFS_LOCKOPS_H

#include "base/compat.h"

#define LM_LVB_LEN	32
#define LM_NAME_LEN	24	/* "%8x%16x" of type and number, no NUL */
#define LM_SLOTS_MAX	64	/* journal ids 0..63 */

enum lm_mode { LM_NL = 0, LM_CR, LM_CW, LM_PR, LM_PW, LM_EX };

#define LM_NOQUEUE	0x0001	/* fail with EAGAIN instead of waiting */
#define LM_NOQUEUEBAST	0x0002	/* ... but tell the holders */
#define LM_VALBLK	0x0004	/* the value block takes part */
#define LM_QUECVT	0x0008
#define LM_ALTCW	0x0010	/* CW will do when PR is not to be had */
#define LM_ALTPR	0x0020
#define LM_NOEXP	0x0040	/* granted also while recovery holds others back */

/* Results in struct lm_lock.status flags. */
#define LM_ALTMODE	0x0001	/* the alternate mode was granted */
#define LM_VALNOTVALID	0x0002	/* the value block lost its last write */

struct lm;

/* One lock as the backend sees it; embedded in struct glock. */
struct lm_lock {
	char		 name[LM_NAME_LEN];
	uint8_t		 lvb[LM_LVB_LEN];
	enum lm_mode	 mode;		/* granted (LM_NL also: none yet) */
	bool		 exists;	/* a lock exists in the lock manager */
	uint8_t		 sbflags;	/* LM_ALTMODE, LM_VALNOTVALID */
	void		*backend;	/* the backend's own */
};

/*
 * Upcalls, from the loop's thread and never from inside a downcall.
 */
struct lm_up {
	/*
	 * A request ended: error 0 (mode granted), EAGAIN, EDEADLK, ECANCELED,
	 * EHOSTDOWN (it depends on a node that is lost and not fenced), or another
	 * errno; mode and lvb in the lock are up to date.
	 */
	void	(*ast)(void *arg, struct lm_lock *, int error);
	/* Somebody waits for us: the mode they want. */
	void	(*bast)(void *arg, struct lm_lock *, enum lm_mode wanted);
	/* Unlocked for good. */
	void	(*unlocked)(void *arg, struct lm_lock *);
	/* Recovery begins: no ordinary grant may be used until done. */
	void	(*recover_prep)(void *arg);
	/* The node in this slot failed and is fenced: its journal is dirty. */
	void	(*recover_slot)(void *arg, unsigned slot);
	/* Before recover_done(): the members' slots, by bit (slot - 1). */
	void	(*slots)(void *arg, uint64_t taken);
	/*
	 * The lock manager is rebuilt.  slot (from 1) is ours; generation grows
	 * with every recovery.
	 */
	void	(*recover_done)(void *arg, unsigned slot, uint32_t generation);
	/* The cluster is gone for this node: stop all I/O at once. */
	void	(*lost)(void *arg, const char *why);
};

/* Locks of programs, as fcntl(2) and flock(2) promise them. */
enum lm_plock {
	LM_PLOCK_TRY = 0, LM_PLOCK_WAIT, LM_PLOCK_UNLOCK, LM_PLOCK_TEST
};

struct lm_range {
	uint64_t	 file;
	bool		 whole;		/* by flock(2): fcntl(2) does not see it */
	uint64_t	 owner;
	uint32_t	 pid;
	bool		 exclusive;
	uint64_t	 start, end;	/* the last byte is in it */
	bool		 here;		/* found: its process is of this node */
};

/* A fault of the mount; fault_report.h. */
#define LM_FAULTS 16
enum lm_fault_kind {
	LM_WAITS = 0, LM_RECOVERY, LM_LOST, LM_DAMAGED, LM_FROZEN,
	LM_UNREADABLE, LM_REFUSED, LM_HELD, LM_UNQUEUED, LM_INEXACT
};
struct lm_fault {
	enum lm_fault_kind kind;
	uint64_t	 inode;		/* or 0 */
	uint64_t	 since;		/* env_now() */
	char		 cause[128];
	uint64_t	 count;		/* of requests to the disk, or 0 */
};

/* Of the mount, for operators. */
#define LM_TURNS 8
struct lm_state {
	const char	*device;
	uint64_t	 size, free;	/* bytes */
	unsigned	 journal;
	unsigned	 waiting;	/* calls that take long */
	uint64_t	 waits_us;	/* the longest */
	uint64_t	 silent_us;	/* the disk has not answered for so long, or 0 */
	unsigned	 nturns;
	struct {
		uint64_t file;		/* that others want, too */
		unsigned rate;		/* hand-overs a second */
	}		 turns[LM_TURNS];
	unsigned	 ntroubles;
	const struct lm_fault *troubles;
	bool		 last;		/* no more reports follow */
};

struct lm_ops {
	const char *name;
	/*
	 * Joins the lockspace (fiber context).  Upcalls may start before this
	 * returns.  Returns 0 or an errno; why then holds a sentence.
	 */
	int	(*mount)(struct lm **, const char *table, const struct lm_up *,
		    void *arg, void *opts, char *why, size_t whylen);
	/* Leaves it; every lock is gone afterwards (fiber context). */
	void	(*unmount)(struct lm *);
	/*
	 * A new lock or a conversion to mode; the end is ast().  Returns 0 if
	 * the request was sent, or an errno and no ast() follows.
	 */
	int	(*lock)(struct lm *, struct lm_lock *, enum lm_mode,
		    unsigned flags);
	/* Drops the lock altogether; writes the value block from EX/PW. */
	int	(*unlock)(struct lm *, struct lm_lock *, unsigned flags);
	int	(*cancel)(struct lm *, struct lm_lock *);
	/* Our slot (from 1) and whether the backend shares with other nodes. */
	bool	(*clustered)(struct lm *);
	/* No lock can be had, for want of quorum; NULL: that never happens. */
	bool	(*stands)(struct lm *);
	/* A line for the operators of the cluster; NULL: nobody to tell. */
	void	(*say)(struct lm *, const char *line);
	/* ... and what they see when they ask; NULL: the same. */
	void	(*state)(struct lm *, const struct lm_state *);
	/*
	 * The mount has stopped itself, with a journal that others must replay:
	 * unmount() must not give its locks back.  NULL: there are no others.
	 */
	void	(*withdraw)(struct lm *);
	/*
	 * NULL: there are none.  done is called once, also when the mount ends; with
	 * what is in the way, if that was asked for.  0, or an errno and no done.
	 */
	int	(*plock)(struct lm *, enum lm_plock, const struct lm_range *,
		    void (*done)(void *arg, int error, const struct lm_range *),
		    void *arg, uint32_t *id);
	/* It need not wait any more: done comes with ECANCELED, or success. */
	void	(*plock_cancel)(struct lm *, uint32_t id);
	/*
	 * Does every member look for journals that were made after it had mounted,
	 * before it takes one for clean?  NULL: all do.  May wait a moment.
	 */
	bool	(*all_look)(struct lm *);
	/* After withdraw: its process cannot end.  NULL: there are no others. */
	void	(*stuck)(struct lm *, const char *why);
	/*
	 * Stores a number for the volume's next mounts, or with 0 returns the stored
	 * one, or 0 (fiber context).  NULL: nothing is stored.
	 */
	uint64_t (*group)(struct lm *, uint64_t number);
	/* Does a member of the present view run on this machine?  NULL: no. */
	bool	(*has_machine)(void *lm, uint32_t machine);
};

extern const struct lm_ops lm_none, lm_cluster;

#endif /* GFS_LOCKOPS_H */
