/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The inside of lspace.h, for lspace*.c only.
 *
 *	lspace.c	the replicated machine: members and stages
 *	lspace_view.c	what views and fences do to it
 *	lspace_client.c	what this node's clients ask and are told
 *	lspace_cover.c	which mounts a storage fence ends
 *	lspace_keep.c	kept lockspaces, and rights
 *	lspace_query.c	read-only access, and the invariants
 *	lspace_snap.c	ordered messages and snapshots as bytes
 */

#ifndef CORE_LSPACE_INT_H
#define CORE_LSPACE_INT_H

#include "lspace.h"
#include "core/view/member.h"

#define LS_LVB_MAX	32
#define LS_ATTACH_MAX	4096	/* clients' joins on one node */
#define LS_CLIENT_MAX	64	/* of one client */
/* Members and losses of one lockspace together; joins stop there. */
#define LS_PEOPLE_MAX	(2 * LS_MEMBERS_MAX)

struct part {
	struct ls_member who;
	uint32_t	 refs;	/* joins of its clients */
	bool		 mount;	/* its client is one; false: nobody knows (U6) */
	bool		 done;	/* has done the present stage */
};

struct loss {
	struct ls_member who;
	bool		 fenced;
	bool		 mount;	/* as in struct part */
};

/* One lockspace; all before `since` is the same on every node. */
struct space {
	TAILQ_ENTRY(space) entry;
	uint32_t	 lsid;
	char		 name[LS_NAME_MAX + 1];
	uint8_t		 lvblen;
	uint64_t	 epoch;
	uint32_t	 generation;
	enum ls_stage	 stage;
	unsigned	 nparts;
	struct part	 parts[LS_MEMBERS_MAX];	/* ascending by node */
	bool		 early;		/* this epoch does not wait for the fence */
	unsigned	 nlost;		/* since it last ran */
	struct loss	 lost[LS_PEOPLE_MAX];
	/* The node that left slot i + 1 since it last ran, or 0; not in
	   snapshots: whoever needs one has no mount yet. */
	uint16_t	 left[LS_PEOPLE_MAX];
	struct ls_rights rights;
	uint64_t	 since;		/* stage entered, us */
	uint64_t	 began;		/* recovery, us */
	uint64_t	 withheld;	/* epoch whose LSS_DIR we have not reported */
	struct ls_rights known;		/* asked for here, or of an earlier view */
	uint32_t	 kept;		/* joins with LS_OPEN_KEEP, less releases */
	bool		 bound;		/* this node has persistent locks in it */
	bool		 only_null;	/* ... but none that binds the machine */
};

TAILQ_HEAD(space_list, space);

/* An incarnation; one lost before anybody knew what it used, or that may use more
   since, is a suspect, and every lockspace waits for it. */
struct suspect {
	uint16_t	 node;
	uint64_t	 inc;
	bool		 cut;	/* a suspect: it has lost its disks, and may run (U8) */
};

enum attach_state {
	AS_WAITING = 1,	/* a mount, until this node has left for good; or all,
			   until it may use the disks */
	AS_JOINING,
	AS_IN,
	AS_HELD,	/* it is out, and may still rely on locks */
	AS_KEPT,	/* it has left, and its join keeps this node a member */
	AS_LEAVING
};

/* A join of a client of this node. */
struct attach {
	TAILQ_ENTRY(attach) entry;
	uint64_t	 client;
	uint32_t	 client_lsid;
	uint32_t	 msgid;		/* of its last request */
	uint32_t	 pid;		/* a mount: its process; else 0 */
	enum attach_state state;
	bool		 gone;		/* the client; leave once joined */
	bool		 ended;		/* it relies on nothing any more */
	bool		 evicted;	/* its join was taken away; it was told */
	bool		 back;		/* a mount that leaves to join anew (U4) */
	bool		 fail_absent;	/* it has set LS_FAIL_ABSENT */
	uint8_t		 lvblen;
	uint32_t	 lsid;		/* 0 while joining */
	char		 name[LS_NAME_MAX + 1];
	uint8_t		 flags;		/* LS_OPEN_* */
	uint16_t	 mode;
	uint32_t	 uid;		/* of the client */
	unsigned	 ngroups;
	uint32_t	 groups[];	/* the primary first */
};

TAILQ_HEAD(attach_list, attach);

struct lspace {
	const struct conf *conf;
	uint16_t	 self;
	uint64_t	 inc;
	bool		 quorate;	/* our view is primary, and */
	bool		 leased;	/* may be acted in; unless both: */
	bool		 frozen;
	/* Replicated. */
	bool		 told;		/* all members of the view know U6 */
	bool		 may_run_early;	/* ... and have FEATURE_EARLY */
	bool		 shares_rights;	/* ... and FEATURE_RIGHTS */
	bool		 runs_jobs;	/* ... or FEATURE_FAILOVER */
	bool		 knows_cut;	/* all have FEATURE_CUT */
	bool		 may_expose;	/* all know LO_EXPOSED */
	bool		 frees_guests;	/* U11 */
	bool		 tied;		/* view_tied() */
	uint32_t	 last_lsid;
	uint64_t	 last_epoch;
	unsigned	 nspaces;
	struct space_list spaces;
	/* The newest incarnation of a node known to be fenced, or cut off; an
	   operator may have one fenced before a view loses it. */
	unsigned	 nfenced;
	struct suspect	 fenced[CONF_NODES_MAX];
	unsigned	 nsuspects;
	struct suspect	 suspects[CONF_NODES_MAX];
	/* Ours. */
	bool		 barred;	/* U7 */
	bool		 key_doubted;	/* NOTE_KEY_DOUBTED */
	uint32_t	 unkeyed;	/* NOTE_KEYS_DUE */
	bool		 stopping;	/* after lspace_release_all() */
	uint32_t	 last_placeholder;
	unsigned	 nattached;
	unsigned	 nwaiting;	/* of them */
	struct attach_list attached;
	unsigned	 ncovers;
	struct ls_cover	*covers;	/* the parent's last report */
};

enum ls_op { LO_JOIN = 1, LO_LEAVE, LO_STAGE, LO_MOUNT, LO_RIGHTS,
	LO_EXPOSED };

/* An ordered message. */
struct ls_order {
	enum ls_op	 op;
	char		 name[LS_NAME_MAX + 1];
	uint8_t		 lvblen;
	uint64_t	 client;	/* JOIN, LEAVE, MOUNT; EXPOSED: inc */
	uint32_t	 client_lsid;	/* ... and its node */
	uint32_t	 lsid;		/* all but JOIN */
	uint64_t	 epoch;		/* STAGE */
	uint8_t		 stage;
	struct ls_rights rights;	/* RIGHTS */
};

/* lspace.c */
struct space *space_find(const struct lspace *, uint32_t lsid);
struct part *space_part(struct space *, uint16_t node, uint64_t inc);
struct space *space_named(const struct lspace *, const char *name);
/* This node is in it. */
struct part *space_self(const struct lspace *, struct space *);
void	 space_drop(struct lspace *, struct space *);
void	 space_remove(struct space *, struct part *);
/* Something lost may still do harm to it. */
bool	 space_unfenced(const struct lspace *, const struct space *);
bool	 space_only_mounts(const struct space *);
bool	 space_runs_jobs(const struct lspace *, const struct space *);
/* Must a join on that node wait for a fence?  The lockspace may be NULL. */
bool	 space_defers_join(const struct lspace *, struct space *, uint16_t node,
	    uint64_t inc);
uint16_t space_waits_for(const struct lspace *, const struct space *,
	    bool *cut);
/* Begins a recovery under a higher epoch; then goes on as far as it may. */
void	 space_recover(struct lspace *, struct space *, bool lost,
	    const char *cause, struct bus *);
void	 space_recover_early(struct lspace *, struct space *, bool lost,
	    const char *cause, struct bus *);
void	 space_advance(struct lspace *, struct space *, struct bus *);
/* Tells dlm. */
void	 space_emit(struct lspace *, struct space *, enum ls_event_type,
	    const struct attach *, struct bus *);

/* lspace_view.c */
void	 lspace_view(struct lspace *, const struct view *, struct bus *);
void	 lspace_freeze(struct lspace *, bool frozen, struct bus *);
void	 lspace_fenced(struct lspace *, uint16_t node, uint64_t inc,
	    enum evidence, struct bus *);

/* lspace_client.c */
void	 lspace_client_request(struct lspace *, const struct note *,
	    struct bus *);
void	 lspace_client_leave(struct attach *, struct lspace *, struct bus *);
/* held: a program that may still act on its locks. */
void	 lspace_client_gone(struct lspace *, uint64_t client, bool held,
	    struct bus *);
/* The process of a mount has ended; pid 0: a program has let go. */
void	 lspace_client_ended(struct lspace *, uint64_t client, uint32_t pid,
	    struct bus *);
/* Lets mounts join that could not before. */
void	 lspace_clients_next(struct lspace *, struct bus *);
/* Our own join came back from the order: the lockspace, or why not. */
void	 lspace_client_joined(struct lspace *, const struct ls_order *,
	    struct space *, int error, const char *why, struct bus *);
/* Our own join came back without effect; the client waits, and joins again. */
void	 lspace_client_join_later(struct lspace *, const struct ls_order *,
	    struct bus *);
bool	 lspace_has_mount(const struct lspace *, const struct space *);
void	 lspace_client_left(struct lspace *, const struct ls_order *,
	    struct bus *);
/* To every client of a lockspace here. */
void	 lspace_clients_prep(struct lspace *, struct space *, bool lost,
	    struct bus *);
void	 lspace_clients_slots(struct lspace *, struct space *, struct bus *);
void	 lspace_clients_done(struct lspace *, struct space *, struct bus *);

/* lspace_cover.c */
/* Tells the others which lockspaces this node is in for a mount (U6, U10). */
void	 lspace_clients_mounts(struct lspace *, struct bus *);
/* Is this the lockspace of a volume whose disk does not have our key yet? */
bool	 cover_awaits_key(const struct lspace *, const char *name);
/* LO_MOUNT and LO_EXPOSED */
void	 cover_ordered(struct lspace *, const struct note *,
	    const struct ls_order *, struct bus *);
/* Why a storage fence does not free the volume, or NULL. */
const char *cover_find_gap(const struct lspace *, const char *name);
/* Logs that cause, if the lockspace waits for it; false otherwise. */
bool	 cover_log_wait(const struct lspace *, const struct space *,
	    struct bus *);

/* lspace_keep.c.  The checks return 0, or an errno with a sentence in why. */
int	 rights_check(const struct space *, const struct attach *, char *why,
	    size_t size);
const struct ls_rights *rights_of(const struct space *);
void	 rights_ordered(struct lspace *, const struct ls_order *);
void	 rights_view(struct lspace *, struct bus *);
/* The flags and the rights of a join that is asked for. */
int	 keep_check(const struct lspace *, const struct attach *, bool admin,
	    char *why, size_t size);
/* The rights and the room of a join that has been ordered. */
int	 keep_admit(const struct lspace *, const struct space *,
	    const struct attach *, char *why, size_t size);
void	 keep_joined(struct lspace *, struct space *, const struct attach *,
	    struct bus *);
/* Must the next client that leaves hand its join over, by keep_take()? */
bool	 keep_needs(const struct lspace *, const struct space *);
void	 keep_take(struct lspace *, struct attach *);
/* Sets both fields; the placeholder leaves if neither holds it. */
void	 keep_set(struct lspace *, struct space *, uint32_t kept, bool bound,
	    struct bus *);

/* lspace_snap.c */
void	 lspace_order_send(struct bus *, const struct ls_order *);
bool	 lspace_order_parse(const void *, size_t, struct ls_order *);
bool	 space_stage_sound(const struct lspace *, const struct space *);
void	 lspace_snap_give(const struct lspace *, struct bus *);
bool	 lspace_snap_load(struct lspace *, const void *, size_t);

#endif /* CORE_LSPACE_INT_H */
