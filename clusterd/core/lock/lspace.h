/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lockspaces: who has joined which, in the total order, and the ordered
 * barriers of recovery.  dlm.c is told by struct ls_event.
 */

#ifndef CORE_LSPACE_H
#define CORE_LSPACE_H

#include "config/conf.h"
#include "core/common/bus.h"
#include "ipc/coverage.h"

#define LS_NAME_MAX	64
#define LS_MAX		64	/* lockspaces of one cluster */
#define LS_MEMBERS_MAX	CONF_NODES_MAX

/* In the place of a stage that a member has done: it needs a new epoch. */
#define LS_RESTART	0x80

struct ls_member {
	uint16_t	 node;
	uint64_t	 inc;
	uint32_t	 slot;		/* from 1; lowest free at join; kept */
};

/* A user other than root needs read and write permission to join. */
struct ls_rights {
	bool		 set;		/* false: every client may */
	uint32_t	 uid, gid;
	uint16_t	 mode;
};

/* What lspace tells dlm (and the node's clients of that lockspace). */
enum ls_event_type {
	LSE_STOP = 1,	/* stop granting: recovery to epoch has begun */
	LSE_STAGE,	/* do the work of stage; say NOTE_LS_STAGE when done */
	LSE_RUN,	/* every member finished: grant again */
	LSE_GONE,	/* this node has left it: drop everything */
	LSE_FREEZE,	/* the view is not primary: grant nothing */
	LSE_THAW,	/* ... primary again */
	LSE_DROP	/* client has left it: unlock what it holds */
};

struct ls_event {
	enum ls_event_type type;
	uint32_t	 lsid;		/* the cluster's number of the lockspace */
	const char	*name;
	unsigned	 lvblen;
	uint64_t	 epoch;		/* of this recovery; in every dlm message */
	uint32_t	 generation;	/* counts recoveries, for clients */
	enum ls_stage	 stage;
	unsigned	 nmembers;
	const struct ls_member *members;	/* ascending by node */
	unsigned	 nlost;		/* fenced by LSS_DIR */
	const struct ls_member *lost;
	bool		 early;		/* ... unless this is set: they are absent */
	bool		 claims;	/* this node is to use second keepers */
	uint64_t	 client;	/* LSE_DROP: who, */
	uint32_t	 client_lsid;	/* and its number of the lockspace */
};

struct lspace;

struct lspace *lspace_new(const struct conf *, uint16_t self, uint64_t inc);
void	 lspace_free(struct lspace *);
/* True: joins wait for NOTE_UNFENCED or NOTE_ADMITTED. */
void	 lspace_bar(struct lspace *, bool);
/* NOTE_VIEW, NOTE_QUORUM, NOTE_LEASE, NOTE_ORDERED, NOTE_SNAP_*, NOTE_FENCED,
   NOTE_LS_STAGE, NOTE_LS_BOUND, NOTE_REQUEST (M_LS_JOIN, M_LS_LEAVE, M_LS_OPTIONS),
   NOTE_CLIENT_GONE, NOTE_MOUNT_ENDED, NOTE_KEY_DOUBTED. */
void	 lspace_note(struct lspace *, const struct note *, struct bus *);
/* EV_COVERAGE */
void	 lspace_set_covers(struct lspace *, const void *, size_t, struct bus *);
/* The volumes whose mounts wait only for a proof of access (node_proof.1). */
uint32_t lspace_list_unproven(const struct lspace *);
/* Lets those mounts of these volumes join. */
void	 lspace_admit_proven(struct lspace *, uint32_t volumes, struct bus *);
/* Has this node no lock, and no client in a lockspace but mounts that wait? */
bool	 lspace_is_idle(const struct lspace *);
/* Undoes one LS_OPEN_KEEP; or all of them, because the node stops. */
void	 lspace_release(struct lspace *, uint32_t lsid, struct bus *);
void	 lspace_release_all(struct lspace *, struct bus *);
/* Does this incarnation have, or may it have had, a lockspace? (fencing) */
bool	 lspace_used_by(const struct lspace *, uint16_t node, uint64_t inc);
/* Is a program or mount of this node in one?  It does nothing while it waits. */
bool	 lspace_holds(const struct lspace *);
/* Is this node a member of the lockspace? */
bool	 lspace_is_joined(const struct lspace *, const char *name);
/* A lockspace in which programs of this lost incarnation may rely on locks, if its
   machine goes on; NULL: it was in those of mounts only, if any. (fencing) */
const char *lspace_relied_on(const struct lspace *, uint16_t node,
	    uint64_t inc);
/* The node's highest incarnation that is fenced or cut off, or 0. */
uint64_t lspace_fenced_inc(const struct lspace *, uint16_t node);
/* Is there such a lockspace, or may there be one later? (fencing) */
bool	 lspace_may_run(const struct lspace *, uint16_t node, uint64_t inc);
/* A volume that a storage fence of the node would free, but misses; or NULL. */
const char *lspace_find_missed(const struct lspace *, uint16_t node);
/* Does a lockspace of mounts, or of the kernel, wait for a fence? */
bool	 lspace_volume_waits(const struct lspace *);
/* The client's lsid -> the cluster's, joined and owned by client; or 0. */
uint32_t lspace_of_client(const struct lspace *, uint64_t client,
	    uint32_t lsid);
/* Its stage, if it is in this epoch and this node is a member; else LSS_STOP.  The
   same on all members at each place of the order. */
enum ls_stage lspace_stage(const struct lspace *, uint32_t lsid,
	    uint64_t epoch);
/* The lockspaces that exist, and those that configured volumes still need. */
unsigned lspace_count_needed(const struct lspace *);
/* Nothing may be granted here, whatever the stage. */
bool	 lspace_frozen(const struct lspace *);
void	 lspace_check(const struct lspace *);

/* For SHOW rows: the i-th lockspace, or false. */
struct ls_info {
	uint32_t	 lsid;
	char		 name[LS_NAME_MAX + 1];
	enum ls_stage	 stage;
	uint64_t	 epoch;
	uint32_t	 generation;
	uint64_t	 since;		/* us: stage entered */
	bool		 joined;	/* here */
	uint32_t	 kept;		/* here, so many times */
	struct ls_rights rights;
	uint16_t	 waits_for;	/* node being fenced, or 0 */
	bool		 cut;		/* ... that was cut off from the disks only */
	const char	*gap;		/* why the volume still waits, or NULL */
	bool		 early;		/* it grants, although stage is LSS_FENCE */
	unsigned	 nabsent;	/* lost members that are not fenced */
	uint16_t	 absent[2 * LS_MEMBERS_MAX];
	unsigned	 nmembers;
	struct ls_member members[LS_MEMBERS_MAX];
};
bool	 lspace_info(const struct lspace *, unsigned i, struct ls_info *);

struct ls_cover {
	struct coverage	 is;
	uint64_t	 since;		/* us */
};
/* The i-th volume that is not known to be covered by the fences, or NULL. */
const struct ls_cover *lspace_get_uncovered(const struct lspace *, size_t i);

#endif /* CORE_LSPACE_H */
