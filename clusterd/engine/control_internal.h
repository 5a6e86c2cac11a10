/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state that control.c and control_accept.c share. */

#ifndef CONTROL_INTERNAL_H
#define CONTROL_INTERNAL_H

#include <sys/socket.h>

#include "control.h"

enum place {
	PLACE_OWN = 0,
	PLACE_KEPT, /* reserved for administrators and mounts */
	PLACE_NONE  /* refused or closed; unknown to the core */
};

struct client {
	RB_ENTRY(client) node;
	TAILQ_ENTRY(client) dead_entry;
	TAILQ_ENTRY(client) room_entry;
	TAILQ_ENTRY(client) deferred_entry;
	TAILQ_ENTRY(client) odd_entry; /* in the list kept or none */
	TAILQ_ENTRY(client) slow_entry;
	TAILQ_ENTRY(client) batch_entry;
	struct control *control;
	struct ipc *ipc;
	uint64_t id;
	unsigned rights;
	uint32_t uid, pid;
	enum place place;
	bool greeted;
	bool unlocks_only; /* K10 */
	bool dead;
	bool full;	     /* backpressure: its queue is full */
	bool full_changed;   /* the core has not seen a change of full */
	bool deferred;	     /* a read-only request is deferred */
	bool closed;	     /* by the core, which waits for EV_LET_GO */
	bool slowed;	     /* not read, because receivers are slow */
	bool batches;	     /* it reads M_AST_BATCH */
	unsigned batched;    /* messages in batch, not sent yet */
	struct wbuf batch;
	bool hung_up;	     /* its end is closed, and others wait for ours */
	bool awaits;	     /* not read while a client is hung_up */
	uint64_t slow_until; /* the core's limit for throttling */
	uint64_t resume_at;  /* reading resumes by then */
	uint64_t told;
	uint64_t turn; /* of its last single request */
	struct holder holder;
	char program[33];
	char why[200]; /* if dead: why we closed it */
};

RB_HEAD(client_tree, client);
TAILQ_HEAD(client_list, client);

struct listener {
	struct control *control;
	struct loop_io *io;
	int fd;
	enum socket_kind kind;
};

struct control {
	struct loop *loop;
	void (*input)(void *, struct event *);
	void (*keep)(void *, uint64_t, int);
	void *arg;
	struct client_tree clients;
	struct client_list dead;     /* lost, and not yet reported */
	struct client_list room;     /* full has changed; not yet reported */
	struct client_list deferred; /* with deferred read-only requests */
	struct client_list kept;     /* in reserved places, oldest first */
	struct client_list none;
	struct client_list slowed;
	struct client_list batching; /* with a batch that is not sent yet */
	unsigned nkept, nnone;
	bool awaiting; /* some client awaits */
	size_t queued; /* bytes for all clients */
	struct loop_timer *soon;
	struct loop_timer *pace;
	struct listener listeners[SOCKET_KINDS];
	unsigned nlisteners;
	struct loop_timer *again; /* resumes accepting */
	const struct msg_guard *guard;
	bool held; /* no client is read */
	uint64_t turn; /* of the loop */
	uint64_t last_id;
	uint32_t admin, observer;
	struct control_stats stats;
	uint64_t log_second;
	unsigned logged, unlogged;
};

RB_PROTOTYPE(client_tree, client, node, client_cmp)

/* control.c */
bool	 control_may_log(struct control *);
void	 control_client_new(struct listener *, int fd);

/* control_accept.c */
enum { GROUPS_MAX = 1024 };
/* Gets the peer's groups, the primary first; returns their number. */
size_t	 control_peer_groups(int fd, const struct ucred *,
	    uint32_t gids[GROUPS_MAX + 1]);
unsigned control_rights(const struct control *, const struct listener *, int fd,
	    const struct ucred *);
void	 control_accept_again(void *control);

#endif /* CONTROL_INTERNAL_H */
