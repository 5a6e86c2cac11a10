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

struct asks;
struct node;

/* The caller keeps the node.  Returns NULL if out of memory. */
struct asks *show_remote_new(struct node *);
void	 show_remote_free(struct asks *);
/* M_SHOW.  Returns false for an ordinary local query. */
bool	 show_remote_request(struct asks *, const struct note *);
/* NOTE_MESSAGE on CHAN_CLIENT.  Returns false if it is for another module. */
bool	 show_remote_message(struct asks *, const struct note *);
/* EV_RELOAD_ROW, EV_RELOADED.  Returns false if it is for a local client. */
bool	 show_remote_answered(struct asks *, const struct event *);
/* The session with the node has ended. */
void	 show_remote_lost(struct asks *, uint16_t node);
/* After fanout_client_gone(). */
void	 show_remote_gone(struct asks *, uint64_t client);
void	 show_remote_check(const struct asks *);

#endif /* CORE_SHOW_REMOTE_H */
