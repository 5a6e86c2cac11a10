/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A message channel (msg.h) attached to the loop: receives as long as there
 * is something, up to a fixed number of messages per turn so that nobody
 * takes all the time, and sends what is queued when the socket has room.
 */

#ifndef IPC_H
#define IPC_H

#include "base/loop.h"
#include "msg.h"

#define IPC_TURN	16	/* messages handled before others have a turn */

struct ipc;

struct ipc_ops {
	/* m.fd, if any, is the receiver's.  May free the channel. */
	void	(*message)(void *arg, const struct msg *m);
	/*
	 * The other end is gone (error 0), sent a malformed packet (EBADMSG),
	 * or the socket failed.  Called at most once; the channel is not
	 * read any more and waits for ipc_free().
	 */
	void	(*lost)(void *arg, int error);
	/* Optional: some of what was queued has been sent. */
	void	(*sent)(void *arg);
	/* Optional: something has come, and waits for ipc_serve(). */
	void	(*waits)(void *arg);
};

/* Owns fd from now on; never NULL. */
struct ipc *ipc_new(struct loop *, int fd, size_t queue_max,
	    const struct ipc_ops *, void *arg);
void	 ipc_free(struct ipc *);	/* NULL is fine */
/* As msg_send(). */
int	 ipc_send(struct ipc *, uint32_t type, uint32_t id, const void *data,
	    size_t len, int fd);
int	 ipc_send_rest(struct ipc *, uint32_t type, uint32_t id,
	    const void *data, size_t len, struct share *rest);
size_t	 ipc_queued(const struct ipc *);	/* bytes waiting */
/* What waits here is counted there, too. */
void	 ipc_count(struct ipc *, size_t *all);
/* Drops what waits to be sent. */
void	 ipc_forget(struct ipc *);
/* Handles one message of a channel that waits; it may wait again at once. */
void	 ipc_serve(struct ipc *);
/* Handles all that has come, of a sender that has ended or will soon. */
void	 ipc_finish(struct ipc *);
/* A paused channel is not read: its sender has to wait. */
void	 ipc_pause(struct ipc *, bool);
void	 ipc_guard(struct ipc *, const struct msg_guard *);
/* Not read while more than high bytes wait to be sent to it. */
void	 ipc_throttle(struct ipc *, size_t high);
int	 ipc_fd(const struct ipc *);
/* Waits until everything queued is sent, at most ms milliseconds. */
void	 ipc_drain(struct ipc *, int ms);
/* Says nothing more on the channel, and waits so long until the other end, which has
   read all, has closed it. */
void	 ipc_last(int fd, int ms);

#endif /* IPC_H */
