/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The master's side of operations; for the lock manager's own files. */

#ifndef CORE_DLM_MASTER_H
#define CORE_DLM_MASTER_H

#include "dlm_rsb.h"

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

#endif /* CORE_DLM_MASTER_H */
