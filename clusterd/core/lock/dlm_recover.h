/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Recovery of a lockspace; for the lock manager's own files.
 */

#ifndef CORE_DLM_RECOVER_H
#define CORE_DLM_RECOVER_H

#include "dlm_int.h"

/* A message that arrived before we may handle it. */
struct parked {
	TAILQ_ENTRY(parked) entry;
	uint16_t	 node;
	uint64_t	 epoch;
	size_t		 len;
	uint8_t		 data[];
};

/* A lockspace event that is deferred until the running commit has finished. */
struct late {
	STAILQ_ENTRY(late) entry;
	struct ls_event	 ev;
	bool		 viewed;	/* another view was installed since */
	struct ls_member members[];	/* ev's members, then the lost ones */
};

/*
 * A resource may have very many locks, so recovery visits them in a walk that
 * can stop between two locks and resume in the next call.  A walk has one leg
 * for each list.  Requests of clients change no list meanwhile but AT_COPY,
 * because the lockspace is not open.
 */
struct leg {
	enum lock_at	 at;
	void		(*each)(struct dlm_ls *, struct lock *);
};

/* dlm_recover.c */
struct rsb *recover_next_rsb(struct dlm_ls *);
bool	 recover_walk(struct dlm_ls *, struct rsb *, const struct leg *,
	    unsigned n);
int	 alternate_mode(int rq, uint32_t flags);
void	 recover_describe(const struct lock *, struct dlm_msg *);
void	 recover_message(struct dlm_ls *, uint16_t node,
	    const struct dlm_msg *, struct rbuf *);
void	 recover_step(struct dlm_ls *);		/* bounded work */
void	 recover_drop_batches(struct dlm_ls *);
struct wbuf *recover_batch(struct dlm_ls *, uint16_t node, enum dlm_msg_type);
void	 recover_batch_send(struct dlm_ls *, unsigned member);
void	 recover_check_ended(struct dlm_ls *);
void	 recover_send_name(struct dlm_ls *, const struct rsb *);

/* dlm_absent.c */
bool	 absent_step(struct dlm_ls *);	/* true: LW_ABSENT is over */

/* dlm_prune.c */
void	 prune_begin(struct dlm_ls *, bool complete);	/* at each new epoch */
bool	 prune_step(struct dlm_ls *);	/* true: LW_CLEAR is over */
bool	 prune_must_send(const struct dlm_ls *, const struct rsb *);

/* dlm_commit.c */
void	 recover_run(struct dlm_ls *);	/* starts stage RUN */
bool	 recover_commit(struct dlm_ls *);	/* true: all is committed */
void	 commit_step_resources(struct dlm_ls *);
void	 commit_step_ops(struct dlm_ls *);
void	 commit_step_parked(struct dlm_ls *);

/* dlm_space.c */
void	 space_catch_up(struct dlm_ls *);	/* while events are deferred */
bool	 space_old_step(struct dlm_ls *);	/* true: LW_OLD is over */
/* A leaving member sends what it mastered.  Returns true if more remains. */
bool	 recover_leave(struct dlm_ls *);
void	 recover_await(struct dlm_ls *, uint16_t node);	/* a leaver's data */
void	 recover_await_none(struct dlm_ls *);	/* stop waiting for leavers */
void	 recover_left(struct dlm_ls *, uint16_t node, const uint8_t *,
	    size_t len);
uint32_t recover_knows_last(const struct lock *);	/* flags of a record */

#endif /* CORE_DLM_RECOVER_H */
