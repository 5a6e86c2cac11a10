/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changes of cluster.yaml as cluster-wide transactions.  One node proposes a
 * text, every member validates it, and either all apply it at one position of
 * the total order or none does.  A node that was away fetches the text before
 * it joins.
 */

#ifndef CORE_CONF_COMMIT_H
#define CORE_CONF_COMMIT_H

#include "config/conf_signature.h"
#include "member.h"

/* With its header, a text must fit into one stream message. */
#define CONF_COMMIT_TEXT_MAX	(1023 * 1024)
/* Text per ordered message, whose header adds at most 128 bytes. */
#define CONF_COMMIT_PIECE	57000

/*
 * A text in force.  A committed text has a number, and the epoch of the view
 * that committed it.  Number 0: the file was installed by hand.
 */
struct revision {
	uint64_t	 epoch;
	uint32_t	 number;
	uint8_t		 id[REVISION_ID];
};

/* The step that would bring this node's file into force. */
enum pending {
	PENDING_NO = 0,
	PENDING_RELOAD,
	PENDING_TRIAL,	/* reload --confirm */
	PENDING_STOP,	/* a stop of all nodes */
	PENDING_ERRORS,	/* none: the file cannot be read */
	PENDING_REFUSED, /* none: it gives a node another id */
	PENDING_END
};

/* The parent's report on its file; conf_commit_join.c has the rules. */
struct conf_commit_file {
	uint8_t		 pending;	/* enum pending */
	/*
	 * The meaning (a hash) of the pending file with which the daemon
	 * started, while the file still has that meaning; else zeros.
	 */
	uint8_t		 started[REVISION_ID];
	uint64_t	 removes;	/* nodes that it lacks, by index */
	/* These hold for one incarnation. */
	bool		 tentative;	/* we run that file, not a revision */
	bool		 waits;		/* the file needs all of its nodes */
	bool		 probes;	/* we run the revision briefly */
	uint64_t	 adds;		/* its nodes that the revision lacks */
	struct revision	 last;		/* to return to; zero id: none */
	uint64_t	 switch_us;	/* until we try the other text, or 0 */
};

struct conf_commit;

/*
 * Takes the text in force with its stored epoch and number, and the epoch of
 * this node's last primary view.  A NULL text disables transactions.  Returns
 * NULL if out of memory.
 */
struct conf_commit *conf_commit_new(const struct conf *, uint16_t self,
	    uint64_t inc, const void *text, size_t len, const struct revision *,
	    uint64_t base);
/* After conf_commit_new(): the report that holds for this incarnation. */
void	 conf_commit_begin(struct conf_commit *,
	    const struct conf_commit_file *, const struct member_stored *);
/* After conf_commit_new(): the signature of that text, or NULL. */
void	 conf_commit_signed(struct conf_commit *, const uint8_t *sig);
void	 conf_commit_free(struct conf_commit *);
/* NOTE_PEER_*, NOTE_MESSAGE on CHAN_REVISE, NOTE_WEDGE, NOTE_VIEW, NOTE_SYNCED,
   NOTE_CLIENT_GONE. */
void	 conf_commit_note(struct conf_commit *, const struct note *,
	    struct bus *);
/* NOTE_ORDERED of SVC_QUORUM.  Returns false if it is for another module. */
bool	 conf_commit_ordered(struct conf_commit *, const struct note *,
	    struct bus *);
/* EV_REVISE, EV_REVISE_CHECKED, EV_REVISED, EV_CONF_EDITED. */
void	 conf_commit_event(struct conf_commit *, const struct event *,
	    struct bus *);
void	 conf_commit_timer(struct conf_commit *, struct bus *);
uint64_t conf_commit_deadline(const struct conf_commit *);
/*
 * Do all members of the primary view support transactions?  And is one possible
 * right now?
 */
bool	 conf_commit_supported(const struct conf_commit *);
bool	 conf_commit_possible(const struct conf_commit *);
const struct revision *conf_commit_now(const struct conf_commit *);
/* The confirmation timeout of the text in force, in seconds; 0: confirmed. */
unsigned conf_commit_trial(const struct conf_commit *);
/* The state of this node's file, or of a peer's as it reported it. */
enum pending conf_commit_pending(const struct conf_commit *, uint16_t node);
/* Advice for status, if cluster.yaml keeps a node out of the view. */
bool	 conf_commit_trouble(const struct conf_commit *, char *, size_t);
/* Is the text a pending file that waits for all of its nodes? */
bool	 conf_commit_is_waiting(const struct conf_commit *);
void	 conf_commit_check(const struct conf_commit *);

/*
 * For member*.c.
 * - Is the peer's text compatible with ours?
 * - Pick the text for a view; false if its members have none in common.
 * - Could we use the view's text?
 */
bool	 conf_commit_compatible(const struct conf_commit *, uint16_t node);
bool	 conf_commit_pick(const struct conf_commit *, struct view *);
/* The proposed configuration if the view applies it; else NULL. */
const struct conf *conf_commit_picked(const struct conf_commit *,
	    const struct view *);
bool	 conf_commit_accepts(const struct conf_commit *, const struct view *);
/* conf_commit_join.3: must these nodes wait for more to form a primary view? */
bool	 conf_commit_waits(const struct conf_commit *,
	    const struct vote_nodes *);

#endif /* CORE_CONF_COMMIT_H */
