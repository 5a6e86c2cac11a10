/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps one state for each volume of this node: the entries of the revision in
 * force, and the mounts that were made by hand.  Mounts, systemd units, covers
 * and reports all follow that state; see volumes_internal.h.
 */

#ifndef VOLUMES_H
#define VOLUMES_H

#include "base/buf.h"
#include "mounts.h"
#include "process/supervise.h"

/* The file that requests a mount; takes the run folder and a volume's name. */
#define VOLUME_REQUEST	"%s/wanted.%s"

struct parent_setup;
struct volumes;

/* Also protects the mount points (cover.h). */
struct volumes *volumes_new(struct loop *, const struct parent_setup *,
	    struct mounts *, struct supervised *engine);
void	 volumes_free(struct volumes *);
/* After the setup's configuration has changed. */
void	 volumes_reload(struct volumes *);
/* The engine enters or leaves service. */
void	 volumes_begin(struct volumes *);
void	 volumes_end(struct volumes *);
/* From now on the kernel's gfs2 can get locks. */
void	 volumes_allow_kernel(struct volumes *);
/*
 * Stops the services of all volumes, then their mounts, until volumes_resume().
 * why is a constant for the log.
 */
void	 volumes_suspend(struct volumes *, const char *why);
void	 volumes_resume(struct volumes *);
/* True until systemd has stopped them, and has queued their next start. */
bool	 volumes_stop_services(const struct volumes *);

/* The worker of a mount has registered. */
void	 volumes_add_mount(struct volumes *, pid_t, const char *fs,
	    const char *dir);
/* It has exited.  in_service is false if the engine had exited before. */
void	 volumes_end_mount(struct volumes *, pid_t, bool in_service);
/* MAINT_VOLUME, after its first byte. */
void	 volumes_run_command(struct volumes *, struct rbuf *);
/* For other nodes: the names of the volumes that are missing for a reason. */
void	 volumes_list_missing(const struct volumes *, char *text, size_t size);
/* The volumes whose writes the array refuses; false if there is none. */
bool	 volumes_list_held(const struct volumes *, char *text, size_t size);
/* The volumes whose mounts have ended with unwritten data since that time. */
void	 volumes_list_unwritten(const struct volumes *, uint64_t since,
	    char *text, size_t size);
/*
 * A volume is not mounted while must_wait is true for its name; call
 * volumes_wake() when that ends.  updated follows each change of the volumes.
 */
void	 volumes_watch(struct volumes *,
	    bool (*must_wait)(void *, const char *), void (*updated)(void *),
	    void *arg);
void	 volumes_wake(struct volumes *);
bool	 volumes_is_mounted(const struct volumes *, const char *name);
/* After SIGCHLD. */
void	 volumes_reap(struct volumes *);

#endif /* VOLUMES_H */
