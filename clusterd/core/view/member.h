/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Membership: who is in, agreed.  The view every other module lives by. */

#ifndef CORE_MEMBER_H
#define CORE_MEMBER_H

#include "config/conf.h"
#include "config/provider_report.h"
#include "core/common/bus.h"
#include "core/common/keys_status.h"
#include "vote.h"

#define MEMBER_BLOB_MAX	(896 * 1024)	/* of the order, in one message */
#define REVISION_ID 32 /* bytes that name a text of cluster.yaml */

struct view_member {
	uint16_t	 node;
	uint64_t	 inc;
	uint64_t	 joined;	/* epoch of its first primary view */
	bool		 fresh;		/* has no state yet: it is given a snapshot */
	bool		 blank;		/* its disk does not remember what decides
					   here (vote.c E5); not in primary views */
};

/* Why the membership provider matters to a view without quorum; it is sent. */
enum view_advice {
	ADVICE_NONE = 0,
	ADVICE_VETO,		/* it has the votes, and the provider says no */
	ADVICE_TIE_OPEN,	/* it has half, and would be primary with a yes */
	ADVICE_TIE_BARRED	/* it has half, and a yes would not be safe */
};

/*
 * A view: the same (epoch, leader) is the same set of members everywhere.
 *
 * Replicated state changes in primary views only: a view that is not primary
 * freezes it, and lists nobody as lost.  A primary view lists as lost the
 * members of the primary view before it (the one the state comes from) that
 * are not in it; every member with state is given the same list.
 */
struct view {
	uint64_t	 epoch;		/* strictly grows at each node */
	uint16_t	 leader;	/* sequencer; the senior member with state */
	bool		 primary;	/* quorate, by the coordinator's arithmetic */
	bool		 scratch;	/* nobody has state: it starts anew, and what
					   the lost ones used is unknown */
	unsigned	 n;
	struct view_member members[CONF_NODES_MAX];	/* ascending by node */
	unsigned	 nlost;
	struct {
		uint16_t node;
		uint64_t inc;
		bool	 clean;		/* it left with goodbye */
	}		 lost[CONF_NODES_MAX];
	uint64_t	 features;	/* that all members have; version.h */
	char		 cause[160];	/* why it was formed, for people */
	/* With FEATURE_REVISE: the text that all go by as they enter it. */
	uint8_t revision[REVISION_ID];
	/*
	 * A primary view has its own electorate.  Another one shows that of
	 * the newest primary view known, and why it could not follow it.
	 */
	struct electorate elect;
	struct tally	 tally;		/* in the electorate of the view before */
	bool		 waits;		/* for every voter to be seen once */
	bool		 contested;	/* a later primary view may exist */
	bool		 recorded;	/* on disk before anybody is ready */
	bool		 device;	/* the quorum device votes for it, too */
	enum view_advice advice;
	/* Here only: it is entered late, and the next one follows at once. */
	bool		 passing;
};

/* Its members, and the device if that votes for it. */
void	 view_voters(const struct view *, struct vote_nodes *);
const struct view_member *view_find(const struct view *, uint16_t node);
bool	 view_has(const struct view *, uint16_t node, uint64_t inc);
/*
 * Votes do not keep apart who is here and who was lost: each may go on, and take
 * what it had not used so far, until one is fenced.  All members say the same.
 */
bool	 view_forks(const struct view *);
/* It is primary only because the membership provider broke a tie. */
bool	 view_tied(const struct view *);

/* Names a primary view. */
struct prim_id {
	uint64_t	 epoch;		/* 0: none */
	uint16_t	 leader;
};

#define ATTEMPTS_MAX 8
#define MEMBER_RESET_CODES 32

/* A primary view that we were ready for, and that others may be in. */
struct attempt {
	struct prim_id	 id;
	struct electorate elect;
};

struct attempt_list {
	unsigned	 n;
	struct attempt	 v[ATTEMPTS_MAX];	/* oldest first */
};

/*
 * What must survive the process, encoded by member_encode().  Malformed
 * bytes decode as none.
 */
struct member_stored {
	uint64_t	 epoch;		/* no view of ours had a higher one */
	uint64_t	 prim_epoch;	/* last primary view we were in; 0: none */
	uint16_t	 prim_leader;
	/* Its members, and those who still wait for their fence; each node
	   at most once. */
	unsigned	 n;
	struct {
		uint16_t node;
		uint64_t inc;
		bool	 clean;		/* it left with goodbye */
		bool	 victim;	/* not a member: its fence is due */
		bool	 cut;		/* a victim, cut off from the disks;
					   stored only if whole */
		bool	 left;		/* clean, from this very view, for good:
					   it will not vote for the next */
		uint8_t	 reset;		/* fencing_reset_code() */
	}		 members[CONF_NODES_MAX];
	/* We had its state.  Else the victims are what we knew before. */
	bool		 whole;
	struct electorate elect;	/* of that view; n 0: not recorded */
	struct attempt_list attempts;	/* later than that view */
	struct prim_id	 since;	/* first view this disk had a part in; 0: none */
	/* Epochs of views that the quorum device knows: the last one we were in
	   that is on record there, and the last one we were READY for that it
	   had promised another node.  0: none. */
	uint64_t	 told, asked;
	uint64_t	 words;	/* lease_words(); 0: not recorded */
};

void	 member_stored_encode(const struct member_stored *, struct wbuf *);
bool	 member_stored_decode(struct member_stored *, const void *, size_t);
/* Is it of a version from before the first one that was released? */
bool	 member_stored_outdated(const void *, size_t);

struct member;

/* The quorum device as this node last saw it. */
struct device_info {
	bool		 answered;	/* ever */
	bool		 works;		/* as of its last answer */
	bool		 blank;		/* nothing is remembered on it for sure */
	uint64_t	 answered_at;	/* when it could be read; 0: never */
	char		 why[256];	/* it does not work */
	struct witness_info witness;
};

/* The membership provider as this node last heard it. */
struct provider_info {
	const struct provider_report *report;	/* the last one; never NULL */
	bool		 valid;		/* it has a verdict, and has not expired */
	bool		 applies;	/* all members of our view know the rules */
	uint64_t	 at;		/* it arrived then, us; 0: none has */
	uint64_t	 since;		/* its verdict and members are the same */
	struct vote_nodes awaited;	/* silent, and kept because it lists them */
};

/* NULL when memory is out. */
struct member *member_new(const struct conf *, uint16_t self, uint64_t inc,
	    const struct member_stored *);
void	 member_free(struct member *);
/* Features that it does not use, for tests. */
void	 member_lack(struct member *, uint64_t features);
struct conf_commit;
/* Who knows which text each node goes by; without it all fit with each other. */
void	 member_conf_commit(struct member *, const struct conf_commit *);
/* This node was removed: it fits with nobody, and has no quorum.  Or not any more. */
void	 member_bar(struct member *, bool barred, struct bus *);
/* Until then it proposes no first view that lacks a node; 0: it may. */
void	 member_defer(struct member *, uint64_t until, struct bus *);
/* Was this incarnation in a primary view? */
bool	 member_served(const struct member *);
/* The epoch of the latest primary view that a peer with a session was in; and is one
   of them in a primary view now? */
uint64_t member_peer_base(const struct member *, bool *primary);
/* When a node that comes and goes is let in again; 0: it is not held back. */
uint64_t member_held_until(const struct member *, uint16_t node);
unsigned member_nheld(const struct member *);
/*
 * Writes why a node with a session is no member, or why this node joins no
 * lockspace.  Returns false if there is nothing to explain.
 */
bool	 member_explain_admission(const struct member *, uint16_t node, char *,
	    size_t);
/* As NOTE_FENCED, for the entries of a fence table that has arrived. */
void	 member_fenced(struct member *, uint16_t node, uint64_t inc,
	    enum evidence);
/* May this incarnation join lockspaces?  NOTE_ADMITTED announces that. */
bool	 member_may_work(const struct member *);
/* NOTE_PEER_*, NOTE_MESSAGE on CHAN_MEMBER, NOTE_FLUSHED, NOTE_TRIMMED,
   NOTE_CLEAR (which answers NOTE_VOUCH), NOTE_QDEVICE_DONE, NOTE_CONF,
   NOTE_QUORUM, NOTE_SYNCED, NOTE_VOTE_WISH, NOTE_FITS, NOTE_FENCE_RUNS,
   NOTE_FENCED, NOTE_REQUEST (M_COMMAND quorum-unblock, quorum-override). */
void	 member_note(struct member *, const struct note *, struct bus *);
/* EV_PROVIDER; the bytes of a struct provider_report. */
void	 member_report(struct member *, const void *report, struct bus *);
void	 member_provider(const struct member *, uint64_t now,
	    struct provider_info *);
/* EV_CARRIER */
void	 member_carrier(struct member *, bool found, uint64_t now);
/* NOTE_LEASE */
void	 member_leased(struct member *, bool held, uint64_t now);
/* Could the provider make this node and its present peers a primary half? */
bool	 member_may_tie(const struct member *);
/* It hears nobody, and forms no view, before from. */
void	 member_start(struct member *, uint64_t from, struct bus *);
/* Others are told that we leave; no view with us is formed any more. */
void	 member_stop(struct member *, struct bus *);
/* This node was late by so much: others had no chance to answer it. */
/* Nodes have come or gone in the configuration; a NOTE_CONF follows. */
void	 member_nodes(struct member *, struct bus *);
void	 member_overslept(struct member *, uint64_t late);
/* Those of the configuration have changed. */
void	 member_timers(struct member *);
/* The shortest watchdog that a member has armed, whatever the file says; us, or 0. */
void	 member_armed(struct member *, uint64_t us);
/* The same where it ran, and what it said was held back (link_mute()). */
void	 member_mute(struct member *, bool mute, uint64_t now);
void	 member_timer(struct member *, struct bus *);
uint64_t member_deadline(const struct member *);
const struct view *member_view(const struct member *);	/* NULL: none yet */
bool	 member_synced(const struct member *);
/* A change is under way, or our primary view is torn and must be formed anew. */
bool	 member_unsettled(const struct member *);
/* A sick incarnation is admitted if the function says that this ends a fence. */
void	 member_watch_fences(struct member *,
	    bool (*)(const void *arg, uint16_t node, uint64_t inc),
	    const void *arg);
/* A node may be found sick until its paths have recovered. */
bool	 member_has_poor_peer(const struct member *);
/* The incarnation of a peer we have a session with; 0: none. */
uint64_t member_session(const struct member *, uint16_t node);
/*
 * False when the session with a member of our primary view has broken since:
 * services must not go on talking over the new one before the next view.
 */
bool	 member_whole(const struct member *, uint16_t node);
void	 member_device(const struct member *, struct device_info *);
/* Reads a witness often, while its answers show another key than this one. */
void	 member_await_witness_key(struct member *, uint8_t gen, uint64_t now);
/* Is the view primary by the votes of the quorum device, and not without? */
bool	 member_needs_device(const struct member *);
/* The view has no quorum, and the device has given its vote to other nodes. */
bool	 member_is_outvoted(const struct member *);
/* How long the proposal of a view waits for an answer, us. */
uint64_t member_step_limit(const struct conf *);
/* The primary view whose successor it will not vote for; 0: it may. */
uint64_t member_left(const struct member *);
/* For NOTE_STORE: what must be made durable now. */
const struct member_stored *member_get_stored(const struct member *);
/*
 * The incarnation no longer touches shared data, as after a clean leave, but
 * may still be a member.
 */
void	 member_mark_clean(struct member *, uint16_t node, uint64_t inc,
	    struct bus *);
/* Takes the victims of what would be stored now, for the next FLUSH. */
void	 member_victims(struct member *, const struct member_stored *);
void	 member_check(const struct member *);

#endif /* CORE_MEMBER_H */
