/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The process that calls stat(2) on files of its mount.  See fuse_probe.c. */

#ifndef GFS_FUSE_PROBE_H
#define GFS_FUSE_PROBE_H

#include "fuse_host.h"

#define PROBER_NAME	"gfs-prober"

extern const struct notifier_role notifier_prober;

/* In the new process, before its first command. */
void	 probe_set_mount(const char *dir, dev_t);

/* In a fiber, as root: awaits the socket's first prober.  0 or an errno. */
int	 probe_start(struct fuse_host *, int fd, dev_t);
/*
 * Call each second: checks the prober, and reports why the mount is inexact.
 * displaced: the directory may not lead to the mount.
 */
void	 probe_watch(struct fuse_host *, bool displaced);

/*
 * In a fiber: returns a descriptor of the prober, which keeps the mount busy
 * until probe_close().  0 or an errno.
 */
int	 probe_open(struct fuse_host *, const struct fnode *, int *fd);
void	 probe_close(struct fuse_host *, int fd);
/*
 * In a fiber: reads the size, mode, owner and group.  With sync the kernel
 * sends GETATTR; otherwise it returns what it has cached.  0 or an errno;
 * ENOTCONN if the descriptor has ended with its prober.
 */
int	 probe_stat(struct fuse_host *, int fd, bool sync, struct stat *);
/* Is the sender of a request a thread of the prober? */
bool	 probe_sent(struct fuse_host *, uint32_t task);
/* Does that thread only pass through this node, the root, to open a file? */
bool	 probe_passes(struct fuse_host *, uint64_t id, uint32_t task);

#endif /* GFS_FUSE_PROBE_H */
