/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Forwards the kernel's POSIX and OFD lock requests from the device dlm_plock
 * to clusterd.  See clusterd-kdlm(8).
 */

#ifndef KDLM_PLOCK_H
#define KDLM_PLOCK_H

#include "base/compat.h"

struct cl_lockspace;
struct deleg;

/*
 * space maps a kernel lockspace id to clusterd's joined lockspace (or NULL) and
 * its *lsid on our connection.  cancels: this kernel reports interrupted waits.
 */
void	 plock_begin(int fd, bool cancels,
	    struct cl_lockspace *(*space)(uint32_t number, uint32_t *lsid));
/* Enables delegations (ipc/deleg.h).  self: our node id. */
void	 plock_use_deleg(struct deleg *, uint64_t client, uint32_t self);
/* The descriptor to poll; -1 while the queue to clusterd is full. */
int	 plock_fd(void);
void	 plock_dispatch(void);
/* We have left the lockspace: fails its outstanding requests. */
void	 plock_left(uint32_t number);

#endif /* KDLM_PLOCK_H */
