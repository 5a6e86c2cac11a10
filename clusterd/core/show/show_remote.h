/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs M_SHOW queries on another node.  Commands never go this way.
 */

#ifndef CORE_SHOW_REMOTE_H
#define CORE_SHOW_REMOTE_H

#include "core/common/bus.h"

/* Queries in progress from one node to another: all, and unprivileged ones. */
#define SHOW_REMOTE_MAX	16
#define SHOW_REMOTE_OTHERS	8

struct remote_queries;
struct node;

/* The caller keeps the node.  Returns NULL if out of memory. */
struct remote_queries *show_remote_new(struct node *);
void	 show_remote_free(struct remote_queries *);
/* M_SHOW.  Returns false for an ordinary local query. */
bool	 show_remote_request(struct remote_queries *, const struct note *);
/* NOTE_MESSAGE on CHAN_CLIENT.  Returns false if it is for another module. */
bool	 show_remote_message(struct remote_queries *, const struct note *);
/* EV_RELOAD_ROW, EV_RELOADED.  Returns false if it is for a local client. */
bool	 show_remote_answered(struct remote_queries *, const struct event *);
/* The session with the node has ended. */
void	 show_remote_lost(struct remote_queries *, uint16_t node);
/* After fanout_client_gone(). */
void	 show_remote_gone(struct remote_queries *, uint64_t client);
void	 show_remote_check(const struct remote_queries *);

#endif /* CORE_SHOW_REMOTE_H */
