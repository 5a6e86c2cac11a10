/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Persistent locks and orphans. */

#ifndef CORE_DLM_ORPHAN_H
#define CORE_DLM_ORPHAN_H

#include "dlm.h"

/* This node's locks in one lockspace. */
struct orphan_counts {
	uint64_t	 live;		/* of clients that are still there */
	uint64_t	 persistent;	/* including the orphans */
	uint64_t	 binding;	/* of those: above NL */
	uint64_t	 orphans;
};

void	 orphan_count(const struct dlm *, uint32_t lsid,
	    struct orphan_counts *);
/* Unlocks the orphans of a process, or all for pid 0; returns the count. */
uint64_t orphan_purge(struct dlm *, uint32_t lsid, uint32_t pid, struct bus *);

/* The rest is for the lock manager's own files. */
struct dlm_ls;
struct lock;
struct user;

/* Checks CL_LKF_PERSISTENT and CL_LKF_ORPHAN of a request: 0 or an errno. */
int	 orphan_check_flags(const struct user *, uint32_t flags);
/* Also call it when an operation has begun or ended. */
void	 orphan_set_persistent(struct lock *, bool);
bool	 orphan_is(const struct lock *);
/* Gives an orphan to the user as lkid; returns NULL with an errno in *error. */
struct lock *orphan_adopt(struct user *, uint32_t lkid, const uint8_t *name,
	    size_t namelen, int mode, int *error);

#endif /* CORE_DLM_ORPHAN_H */
