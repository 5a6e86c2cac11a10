/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The functions of env_host.c that only a real mount uses.
 */

#ifndef GFS_ENV_HOST_H
#define GFS_ENV_HOST_H

#include "env.h"
#include "ipc/writes.h"

/*
 * Starts recording each write in flight in the shared page next to clusterd's
 * socket, which clusterd checks after this process exits.  Returns 0 and the
 * record (NULL if an older clusterd has no such page), or an errno: ENOSPC if
 * there are too many mounts.  cached is the result of mount_cached().
 */
int	 env_host_note(struct env *, const char *socket, bool cached,
	    struct writes **);
/*
 * Call for a block device, before the first request.  Reads and writes then go
 * through aio_queue.c, if the kernel has AIO.  nowait: the loop's thread may
 * submit the small ones itself.
 */
void	 env_host_aio(struct env *, bool nowait);
/* Runs the event loop.  It may busy-poll for poll_us after an event. */
void	 env_host_loop(struct env *, uint64_t poll_us);
/* While it polls, the loop calls fn to check for requests.  fn may be NULL. */
void	 env_host_poll(struct env *, void (*fn)(void *), void *arg);
/*
 * writev(2) in a helper thread, to a descriptor that never blocks; the fiber
 * waits, and errors are ignored.  False: too many helpers are busy.
 */
struct iovec;
bool	 env_host_send(struct env *, int fd, const struct iovec *, size_t n);
/* How long the disk has had a request outstanding, in us; 0 if it has none. */
uint64_t env_host_owed(struct env *);
/*
 * Call before an unclean exit: blocks new I/O and waits for the I/O in flight.
 * The env is unusable afterwards.
 */
void	 env_host_settle(struct env *);
/* Has a request failed because its disk is gone, or has shrunk? */
bool	 env_host_lost_disk(struct env *);

#endif /* GFS_ENV_HOST_H */
