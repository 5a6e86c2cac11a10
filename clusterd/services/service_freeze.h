/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Pauses and kills the guests with failover: reservation, by the engine's
 * lease.  The parent does that, so it also happens if the engine or the runner
 * hangs.
 *
 * service_freeze.1  It uses only the control groups and the files in /run.
 *     libvirt, qemu's monitor, systemd and the volumes may all hang.
 * service_freeze.2  A pause begins at run_until, and ends only before a
 *     resume_until of the same engine, which has kept the persistent locks.
 * service_freeze.3  A guest is killed if the lease is lost, if the engine or
 *     the parent exits, or if one of its mounts ends during a pause.
 */

#ifndef SERVICE_FREEZE_H
#define SERVICE_FREEZE_H

#include "config/conf.h"
#include "ipc/guest_lease.h"

/* It starts zeroed for each engine. */
struct freezer {
	struct guest_lease lease;
	bool		 is_paused;
};

/*
 * mounted has a bit for each service.  Call it after each change of an
 * argument, and after the returned microseconds, unless those are 0.
 */
uint64_t freezer_enforce(struct freezer *, const struct conf *,
	    uint64_t mounted);
/* The configuration may be NULL. */
void	 freezer_kill_guests(const struct conf *);

#endif /* SERVICE_FREEZE_H */
