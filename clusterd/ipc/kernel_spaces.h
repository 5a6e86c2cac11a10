/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Records the lockspaces that this machine's kernel uses.  The kernel keeps
 * writing under its locks after our processes exit, and cannot be stopped.  So
 * the record is a page beside the control socket, which outlives all processes
 * and is cleared by a reboot.  In any order of process exits:
 *
 * kernel_spaces.1  A lockspace is recorded before the kernel may grant in it,
 *     and until the kernel's leave is answered.
 * kernel_spaces.2  While one is recorded, an exit of clusterd-kdlm makes the
 *     node lost: the engine exits without a clean leave when that connection
 *     closes.
 * kernel_spaces.3  While one is recorded, no engine starts, so no later
 *     incarnation vouches for this one before a reboot.
 * kernel_spaces.4  The parent reboots the machine when the engine or
 *     clusterd-kdlm exits, and stops feeding the watchdog.  clusterd-kdlm
 *     reboots it after losing clusterd.  If both are dead, the other nodes
 *     fence this one and wait for that.
 * kernel_spaces.5  A requested stop waits until none is recorded.
 * kernel_spaces.6  While one is recorded, every incarnation of this machine may
 *     still write: no fence request is acknowledged, and without an engine the
 *     watchdog is not fed, reopened or disarmed.
 *
 * A persistent lock protects something that outlives processes, too, such as an
 * active logical volume.  So the engine records the lockspaces that have one,
 * and the same rules hold, except that clusterd-kdlm has no part in them.  The
 * parent can end what the locks of services protect: see service_child.h.
 */

#ifndef KERNEL_SPACES_H
#define KERNEL_SPACES_H

#include "base/compat.h"

#define KSPACES_FILE "kernel"
#define KSPACES_MAX  64 /* lockspaces */

/* Maps the page beside path; returns false with errno. */
bool	 kspaces_open(const char *path);
/* Returns the number of lockspaces; names gets as many as fit: "data, home". */
unsigned kspaces_names(char *names, size_t size);
unsigned kspaces_count(void);
/* client: the number of clusterd-kdlm's connection.  0, or an errno. */
int	 kspaces_add(const char *name, uint64_t client);
void	 kspaces_drop(const char *name);
/* Called when a client disconnects; fatal under kernel_spaces.2. */
void	 kspaces_closed(uint64_t client);

/* The functions above ignore the lockspaces with persistent locks. */
void	 kspaces_set_persistent(const char *name, bool);
/* As kspaces_names(); size may be 0. */
unsigned kspaces_persistent(char *names, size_t size);
unsigned kspaces_other_persistent(bool (*is_exempt)(const char *name),
	    char *names, size_t size);
bool	 kspaces_has_persistent(const char *name);

#endif /* KERNEL_SPACES_H */
