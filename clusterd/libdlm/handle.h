/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A handle of libdlm is one connection to clusterd, with one lockspace.
 *
 * handle.1  One mutex guards all handles.  The library releases it while a
 *     thread waits, and while a callback of the program runs.
 * handle.2  Completions and blocking callbacks of a handle are queued, and one
 *     thread at a time delivers them in order.  A waiting call returns through
 *     the same queue, so no earlier callback runs after its return.
 * handle.3  A request is in the socket when its call returns.  Only requests
 *     of callbacks are held back, until the queued callbacks have run or a
 *     thread waits; they then travel in one packet.
 * handle.4  Only the program closes the connection.  After the loss of clusterd
 *     it stays open, since closing it says that the locks are not in use.
 * handle.5  After fork(2), the first process that uses a handle keeps it.  The
 *     other copy no longer knows the state of the locks, and is refused.
 */

#ifndef LIBDLM_HANDLE_H
#define LIBDLM_HANDLE_H

#include <pthread.h>

#include "abi.h"
#include "base/compat.h"
#include "libclusterd/clusterd.h"

/* A thread in a waiting call; it lives on that thread's stack. */
struct waiter {
	struct waiter	*next;
	struct dlm_lksb	*lksb;
	bool		 unlocks;	/* a grant does not end its wait */
	bool		 done;
	int		 status;
};

/* A completion, or a blocking callback if lksb is NULL. */
struct event {
	STAILQ_ENTRY(event) entry;
	dlm_callback	 fn;		/* or NULL */
	void		*arg;
	struct dlm_lksb	*lksb;
	struct waiter	*waiters;
	int		 status;
	uint32_t	 lkid;
	uint8_t		 sbflags;
	bool		 has_lvb;
	uint8_t		 lvb[DLM_LVB_LEN];
};

RB_HEAD(lock_tree, lock);

struct handle {
	LIST_ENTRY(handle) entry;
	uintptr_t	 number;	/* the program's dlm_lshandle_t, or 0 */
	char		 name[DLM_LOCKSPACE_LEN + 1];
	struct cl	*cl;
	struct cl_lockspace *ls;
	struct lock_tree locks;
	STAILQ_HEAD(, event) events;
	unsigned	 users;		/* calls in progress, and the thread */
	int		 lost;		/* why clusterd takes no request */
	int		 over;		/* why nothing is delivered any more */
	bool		 joined, leaving;
	int		 fd;		/* epoll; the program polls it */
	int		 ready_fd;	/* in fd; readable while ready is set */
	int		 kick_fd;	/* wakes the thread that polls */
	bool		 ready, kicked, polling;
	pthread_cond_t	 changed;	/* for the threads that do not poll */
	unsigned	 depth;		/* of deliveries in thread deliverer */
	bool		 packing;	/* handle.3 */
	bool		 has_thread;
	pthread_t	 deliverer, thread;
	_Atomic unsigned *turns;	/* calls of all processes: handle.5 */
	unsigned	 turn;		/* ... as of this process's last call */
	bool		 forked;	/* since that call */
};

/* A call of the program, during which the thread has the mutex. */
struct call {
	struct handle	*h;		/* NULL if call_begin() failed */
	int		 saved_errno, cancel_state;
};

/* The functions return 0 or an error number, but for call_end(). */
int	 call_begin(struct call *, dlm_lshandle_t);
/* Begins a call on a new handle, which is connected. */
int	 call_begin_new(struct call *);
/* Begins a call that another thread has counted among the users. */
void	 call_resume(struct call *, struct handle *);
/* Follows each begin, also a failed one; returns 0, or -1 and sets errno. */
int	 call_end(struct call *, int error);

int	 handle_connect(struct cl **);
int	 handle_close(dlm_lshandle_t);
/* Takes the messages that have arrived, and queues their events. */
void	 handle_read(struct handle *);
void	 handle_lose(struct handle *, int error, const char *why);
/* Makes the threads that wait look at the handle again. */
void	 handle_wake(struct handle *);
/* Appends a zeroed event; without memory, ends the handle and returns NULL. */
struct event *handle_event(struct handle *);
/* Waits for a flag that handle_read() sets, and runs no callback. */
int	 handle_await(struct handle *, const bool *done);
/* Waits for a flag that a delivery sets, or with NULL for the handle's end. */
int	 handle_serve(struct handle *, const bool *done);

/* lockspace.c: the lockspace "default"; NULL if it is not open. */
dlm_lshandle_t default_get(void);
dlm_lshandle_t default_open(void);
int	 default_close(void);

/* lock.c */
bool	 locks_busy(struct handle *);
void	 locks_fail(struct handle *);
int	 locks_drop(struct handle *);
void	 locks_free(struct handle *);

/* Whether a waiting call fails if its request does: threads.c, light.c. */
extern const bool wait_returns_status;

#endif /* LIBDLM_HANDLE_H */
