/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The parts of mount.gfs that only mount_gfs.c calls. */

#ifndef GFS_MOUNT_GFS_H
#define GFS_MOUNT_GFS_H

#include "host/volume_id.h"
#include "mount_opts.h"

/*
 * mount_inspect.c: replaces o->device by the device to use, which it stores in
 * path, and sets o->spectator if that must not be written.  Returns false and a
 * message if the device cannot be mounted.
 */
bool	 inspect_device(struct mount_opts *o, char path[PATH_MAX],
	    char why[VOLUME_WHY]);
void	 inspect_fuse_timeout(void);
/* Repeats the warnings of those two in the log and the cluster's events. */
void	 inspect_log_warnings(struct gfs *);
/* Has inspect_device() replaced the name that the caller gave? */
bool	 inspect_has_searched(void);

/*
 * mount_socket.c: sends a copy of the mount's socket to clusterd.  The copy
 * stays open until the other end of this socket is closed.  0 or an errno.
 */
int	 socket_deposit(struct gfs *, int fd);

/* mount_login.c: moves the process out of a login's control group, or warns. */
void	 login_leave(const char *dir);

/* mount_memory.c: the default size of the cache; call before the sandbox. */
/* The size that every mount gets; it also limits dirty data and locks. */
size_t	 memory_base_cache(void);
/* Claims a share of the memory until the process exits; returns bytes or 0. */
size_t	 memory_claim_cache(void);

/* mount_queue.c: call this one with the open volume, before fork(2). */
void	 queueing_start(int fd);
void	 queueing_check(void);
/* The cause that the last check has found, or "". */
const char *queueing_get_limit(void);
void	 queueing_warn(const char *device);

/*
 * mount_privdrop.c: drops the privileges for good, before requests are served.
 * All threads keep their descriptors, and can read below proc, a descriptor of
 * /proc.  On false the caller must exit.  worker selects the server, which
 * warns of a missing user; the notifier may start threads.
 */
bool	 mount_privdrop(const struct mount_opts *, int proc, bool worker);
/* The ids of the mount's user, or NULL to keep the present ones. */
const struct passwd *mount_find_user(const struct mount_opts *);
/* For the prober: keeps the root directory and CAP_DAC_READ_SEARCH. */
bool	 mount_privdrop_prober(const struct mount_opts *,
	    const struct passwd *);

/* mount_prober.c: in the root process; fd is the probers' end of the socket. */
void	 prober_start_keeper(const struct mount_opts *, int fd);

/*
 * mount_remount.c: changes the kernel's flags, such as ro, and no option of the
 * server.  Returns an exit code of mount(8), or -1 if no remount is requested.
 */
int	 mount_remount(int argc, char **argv);

#endif /* GFS_MOUNT_GFS_H */
