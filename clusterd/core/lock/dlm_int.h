/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The lock manager's own structures, shared by its files only.
 *
 *	dlm.c		entry points, routing, invariants
 *	dlm_proc.c	holders' side: clients' operations and their ends
 *	dlm_master.c	masters' side: operations on resources we master
 *	dlm_grant.c	who is granted, who is told to give way
 *	dlm_dir.c	who masters what: directory, lookups
 *	dlm_claim.c	the second keeper of a directory entry
 *	dlm_absent.c	operations while a lost member is not fenced
 *	dlm_owner.c	owners of locks; answers to a deadlock search
 *	dlm_deadlock.c	the coordinator of that search
 *	dlm_orphan.c	persistent locks, and what becomes of them
 *	dlm_recover.c	stages of recovery
 *	dlm_plan.c	members compare their kinds of recovery
 *	dlm_prune.c	the directory after a leave or a fence
 *	dlm_prefetch.c	hints to the processor's cache in a recovery
 *	dlm_commit.c	the last stage: new masters take over
 *	dlm_space.c	lockspaces come, stop, run and go
 *	dlm_rsb.c	resources, locks, users and their containers
 */

#ifndef CORE_DLM_INT_H
#define CORE_DLM_INT_H

#include "dlm.h"
#include "dlm_mode.h"
#include "dlm_orphan.h"
#include "dlm_rsb.h"
#include "dlm_wire.h"

#define DLM_STEP	2000	/* items of bounded work per call */
#define DLM_USER_LOCKS	1000000	/* locks of one client in one lockspace */
#define DLM_USER_OPS	262144	/* operations in flight of the same */
#define DLM_REMOTE_LOCKS 8000000 /* locks of other nodes, per lockspace */
#define DLM_PARK_MAX	(256u << 20)	/* bytes of messages that wait */
#define DLM_NODE_IDS	65536
#define DLM_NAMES_MOVED	10000	/* so many a join may take to a new directory */

enum lock_op { OP_NONE = 0, OP_REQUEST, OP_CONVERT, OP_UNLOCK };

/* The one list of its resource that a lock is on. */
enum lock_at {
	AT_COPY = 0,	/* ours; the master is elsewhere, unknown, or not told */
	AT_GRANTED,	/* we are the master */
	AT_CONVERT,
	AT_WAIT,
	AT_MAX
};

/* A copy of a resource's value block, as some of its locks know it. */
struct known {
	bool	 is;
	bool	 bad;
	uint32_t seq;
	uint8_t	 lvb[DLM_LVB_MAX];
};

/* The copies collected for a resource that gets a new master. */
struct testimony {
	bool	 any;		/* a granted lock has a copy */
	bool	 left;		/* the old master left cleanly and sent it */
	bool	 untold;	/* it cannot have been written */
	struct known best, sure, last;
};

/* The output to one member in a stage. */
struct batch {
	struct wbuf	 w;
	uint32_t	 sent;	/* batches */
};

/* A member that left cleanly, and sends what it knew as a master. */
struct leaver {
	uint16_t	 node;
	uint64_t	 epoch;		/* its last epoch as a member */
	uint32_t	 got;		/* batches */
	bool		 all;
	bool		 awaited;
};

/* The state of dlm_plan.c in a recovery. */
struct plan {
	bool		 joins;		/* this is our first epoch */
	bool		 reset;		/* a session, since the last run */
	uint16_t	 differs;	/* a member with another plan, or 0 */
	uint64_t	 ordinary_run;	/* the last epoch that ran, not early */
};

struct dlm_ls;
struct lock;
struct rsb;
struct user;

/* Where a lock stands in a queue of its master. */
struct place {
	RB_ENTRY(place)	 entry;		/* (kind, number) */
	struct lock	*lk;
	int64_t		 number;	/* grows from first to last */
	uint32_t	 kind;		/* dlm_rsb.c */
};

RB_HEAD(place_tree, place);

/*
 * A lock.  user != NULL: one of our clients holds it (and if we are also the
 * master, this is the master's copy too).  user == NULL: the master's copy of
 * a lock held through another node.
 */
struct lock {
	RB_ENTRY(lock)	 byid;		/* (node, id) */
	/* The keys share a cache line with their trees' links. */
	uint64_t	 id;		/* by the holder's node, never reused */
	uint16_t	 node;
	uint32_t	 lkid;		/* the client's */
	RB_ENTRY(lock)	 bylkid;	/* of user */
	TAILQ_ENTRY(lock) queue;	/* of rsb */
	TAILQ_ENTRY(lock) inflight;	/* of lockspace, while op */
	struct rsb	*rsb;
	struct user	*user;
	struct place	*place;		/* while it converts or waits */
	struct owned	*owned;		/* NULL: it has no owner */
	uint64_t	 since;
	uint64_t	 epoch;		/* of the lockspace when op was sent, or
					   when its holder was heard last */
	uint8_t		*lvb;		/* NULL: value blocks were never used */
	uint32_t	 lvbseq;	/* age of lvb */
	uint32_t	 seq;		/* of the last operation begun */
	uint32_t	 flags;		/* of that operation */
	uint8_t		 at;		/* enum lock_at */
	uint8_t		 op;		/* enum lock_op; holder's side */
	int8_t		 gr;		/* granted */
	int8_t		 rq;		/* requested, or IV */
	int8_t		 highbast;	/* highest mode told to the holder */
	uint8_t		 seen;		/* bit per mode that it was looked at for,
					   since it came into its list */
	uint8_t		 basted;	/* bit per mode that was in its way since
					   its last grant; for an adopter */
	uint8_t		 sbflags;
	uint8_t		 status;	/* enum dlm_status of operation seq */
	bool		 sent : 1;	/* op was given to the master */
	bool		 exposed : 1;	/* the master may know this lock */
	bool		 cancel : 1;	/* op is to be cancelled */
	bool		 cancelled : 1;	/* ... and the master was told */
	bool		 lvbread : 1;	/* operation seq read the value block */
	bool		 lvbdirty : 1;	/* lvb holds a write not confirmed yet */
	bool		 dropped : 1;	/* the new master was not told of it */
	bool		 unheard : 1;	/* it waited through a recovery, and its
					   holder has not asked again yet */
	bool		 demoted : 1;	/* by a rebuild, not told yet */
	bool		 lvbbad : 1;	/* ... which was not valid */
	bool		 lvbgood : 1;	/* lvb is what the resource has, since gr */
	bool		 bequest : 1;	/* its master left, and told it the value */
	bool		 lvblast : 1;	/* ... which nobody can have changed since */
	bool		 untold : 1;	/* DLM_UNTOLD */
	bool		 returns : 1;	/* DLM_RETURNS */
	bool		 persistent : 1, binds : 1; /* dlm_orphan.c */
	bool		 deferred : 1;	/* op needs an absent node in `epoch` */
};

TAILQ_HEAD(lock_list, lock);
RB_HEAD(lock_ids, lock);
RB_HEAD(lock_lkids, lock);

/* One client's use of one lockspace. */
struct user {
	RB_ENTRY(user)	 entry;		/* (client, lsid) */
	uint64_t	 client;
	uint32_t	 lsid;		/* the client's number */
	bool		 fail_absent;	/* it has set LS_FAIL_ABSENT */
	bool		 may_persist;	/* ... LS_PERSISTENT, */
	bool		 root;		/* as this user */
	uint32_t	 pid;		/* and process */
	bool		 purged;	/* gone, and its orphans go, too */
	bool		 gone;		/* all but orphans is being unlocked */
	bool		 scanned;	/* ... every lock has been told to */
	bool		 ownerless;	/* its connection has closed */
	uint64_t	 owner;		/* of its next requests, or 0 */
	uint64_t	 scan;		/* next lkid to look at */
	struct dlm_ls	*ls;
	struct lock_lkids locks;
	uint32_t	 nlocks;
	uint32_t	 nops;
	uint32_t	 npersistent, nbinding; /* 0 once it is purged */
};

RB_HEAD(user_tree, user);

struct rsb {
	RB_ENTRY(rsb)	 entry;		/* (hash, name) */
	uint64_t	 hash;
	/* A recovery reads these of every resource: one cache line. */
	uint16_t	 master;	/* 0: not known */
	uint16_t	 remaster;	/* new master once recovery is complete */
	bool		 rebuilt;	/* we are its new master */
	bool		 deferred;	/* one of our locks was deferred */
	STAILQ_ENTRY(rsb) more;		/* while unfinished */
	struct lock_list q[AT_MAX];
	struct place_tree places;	/* of those that convert or wait */
	uint32_t	 held[DLM_EX + 1]; /* how many are granted each mode */
	struct lock	*lookup;	/* whose lookup is under way */
	uint64_t	 claim;		/* id of our unanswered DM_CLAIM, or 0 */
	uint8_t		*lvb;		/* lazily; lvblen bytes */
	uint32_t	 lvbseq;
	struct lock	*unseen;	/* where tell() went on to, or NULL */
	uint32_t	 told;		/* epoch of seen and highbast, its low part */
	uint32_t	 renews;	/* the one for which they are being cleared, */
	uint8_t		 renewing;	/* ... and in which list; unseen is next */
	uint8_t		 owed;		/* modes that holders are still to be
					   told of for who did not wait */
	uint8_t		 excluded;	/* modes that absent members' locks exclude */
	uint8_t		 dequeued;	/* requests for the value block that will
					   return after the fence (A6) */
	bool		 notvalid;	/* the value block lost a write */
	bool		 unknown;	/* without one, we cannot know that it was
					   never written: a writer died, or it
					   was rebuilt by who never read it */
	bool		 fromhead;	/* ... and from which end it had come */
	bool		 regrant;	/* first grant pass after recovery */
	bool		 unfinished;	/* ... or another, put off in the middle */
	bool		 pushing;	/* ... or operations that its master is
					   still to be given, in their order */
	uint8_t		 namelen;
	const uint8_t	*name;		/* behind the structure */
};

RB_HEAD(rsb_tree, rsb);
STAILQ_HEAD(rsb_list, rsb);

/* A directory entry: kept by the directory node of the name. */
struct dir {
	RB_ENTRY(dir)	 entry;
	uint64_t	 hash;
	uint32_t	 epoch;		/* in which it was told, its low part */
	uint16_t	 master;
	uint8_t		 namelen;
	const uint8_t	*name;
};

RB_HEAD(dir_tree, dir);

/* Both are in dlm_recover.h. */
TAILQ_HEAD(parked_list, parked);
STAILQ_HEAD(late_list, late);

/* Work that goes on in bounded steps. */
enum ls_work {
	LW_IDLE = 0,
	LW_OLD,		/* stage STOP: messages of the epochs before */
	LW_CLEAR,	/* ... then forget the directory and half a rebuild */
	LW_NAMES,	/* stage DIR: tell names to their directory nodes */
	LW_ABSENT,	/* stage DIR of an early epoch (dlm_absent.c) */
	LW_LOCKS,	/* stage LOCKS: purge, send locks to new masters */
	LW_WAIT,	/* until every member has said the stage's DM_END */
	LW_COMMIT,	/* stage RUN: new masters become masters, grant */
	LW_OPS,		/* ... then our own operations are sent again */
	LW_PARKED	/* ... then messages that came early */
};

/* The members that hold the directory of a lockspace; each recovery plans them. */
struct ls_directory {
	/* Members that have the directory; none: all of them. */
	unsigned	 nkeepers;
	uint16_t	 keepers[LS_MEMBERS_MAX];
	bool		 kept;		/* the directory, in this recovery */
	bool		 retell;	/* ... but for names that move to a joiner */
	/* The keepers of the epoch before, if this recovery prunes. */
	unsigned	 nformer;
	uint16_t	 former[LS_MEMBERS_MAX];
	/* Members that use second keepers since the last ordinary recovery. */
	unsigned	 nclaimers;
	uint16_t	 claimers[LS_MEMBERS_MAX];
	bool		 claims;	/* we do so in this epoch */
	bool		 claims_anew;	/* ... and did not in the one before */
	uint64_t	 old_claims;	/* ids up to this are of earlier epochs */
	uint64_t	 nnames;	/* about as many as there are */
};

/* The position of a recovery that takes several steps. */
struct ls_walk {
	/* Where bounded work goes on: the last resource handled. */
	bool		 begun;
	struct rsb	*cursor;	/* NULL once it is freed: its key follows */
	uint64_t	 cursor_hash;
	uint8_t		 cursor_name[DLM_NAME_MAX];
	uint8_t		 cursor_len;
	unsigned	 fetched;	/* resources after it that are prefetched */
	/* ... in the middle of one, before its lock `unseen`: the next call
	   begins with it. */
	struct rsb	*midway;
	unsigned	 leg;		/* of that walk (dlm_recover.c) */
	unsigned	 passed;	/* locks, by all walks */
	struct testimony heard;
	bool		 holds_one;	/* the walk has seen a granted lock */
	struct lock	*nextop;
	struct dir	*nextdir;	/* in LW_CLEAR */
	struct parked	*nextold;	/* in LW_OLD */
};

struct dlm_ls {
	TAILQ_ENTRY(dlm_ls) entry;
	struct dlm	*dlm;
	uint32_t	 lsid;
	char		 name[LS_NAME_MAX + 1];
	uint8_t		 lvblen;
	uint64_t	 epoch;
	enum ls_stage	 stage;
	enum ls_work	 work;
	bool		 ran;		/* since we joined */
	struct plan	 plan;
	bool		 frozen;	/* the view is not primary */
	bool		 dead;		/* left; being freed in steps */
	bool		 leaves;	/* ... after its holders were told */
	const struct lock *heir;	/* who is told next of its resource, */
	const struct lock *writer;	/* and who may write that */
	unsigned	 nmembers;
	struct ls_member members[LS_MEMBERS_MAX];
	struct ls_directory dir;
	struct ls_walk	 walk;
	/* Lost members that keep their locks: the epoch is early. */
	unsigned	 nabsent;
	uint16_t	 absent[2 * LS_MEMBERS_MAX];
	/* Of each member: batches had, and announced by its DM_END. */
	struct {
		uint64_t ended;		/* bit per member: it said DM_END */
		uint32_t got[LS_MEMBERS_MAX];
		uint32_t want[LS_MEMBERS_MAX];
	}		 part[2];	/* of DIR, of LOCKS */
	unsigned	 nleavers;
	struct leaver	 leavers[LS_MEMBERS_MAX];
	uint64_t	*gone;		/* bitmap of node ids lost since we ran */
	bool		 anygone;
	bool		 anylost;	/* ... without a leave */
	struct rsb_tree	 rsbs;
	struct dir_tree	 dirs;
	struct lock_ids	 locks;
	struct lock_list ops;
	struct rsb_list	 unfinished;	/* grants that go on in the next step */
	struct parked_list parked;
	size_t		 parkedlen;
	struct late_list late;
	uint64_t	 nlocks;	/* of our clients */
	uint64_t	 npersistent, nbinding; /* the sums over its users */
	uint64_t	 nremote;
	uint64_t	 nrsbs;
	struct batch	 out[LS_MEMBERS_MAX];
	uint64_t	 npurged, nrebuilt;	/* of this recovery */
};

TAILQ_HEAD(ls_list, dlm_ls);

struct dlm {
	uint16_t	 self;
	uint64_t	 inc;
	uint64_t	 nextid;
	struct ls_list	 spaces;
	struct ls_list	 dying;
	struct user_tree users;
	struct deadlock	*deadlock;
	unsigned	 ngone;		/* users not scanned yet */
	uint32_t	 nextgone;	/* key of the next one */
	uint64_t	 moved;		/* DLM_NAMES_MOVED, but in tests */
	bool		 bequeaths;	/* all nodes of the view know DM_LEFT */
	bool		 agrees;	/* ... and have FEATURE_AGREE */
	unsigned	 step;		/* DLM_STEP, but in tests */
	unsigned	 left;		/* work that this call may still do */
	uint64_t	 looked;	/* locks that grants have looked at */
	struct wbuf	 w;		/* scratch of one message */
	struct bus	*b;		/* of the running call */
	uint64_t	 now;		/* of the last one */
	uint64_t	 nrejects;	/* malformed or senseless messages */
};

/* dlm_rsb.c, beside dlm_rsb.h */
RB_PROTOTYPE(lock_ids, lock, byid, lock_id_cmp)
RB_PROTOTYPE(lock_lkids, lock, bylkid, lock_lkid_cmp)
RB_PROTOTYPE(user_tree, user, entry, user_cmp)
RB_PROTOTYPE(rsb_tree, rsb, entry, rsb_cmp)
RB_PROTOTYPE(dir_tree, dir, entry, dir_cmp)

void	 lock_move(struct lock *, enum lock_at, bool head);
void	 queue_enter(struct lock *, enum lock_at, bool head);
/* Its neighbour in the queue, or NULL. */
struct lock *lock_beside(struct lock *, bool next);
void	 queue_leave(struct lock *);
void	 queue_change(struct lock *, int gr);	/* also of flags */
bool	 queue_held(const struct rsb *, const struct lock *but, int mode);
struct place *queue_kind(const struct rsb *, enum lock_at,
	    const struct place *last);
struct place *queue_behind(const struct rsb *, const struct place *kind,
	    int64_t number);
void	 queue_check(const struct rsb *);

/* dlm_dir.c */
/* Finds the master, or starts a lookup for lk; false: not known yet. */
bool	 dir_resolve(struct dlm_ls *, struct rsb *, struct lock *);
void	 dir_message(struct dlm_ls *, uint16_t node, const struct dlm_msg *);
bool	 dir_accepts(const struct dlm_ls *, uint16_t from,
	    const struct dlm_msg *);
void	 dir_denied(struct dlm_ls *, uint16_t node, const uint8_t *name,
	    size_t len);
void	 dir_forget(struct dlm_ls *, const struct rsb *);
void	 dir_late_remove(struct dlm_ls *, uint16_t node, const uint8_t *,
	    size_t len);

/* dlm_proc.c */
void	 proc_request(struct dlm *, struct dlm_ls *, const struct note *);
void	 proc_message(struct dlm_ls *, uint16_t node, const struct dlm_msg *);
/* The end of a local lock's operation; frees the lock when it is over. */
void	 proc_done(struct dlm_ls *, struct lock *, enum dlm_status);
void	 proc_cancel(struct dlm_ls *, struct lock *);	/* may free the lock */
/* Grants a downward conversion without the master. */
void	 proc_grant_down(struct dlm_ls *, struct lock *);
void	 proc_bast(struct dlm_ls *, struct lock *, int mode);
/* Gives a pending operation to its master; may free the lock. */
void	 proc_push(struct dlm_ls *, struct lock *);
/* The same for every one of a resource whose master is known now. */
void	 proc_push_all(struct dlm_ls *, struct rsb *);
/* Unlocks some of what clients that have gone left behind. */
void	 proc_purge(struct dlm *);
void	 proc_user_gone(struct dlm *, struct user *);

/* dlm_space.c */
void	 space_event(struct dlm *, const struct ls_event *);
bool	 space_free_step(struct dlm_ls *);	/* true: nothing is left */
void	 space_park(struct dlm_ls *, uint16_t node, uint64_t epoch,
	    const uint8_t *, size_t len);

/* dlm.c */
void	 dlm_enter(struct dlm *, struct bus *);	/* first in each entry point */
bool	 dlm_spend(struct dlm *);	/* false: the rest is for later calls */
struct dlm_ls *ls_find(const struct dlm *, uint32_t lsid);
/* Operations may be given to masters, and messages be handled. */
bool	 ls_open(const struct dlm_ls *);
bool	 ls_member(const struct dlm_ls *, uint16_t node);
bool	 ls_gone(const struct dlm_ls *, uint16_t node);
/* Sends a message; type and the fields of that type are set. */
void	 ls_send(struct dlm_ls *, uint16_t node, struct dlm_msg *);
void	 ls_dispatch(struct dlm_ls *, uint16_t node, const uint8_t *,
	    size_t len);

/* dlm_claim.c */
void	 claim_stop(struct dlm_ls *, bool claims);	/* at each new epoch */
void	 claim_add_member(struct dlm_ls *, uint16_t node);
bool	 claim_used_by(const struct dlm_ls *, uint16_t node);
/* The member that must know before we master a name that we keep, or 0. */
uint16_t claim_needed(const struct dlm_ls *, const struct rsb *);
bool	 claim_pending(const struct dlm_ls *, const struct rsb *);
void	 claim_send(struct dlm_ls *, struct rsb *, uint16_t second);
void	 claim_message(struct dlm_ls *, uint16_t node, const struct dlm_msg *);

/* dlm_absent.c */
bool	 ls_absent(const struct dlm_ls *, uint16_t node);
/* A missing directory entry does not prove that this name has no master. */
bool	 absent_may_master(const struct dlm_ls *, uint64_t hash);
/* The master refuses this operation; lk is NULL for a new lock. */
bool	 absent_conflicts(const struct dlm_ls *, const struct rsb *,
	    const struct lock *lk, int rq, uint32_t flags);
/* lk's operation depends on an absent member; may free the lock. */
void	 absent_defer(struct dlm_ls *, struct lock *);
bool	 absent_deferred(const struct dlm_ls *, const struct lock *);

/* dlm_grant.c */
bool	 grant_possible(struct dlm_ls *, struct lock *, bool now,
	    bool *deadlock);
bool	 grant_order(const struct rsb *, const struct lock *, int rq, bool now);
void	 grant_lock(struct dlm_ls *, struct lock *);
void	 grant_convertq(struct dlm_ls *, struct rsb *);
void	 grant_pending(struct dlm_ls *, struct rsb *);
void	 grant_later(struct dlm_ls *, struct rsb *);
void	 grant_more(struct dlm_ls *);		/* what was put off */
void	 grant_basts(struct dlm_ls *, struct rsb *, struct lock *skip,
	    int mode, bool converting_too);
void	 grant_unlock_lvb(struct dlm_ls *, struct lock *);

/* dlm_master.c: lk is on the resource's list or (request) on none yet. */
void	 master_request(struct dlm_ls *, struct lock *);
void	 master_convert(struct dlm_ls *, struct lock *);
void	 master_unlock(struct dlm_ls *, struct lock *);
void	 master_cancel(struct dlm_ls *, struct lock *);
/* Tells the holder what became of its operation; may free the lock. */
void	 master_finish(struct dlm_ls *, struct lock *, enum dlm_status);
void	 master_bast(struct dlm_ls *, struct lock *, int mode);
/* A new lock for node, as DM_REQUEST, LOOKUP or FORWARD say. */
void	 master_new(struct dlm_ls *, struct rsb *, uint16_t node,
	    const struct dlm_msg *);
void	 master_message(struct dlm_ls *, uint16_t node,
	    const struct dlm_msg *);
/* Replies DST_LOST to the operation of this message. */
void	 master_reply_lost(struct dlm_ls *, uint16_t node,
	    const struct dlm_msg *, bool master);
/* Frees the resource when nothing is left on it. */
void	 master_reap(struct dlm_ls *, struct rsb *);

/* dlm_plan.c */
uint64_t plan_digest(const struct dlm_ls *);
void	 plan_restart(struct dlm_ls *);

#endif /* CORE_DLM_INT_H */
