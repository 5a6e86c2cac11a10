/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The fence requests that the engine has not yet answered to the core.  Each
 * belongs to one process, fence or qdevice, which is named by the address of
 * its channel; the channel is NULL while the process is away.
 *
 * Invariants:
 *   fence_pending.1  a request is answered once, unless the core cancels it;
 *   fence_pending.2  a process can answer only its own requests.
 */

#ifndef FENCE_PENDING_H
#define FENCE_PENDING_H

#include "core/common/event.h"
#include "ipc/ipc.h"

/* The other nodes may have excluded this one, and fenced in its place. */
#define FENCE_PENDING_LATE "the disk with the state file was slow: the " \
	"cluster decides again which node fences"

struct fence_pending;

/* input receives each EV_FENCE_DONE, EV_FENCE_TESTED and EV_UNFENCED. */
void	 fence_pending_init(struct loop *, void (*input)(struct event *));
/* For ACT_FENCE_START, ACT_FENCE_TEST and ACT_UNFENCE. */
struct fence_pending *fence_pending_add(struct ipc **, const struct action *);
bool	 fence_pending_any(struct ipc **);
/* M_FENCE_DONE; false if the message is malformed. */
bool	 fence_pending_done(struct ipc **, const struct msg *);
/* ACT_FENCE_CANCEL */
void	 fence_pending_cancel(uint32_t req);

/* The request fails in fence_pending_flush_one(); why is not copied. */
void	 fence_pending_fail(struct fence_pending *, const char *why);
/* The request fails from the loop, unless it is answered before the timeout. */
void	 fence_pending_timeout(struct fence_pending *, const char *why,
	    uint64_t us);
/*
 * Fails all requests of a process, and cancels them there if it has a channel.
 * Those that have a timeout fail from the loop.
 */
void	 fence_pending_fail_all(struct ipc **, const char *why);
/* Answers one failed request; false: there is none.  The core must be idle. */
bool	 fence_pending_flush_one(void);

#endif /* FENCE_PENDING_H */
