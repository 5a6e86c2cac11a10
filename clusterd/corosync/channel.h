/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The server's side of a connection of libqb: a socket, and ring buffers in
 * shared memory for requests, replies and events.  Requests go to
 * service_request().  No function here blocks, or calls back before it returns.
 */

#ifndef CHANNEL_H
#define CHANNEL_H

#include "base/loop.h"
#include "service.h"

#define CHANNEL_BEHIND_MAX	((size_t)64 << 20)	/* of one reader */
#define CHANNEL_BEHIND_ALL	((size_t)256 << 20)	/* of all readers */

struct channel;
struct ucred;

/* folder is from shm_folder_create(), and is borrowed. */
void	 channel_init(struct loop *, const char *folder);
/* Takes fd, the connection of an admitted client. */
void	 channel_open(int fd, enum service, const struct ucred *);
/* Makes the client's connect fail with this errno.  fd stays the caller's. */
void	 channel_refuse(int fd, int error);
/* Both send head and tail as one message. */
void	 channel_reply(struct channel *, const void *head, size_t,
	    const void *tail, size_t);
void	 channel_event(struct channel *, const void *head, size_t,
	    const void *tail, size_t);
/* Logs why, and closes the channel in a later turn of the loop. */
void	 channel_fail(struct channel *, const char *why);
/* Offers the requests again that service_request() has not taken. */
void	 channel_retry(void);
/* While set, cpg_mcast_joined(3) returns CS_ERR_TRY_AGAIN. */
void	 channel_congest(bool);
/* Wakes the clients that have new events.  Call at the end of each turn. */
void	 channel_flush(void);

#endif /* CHANNEL_H */
