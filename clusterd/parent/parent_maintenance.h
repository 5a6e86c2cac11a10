/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of maintenance (core/maintenance/).  It stores the standby
 * table, stops the mounts of a node in standby, lists the programs that use
 * volumes, and detects programs that an upgrade has replaced.
 */

#ifndef PARENT_MAINTENANCE_H
#define PARENT_MAINTENANCE_H

#include "ipc/ipc.h"
#include "lock_holders.h"
#include "volumes/mounts.h"
#include "parent.h"
#include "service_child.h"
#include "volumes/volumes.h"

struct fence_notice;
struct parent_maint;

/* All arguments are borrowed; engine() is the channel, or NULL.  Never NULL. */
struct parent_maint *parent_maint_new(struct loop *,
	    const struct parent_setup *, struct mounts *, struct volumes *,
	    struct lock_holders *, struct service_child *,
	    struct ipc *(*engine)(void));
void	 parent_maint_free(struct parent_maint *);
/* Right after M_START. */
void	 parent_maint_begin(struct parent_maint *);
/* Handles M_MAINT.  True for MAINT_STOPPING, which the caller handles. */
bool	 parent_maint_message(struct parent_maint *, const struct msg *);
/* Stores the notice, and passes it to this and each later engine. */
void	 parent_maint_note_fence(struct parent_maint *,
	    const struct fence_notice *);
/* The daemon is stopping, and terminates the mounts itself. */
void	 parent_maint_stop(struct parent_maint *);
/* A mount or program has come: stopping peers must learn of it at once. */
void	 parent_maint_report_user(struct parent_maint *);
/* Sends the engine the state now.  hurried: it must not keep its vote. */
void	 parent_maint_update(struct parent_maint *, bool hurried);

#endif /* PARENT_MAINTENANCE_H */
