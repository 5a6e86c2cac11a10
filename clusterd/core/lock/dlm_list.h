/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Counts and lists locks for the show commands.  There may be a million locks,
 * so every walk can be resumed from a cursor.
 */

#ifndef CORE_DLM_LIST_H
#define CORE_DLM_LIST_H

#include "dlm.h"
#include "dlm_wire.h"

/* Counts on this node. */
uint64_t dlm_list_locks(const struct dlm *, uint32_t lsid);
uint64_t dlm_list_resources(const struct dlm *, uint32_t lsid);
uint64_t dlm_list_waiting(const struct dlm *, uint32_t lsid);
/* The waiting operations that need a lost node, during an early run. */
uint64_t dlm_list_waiting_absent(const struct dlm *, uint32_t lsid);

/* Makes names readable; gfs2's "       2           183f5" is 2:183f5. */
void	 dlm_list_name(const uint8_t *name, unsigned len, char *text,
	    size_t size);

/* A listing's cursor; starts zeroed. */
struct dlm_cursor {
	uint32_t	 lsid;
	uint64_t	 id;	/* of the last lock */
	uint64_t	 hash;	/* of the next resource */
	uint8_t		 name[DLM_NAME_MAX];
	uint8_t		 namelen;
	bool		 begun;
};
/* The next lock of this node's clients, by lockspace; false at the end. */
bool	 dlm_list_next(const struct dlm *, struct dlm_cursor *,
	    struct dlm_lock_info *);
/*
 * Adds to *count the lockspace's resources that this node masters, checking at
 * most `most` of them.  Returns false at the end.
 */
bool	 dlm_list_mastered(const struct dlm *, uint32_t lsid,
	    struct dlm_cursor *, unsigned most, uint64_t *count);

#endif /* CORE_DLM_LIST_H */
