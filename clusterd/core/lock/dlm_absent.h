/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Early epochs and second keepers; for the lock manager's own files. */

#ifndef CORE_DLM_ABSENT_H
#define CORE_DLM_ABSENT_H

#include "dlm_wire.h"

struct dlm_ls;
struct lock;
struct rsb;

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

#endif /* CORE_DLM_ABSENT_H */
