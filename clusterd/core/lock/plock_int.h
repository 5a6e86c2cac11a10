/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The inside of plock.h, for plock*.c only.
 *
 *   plock.c        this node's requests
 *   plock_order.c  ordered messages, as every member applies them
 *   plock_epoch.c  the table at the start of an epoch
 *   plock_intent.c bytes that a node may lock without a safe message
 *   plock_deleg.c  files that are delegated to a client
 *   plock_list.c   listings
 */

#ifndef CORE_PLOCK_INT_H
#define CORE_PLOCK_INT_H

#include "core/order/order.h"
#include "ipc/deleg.h"
#include "ipc/proto.h"
#include "plock.h"
#include "range.h"

/*
 * Ranges of one node in one lockspace.  Other nodes' ranges do not count: how
 * many of them we know changes with every recovery.
 */
#define PL_HELD_MAX	65536
/* Ranges of one file: each change moves the ranges behind it. */
#define PL_FILE_MAX	4096
#define PL_OPS_MAX	8192	/* requests per node and lockspace */
/*
 * Requests of one client, with unlocks and tests: a client that waits for the
 * most locks allowed can still release as many.
 */
#define PL_USER_MAX	(2 * PL_OPS_MAX)
#define PL_BATCH_MAX	64	/* requests per message */
#define PL_FILES_MAX	1024	/* above this, idle files are dropped */
/* An owned file is published after this long without a request. */
#define PL_IDLE_US	UINT64_C(1000000)
/* We do not claim a file for this long after another node has used it. */
#define PL_SHARED_US	UINT64_C(1000000)

/*
 * Ordered messages.  They share the lockspaces' service, whose types are lower.
 * Older versions ignore them: one may be delivered late, in a view with those.
 */
enum pl_message {
	/*
	 * u32 lsid; u64 epoch; u8 kind; u64 file; u8 alone; u8 n; n x { u64 id;
	 * u8 enum pl_type; u8 flags (PL_*); u64 user; u64 owner; u32 pid; u64
	 * start; u64 end }.  If n is 0, the sender's intent follows: u8 enum
	 * pl_intent_mode; u64 start; u64 end
	 */
	PL_OPS = 0x40,
	/*
	 * u32 lsid; u64 epoch; u8 publishes; any number of { u8 kind; u64 file;
	 * u8 last; u16 n; n x { u8 flags; u64 user; u64 owner; u32 pid; u64
	 * start; u64 end } }
	 */
	PL_HELD,
	PL_DROP,	/* u32 lsid; u64 epoch; u64 user */
	PL_END
};

enum pl_intent_mode { PL_INTENT_NONE, PL_INTENT_SHARED, PL_INTENT_EXCLUSIVE };

/* A file has at most one for each node. */
struct pl_intent {
	SLIST_ENTRY(pl_intent) entry;
	struct range	 range;
};

/* A local client's request. */
struct pl_op {
	TAILQ_ENTRY(pl_op) entry;
	uint64_t	 id;		/* ascending on this node */
	uint64_t	 client;	/* gets the reply; 0: none */
	uint32_t	 msgid;
	enum pl_type	 type;
	bool		 wait;
	bool		 cancelled;
	bool		 doubtful;	/* plock_epoch.4 */
	struct range	 want;
};

TAILQ_HEAD(pl_ops, pl_op);

struct pl_file {
	struct range_file f;		/* must be first */
	/* Replicated, as f is. */
	uint16_t	 owner;		/* the only node that knows f, or 0 */
	SLIST_HEAD(, pl_intent) intents;
	/* Local. */
	bool		 used;		/* a local client has requested it */
	bool		 publishes; /* we have published our locks */
	bool		 asked;		/* we wait for the owner to publish */
	unsigned	 in_flight;	/* leading ops that are in flight */
	struct pl_ops	 ops;		/* in arrival order, cancels first */
	struct pl_ops	 waiting;	/* in f.waits */
	uint64_t	 shared;	/* us: last use by another node, or 0 */
	uint64_t	 last;		/* pl_user.number of last requester */
	/* That user's table, or NULL.  f is stale while it is delegated. */
	struct deleg_table *delegated;
	unsigned	 slot;
	LIST_ENTRY(pl_file) delegated_entry;
	uint64_t	 turns;		/* deleg_generation() while unchanged */
	bool		 intends;	/* we have sent this intent: */
	struct range	 intent;
	unsigned	 messages;	/* sent in the period that ends at: */
	uint64_t	 period_end;
	uint64_t	 busy_until;	/* us */
	uint64_t	 used_at;	/* us: its last local request */
	uint64_t	 seen_turns;	/* deleg_generation() at used_at */
};

/*
 * One join of a client: from its first request until it leaves the lockspace,
 * and then until all members know that.
 */
struct pl_user {
	STAILQ_ENTRY(pl_user) entry;
	uint64_t	 client;
	uint32_t	 lsid;		/* the client's id for the lockspace */
	uint64_t	 number;	/* unique per join; in range_owner */
	unsigned	 nops;		/* unanswered requests */
	bool		 sent;		/* its PL_DROP is sent */
};

STAILQ_HEAD(pl_users, pl_user);

struct pl_space {
	TAILQ_ENTRY(pl_space) entry;
	uint32_t	 lsid;
	uint64_t	 epoch;		/* the table's epoch */
	struct range_table table;
	unsigned	 nops;
	unsigned	 sweep;		/* file count for the next sweep */
	bool		 sent;		/* the members have our locks */
	bool		 safe;		/* plock.safe when the epoch began */
	bool		 complete;	/* plock_epoch.1 */
	unsigned	 nabsent;	/* above 0 in an early epoch */
	uint16_t	 absent[2 * LS_MEMBERS_MAX];
	struct pl_users	 users, gone;
};

struct plock {
	const struct lspace *lspace;
	uint16_t	 self;
	bool		 common;	/* all members have FEATURE_PLOCK */
	bool		 safe;		/* ... and FEATURE_EARLY */
	bool		 marks;		/* all members know PID_NFS_CLIENT */
	bool		 refuses;	/* the refusal is logged */
	uint64_t	 next_id;
	uint64_t	 deadline;	/* us: of an intent or an idle file */
	TAILQ_HEAD(, pl_space) spaces;
	struct bus	*b;		/* of the running call */
	struct deleg	*delegs;	/* NULL: no delegations */
	LIST_HEAD(, pl_file) delegated;
};

/* plock.c */
struct pl_space *pl_space_find(struct plock *, uint32_t lsid);
/* Finds or creates the file, and recalls its delegation (plock.7). */
struct pl_file *pl_file(struct plock *, struct pl_space *, enum range_kind,
	    uint64_t number);
void	 pl_answer(struct plock *, struct pl_space *, struct pl_op *, int error,
	    const struct range *);
/* Answers the local waiters whose locks were granted in this file. */
void	 pl_granted(struct plock *, struct pl_space *, struct pl_file *);
/* A local request, which is on no list, has begun to wait. */
void	 pl_start_wait(struct plock *, struct pl_space *, struct pl_file *,
	    struct pl_op *);
/* Handles or sends the file's queued requests, as far as possible. */
void	 pl_process(struct plock *, struct pl_space *, struct pl_file *);
/* Publishes the locks of a file that we own, which gives up the ownership. */
void	 pl_publish(struct plock *, struct pl_space *, struct pl_file *);
void	 pl_free_users(struct pl_users *);
/* The stage of the table's epoch; the same on all members. */
enum ls_stage pl_stage(const struct plock *, const struct pl_space *);
/* Does the lockspace accept requests? */
bool	 pl_runs(const struct plock *, const struct pl_space *);
/* Has the file no locks, requests, owner or intent? */
bool	 pl_idle(const struct pl_file *);

/* plock_epoch.c */
/* Begins the epoch of an LSE_STOP. */
void	 pl_restart(struct plock *, struct pl_space *, const struct ls_event *);
/* No lost node is unfenced any more: doubtful requests may fail. */
void	 pl_fenced(struct plock *, struct pl_space *);
bool	 pl_is_absent(const struct pl_space *, uint16_t node);
/* Removes a user's locks and waiters from a file. */
void	 pl_drop(struct pl_space *, struct pl_file *, uint16_t node,
	    uint64_t user);
/* The same for all local users that have left. */
void	 pl_drop_gone(const struct plock *, struct pl_space *,
	    struct pl_file *);

/* plock_intent.c */
/* Creates or widens the intent of the range's node. */
void	 pl_intent_add(struct pl_file *, const struct range *);
void	 pl_intent_remove(struct pl_file *, uint16_t node);
void	 pl_intent_clear(struct pl_file *);
/*
 * Call before the first n requests are sent.  Announces an intent for them if
 * the file is busy, and returns true if our intent covers them.
 */
bool	 pl_intend(struct plock *, struct pl_space *, struct pl_file *,
	    unsigned n);
/* An absent node whose intent conflicts with want (NULL: any), or 0. */
uint16_t pl_absent_intent(const struct pl_space *, const struct pl_file *,
	    const struct range *want);
/* Moves the queued requests that must wait for a fence to the list. */
void	 pl_defer(const struct pl_space *, struct pl_file *, struct pl_ops *);

/* plock_deleg.c */
/* Delegates a file that we own, without requests, to its only client. */
void	 pl_delegate(struct plock *, struct pl_space *, struct pl_file *);
void	 pl_recall(struct plock *, struct pl_file *);
void	 pl_recall_all(struct plock *);
/* Copies a delegated file's current locks, at most DELEG_RANGES. */
unsigned pl_peek(const struct plock *, const struct pl_file *, struct range *);

/* plock_order.c */
void	 pl_send_ops(struct plock *, struct pl_space *, struct pl_file *);
/* Announces pl_file.intent, or withdraws it. */
void	 pl_send_intent(struct plock *, struct pl_space *, struct pl_file *);
void	 pl_send_drop(struct plock *, struct pl_space *, struct pl_user *);
/* Sends all locks of this node, or publishes those of one owned file. */
void	 pl_send_held(struct plock *, struct pl_space *, struct pl_file *only);
/*
 * Gives up the ownership of the files without requests: of those that are idle
 * (plock_epoch.5), or else of those without locks.
 */
void	 pl_disown(struct plock *, struct pl_space *, bool idle);

#endif /* CORE_PLOCK_INT_H */
