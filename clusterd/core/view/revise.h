/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * cluster.yaml as a transaction of the cluster: somebody gives a new text, every
 * member looks at it with its own eyes, and all go by it from one point of the total
 * order on, or none does.  A node that was away gets the text before it joins.
 */

#ifndef CORE_REVISE_H
#define CORE_REVISE_H

#include "config/conf_signature.h"
#include "member.h"

/* With what is said of it, it is one message of a stream. */
#define REVISE_TEXT_MAX	(1023 * 1024)
/* Of it in one ordered message, which has 128 bytes more at most. */
#define REVISE_PIECE	57000

/* A text that is in force: what is agreed on has a number, and the epoch of the view
   that did.  Number 0: a person has put it there. */
struct revision {
	uint64_t	 epoch;
	uint32_t	 number;
	uint8_t		 id[REVISION_ID];
};

struct revise;

/*
 * The text that is in force here, as the disk has it, with the epoch and the number
 * that it has there, and the epoch of the last primary view that this node was in.
 * text NULL: nothing is changed together.  NULL when memory is out.
 */
struct revise *revise_new(const struct conf *, uint16_t self, uint64_t inc,
	    const void *text, size_t len, const struct revision *, uint64_t base);
/* After revise_new(): the signature of that text, or NULL. */
void	 revise_signed(struct revise *, const uint8_t *sig);
void	 revise_free(struct revise *);
/* NOTE_PEER_*, NOTE_MESSAGE on CHAN_REVISE, NOTE_WEDGE, NOTE_VIEW, NOTE_SYNCED,
   NOTE_CLIENT_GONE. */
void	 revise_note(struct revise *, const struct note *, struct bus *);
/* NOTE_ORDERED of SVC_QUORUM; false: it is not for us. */
bool	 revise_ordered(struct revise *, const struct note *, struct bus *);
/* EV_REVISE, EV_REVISE_CHECKED, EV_REVISED. */
void	 revise_event(struct revise *, const struct event *, struct bus *);
void	 revise_timer(struct revise *, struct bus *);
uint64_t revise_deadline(const struct revise *);
/* Could all members change over together now? */
bool	 revise_able(const struct revise *);
const struct revision *revise_now(const struct revise *);
/* What is in force is on trial, for so many seconds in all; 0: it is not. */
unsigned revise_trial(const struct revise *);
/* Has cluster.yaml been edited there, and is not in force?  EV_CONF_EDITED, and what
   peers say of themselves. */
void	 revise_edited(struct revise *, bool edited, struct bus *);
bool	 revise_is_edited(const struct revise *, uint16_t node);
void	 revise_check(const struct revise *);

/*
 * For member*.c.  Can we be in a view with that peer, as far as the texts go?  Then
 * which one has a view of these members; false: they do not agree.  And would we go
 * by it?
 */
bool	 revise_fits(const struct revise *, uint16_t node);
bool	 revise_pick(const struct revise *, struct view *);
bool	 revise_takes(const struct revise *, const struct view *);

#endif /* CORE_REVISE_H */
