/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Fencing: which lost incarnations must be made harmless, who does it, and
 * when it is done.  Replicated through the total order, so every member says
 * NOTE_FENCED at the same point of the sequence.
 */

#ifndef CORE_FENCING_H
#define CORE_FENCING_H

#include "ipc/watchdog_rules.h"
#include "ipc/proto.h"
#include "core/common/node_remap.h"
#include "core/view/member.h"

#define FENCING_VICTIMS_MAX	128	/* entries of the table */
#define FENCING_HISTORY		64	/* of them, done ones that are kept */

enum fencing_state {
	FS_PENDING = 1,	/* must be fenced; somebody is at it */
	FS_MANUAL,	/* no device can: the operator must confirm */
	FS_DONE		/* harmless, with evidence */
};

struct fencing;

/* used(arg, node, inc): may this incarnation hold anything shared?  relied_on():
   the lockspace in which its programs may rely on locks without a disk, or NULL.
   may_run(): can there be such a lockspace, now or later? */
struct fencing *fencing_new(const struct conf *, uint16_t self, uint64_t inc,
	    bool (*used)(const void *, uint16_t, uint64_t),
	    const char *(*relied_on)(const void *, uint16_t, uint64_t),
	    bool (*may_run)(const void *, uint16_t, uint64_t), const void *arg);
void	 fencing_free(struct fencing *);
/* misses(arg, node): a volume that a storage fence would wrongly free, or NULL. */
void	 fencing_watch_gaps(struct fencing *,
	    const char *(*misses)(const void *, uint16_t));
/* stuck(arg, node, inc): the service whose on_stuck fences it, or NULL. */
void	 fencing_watch_services(struct fencing *,
	    const char *(*stuck)(const void *, uint16_t, uint64_t));
/* NOTE_VIEW, NOTE_WEDGE, NOTE_LEASE, NOTE_SYNCED, NOTE_ORDERED, NOTE_SNAP_WANT,
   NOTE_SNAP_LOAD, NOTE_PEER_*, NOTE_REQUEST (M_COMMAND), NOTE_CLIENT_GONE,
   NOTE_UNFENCED. */
void	 fencing_note(struct fencing *, const struct note *, struct bus *);
/* Before the first note: a watchdog resets this machine after so many us. */
void	 fencing_arm(struct fencing *, uint64_t us);
bool	 fencing_arms(const struct fencing *);
/* The shortest timeout that a member has armed; us, or 0. */
uint64_t fencing_least_armed(const struct fencing *);
/* Has a member a watchdog armed, or a life whose fence is pending? */
bool	 fencing_any_armed(const struct fencing *);
/* Is a life of that node still to be fenced, as far as devices can do that? */
bool	 fencing_is_pending(const struct fencing *, uint16_t node);
/* Has that life said so?  us, or 0. */
uint64_t fencing_armed(const struct fencing *, uint16_t node, uint64_t inc);
/* For the state file: how long that member or victim takes to be reset; 0: no proof. */
uint8_t	 fencing_reset_code(const struct fencing *, uint16_t node, uint64_t inc,
	    bool victim);
/* Before the first note: takes those codes back, and which victims are cut off. */
void	 fencing_recall(struct fencing *, const struct member_stored *);
/* What lets this life's watchdog be fed, with its lease and whether a program of it is
   in a lockspace; local time, us. */
void	 fencing_keepalives(const struct fencing *, uint64_t lease, bool holds,
	    uint64_t now, struct keepalives *);
/* EV_FENCE_DONE; an unproven success is a failure */
void	 fencing_done(struct fencing *, uint32_t req, bool ok,
	    enum fence_proof, const char *text, struct bus *);
/* A device said that a machine is off which was heard afterwards.  No level with
   it is used until an operator has it tested. */
bool	 fencing_distrusts(const struct fencing *, unsigned device);
/* EV_PAST, as for the history (fence_history.h): the disk remembers that, too. */
void	 fencing_loaded(struct fencing *, const void *, size_t, struct bus *);
/*
 * Cancels this node's agents.  A change of configuration calls it first, and then
 * fencing_revised(), which restarts each unfinished fence.
 */
void	 fencing_halt(struct fencing *, const char *cause, struct bus *);
/* Before that, if nodes have come or gone: they have other places. */
void	 fencing_move(struct fencing *, const struct node_remap *);
void	 fencing_revised(struct fencing *, struct bus *);
/* The other nodes may have formed a primary view without this one. */
void	 fencing_stop_agents(struct fencing *, struct bus *);
/* Does a device fence by removing a key? */
bool	 fencing_uses_keys(const struct fencing *);
/* Sets or clears the node's mark (node_repair.4); false: there is no room. */
bool	 fencing_set_mark(struct fencing *, uint16_t node, bool marked);
bool	 fencing_has_mark(const struct fencing *, uint16_t node);
/* This incarnation has lost a fence, and runs no device from now on. */
void	 fencing_concede(struct fencing *, struct bus *);
/* Ends this incarnation if it must not join that view (fencing_cut.4). */
void	 fencing_check_view(const struct fencing *, const struct view *next,
	    struct bus *);
void	 fencing_timer(struct fencing *, struct bus *);
uint64_t fencing_deadline(const struct fencing *);
void	 fencing_check(const struct fencing *);

/* For SHOW rows: the i-th entry, oldest first, or false. */
struct fencing_info {
	uint16_t	 node;
	uint64_t	 inc;
	enum fencing_state state;
	const char	*state_name;	/* of state, or "cut off" */
	enum evidence	 evidence;	/* when done, or cut off */
	bool		 cut;		/* from the disks, and its programs may run */
	bool		 blocks;	/* not done; if cut, a lockspace waits for it */
	bool		 harmless;	/* done at once: it used nothing shared */
	bool		 rejoined;	/* its node has been a member since */
	bool		 lives;		/* heard again after it was done */
	bool		 witnessed;	/* this node saw its loss */
	bool		 requested;	/* an operator wanted it */
	uint16_t	 asked_by;	/* ... on this node; 0: not known */
	unsigned	 attempt;	/* from 0, over levels and rounds */
	unsigned	 level;		/* from 1; 0: it has none */
	uint16_t	 executor;	/* node id, 0: none yet */
	uint64_t	 since;		/* us: here, lost */
	uint64_t	 done;		/* us: here, when done or cut off */
	char		 text[128];	/* last word of a device, or why */
};
bool	 fencing_info(const struct fencing *, unsigned i,
	    struct fencing_info *);
const char *fencing_state_name(enum fencing_state);
const char *evidence_name(enum evidence);
/* The one among 1 to 5 that stands for it where others are not known. */
enum evidence evidence_old(enum evidence);

#endif /* CORE_FENCING_H */
