/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Owners and the search for deadlocks; for the lock manager's own files. */

#ifndef CORE_DLM_DEADLOCK_H
#define CORE_DLM_DEADLOCK_H

#include "config/conf_limits.h"
#include "dlm_int.h"

#define DEADLOCK_AGE	500000	/* us: an owner's wait counts from this age */
#define DEADLOCK_TEXT	400	/* bytes of the description of a cycle */

/* The owner of one of this node's locks. */
struct owned {
	TAILQ_ENTRY(owned) entry;	/* while it waits */
	struct dlm_ls	*ls;
	struct lock	*lk;
	uint64_t	 owner;
	bool		 waits;
	bool		 victim;	/* a search has cancelled its op */
};

struct search;
struct view;

struct deadlock {
	/* The view; no members if it lacks FEATURE_DEADLOCK. */
	uint64_t	 epoch;
	unsigned	 nmembers;
	uint16_t	 members[CONF_NODES_MAX];	/* ascending */
	TAILQ_HEAD(, owned) waits;	/* the oldest first */
	uint64_t	 next_wake;
	struct note_list own;		/* messages to this node itself */
	/* The search that this node answers. */
	struct {
		uint64_t	 epoch;
		uint32_t	 number;
		uint64_t	 began;
		struct owned	*next;	/* to be listed */
		unsigned	 victims;
	}		 asked;
	/* As the coordinator. */
	struct search	*search;	/* or NULL */
	uint32_t	 nsearches;
	uint64_t	 next_search;
	uint32_t	 skip[CONF_NODES_MAX]; /* names, in the next search */
	bool		 warned;	/* of a limit, in this view */
};

/* dlm_owner.c */
struct deadlock *deadlock_new(void);
void	 deadlock_free(struct deadlock *);
void	 deadlock_view(struct dlm *, const struct view *);
/* The reader stands behind the epoch of a DM_SEARCH. */
void	 deadlock_message(struct dlm *, uint16_t node, uint64_t epoch,
	    struct rbuf *);
void	 deadlock_timer(struct dlm *);
uint64_t deadlock_deadline(const struct dlm *);
/* Begins a message in the lock manager's scratch buffer, and sends it. */
struct wbuf *deadlock_begin(struct dlm *, enum search_kind, uint64_t epoch,
	    uint32_t number);
void	 deadlock_send(struct dlm *, uint16_t node);
/* Gives the lock its user's owner, which waits for an operation under way. */
void	 owner_assign(struct dlm_ls *, struct lock *);
void	 owner_end_wait(struct owned *);
void	 owner_forget(struct lock *);

/* dlm_deadlock.c */
void	 search_wake(struct dlm *);
/* False: the answer is malformed. */
bool	 search_answer(struct dlm *, uint16_t node, enum search_kind,
	    struct rbuf *);
void	 search_step(struct dlm *);
uint64_t search_deadline(const struct dlm *);
void	 search_free(struct deadlock *);

#endif /* CORE_DLM_DEADLOCK_H */
