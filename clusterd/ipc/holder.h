/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tracks clients that may rely on locks.  A client's locks are free only when
 * it has released them or exited, even if the engine or its parent died first.
 * Locks belong to a connection, so they are released when every copy of the
 * client's socket is closed, in whichever process.
 *
 * holder.1  A client's join reaches the core only after the parent has a copy
 *           of our socket, which shows when the client's side is closed.
 * holder.2  The number of locks that a client may hold is kept in a shared page
 *           that outlives the engine.  It rises before the core sees a request,
 *           and falls after the client was notified of the release.  File locks
 *           split and merge, so those of a lockspace count as one until the
 *           client leaves it.
 * holder.3  To revoke a client's locks we first shut down our side for writing,
 *           so no later grant reaches it.  Only then is its lock count read.
 * holder.4  The node does not leave cleanly, and no new engine starts, until
 *           each client that may hold locks has disconnected.  A client that
 *           takes too long is killed, except for a guardian with children.
 * holder.5  The page survives a crash of the parent, so the next parent finds
 *           the clients that may still rely on locks.
 *
 * Mounts are our own processes and stop by themselves: see mounts.h.
 */

#ifndef HOLDER_H
#define HOLDER_H

#include <stdatomic.h>

#include "msg.h"

#define HOLDERS_FILE	"programs"
/* The guardian, which ends a command before its lock (shell/cmd/lock_run.c). */
#define HOLDER_GUARDIAN	"lock-keeper"
#define HOLDERS_MAX	1024
#define HOLDER_SPACES	64	/* lockspaces of one program */
#define HOLDER_JOIN_MAX	256	/* the longest valid M_LS_JOIN */

/* A slot is free when neither the engine nor the parent uses it. */
struct holder_slot {
	_Atomic uint64_t peer;	/* the client's socket (conn_peer.h) */
	_Atomic uint32_t uid;	/* of the client */
	_Atomic uint32_t used;	/* by the engine */
	_Atomic uint32_t locks;
};

/* Beside the control socket: see page_open() in writes.h. */
struct holders_page {
	char		 boot[40];
	struct holder_slot slot[HOLDERS_MAX];
};

enum holder_state {
	HOLDER_NONE = 0,	/* has joined no lockspace */
	HOLDER_ASKED,		/* its first join waits for the parent */
	HOLDER_TRACKED,
	HOLDER_MOUNT		/* a mount: its process is tracked instead */
};

struct holder_space {
	uint32_t	 lsid;
	uint32_t	 locks;		/* 0: free */
	bool		 files;		/* one lock stands for all file locks */
};

/* From M_JOB. */
struct holder_job {
	uint32_t	 msgid;		/* 0: the client is no job */
	uint32_t	 grace_ms;
	bool		 movable;	/* standby ends it, too */
};

/* The engine's record of one client. */
struct holder {
	enum holder_state state;
	struct holder_slot *slot;
	struct holder_space space[HOLDER_SPACES];
	struct holder_job job;
	uint32_t	 joinid;
	size_t		 joinlen;
	uint8_t		 join[HOLDER_JOIN_MAX];
};

/*
 * Returns true if the message is deferred until the parent answers M_PROGRAM.
 */
bool	 holder_defer(struct holder *, const struct msg *);
/* Takes M_JOB; false if it is malformed or comes after the join. */
bool	 holder_take_job(struct holder *, const struct msg *);
/* The parent has the socket: returns the deferred join in *m. */
void	 holder_resume(struct holder *, struct holder_slot *, struct msg *m);
/* Count locks by the messages to the core, and by those sent to the client. */
void	 holder_request(struct holder *, const struct msg *);
void	 holder_reply(struct holder *, uint32_t type, const void *data,
	    size_t len);
/* Whether the peer of fd is still connected. */
bool	 holder_open(int fd);
/* Whether the client on fd may still rely on a lock after we close fd. */
bool	 holder_holds(const struct holder *, int fd);
/* Shuts fd down before it is closed, so the client notices despite copies. */
void	 holder_close(struct holder *, int fd);

#endif /* HOLDER_H */
