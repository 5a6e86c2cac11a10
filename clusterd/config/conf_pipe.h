/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Sends the configuration from the parent to a child, in chunks that fit an IPC
 * message.
 */

#ifndef CONF_PIPE_H
#define CONF_PIPE_H

#include "conf.h"
#include "ipc/ipc.h"

#define CONF_PIPE_MAX	(4 * 1024 * 1024)	/* bytes, encoded */
#define CONF_CHUNK	61440

/*
 * Sends w in chunks, each prefixed by a byte that is 1 for the last, then wipes
 * and frees w.  Returns 0 or -1.
 */
int	 conf_send(struct ipc *, uint32_t type, struct wbuf *w);
/*
 * Sends conf as M_CONF messages.  Only the fence process gets the secrets.
 * Returns 0 or -1.
 */
int	 conf_deliver(struct ipc *, const struct conf *, bool secrets);
/*
 * Collects M_CONF chunks in all.  *conf, which the caller owns, is NULL until
 * the last chunk.  A second or malformed configuration is fatal.
 */
void	 conf_take(struct wbuf *all, const struct msg *, struct conf **conf);

#endif /* CONF_PIPE_H */
