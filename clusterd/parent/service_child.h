/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of services: it supervises the runner (services/runner.h),
 * and releases the services of a node that has no engine.
 *
 * service_child.1  The record of the services' persistent locks is cleared only
 *     by the engine, or after a release of all held services.  Until then no
 *     engine starts, no fence request is acknowledged, and the watchdog is not
 *     fed (ipc/kernel_spaces.h).  The machine does not reboot for these locks.
 * service_child.2  A volume of a service is mounted only after the runner has
 *     found that no unit of the present entries runs without its lock.
 */

#ifndef SERVICE_CHILD_H
#define SERVICE_CHILD_H

#include "volumes/volumes.h"

struct service_child;

/* Calls released when service_child_is_busy() has become false.  Never NULL. */
struct service_child *service_child_new(struct loop *,
	    const struct parent_setup *, struct volumes *,
	    void (*released)(void *));
void	 service_child_free(struct service_child *);
/* The engine is in service. */
void	 service_child_begin(struct service_child *);
/*
 * The node shall run no service, for this reason; NULL: it may again.  Returns
 * true while services are still ending.
 */
bool	 service_child_drain(struct service_child *, const char *why);
/* Ends the runner before the engine leaves. */
void	 service_child_stop(struct service_child *);
/* The engine has exited, or the daemon starts: service_child.1. */
void	 service_child_end(struct service_child *);
bool	 service_child_is_busy(const struct service_child *);
/* M_GUEST_LEASE; see services/service_freeze.h. */
void	 service_child_take_lease(struct service_child *, const struct msg *);
/* Has the engine recorded a persistent lock of a service? */
bool	 service_child_has_locks(void);

#endif /* SERVICE_CHILD_H */
