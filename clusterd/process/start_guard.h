/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides whether an engine may start on this machine.  An engine that may not
 * sends the reason to its parent, which starts no other.
 */

#ifndef START_GUARD_H
#define START_GUARD_H

#include "ipc/holder.h"
#include "ipc/deleg.h"
#include "base/loop.h"
#include "ipc/writes.h"

/*
 * Maps the shared pages beside the socket at path.  Returns false, and why, if
 * a write of this machine may still reach a disk.
 */
bool	 start_guard_check(const char *path, struct writes_page **,
	    struct holders_page **, char *why, size_t size);
/* The page of delegations; valid after the check above. */
struct deleg *start_guard_deleg(void);
void	 start_guard_refuse(struct loop *, const char *why) NORETURN;

#endif /* START_GUARD_H */
